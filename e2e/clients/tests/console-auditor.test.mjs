// SPDX-License-Identifier: Apache-2.0
// The console as an auditor uses it: conflicts and long lists on both databases, people, and forms.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { Network, until } from '../lib/network.mjs';
import { weft } from '../lib/weft.mjs';
import { fill, rowsOf, stepsContract, testAuditor, textOf, walk } from './console/auditor.mjs';
import { launch, NEEDS_BROWSER, open } from './console/browser.mjs';
import { lacksPostgres, postgres, sqlite } from './console/databases.mjs';
import { CHANNEL, object, organization, Workplace } from './console/harness.mjs';

const workplace = new Workplace();
after(() => workplace.close());
const manifest = (attributes) => [
    object('LedgerNetwork', 'demo', { ordering: { replicas: 1 } }),
    organization('org1', {
        users: [{ name: 'ada' }, { name: 'ben', attributes }, { name: 'cleo' }],
    }),
    object('Channel', CHANNEL, {
        networkRef: 'demo',
        organizations: ['org1'],
        batch: { maxMessageCount: 1 },
    }),
    stepsContract(),
];
await workplace.up(manifest({}));
const network = new Network(workplace.dir);
after(() => network.close());
const filled = await fill(network.contract('steps'));

/** A record with 2,000 users more, whose certificates expire in one second. */
function largeRecord() {
    const record = JSON.parse(fs.readFileSync(path.join(workplace.dir, 'org1/issued.json')));
    const model = record.certificates.find(
        ({ user, kind }) => user === 'cleo' && kind === 'Signing',
    );
    for (let number = 1000; number < 3000; number += 1) {
        const user = `crowd${number}`;
        const subject = model.subject.replace('cleo', user);
        record.certificates.push({ ...model, user, subject, serial: `aa${number}` });
    }
    return workplace.file('issued.json', JSON.stringify(record));
}

async function on(context, database) {
    context.after(() => database.close());
    const api = await workplace.start(['--database', database.location, '--issued', largeRecord()]);
    await testAuditor(context, api, filled);
    await context.test('certificates and people have pages', async () => {
        const crowd = /<bdi>crowd\d+/g;
        assert.equal(new Set(await walk(api, '/certificates', {}, crowd)).size, 2000);
        assert.equal(
            new Set(await walk(api, '/identities', { prefix: 'crowd1' }, crowd)).size,
            1000,
        );
        for (const name of ['certificates', 'people']) {
            assert.equal((await rowsOf(api, name)).filter((row) => /crowd/.test(row)).length, 2000);
        }
    });
    await api.stop();
}

test('on SQLite', (context) => on(context, sqlite(workplace.file('index.db'))));

test('on PostgreSQL', { skip: lacksPostgres() }, async (context) => on(context, await postgres()));

const start = () => workplace.start(['--database', workplace.file('index.db')]);

test('a person is one, through a renewal and a revocation', async () => {
    const api = await start();
    const ben = { organization: 'Org1MSP', name: 'ben@org1' };
    const call = () => workplace.weft('invoke', '--org', 'org1', '--user', 'ben', 'Keep', '{}');
    await call();
    await workplace.up(manifest({ site: 'accra' }));
    const [renewed, first] = await until('the first certificate is indexed', async () => {
        const all = await api.all('/person/certificates', ben);
        return all.some(({ identity }) => identity) && all.sort((one) => (one.identity ? 1 : -1));
    });
    assert.deepEqual([renewed.identity, renewed.attributes], [null, { site: 'accra' }]);
    const listed = (await api.all('/certificates')).filter(({ name }) => name === ben.name);
    assert.deepEqual(
        listed.map(({ serial }) => serial),
        [renewed.serial],
    );
    await call();
    await until('both calls are listed', async () => {
        return (await api.all('/transactions', { creator: ben.name })).length === 2;
    });
    const page = await textOf(api, `/identities/${first.identity}`);
    assert.ok([renewed.serial, first.serial, 'site=accra'].every((text) => page.includes(text)));

    // Cleo has never signed.
    await weft(['identity', 'revoke', '--dir', workplace.dir, 'org1', 'cleo']);
    const { revocation, serial } = await until('cleo is revoked', async () => {
        const person = await api.get('/person', { ...ben, name: 'cleo@org1' });
        return person.standing === 'revoked' && person;
    });
    const named = (await api.all('/config/differences')).flatMap(
        ({ revoked }) => revoked?.name ?? [],
    );
    assert.deepEqual(new Set(named), new Set(['cleo@org1']));
    assert.equal(
        (await api.get('/search', { q: serial.toUpperCase() })).people[0].name,
        'cleo@org1',
    );
    const backwards = await api.all('/config/differences', { from: revocation.block, to: 0 });
    assert.ok(backwards.filter(({ revoked }) => revoked).every(({ after }) => after));
    const [update] = await api.all('/config/versions', { signer: 'admin@org1' });
    assert.equal(update.block, revocation.block);
    const [made] = await api.all('/transactions', { creator: 'admin@org1' });
    assert.equal(made.block, revocation.block);
    assert.equal((await api.request('/config/versions', { signer: 'nobody' })).status, 404);
    assert.match(update.summary.join(), /revo/);
    assert.match(
        await textOf(api, '/person?organization=Org1MSP&name=admin@org1'),
        /Signed config updates/,
    );
    assert.match(
        await textOf(api, `/identities/${(await api.get('/blocks/1')).signers[0].id}`),
        /Only what the ledger shows/,
    );
    await api.stop();
    const unaided = await workplace.start([
        '--database',
        workplace.file('index.db'),
        '--issued',
        workplace.file('none.json'),
    ]);
    await unaided.reaches(revocation.block + 1);
    assert.equal((await unaided.get('/search', { q: serial })).revocation.block, revocation.block);
    assert.match(await textOf(unaided, `/search?q=${serial}`), /A revocation list has/);
    await unaided.stop();
});

test('a certificate of the record is due before it expires, and a damaged record is reported', async () => {
    const record = JSON.parse(fs.readFileSync(path.join(workplace.dir, 'org1/issued.json')));
    const inDays = (days) => Math.floor(Date.now() / 1000) + days * 86_400;
    const model = record.certificates.find(({ kind }) => kind === 'Signing');
    for (const [name, notBefore] of Object.entries({ old: inDays(-85), brief: inDays(-1) })) {
        const entry = { subject: `CN=${name}`, serial: `bb${notBefore}`, notAfter: inDays(5) };
        record.certificates.push({ ...model, ...entry, notBefore });
    }
    const issued = workplace.file('due.json', JSON.stringify(record));
    const database = workplace.file('index.db');
    const api = await workplace.start(['--database', database, '--issued', issued]);
    const due = (await api.all('/certificates')).filter(({ isDue }) => isDue);
    assert.deepEqual(
        due.map(({ name }) => name),
        ['old'],
    );
    fs.writeFileSync(issued, '{"certificates": [');
    const answer = await api.request('/people');
    assert.equal(answer.status, 503);
    await api.stop();
});

test("a made-up certificate with a person's name does not hide the real one", async () => {
    const database = sqlite(workplace.file('index.db'));
    const issued = workplace.file('none.json');
    const api = await workplace.start(['--database', database.location, '--issued', issued]);
    const standings = async () => {
        const all = await api.all('/certificates');
        return all.filter(({ name }) => name === 'ben@org1').map(({ standing }) => standing);
    };
    assert.deepEqual(await standings(), ['valid']);
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 9000
        -subj /CN=ben@org1 -keyout ${workplace.file('made-up.key')}`;
    const pem = execFileSync('openssl', request.split(/\s+/), { stdio: 'pipe' });
    await database.rows(
        `INSERT INTO identities VALUES ('${CHANNEL}', 'made-up', 'Org1MSP', 'ben@org1', '[]', '01',
         '2020-01-01T00:00:00.000Z', '2099-01-01T00:00:00.000Z', '${pem}', 1)`,
    );
    assert.deepEqual(await standings(), ['valid', 'untrusted']);
    await database.rows("DELETE FROM identities WHERE identity = 'made-up'");
    await api.stop();
});

test('in a browser', NEEDS_BROWSER, async (context) => {
    const api = await start();
    const browser = await launch();
    context.after(() => browser.close());
    const page = await open(browser, api);
    const home = `/channels/${CHANNEL}`;
    const press = (name) => page.getByRole('button', { name, exact: true }).click();
    const heading = (name) => page.getByRole('heading', { name, exact: true }).waitFor();
    const kept = async () => (await api.all('/history', { chaincode: 'steps', key: 'lot' })).length;

    await context.test(
        'a form shows fields, has a dry run, and takes a late second click once',
        async () => {
            const count = await kept();
            await page.goto(`${home}/contracts/steps?function=Keep`);
            assert.deepEqual(await page.locator('.fields li').allInnerTexts(), [
                'id string · required',
                'size integer',
            ]);
            await page.getByLabel('lot').fill('{"id": "L1", "size": 3}');
            await press('Dry run');
            assert.match(await page.locator('#planned').innerText(), /"id": "L1"/);
            assert.equal(await kept(), count);
            await press('Submit a transaction');
            await heading('Committed');
            await press('Submit a transaction');
            await heading('Already committed');
            assert.equal(await kept(), count + 1);
            assert.match(await textOf(api, '/audit?outcome=VALID'), /L1.*size.*: 3}/);
            await page.getByRole('link', { name: 'Open the transaction' }).click();
            await page.waitForURL(/transactions/);
            await page.goBack();
            await heading('Call a function');
        },
    );

    await context.test('after Back, a filter shows what made its rows', async () => {
        await page.goto(`${home}/transactions?valid=true`);
        await page.getByLabel('Result').selectOption('Invalid');
        await Promise.all([page.waitForURL(/valid=false/), press('Filter')]);
        await page.goBack();
        assert.equal(await page.getByLabel('Result').inputValue(), 'true');
    });

    await context.test('on a phone, a list keeps its times and links', async () => {
        await page.setViewportSize({ width: 375, height: 800 });
        const row = page.locator('tbody tr').first();
        assert.ok(await row.locator('time').isVisible());
        assert.ok(await row.getByRole('link', { name: '@org1' }).isVisible());
    });

    await context.test(
        'after a logout, the link leads to the page that was asked for',
        async () => {
            const other = await page.context().newPage();
            await other.goto(`${home}/events`);
            await press('Log out');
            await heading('Log in');
            await other.getByRole('link', { name: 'CSV' }).click();
            await other.getByRole('heading', { name: 'Log in' }).waitFor();
            await page.goto(`/login?token=${api.token}`);
            await heading('Events');
            assert.equal((await page.goto('/logout')).status(), 200);
        },
    );
});

test('a console says that it is read-only, and offers only the proofs that exist', async () => {
    const api = await workplace.start(['--database', workplace.file('other.db'), '--read-only']);
    assert.match(await textOf(api, '/blocks'), /Read-only/);
    await api.reaches(2);
    const hasProof = async (at) => (await textOf(api, `/transactions/${at}`)).includes('/proof');
    assert.deepEqual([await hasProof('0.0'), await hasProof('1.0')], [false, true]);
});
