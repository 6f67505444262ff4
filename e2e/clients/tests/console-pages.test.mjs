// SPDX-License-Identifier: Apache-2.0
// The console's pages in Chromium: questions that people answer by the pages alone.
//
// SCREENSHOTS  a directory for pictures of every page, in both themes and at two widths

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { after, test } from 'node:test';
import axe from 'axe-core';
import { Webhook } from 'standardwebhooks';
import { until } from '../lib/network.mjs';
import { longVariant } from '../lib/skip.mjs';
import { fact, launch, NEEDS_BROWSER, open } from './console/browser.mjs';
import { CHANNEL, Workplace } from './console/harness.mjs';
import { cutOff, endorseAlone, MARKUP, revokeEve, stopCustoms, tell } from './console/story.mjs';

const workplace = new Workplace();
after(() => workplace.close());

const { SCREENSHOTS } = process.env;
const skipLong = !SCREENSHOTS && longVariant('the pages in every theme and width, and slow calls');

const look = (colorScheme, width, language) => ({ colorScheme, width, language });

/** A receiver of webhooks. It answers each path with the status in `statuses`, or else with 200. */
async function receive(context) {
    const statuses = {};
    const received = [];
    const server = http.createServer(async (request, response) => {
        const body = Buffer.concat(await request.toArray()).toString();
        const status = statuses[request.url] ?? 200;
        received.push({ url: request.url, status, body, headers: request.headers });
        response.writeHead(status).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    context.after(() => server.close());
    return { url: `http://127.0.0.1:${server.address().port}`, statuses, received };
}

test('the pages', NEEDS_BROWSER, async (context) => {
    const receiver = await receive(context);
    const { api, clerk, network, winner, loser } = await tell(workplace, {
        orderers: skipLong ? 1 : 3,
        receiver: `${receiver.url}/`,
    });
    const home = `/channels/${CHANNEL}`;
    const browser = await launch();
    context.after(() => browser.close());
    const page = await open(browser, api);
    const faults = [];
    page.on('dialog', (dialog) => faults.push(dialog.message()));
    page.on('pageerror', (error) => faults.push(error.message));
    page.on(
        'request',
        (request) => request.url().startsWith(api.url) || faults.push(request.url()),
    );
    page.on(
        'console',
        (message) => /Content.Security.Policy/i.test(message.text()) && faults.push(message.text()),
    );

    const main = page.getByRole('main');
    const go = (section) =>
        page
            .getByRole('navigation', { name: 'Sections' })
            .getByRole('link', { name: section, exact: true })
            .click();
    const follow = (name, within = main) =>
        within.getByRole('link', { name, exact: true }).first().click();
    const card = (heading) =>
        main.locator('section', { has: page.getByRole('heading', { name: heading }) });
    const shows = (text, within = main) => within.getByText(text).first().waitFor();
    const lines = (locator) =>
        locator.allInnerTexts().then((texts) => texts.map((text) => text.trim()));
    const press = (name, within = main) =>
        within.getByRole('button', { name, exact: true }).click();
    const heading = (name) => main.getByRole('heading', { name, exact: true }).waitFor();
    const column = async (name) => {
        const number = (await lines(main.locator('th'))).indexOf(name) + 1;
        return lines(main.locator(`tbody td:nth-child(${number})`));
    };
    const download = async (name) => {
        const [file] = await Promise.all([page.waitForEvent('download'), follow(name)]);
        const saved = await file.path();
        return { name: file.suggestedFilename(), saved, text: fs.readFileSync(saved, 'utf8') };
    };
    const forgetChoices = () => page.context().clearCookies({ name: /^weft-(language|theme)$/ });
    /** A picture of a state that no address leads to. */
    const picture = (name) =>
        SCREENSHOTS &&
        page.screenshot({ path: path.join(SCREENSHOTS, `${name}.png`), fullPage: true });
    async function filter(fields) {
        for (const [label, value] of Object.entries(fields)) {
            const field = main.getByLabel(label).first();
            const isChoice = await field.evaluate((element) => element.matches('select'));
            await (isChoice ? field.selectOption(value) : field.fill(value));
        }
        await Promise.all([page.waitForEvent('load'), press('Filter')]);
    }
    async function search(text) {
        await page.keyboard.press('/');
        await page.keyboard.type(text);
        await page.keyboard.press('Enter');
    }

    await context.test('is the network healthy, and which orderer leads?', async () => {
        await main.getByRole('heading', { name: 'Healthy' }).waitFor();
        const leader = await card('Network')
            .getByRole('listitem')
            .filter({ hasText: 'Leader' })
            .locator('b')
            .innerText();
        const { nodes } = JSON.parse(await workplace.weft('status', '-o', 'json'));
        const metrics = await (
            await fetch(nodes.find((node) => node.name === leader).metrics)
        ).text();
        assert.ok(metrics.includes(`consensus_role{channel="${CHANNEL}"} 3`));
    });

    await context.test('which transaction last changed this key?', async () => {
        await search('asset1');
        await follow('asset1');
        await fact(main, 'Last changed by').getByRole('link').click();
        await shows(winner);
    });

    await context.test('who called what, and what did it change?', async () => {
        await search(winner.slice(0, 12));
        await main
            .getByRole('heading', { name: 'bert@org2 called TransferAsset of asset' })
            .waitFor();
        assert.match(await fact(main, 'Endorsers').innerText(), /Org2MSP/);
        const write = card('Writes').getByRole('listitem').filter({ hasText: '"ID": "asset1"' });
        assert.deepEqual(await lines(write.locator('del, ins')), [
            '"Owner": "ada",',
            '"Owner": "bert",',
        ]);
    });

    await context.test('why did this transaction fail, and which one won?', async () => {
        await go('Transactions');
        await filter({ Result: 'Invalid' });
        await follow(`${loser.slice(0, 10)}…`);
        await shows('a key that it read was changed before it was committed');
        const writes = card('Writes without effect');
        assert.match(await writes.getByRole('listitem').first().innerText(), /"Owner": "cleo"/);
        assert.deepEqual(await lines(writes.locator('.badge')), [
            'Not written',
            'Not deleted',
            'Not written',
        ]);
        assert.doesNotMatch(await writes.innerText(), /AA==/);
        await main.getByText('The transaction that won').getByRole('link').click();
        await shows(winner);
    });

    await context.test('who owned this asset before?', async () => {
        await go('State');
        await follow('asset1');
        await card('History').waitFor();
        const owners = async () =>
            (await lines(card('History').locator('ins'))).filter((line) => line.includes('Owner'));
        assert.deepEqual(await owners(), [
            '"Owner": "bert",',
            '"Owner": "ada",',
            '"Owner": "Tomoko",',
        ]);
        await main.getByText('Limit the time').click();
        await filter({ Until: '2020-01-01T00:00' });
        await shows('The key did not change in this time.');
    });

    await context.test('which assets are larger than 10, as a table to keep?', async () => {
        await go('State');
        await main.getByLabel('Selector').fill('{"Size": {"$gt": 10}}');
        await main.getByRole('button', { name: 'Find' }).click();
        await page.waitForURL(/selector=/);
        assert.deepEqual(await column('Key'), ['asset5', 'asset6']);
        assert.deepEqual(await column('Owner'), ['Adriana', 'Michel']);
        const { text } = await download('CSV');
        assert.deepEqual(text.match(/(?<=^"asset","",")\w+/gm), ['asset5', 'asset6']);
    });

    await context.test('whose certificate expires first?', async () => {
        await go('Certificates');
        assert.match(await main.locator('tbody tr').first().innerText(), /Org2MSP.*39 d/s);
    });

    await context.test('who has not approved this contract?', async () => {
        await go('Contracts');
        await follow('invoices');
        assert.equal(
            await fact(card('Proposed definition'), 'Not approved by').innerText(),
            'Org2MSP',
        );
    });

    await context.test('what did the last config update change?', async () => {
        await go('Config');
        const changed = card('What this version changed');
        await shows('/Channel/Orderer/BatchSize.maxMessageCount', changed);
        assert.deepEqual(await lines(changed.locator('del, ins')), ['500', '123']);
        assert.match(await card('History').locator('td.fill').first().innerText(), /123/);
        await shows('Fingerprint', card('Member organizations'));
    });

    await context.test('who has not signed the pending change?', async () => {
        const pending = card('Pending change');
        await shows('set policy /Channel/Application/Endorsement: ANY Endorsement', pending);
        assert.equal(await fact(pending, 'Signed by').innerText(), 'Org1MSP');
        assert.equal(await fact(pending, 'Not signed by').innerText(), 'Org2MSP');
        assert.deepEqual(await api.get('/proposals'), { items: [] });
    });

    await context.test(
        'a form calls a function once, and an open page shows the commit',
        async () => {
            const watching = await open(browser, api);
            await watching.goto(`/channels/${CHANNEL}/transactions`);
            await go('Contracts');
            await follow('asset');
            await shows('byOwner', card('Indexes'));
            await follow('Add');
            await main.getByLabel('key').fill('visits');
            await main.getByLabel('amount').fill('41');
            await main.getByRole('button', { name: 'Submit a transaction' }).click();
            await main.getByRole('heading', { name: 'Committed', exact: true }).waitFor();
            await page.reload();
            assert.equal(await main.locator('#result').innerText(), '41');
            await watching.getByText('Add(visits, 41)').waitFor();
            await watching.context().close();
        },
    );

    await context.test('which transactions were made between two times?', async () => {
        const [first, last] = await Promise.all(
            [winner, loser].map((id) => api.get(`/transactions/${id}`)),
        );
        const end = new Date(Date.parse(last.time) + 1).toISOString();
        // As a browser writes them, without zeros at the end.
        const local = (time) => time.replace(/(:00)?\.?0*Z$/, '');
        await go('Transactions');
        await filter({ From: local(first.time), Until: local(end) });
        const expected = [loser, winner].map((id) => `${id.slice(0, 10)}…`);
        assert.deepEqual(await column('Transaction'), expected);
        assert.deepEqual((await download('CSV')).text.match(/[0-9a-f]{64}/g), [loser, winner]);
    });

    await context.test('which transactions called this function?', async () => {
        await go('Transactions');
        await filter({ Function: 'TransferAsset' });
        assert.deepEqual(
            await column('Call'),
            ['cleo', 'bert', 'ada'].map((owner) => `asset TransferAsset(asset1, ${owner})`),
        );
    });

    await context.test('which transactions did this organization make?', async () => {
        await go('Transactions');
        await filter({ Organization: 'Org2MSP', Contract: 'asset' });
        assert.deepEqual(await column('Creator'), Array(2).fill('bert@org2 Org2MSP'));
    });

    await context.test('is this user revoked, and whom did this update revoke?', async () => {
        await revokeEve(workplace);
        await until('the update is indexed', async () => {
            const { items } = await api.get('/identities', { prefix: 'eve' });
            return items[0].standing === 'revoked';
        });
        await search('eve@');
        await follow('eve@org1');
        await heading('Revoked');
        await main.getByRole('link', { name: 'The config update of block' }).click();
        const changed = card('What this version changed').getByRole('listitem');
        assert.match(
            await changed.filter({ hasText: 'Serial number' }).first().innerText(),
            /^Revoked\s+eve@org1/,
        );
        await go('People');
        const revoked = main.locator('tbody tr', { hasText: 'Revoked' });
        await revoked.waitFor();
        assert.deepEqual(await lines(revoked.getByRole('link', { name: '@' })), ['eve@org1']);
        await go('Transactions');
        const update = main.locator('tbody tr', { hasText: 'Config update' }).first();
        assert.match(await update.innerText(), /admin@org1/i);
        assert.doesNotMatch(await update.innerText(), /orderer0/);
    });

    await context.test("what did this contract's commit define?", async () => {
        await go('Transactions');
        const row = main.locator('tbody tr', { hasText: 'Commit of customs 2.4' });
        await row.getByRole('link').first().click();
        const defined = card('Definition');
        assert.match(
            await fact(defined, 'Version').innerText(),
            /^2\.4 · Sequence 1 Needs a first/,
        );
        assert.match(
            await fact(defined, 'Endorsement policy').innerText(),
            /^AND\('Org1MSP.peer', ?'Org2MSP.peer'\)$/,
        );
        assert.match(await fact(defined, 'Collections').innerText(), /^duties /);
        await picture('definition');
    });

    await context.test('a form makes the init call', async () => {
        await page.goto(`${home}/contracts/customs?function=InitLedger`);
        await press('Submit a transaction');
        await heading('Refused');
        await main.getByLabel('This is the init call').check();
        await picture('init-refused');
        await press('Submit a transaction');
        await heading('Committed');
        await press('Submit a transaction');
        await heading('Already committed');
    });

    const unendorsed = await endorseAlone(network, api);
    await context.test('whose endorsement was missing?', async () => {
        await search(unendorsed);
        assert.equal(await fact(main, 'Not endorsed by').innerText(), 'Org2MSP');
    });

    await context.test('why was this call refused?', async () => {
        const body = { function: 'TransferAsset', arguments: ['asset99', 'ada'] };
        await clerk.request('/contracts/asset/submit', {}, { body });
        await go('Audit log');
        await filter({ Result: 'Refused' });
        assert.deepEqual(await column('Result'), ['Refused', 'Refused']);
        assert.match((await column('Call'))[0], /the asset asset99 does not exist/);
    });

    await context.test('what is the private value of this key?', async () => {
        await go('State');
        await follow('asset / prices');
        await main.getByLabel('Key in the collection').fill('asset1');
        await press('Open');
        assert.match(await fact(main, 'Value').innerText(), /"price": 320/);
        const refused = await clerk.fetch(page.url().slice(api.url.length));
        assert.equal(refused.status, 403);
        assert.doesNotMatch(await refused.text(), /price&quot;/);
    });

    await context.test(
        'a form offers no Submit for a read, and only what a role may',
        async (inner) => {
            await page.setExtraHTTPHeaders({ authorization: `Bearer ${clerk.token}` });
            inner.after(() => page.setExtraHTTPHeaders({}));
            const buttons = async (query) => {
                await page.goto(`${home}/contracts/${query}`);
                return lines(page.locator('#call button'));
            };
            assert.deepEqual(await buttons('customs'), []);
            assert.deepEqual(await buttons('asset?function=DeleteAsset'), []);
            assert.deepEqual(await buttons('asset?function=ReadAsset'), ['Query']);
            assert.deepEqual(await buttons('asset'), ['Query', 'Dry run', 'Submit a transaction']);
            assert.deepEqual(await lines(page.locator('#call .primary')), ['Query']);
            assert.deepEqual(await lines(page.locator('#call nav code')), [
                'ReadAsset',
                'TransferAsset',
            ]);
            await page.getByLabel('Function', { exact: true }).fill('ReadAsset');
            await page.getByLabel('Arguments').fill('asset1');
            await press('Submit a transaction');
            await shows('this function only reads');
            assert.deepEqual(await lines(page.locator('#call button')), ['Query']);
            assert.equal(await page.getByRole('link', { name: 'Webhooks' }).count(), 0);
        },
    );

    await context.test('documents are columns, in which no word is broken', async () => {
        await page.goto(`${home}/state?type=blob&prefix=SH-`);
        assert.deepEqual(await column('kilograms'), ['19200', '8640.5', '2400']);
        assert.deepEqual(await column('destination.city'), ['Hamburg', 'Bremerhaven', 'Köln']);
        const broken = await main.locator('tbody').evaluate((table) => {
            const texts = document.createTreeWalker(table, NodeFilter.SHOW_TEXT);
            const found = [];
            while (texts.nextNode()) {
                for (const word of texts.currentNode.data.matchAll(/\w+/g)) {
                    const range = new Range();
                    range.setStart(texts.currentNode, word.index);
                    range.setEnd(texts.currentNode, word.index + word[0].length);
                    found.push(...(range.getClientRects().length > 1 ? [word[0]] : []));
                }
            }
            return found;
        });
        assert.deepEqual(broken, []);
    });

    await context.test('which events of this name were there?', async () => {
        await go('Events');
        await filter({ Event: 'TransferAsset' });
        assert.deepEqual(await column('Owner'), ['bert', 'ada']);
        const { name, text } = await download('CSV');
        assert.equal(name, 'events.csv');
        assert.deepEqual(text.match(/(?<=Owner"":"")\w+/g), ['bert', 'ada']);
    });

    await context.test("a transaction's proof is a file that verifies", async () => {
        await search(winner);
        const { saved } = await download('Proof');
        const genesis = path.join(workplace.dir, `channels/${CHANNEL}.block`);
        const verified = await workplace.weft('verify-proof', saved, '--genesis', genesis);
        assert.match(verified, new RegExp(winner));
    });

    await context.test('a webhook is created, stops, is resumed and deleted', async () => {
        const hook = (name) => main.getByRole('listitem').filter({ hasText: `/${name}` });
        receiver.statuses['/erp'] = 410;
        await go('Webhooks');
        await main.getByLabel('URL').fill(`${receiver.url}/erp`);
        await main.getByLabel('Event', { exact: true }).fill('TransferAsset');
        await main.getByLabel('Starts at block').fill('0');
        await press('Create');
        const secret = await main.locator('#secret').innerText();
        await shows('Stopped', hook('erp'));
        assert.match(await fact(hook('erp'), 'Last failure').innerText(), /^20\d\d-.*410/);
        assert.match(await fact(hook('erp'), 'Created by').innerText(), / 20\d\d-\d\d-\d\d/);
        assert.ok((await lines(main.locator('option'))).includes('invoices'), 'it has no state');
        const [stopped] = (await api.get('/webhooks')).items;
        const resumed = await api.get(`/webhooks/${stopped.id}/resume`, {}, { method: 'POST' });
        assert.ok(resumed.isRetrying);
        await until('it stops again', async () => (await api.get('/webhooks')).items[0].isStopped);
        await picture('webhook-created');
        await page.reload();
        assert.doesNotMatch(await page.content(), /whsec_/);
        receiver.statuses['/erp'] = 200;
        await press('Resume');
        const { body, headers } = await until('a delivery', () =>
            receiver.received.find((one) => one.status === 200),
        );
        assert.match(JSON.stringify(new Webhook(secret).verify(body, headers)), /TransferAsset/);
        const [{ id }] = (await api.get('/webhooks')).items;
        const withoutToken = await page.request.post(`${home}/webhooks`, {
            form: { mode: 'delete', webhook: id },
        });
        assert.equal(withoutToken.status(), 403);
        await hook('erp').getByText('Delete', { exact: true }).click();
        await press('Delete it for good');
        await shows('No webhooks');
        for (const [name, status] of Object.entries({ erp: 200, archive: 410 })) {
            receiver.statuses[`/${name}`] = status;
            const wanted = { url: `${receiver.url}/${name}`, kind: 'events', fromBlock: 0 };
            await api.request('/webhooks', {}, { body: wanted });
        }
    });

    const SUBMIT = 'Submit a transaction';
    /** Presses a button, and gives the title of the answer. */
    async function answer(name) {
        const button = main.getByRole('button', { name, exact: true });
        const loaded = page.waitForEvent('load', { timeout: 120_000 });
        await Promise.all([loaded, button.click({ timeout: 120_000 })]);
        return main.locator('.notice h2').last().innerText();
    }
    async function fillIn(name, fields) {
        await page.goto(`${home}/contracts/asset?function=${name}`);
        for (const [label, text] of Object.entries(fields)) {
            await main.getByLabel(label).fill(text);
        }
    }
    /** First the button's form is sent twice at once, and nobody sees those answers. */
    async function afterLostAnswers(name) {
        const button = main.getByRole('button', { name, exact: true });
        await button.evaluate((pressed) => {
            const body = new URLSearchParams(new FormData(pressed.form, pressed));
            const send = () => fetch(pressed.form.action, { method: 'POST', body });
            return Promise.all([send(), send()]);
        });
        return answer(name);
    }
    const stored = async (key) => {
        const body = { function: 'Get', arguments: [key] };
        return (await api.get('/contracts/asset/query', {}, { body })).result.text;
    };

    await context.test('a call is committed again only if its box is ticked', async () => {
        await fillIn('Add', { key: 'clicks', amount: '5' });
        assert.equal(await answer(SUBMIT), 'Committed');
        await answer(SUBMIT);
        assert.equal(await stored('clicks'), '5');
        await answer('Query');
        assert.equal(await answer(SUBMIT), 'Already committed');
        await picture('already-committed');
        await fillIn('Add', { key: 'clicks', amount: '5' });
        assert.equal(await answer(SUBMIT), 'Already committed');
        await main.getByLabel('Repeat this call').check();
        await answer('Query');
        await afterLostAnswers(SUBMIT);
        await answer(SUBMIT);
        assert.equal(await stored('clicks'), '10');
    });

    await context.test('a form keeps its text through a refusal and a new login', async () => {
        const [key, value] = ['ada\u200b ', '\n{\n  "a": "<&>"\n}\n'];
        await fillIn('PutPrivate', { collection: 'none', key });
        await main.getByText('Transient data', { exact: true }).click();
        await main.getByLabel('NAME=VALUE').fill('value= 4711\u200b');
        assert.equal(await answer(SUBMIT), 'Refused');
        await main.getByLabel('collection').fill('prices');
        await page.context().clearCookies({ name: /^weft-[0-9a-f]{12}$/ });
        await press(SUBMIT);
        await shows('Your session has ended');
        await page.request.post('/login', { form: { token: api.token }, maxRedirects: 0 });
        await page.reload();
        assert.equal(await answer(SUBMIT), 'Committed');
        assert.equal(await answer(SUBMIT), 'Already committed');
        const body = { function: 'GetPrivate', arguments: ['prices', key] };
        const { result } = await api.get('/contracts/asset/query', {}, { body });
        assert.equal(result.text, ' 4711\u200b');
        assert.doesNotMatch(JSON.stringify(await api.get('/audit')), /4711\u200b/);

        await fillIn('Put', { key: 'lines' });
        await main.getByLabel('value').first().focus();
        await page.context().grantPermissions(['clipboard-write', 'clipboard-read']);
        await page.evaluate((text) => navigator.clipboard.writeText(text), value);
        await page.keyboard.press('ControlOrMeta+V');
        await main.getByLabel('key').press('Enter');
        await heading('Dry run');
        assert.equal(await answer(SUBMIT), 'Committed');
        assert.equal(await stored('lines'), value);
    });

    await context.test('an unknown outcome is asked for', { skip: skipLong }, async (inner) => {
        const { nodes } = await network.status();
        const orderers = nodes.filter((node) => node.name.startsWith('orderer'));
        const pids = orderers.map((node) => network.pid(node.name));
        const signal = (name) => pids.map((pid) => process.kill(pid, name));
        await fillIn('Add', { key: 'paused', amount: '5' });
        inner.after(() => signal('SIGCONT'));
        signal('SIGSTOP');
        assert.equal(await answer(SUBMIT), 'The outcome is unknown');
        await answer('Query');
        signal('SIGCONT');
        await until('it is committed', async () => (await answer(SUBMIT)) === 'Committed', 120_000);
        assert.equal(await stored('paused'), '5');
    });

    await context.test('a form creates one webhook, and shows its secret', async () => {
        const url = `${receiver.url}/twice`;
        const made = async () =>
            (await api.get('/webhooks')).items.filter((one) => one.url === url);
        const fill = async () => {
            await main.getByLabel('URL').fill(url);
            await main.getByLabel('Event', { exact: true }).fill('CreateAsset');
            await main.getByLabel('Starts at block').fill('0');
        };
        await go('Webhooks');
        await fill();
        await afterLostAnswers('Create');
        assert.equal((await made()).length, 1);
        const secret = await main.locator('#secret').innerText();
        const { body, headers } = await until('a delivery', () =>
            receiver.received.find((one) => one.url === '/twice'),
        );
        assert.match(JSON.stringify(new Webhook(secret).verify(body, headers)), /CreateAsset/);
        await fill();
        assert.equal(await answer('Create'), 'This webhook exists already');
        await main.getByLabel('Create another').check();
        assert.equal(await answer('Create'), 'The webhook is created');
        assert.equal((await made()).length, 2);
    });

    const eve = (await api.get('/identities', { prefix: 'eve' })).items[0];
    const { block } = await api.get(`/transactions/${winner}`);
    const pages = {
        overview: home,
        blocks: `${home}/blocks`,
        block: `${home}/blocks/${block}`,
        transactions: `${home}/transactions`,
        transaction: `${home}/transactions/${loser}`,
        endorsement: `${home}/transactions/${unendorsed}`,
        events: `${home}/events`,
        webhooks: `${home}/webhooks`,
        state: `${home}/state`,
        documents: `${home}/state?type=blob`,
        collection: `${home}/state?chaincode=asset&collection=prices`,
        'composite-keys': `${home}/state?type=owner~id`,
        key: `${home}/key?chaincode=asset&key=asset1`,
        contracts: `${home}/contracts`,
        contract: `${home}/contracts/asset?function=CreateAsset`,
        config: `${home}/config`,
        certificates: `${home}/certificates`,
        identities: `${home}/identities`,
        identity: `${home}/identities/${eve.id}`,
        audit: `${home}/audit`,
        search: `${home}/search?q=ad`,
        deletions: `${home}/deletions?chaincode=asset`,
        past: `${home}/state?at=${block}`,
        empty: `${home}/state?prefix=none`,
        problem: `${home}/blocks/9999`,
        login: '/login',
    };

    await context.test('markup in keys, values and errors stays text', async () => {
        const encoded = encodeURIComponent(MARKUP);
        const { block: at, position } = await api.get('/key', { chaincode: 'asset', key: MARKUP });
        const routes = [
            `state?prefix=${encoded}`,
            `key?chaincode=asset&key=${encoded}`,
            `transactions/${at}.${position}`,
            `search?q=${encoded}`,
            `blocks?${encoded}=1`,
        ];
        for (const route of routes) {
            await page.goto(`${home}/${route}`);
            await shows(MARKUP);
            assert.equal(await main.locator('img, script').count(), 0, route);
        }
        await page.goto(`${home}/contracts/asset?function=ReadAsset`);
        await main.getByLabel('id').fill(`no ${MARKUP}`);
        await main.getByRole('button', { name: 'Query' }).click();
        await shows(`the asset no ${MARKUP} does not exist`);
        assert.equal(await main.getByLabel('id').inputValue(), `no ${MARKUP}`);
        assert.deepEqual(faults, []);
    });

    await context.test('language and theme can be chosen', async (inner) => {
        inner.after(forgetChoices);
        await page.goto(home);
        await page.getByRole('link', { name: 'Dark' }).click();
        await page.getByRole('link', { name: '中文' }).click();
        await page.getByRole('heading', { name: '概览' }).waitFor();
        assert.equal(
            await page.evaluate(() => getComputedStyle(document.body).backgroundColor),
            'rgb(14, 17, 23)',
        );
    });

    /** Opens pages. Gives those that are too wide, and what axe finds on the `audited` ones. */
    async function inspect({ colorScheme, width, language = 'en' }, names, audited) {
        await page.emulateMedia({ colorScheme });
        await page.setViewportSize({ width, height: 800 });
        await page.request.get(`/preferences?language=${language}`, { maxRedirects: 0 });
        const found = [];
        for (const name of names) {
            const title = `${name}-${colorScheme}-${width}`;
            await page.goto(pages[name]);
            if (SCREENSHOTS) {
                const file = path.join(SCREENSHOTS, `${title}.png`);
                await page.screenshot({ path: file, fullPage: true });
            }
            if ((await page.evaluate(() => document.documentElement.scrollWidth)) > width) {
                found.push(`${title}: too wide`);
            }
            if (audited.includes(name)) {
                const { violations } = await page.evaluate(
                    `${axe.source}; axe.run({ resultTypes: ['violations'] })`,
                );
                const serious = violations.filter((one) =>
                    ['serious', 'critical'].includes(one.impact),
                );
                found.push(...serious.map((one) => `${title}: ${one.id} at ${one.nodes[0].html}`));
            }
        }
        await page.emulateMedia({ colorScheme: 'light' });
        await page.setViewportSize({ width: 1280, height: 800 });
        await forgetChoices();
        return found;
    }

    await context.test('every page is there in Chinese', async () => {
        for (const [name, route] of Object.entries(pages)) {
            const response = await api.fetch(route, { headers: { 'accept-language': 'zh-CN' } });
            assert.equal(response.status, name === 'problem' ? 404 : 200, name);
            assert.match(await response.text(), /<html lang="zh-Hans"/, name);
        }
    });

    await context.test('forms and wide tables fit a phone, and axe passes them', async () => {
        const audited = ['contract', 'webhooks', 'documents'];
        const wide = ['overview', 'transactions', 'endorsement', 'events', 'config', 'audit'];
        const names = skipLong ? [...audited, ...wide] : Object.keys(pages);
        assert.deepEqual(await inspect(look('light', 375, 'zh'), names, audited), []);
    });

    await context.test('so does every page, in both themes', { skip: skipLong }, async () => {
        const names = Object.keys(pages);
        const audited = process.env.WEFT_LONG === '1' ? names : [];
        const found = [
            await inspect(look('light', 1280), names, audited),
            await inspect(look('dark', 1280, 'zh'), names, []),
            await inspect(look('dark', 375), names, audited),
        ];
        assert.deepEqual(found.flat(), []);
    });

    await context.test('is this contract running?', async (inner) => {
        const status = (name) => main.locator('tbody tr', { hasText: name }).locator('td').nth(1);
        const runs = async () => {
            await page.goto(`${home}/contracts`);
            return (await status('customs').innerText()) === 'Running';
        };
        await until('the console has seen it run', runs, 60_000, 500);
        await stopCustoms(workplace, network, inner);
        await go('Overview');
        const finding = main.getByText('The contract customs is not running, so its calls fail.');
        await finding.waitFor({ timeout: 60_000 });
        await picture('overview-stopped');
        await go('Contracts');
        assert.equal(await status('customs').innerText(), 'Not running');
        await page.goto(`${home}/contracts/customs`);
        await shows('Not running', card('Where it runs'));
        await inner.test('a call of it is not done', { skip: skipLong }, async () => {
            await main.getByLabel('Function', { exact: true }).fill('DeleteAsset');
            await main.getByLabel('Arguments').fill('asset3');
            await main.getByRole('button', { name: 'Submit' }).click({ timeout: 60_000 });
            await heading('Not done');
            await picture('contract-stopped');
        });
        assert.deepEqual(faults, []);
    });

    await context.test('a page says so when the console hangs', { skip: skipLong }, async () => {
        await page.goto(`${home}/config`);
        await page.getByRole('button', { name: 'Live' }).waitFor();
        await page.route(`**${home}/config`, () => {});
        await page.getByRole('button', { name: 'Not connected' }).waitFor();
        await page.unrouteAll({ behavior: 'ignoreErrors' });
    });

    await context.test('which peer is behind?', async (inner) => {
        await cutOff(workplace, inner);
        await page.goto(home);
        // The verdict changes although the reader has selected it.
        await page.evaluate(() =>
            getSelection().selectAllChildren(document.getElementById('health')),
        );
        await api.submit('Put', ['a', '1']);
        await api.submit('Put', ['b', '1']);
        await shows('peer0.org2 is behind. Missing blocks: 2.');
        await main.getByRole('heading', { name: 'Needs attention' }).waitFor();
        assert.deepEqual(
            await lines(
                card('Network').getByRole('listitem').filter({ hasText: 'Behind' }).locator('b'),
            ),
            ['peer0.org2'],
        );
    });
});
