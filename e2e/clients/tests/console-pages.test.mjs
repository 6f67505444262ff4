// SPDX-License-Identifier: Apache-2.0
// The console's pages in Chromium: questions that people answer by the pages alone.
//
// SCREENSHOTS  a directory for a picture of every page, in both themes and at two widths

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import axe from 'axe-core';
import { fact, launch, NEEDS_BROWSER, open } from './console/browser.mjs';
import { CHANNEL, Workplace } from './console/harness.mjs';
import { cutOff, MARKUP, tell } from './console/story.mjs';

const workplace = new Workplace();
after(() => workplace.close());

const LOOKS = [
    { colorScheme: 'light', viewport: { width: 1280, height: 800 } },
    { colorScheme: 'dark', viewport: { width: 1280, height: 800 }, locale: 'zh-CN' },
    { colorScheme: 'light', viewport: { width: 375, height: 800 }, locale: 'zh-CN' },
    { colorScheme: 'dark', viewport: { width: 375, height: 800 } },
];

test('the pages', NEEDS_BROWSER, async (context) => {
    const { api, winner, loser } = await tell(workplace);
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
        await main.getByLabel('Result').selectOption('Invalid');
        await main.getByRole('button', { name: 'Filter' }).click();
        await page.waitForURL(/valid=false/);
        await follow(`${loser.slice(0, 10)}…`);
        await shows('a key that it read was changed before it was committed');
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
        await main.getByLabel('Until').fill('2020-01-01T00:00');
        await main.getByRole('button', { name: 'Filter' }).click();
        await shows('The key did not change in this time.');
    });

    await context.test('which assets are larger than 10, as a table to keep?', async () => {
        await go('State');
        await main.getByLabel('Selector').fill('{"Size": {"$gt": 10}}');
        await main.getByRole('button', { name: 'Find' }).click();
        await page.waitForURL(/selector=/);
        assert.deepEqual(await lines(main.locator('tbody td:first-child')), ['asset5', 'asset6']);
        const [download] = await Promise.all([page.waitForEvent('download'), follow('CSV')]);
        assert.deepEqual(
            fs.readFileSync(await download.path(), 'utf8').match(/(?<=^"asset","",")\w+/gm),
            ['asset5', 'asset6'],
        );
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

    const home = `/channels/${CHANNEL}`;
    const { block, creator } = await api.get(`/transactions/${winner}`);
    const pages = {
        overview: home,
        blocks: `${home}/blocks`,
        block: `${home}/blocks/${block}`,
        transactions: `${home}/transactions`,
        transaction: `${home}/transactions/${loser}`,
        state: `${home}/state`,
        'composite-keys': `${home}/state?type=owner~id`,
        key: `${home}/key?chaincode=asset&key=asset1`,
        contracts: `${home}/contracts`,
        contract: `${home}/contracts/asset?function=CreateAsset`,
        config: `${home}/config`,
        certificates: `${home}/certificates`,
        identities: `${home}/identities`,
        identity: `${home}/identities/${creator.id}`,
        audit: `${home}/audit`,
        search: `${home}/search?q=ad`,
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

    await context.test('language and theme can be chosen', async () => {
        const other = await open(browser, api);
        await other.getByRole('link', { name: 'Dark' }).click();
        await other.getByRole('link', { name: '中文' }).click();
        await other.getByRole('heading', { name: '概览' }).waitFor();
        assert.equal(
            await other.evaluate(() => getComputedStyle(document.body).backgroundColor),
            'rgb(14, 17, 23)',
        );
        await other.context().close();
    });

    await context.test(
        'axe finds nothing serious, and no page is wider than its screen',
        async () => {
            const found = [];
            for (const look of LOOKS) {
                const other = await open(browser, api, look);
                const { width } = look.viewport;
                for (const [name, route] of Object.entries(pages)) {
                    const title = `${name}-${look.colorScheme}-${width}`;
                    assert.equal(
                        (await other.goto(route)).status(),
                        name === 'problem' ? 404 : 200,
                        title,
                    );
                    if (process.env.SCREENSHOTS) {
                        await other.screenshot({
                            path: path.join(process.env.SCREENSHOTS, `${title}.png`),
                            fullPage: true,
                        });
                    }
                    if (
                        (await other.evaluate(() => document.documentElement.scrollWidth)) > width
                    ) {
                        found.push(`${title}: too wide`);
                    }
                    // Each theme and each width is checked once.
                    if (!look.locale) {
                        const { violations } = await other.evaluate(
                            `${axe.source}; axe.run({ resultTypes: ['violations'] })`,
                        );
                        const serious = violations.filter((one) =>
                            ['serious', 'critical'].includes(one.impact),
                        );
                        found.push(
                            ...serious.map((one) => `${title}: ${one.id} at ${one.nodes[0].html}`),
                        );
                    }
                }
                await other.context().close();
            }
            assert.deepEqual(found, []);
        },
    );

    await context.test('which peer is behind?', async (inner) => {
        await cutOff(workplace, inner);
        await page.goto(home);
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
