// SPDX-License-Identifier: Apache-2.0
// Who may see and do what in the console: tokens, a real OpenID Connect provider, roles and limits.

import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import { after, test } from 'node:test';
import Provider from 'oidc-provider';
import { until } from '../lib/network.mjs';
import { launch, NEEDS_BROWSER, open } from './console/browser.mjs';
import { asset, CHANNEL, freePort, object, smallNetwork, Workplace } from './console/harness.mjs';

const workplace = new Workplace();
after(() => workplace.close());
await workplace.up([
    ...smallNetwork(),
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

const tokens = Object.fromEntries(
    ['app', 'reader', 'nobody', 'leaving'].map((name) => [
        name,
        crypto.randomBytes(32).toString('hex'),
    ]),
);
const running = await workplace.start([], {
    listen: new URL(url).host,
    url,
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
        const browser = await launch();
        context.after(() => browser.close());
        async function asPerson(name) {
            const page = await open(browser, { url });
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
            await page.waitForURL(/function=InitLedger/);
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
        await eve.getByText('there is no such channel').waitFor();
        await eve.getByRole('link', { name: 'Back to the start' }).click();
        await eve.getByRole('heading', { name: 'You have no role' }).waitFor();
        assert.equal((await eve.goto('/login/callback?code=a&state=b')).status(), 403);
    },
);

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
