// SPDX-License-Identifier: Apache-2.0
// Who may see and do what in the console: tokens, a real OpenID Connect provider, roles and limits.

import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import { after, test } from 'node:test';
import Provider from 'oidc-provider';
import { until } from '../lib/network.mjs';
import { launch, NEEDS_BROWSER, open } from './console/browser.mjs';
import { lacksPostgres, postgres } from './console/databases.mjs';
import { asset, CHANNEL, freePort, object, smallNetwork, Workplace } from './console/harness.mjs';
import { hostedProvider, Visitor } from './console/provider.mjs';

const workplace = new Workplace();
after(() => workplace.close());
await workplace.up([
    ...smallNetwork({}, ['ada', 'ben']),
    object('Channel', 'payroll', { networkRef: 'demo', organizations: ['org1'] }),
    asset(),
]);

const url = `http://127.0.0.1:${await freePort()}`;
const issuer = `http://127.0.0.1:${await freePort()}`;
const CLIENT_SECRET = 'a secret: with+signs';
const GROUPS = { 'ada@example.com': ['sales'] };
const provider = new Provider(issuer, {
    clients: [
        {
            client_id: 'console',
            client_secret: CLIENT_SECRET,
            redirect_uris: [`${url}/login/callback`],
        },
    ],
    cookies: { keys: ['only for tests'] },
    ttl: { AccessToken: 60, Grant: 60, IdToken: 60, Interaction: 60, Session: 60 },
    claims: { email: ['email', 'email_verified'], profile: ['groups'] },
    findAccount: (_, sub) => ({
        accountId: sub,
        claims: () => ({ sub, email: sub, email_verified: true, groups: GROUPS[sub] }),
    }),
}).listen(new URL(issuer).port, '127.0.0.1');
after(() => provider.close());

const hosted = await hostedProvider();
after(() => hosted.close());

const shop = http.createServer((_, response) => response.end()).listen(0, '127.0.0.1');
await once(shop, 'listening');
after(() => shop.close());
const SHOP = `http://127.0.0.1:${shop.address().port}`;

const tokens = Object.fromEntries(
    ['app', 'reader', 'nobody', 'leaving'].map((name) => [
        name,
        crypto.randomBytes(32).toString('hex'),
    ]),
);
const running = await workplace.start([], {
    listen: new URL(url).host,
    url,
    origins: [SHOP],
    collections: ['asset/prices'],
    oidc: {
        issuer,
        clientId: 'console',
        clientSecretFile: workplace.file('client-secret', `${CLIENT_SECRET}\n`),
    },
    tokens: Object.fromEntries(
        Object.entries(tokens).map(([name, token]) => [name, workplace.file(name, `${token}\r\n`)]),
    ),
    roles: [
        {
            name: 'sales',
            groups: ['sales'],
            tokens: ['app'],
            channels: [CHANNEL],
            collections: ['asset/prices'],
            allow: ['Query', 'Submit', 'Audit'],
            identity: 'ada',
        },
        { name: 'readers', tokens: ['reader', 'leaving'], channels: ['*'] },
    ],
});
const [app, reader, nobody] = ['app', 'reader', 'nobody'].map((name) => running.as(tokens[name]));
const { transactionId, block } = await app.submit('PutPrivate', ['prices', 'vase'], {
    transient: { value: 'price-of-the-vase' },
});
const PUT = { function: 'Put', arguments: ['a', '1'] };

const browser = NEEDS_BROWSER.skip ? undefined : await launch();
after(() => browser?.close());

/** A page that is closed at the end of the test. */
async function visit(context, address) {
    const page = await open(browser, { url: address });
    context.after(() => page.context().close());
    return page;
}

/** Every route of the API and every page, on one channel. */
async function everyRoute(channel) {
    const { paths } = await (await app.fetch('/api/v1/openapi.json')).json();
    const values = {
        channel,
        block,
        transaction: transactionId,
        chaincode: 'asset',
        function: 'Put',
    };
    const filled = (route) => route.replace(/{(\w+)}/g, (_, name) => values[name] ?? '1');
    const ofApi = Object.entries(paths).flatMap(([route, methods]) =>
        Object.keys(methods).map((method) => [method.toUpperCase(), filled(route)]),
    );
    const pages = [
        '',
        '/blocks',
        `/blocks/${block}`,
        '/transactions',
        `/transactions/${transactionId}`,
        '/state',
        '/key',
        '/contracts',
        '/contracts/asset',
    ];
    pages.push(
        '/config',
        '/certificates',
        '/identities',
        '/audit',
        '/search?q=1',
        '/live',
        '/blocks.csv',
        '/keys.csv?chaincode=asset',
    );
    return [
        ...ofApi.filter(([, route]) => route.includes(channel)),
        ...pages.map((page) => ['GET', `/channels/${channel}${page}`]),
    ];
}

async function logIn(token) {
    const headers = { authorization: '', 'content-type': 'application/x-www-form-urlencoded' };
    return (await running.fetch('/login', { headers, body: `token=${token}` })).headers.get(
        'set-cookie',
    );
}

test('without a token nothing is seen', async () => {
    for (const [method, route] of await everyRoute(CHANNEL)) {
        const response = await running.as('x'.repeat(64)).fetch(route, { method });
        assert.equal(response.status, route.startsWith('/api') ? 401 : 303, route);
    }
    assert.equal((await running.as('x'.repeat(64)).fetch('/metrics')).status, 401);
    assert.equal(
        (await running.fetch(`/login?token=${tokens.app}`)).headers.get('set-cookie'),
        null,
    );
});

test('a user without a role sees nothing, and one with a role only its channels', async () => {
    for (const [who, channel, hidden] of [
        [nobody, CHANNEL, /Org1MSP|demo|payroll/],
        [app, 'payroll', /Org1MSP/],
    ]) {
        for (const [method, route] of await everyRoute(channel)) {
            const response = await who.fetch(route, {
                method,
                body: method === 'POST' ? PUT : undefined,
            });
            assert.equal(response.status, 404, route);
            assert.doesNotMatch(await response.text(), hidden, route);
        }
    }
    const names = async (who) =>
        (await (await who.fetch('/api/v1/channels')).json()).items.map((channel) => channel.name);
    assert.deepEqual(await Promise.all([nobody, app, reader].map(names)), [
        [],
        [CHANNEL],
        ['payroll', CHANNEL],
    ]);
});

test('a role is read-only, and shows no private value, unless it allows more', async () => {
    for (const [route, body] of [
        ['/contracts/asset/submit', PUT],
        ['/contracts/asset/query', PUT],
        ['/audit'],
        ['/webhooks'],
    ]) {
        assert.equal((await reader.request(route, {}, { body })).status, 403, route);
    }
    const key = `chaincode=asset&collection=prices&key=${crypto.createHash('sha256').update('vase').digest('hex')}`;
    const ofApi = [
        `key?${key}`,
        `history?${key}`,
        'keys?chaincode=asset&collection=prices&selector={}',
        `transactions/${transactionId}`,
    ];
    const ofPages = [
        `key?${key}`,
        `history.csv?${key}`,
        'state?chaincode=asset&collection=prices',
        `transactions/${transactionId}`,
    ];
    for (const route of [
        ...ofApi.map((rest) => `/api/v1/channels/${CHANNEL}/${rest}`),
        ...ofPages.map((rest) => `/channels/${CHANNEL}/${rest}`),
    ]) {
        assert.match(await (await app.fetch(route)).text(), /price-of-the-vase/, route);
        assert.doesNotMatch(
            await (await reader.fetch(route)).text(),
            /price-of-the-vase|privateKey/,
            route,
        );
    }
});

test('only a role with Audit sees the users who have signed nothing', async () => {
    const names = async (api, route) => (await api.all(route)).map(({ name }) => name);
    for (const route of ['/people', '/certificates']) {
        assert.ok((await names(app, route)).includes('ben@org1'), route);
        assert.ok(!(await names(reader, route)).includes('ben@org1'), route);
    }
    const ben = { organization: 'Org1MSP', name: 'ben@org1' };
    const { serial } = await app.get('/person', ben);
    assert.equal((await reader.request('/person', ben)).status, 404);
    assert.equal((await reader.request('/transactions', { creator: ben.name })).status, 404);
    for (const q of [serial, 'ben']) {
        assert.match(JSON.stringify(await app.get('/search', { q })), /ben@org1/);
        assert.doesNotMatch(JSON.stringify(await reader.get('/search', { q })), /ben@org1/);
    }
});

test('another Host or Origin, and a cookie without its CSRF token, are refused', async () => {
    const withHost = async (host) => {
        const [response] = await once(
            http.get(`${url}/api/v1/channels`, {
                headers: { host, authorization: `Bearer ${tokens.app}` },
            }),
            'response',
        );
        return response.resume().statusCode;
    };
    assert.deepEqual(
        await Promise.all(['localhost:1', 'rebound.example', 'localhost.example'].map(withHost)),
        [200, 403, 403],
    );
    const submit = async (headers) =>
        (await app.request('/contracts/asset/submit', {}, { body: PUT, headers })).status;
    assert.deepEqual(
        [
            await submit({ origin: 'http://127.0.0.1:1' }),
            await submit({ origin: 'null' }),
            await submit({ origin: url }),
        ],
        [403, 403, 200],
    );
    const cookie = await logIn(tokens.app);
    assert.match(cookie, /HttpOnly; SameSite=Lax/);
    const headers = { authorization: '', cookie: cookie.split(';')[0] };
    const form = await running.fetch(`/channels/${CHANNEL}/contracts/asset`, { headers });
    assert.match(
        form.headers.get('content-security-policy'),
        /^default-src 'none'; script-src 'self';/,
    );
    const csrf = /name="csrf" value="(.*?)"/.exec(await form.text())[1];
    assert.deepEqual(
        [await submit(headers), await submit({ ...headers, 'x-csrf-token': csrf })],
        [403, 200],
    );
    assert.equal(
        (
            await running.fetch(`/channels/${CHANNEL}/contracts/asset`, {
                headers,
                body: 'mode=submit&function=InitLedger',
            })
        ).status,
        403,
    );
});

test(
    'people log in at the provider, and the audit log has their names',
    NEEDS_BROWSER,
    async (context) => {
        async function asPerson(name) {
            const page = await visit(context, url);
            // The provider's sample pages ask for a font from elsewhere.
            await page.route(
                (target) => target.hostname !== '127.0.0.1',
                (route) => route.abort(),
            );
            await page.goto(`/channels/${CHANNEL}/contracts/asset?function=InitLedger`);
            await page
                .getByRole('link', { name: "Log in with your organization's account" })
                .click();
            await page.locator('[name=login]').fill(name);
            await page.locator('[name=password]').fill('any');
            await page.getByRole('button', { name: 'Sign-in' }).click();
            await page.getByRole('button', { name: 'Continue' }).click();
            await page.waitForURL((target) => target.origin === url);
            return page;
        }
        const ada = await asPerson('ada@example.com');
        await ada.getByRole('button', { name: 'Submit a transaction' }).click();
        await ada.getByRole('heading', { name: 'Committed', exact: true }).waitFor();
        const [entry] = (await app.get('/audit')).items;
        assert.deepEqual(
            [entry.person, entry.identity, entry.function, entry.outcome],
            ['ada@example.com', 'ada@org1', 'InitLedger', 'VALID'],
        );
        await ada.getByRole('button', { name: 'Log out' }).click();
        await ada.goto(`/channels/${CHANNEL}`);
        await ada.getByRole('heading', { name: 'Log in' }).waitFor();

        const eve = await asPerson('eve@example.com');
        await eve.getByRole('heading', { name: 'You have no role' }).waitFor();
        await eve.getByText(/No role names "eve@example.com".*No claim groups came/).waitFor();
        assert.equal((await eve.goto('/login/callback?code=a&state=b')).status(), 403);
    },
);

const ADA = { email: 'ada@example.com', email_verified: true };
const BERT = { email: 'bert@example.com', email_verified: true };

/** A console at the hosted provider. Ada reads one channel, and auditors the other. */
async function startAtHosted(database, oidc = {}, more = {}) {
    const listen = `127.0.0.1:${await freePort()}`;
    const started = await workplace.start(['--database', database], {
        listen,
        url: `http://${listen}`,
        oidc: { issuer: hosted.issuer, clientId: 'console', ...oidc },
        tokens: { reader: workplace.file('reader') },
        roles: [
            { name: 'ada', people: [ADA.email], tokens: ['reader'], channels: [CHANNEL] },
            { name: 'auditors', groups: ['audit'], channels: ['payroll'] },
        ],
        ...more,
    });
    return Object.assign(started, { url: `http://${listen}` });
}

/** The channels that a login gives, or the text of its refusal. */
async function outcomeOf(at, behaviour) {
    hosted.behaviour = behaviour;
    const visitor = new Visitor();
    const response = await visitor.logIn(at.url);
    const channels = await visitor.channels(at.url);
    if (response.status === 303) {
        assert.equal(response.headers.get('location'), '/healthz');
        return channels;
    }
    assert.equal(channels, 401);
    return `${response.status} ${await response.text()}`;
}

test('groups come as each provider sends them, and an address needs proof', async () => {
    const at = await startAtHosted(workplace.file('hosted.db'));
    const groups = ['audit'];
    const only = (claims) => ({ idToken: () => claims });
    const thin = { ...only({ email: BERT.email }), userInfo: { ...BERT, groups } };
    const cases = {
        Dex: [
            { idToken: (scopes) => (scopes.includes('groups') ? { ...BERT, groups } : BERT) },
            ['payroll'],
        ],
        Keycloak: [{ ...only({ ...BERT, groups }), refusedScope: 'groups' }, ['payroll']],
        'a scope that stays refused': [{ refusedScope: 'email' }, /^403.*invalid_scope/s],
        Okta: [{ ...thin, busy: 2 }, ['payroll']],
        'Okta, busy for long': [{ ...thin, busy: 9 }, /^403.*UserInfo failed: it answered 429/s],
        'nothing but UserInfo, which is busy': [{ ...only({}), busy: 9 }, /^503/],
        'UserInfo of another': [{ ...thin, userInfo: { sub: '8', groups } }, /another person/],
        Entra: [only({ email: 'Ada@Example.com', xms_edov: true, groups }), ['payroll', CHANNEL]],
        'Entra, without proof': [only({ email: ADA.email, groups }), ['payroll']],
        'Entra, too many': [only({ ...BERT, _claim_names: { groups: 'src1' } }), /too many/],
        'no proof': [only({ email: ADA.email, xms_edov: false }), /^403.*does not count/s],
        unverified: [only({ ...ADA, email_verified: false, groups }), /^403.*is not verified/s],
        markup: [only({ ...BERT, groups: ['<b>audit'] }), /has .{1,8}&lt;b&gt;audit/],
    };
    for (const [name, [behaviour, expected]] of Object.entries(cases)) {
        const compare = expected instanceof RegExp ? assert.match : assert.deepEqual;
        const outcome = await outcomeOf(at, behaviour);
        compare(outcome, expected, `${name}: ${outcome}`);
    }
    await at.stop();
    assert.match(at.log, /a person has no role.*too many for a token/);

    const trusting = await startAtHosted(workplace.file('hosted.db'), {
        groupsClaim: 'realm_access.roles',
        trustUnverifiedEmail: true,
    });
    const withRoles = (more) => ({
        ...only({ email: ADA.email }),
        accessToken: { aud: 'account', azp: 'console', realm_access: { roles: groups }, ...more },
    });
    assert.deepEqual(await outcomeOf(trusting, withRoles()), ['payroll', CHANNEL]);
    for (const foreign of [{ azp: 'other' }, { sub: '8' }, { iss: 'https://other.example' }]) {
        assert.deepEqual(await outcomeOf(trusting, withRoles(foreign)), [CHANNEL]);
    }
    const loginCookie = async (one) =>
        (await one.fetch('/login/oidc')).headers.get('set-cookie').split('=')[0];
    assert.notEqual(await loginCookie(trusting), await loginCookie(running));
    await trusting.stop();
});

test('replicas share sessions until all have stopped', {
    skip: lacksPostgres(),
}, async (context) => {
    const database = await postgres();
    const started = [];
    context.after(async () => {
        await Promise.all(started.map((one) => one.stop('SIGKILL')));
        await database.close();
    });
    const replica = async (oidc, more) => {
        started.push(await startAtHosted(database.location, oidc, more));
        return started.at(-1);
    };
    const first = await replica();
    // Its logins return to the first, as a load balancer may have it.
    const second = await replica({}, { url: first.url });
    hosted.behaviour = { idToken: () => ({ ...BERT, groups: ['audit'] }) };
    const bert = new Visitor();
    await bert.logIn(second.url);
    assert.deepEqual(await bert.channels(second.url), ['payroll']);
    const secret = [...bert.cookies.values()].find((value) => value.length === 43);
    const stored = await database.rows('SELECT * FROM console_sessions');
    assert.deepEqual([stored.length, `${stored}`.includes(secret)], [1, false]);

    const form = (fields) => ({ method: 'POST', body: new URLSearchParams(fields) });
    const [leaving, watching] = [new Visitor(), new Visitor()];
    for (const visitor of [leaving, watching]) {
        await visitor.fetch(`${first.url}/login`, form({ token: tokens.reader }));
    }
    const stream = await watching.fetch(`${first.url}/channels/${CHANNEL}/live`);
    assert.equal(stream.status, 200);
    const copy = Object.assign(new Visitor(), { cookies: new Map(leaving.cookies) });
    for (const visitor of [watching, leaving]) {
        const page = await visitor.fetch(`${second.url}/channels/${CHANNEL}/blocks`);
        const csrf = /name="csrf" value="(.*?)"/.exec(await page.text())[1];
        assert.equal((await visitor.fetch(`${second.url}/logout`, form({ csrf }))).status, 303);
    }
    assert.equal(await copy.channels(first.url), 401);
    let hasEnded = false;
    const ending = stream.text().then(() => {
        hasEnded = true;
    });
    await until('the stream of the other session ends', async () => {
        await app.submit('Put', ['a', '2']);
        return hasEnded;
    });
    await ending;

    await first.stop();
    const third = await replica();
    await second.stop();
    assert.deepEqual(await bert.channels(third.url), ['payroll']);
    const otherClaim = await replica({ groupsClaim: 'roles' });
    assert.equal(await bert.channels(otherClaim.url), 401);

    await Promise.all([third.stop(), otherClaim.stop()]);
    const last = await replica();
    assert.equal(await bert.channels(last.url), 401);
    await bert.logIn(last.url);
    await database.stop();
    assert.equal(await copy.channels(last.url), 503);
    assert.equal((await bert.fetch(`${last.url}/api/v1/openapi.json`)).status, 200);
});

test('pages of a listed origin call the API with a token', NEEDS_BROWSER, async (context) => {
    const page = await visit(context, SHOP);
    const call = (route, options) =>
        page.evaluate(
            ([target, init]) =>
                fetch(target, init).then(
                    (response) => [response.status, response.headers.get('www-authenticate')],
                    () => 'blocked',
                ),
            [url + route, options],
        );
    const headers = {
        authorization: `Bearer ${tokens.app}`,
        'content-type': 'application/json',
        'idempotency-key': 'from-the-shop',
    };
    const submit = `/api/v1/channels/${CHANNEL}/contracts/asset/submit`;
    const post = { method: 'POST', headers, body: JSON.stringify(PUT) };
    assert.deepEqual(await call(submit, post), [200, null]);
    assert.deepEqual(await call('/api/v1/channels'), [401, 'Bearer']);
    assert.equal(await call('/api/v1/channels', { credentials: 'include' }), 'blocked');
    assert.equal(await call(`/channels/${CHANNEL}`, { headers }), 'blocked');
    await page.goto(SHOP.replace('127.0.0.1', 'localhost'));
    assert.equal(await call(submit, post), 'blocked');
});

test('a listed origin cannot use a session, and a wrong one is named', async () => {
    const cookie = (await logIn(tokens.app)).split(';')[0];
    const ask = (more) =>
        running.fetch('/api/v1/channels', { headers: { authorization: '', cookie, ...more } });
    const [own, listed] = [await ask(), await ask({ origin: SHOP })];
    assert.deepEqual([own.status, listed.status], [200, 401]);
    assert.deepEqual([own.headers.get('vary'), listed.headers.get('vary')], ['origin', 'origin']);
    await assert.rejects(workplace.start([], { origins: ['*'] }), /origins: "\*" must be like/);
});

test('a client that sends all of a large body before it reads gets the refusal', async () => {
    const body = Buffer.alloc(32 * 1024 * 1024, ' ');
    const whole = [`content-length: ${body.length}\r\n\r\n`, body];
    const size = body.length.toString(16);
    const chunked = [`transfer-encoding: chunked\r\n\r\n${size}\r\n`, body, '\r\n0\r\n\r\n'];
    for (const parts of [whole, chunked]) {
        const socket = net.connect(new URL(url).port, '127.0.0.1').pause();
        socket.write(`POST /api/v1/channels/${CHANNEL}/contracts/asset/query HTTP/1.1\r\n`);
        socket.write(`host: localhost\r\nauthorization: Bearer ${tokens.app}\r\n`);
        socket.write('content-type: application/json\r\n');
        const isDrained = parts.map((part) => socket.write(part)).at(-1);
        if (!isDrained) {
            await once(socket, 'drain');
        }
        const [answer] = await once(socket.resume(), 'data');
        socket.destroy();
        assert.match(`${answer}`, /^HTTP\/1.1 413/);
    }
});

test('a token whose file is gone ends its sessions too', async () => {
    const cookie = (await logIn(tokens.leaving)).split(';')[0];
    const statuses = () =>
        Promise.all(
            [{}, { authorization: '', cookie }].map(
                async (headers) =>
                    (await running.as(tokens.leaving).request('', {}, { headers })).status,
            ),
        );
    assert.deepEqual(await statuses(), [200, 200]);
    fs.rmSync(workplace.file('leaving'));
    await until('it is revoked', async () => (await statuses()).every((status) => status === 401));
    await reader.get('');
    assert.doesNotMatch(
        running.log,
        new RegExp(`${Object.values(tokens).join('|')}|price-of-the-vase|PRIVATE KEY`),
    );
});

test('bodies, streams and the rate have limits', async () => {
    const limited = await workplace.start(
        ['--database', workplace.file('limited.db'), '--read-only'],
        { limits: { bodyBytes: 100, streams: 5, requestsPerSecond: 5 } },
    );
    assert.equal(
        (
            await limited.request(
                '/contracts/asset/query',
                {},
                { body: { function: 'x'.repeat(100) } },
            )
        ).status,
        413,
    );
    assert.equal((await limited.request('/contracts/asset/submit', {}, { body: PUT })).status, 403);
    const stream = () => limited.fetch(`/api/v1/channels/${CHANNEL}/streams/blocks`);
    const streams = await Promise.all(Array.from({ length: 6 }, stream));
    assert.deepEqual(streams.map((one) => one.status).sort(), [200, 200, 200, 200, 429, 429]);
    const answers = await Promise.all(Array.from({ length: 200 }, () => limited.request('')));
    assert.match(
        answers.find((answer) => answer.status === 429).body.detail,
        /5 requests a second/,
    );
    assert.equal(await limited.stop(), 0);
});

test('a console without a login listens only on loopback', async () => {
    await assert.rejects(
        workplace.weft('console', '--listen', '0.0.0.0:0'),
        /without a login listens on loopback/,
    );
});
