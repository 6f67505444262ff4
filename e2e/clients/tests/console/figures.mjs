// SPDX-License-Identifier: Apache-2.0
// Measures the console on a ledger of TRANSACTIONS and on one of a tenth, on both databases.
//
//     make console-figures WEFT_BIN=RELEASE_PROGRAMS
//
// LEDGERS    a directory in which the two ledgers are kept for the next run
// EARLIER    a directory of earlier programs: their indexing and pages, and the migration of their index
// DATABASES  SQLite, PostgreSQL, or both

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { until } from '../../lib/network.mjs';
import { launch, open } from './browser.mjs';
import { postgres, sqlite } from './databases.mjs';
import { asset, CHANNEL, smallNetwork, Workplace } from './harness.mjs';

const LARGE = Number(process.argv[2]);
const REQUESTS = 200;
const COMMITS = 30;
const percentile = (values, share) =>
    values.toSorted((a, b) => a - b)[Math.ceil(values.length * share) - 1];
const pick = (values) => values[Math.floor(Math.random() * values.length)];

/** Nine in ten transactions write a new key; the others transfer an asset, with three writes and an event. */
async function ledger(size) {
    const workplace = new Workplace(
        process.env.LEDGERS && path.join(process.env.LEDGERS, `${size}`),
    );
    const isFilled = fs.existsSync(workplace.dir);
    await workplace.up([...smallNetwork(), asset()]);
    for (const [workload, count] of isFilled
        ? []
        : Object.entries({ transfer: size / 10, put: size - size / 10 })) {
        await workplace.weft(
            'bench',
            '--workload',
            workload,
            '--transactions',
            `${count}`,
            '--clients',
            '256',
            '--warm-up',
            '0',
        );
    }
    return workplace;
}

/** Indexes a ledger from its start. */
async function index(workplace, database, programs) {
    const status = JSON.parse(await workplace.weft('status', '-o', 'json'));
    const started = performance.now();
    const api = await workplace.start(['--database', database.location], {}, programs);
    const hasAll = async () => {
        await new Promise((resolve) => setTimeout(resolve, 200));
        return (await api.get('')).height >= status.nodes[0].heights[0][1];
    };
    await until('all blocks are indexed', hasAll, 3_600_000);
    const { transactions, height } = await api.get('');
    return {
        api,
        height,
        transactions,
        rate: transactions / ((performance.now() - started) / 1000),
    };
}

/** Each page, as a function that gives the URL of one chosen at random. */
async function pagesOf({ api, height }) {
    const samples = [];
    for (let count = 0; count < REQUESTS; count += 1) {
        const block = Math.floor(height * (0.02 + 0.97 * Math.random()));
        const found = await api.get(`/transactions/${block}.0`);
        samples.push({
            ...found,
            hash: (await api.get(`/blocks/${block}`)).hash,
            key: found.writes[0],
        });
    }
    const [hot] = (await api.get('/keys', { chaincode: 'asset', simple: true })).items;
    const query = (parameters) => new URLSearchParams({ chaincode: 'asset', ...parameters });
    const pages = {
        overview: () => '',
        'overview, 24 hours': () => '?window=24h',
        blocks: (one) => `/blocks?cursor=${one.block}`,
        block: (one) => `/blocks/${one.block}`,
        transactions: (one) => `/transactions?cursor=${one.block}.0`,
        'transactions of a contract': () => '/transactions?chaincode=_lifecycle',
        'invalid transactions': () => '/transactions?valid=false',
        'transactions of a function': (one) => `/transactions?function=${one.function}`,
        'transactions of a rare function': () => '/transactions?function=CommitChaincodeDefinition',
        'transactions of an organization': (one) =>
            `/transactions?organization=Org1MSP&cursor=${one.block}.0`,
        'transactions of a rare organization': () => '/transactions?organization=OrdererMSP',
        'transactions of one second': (one) =>
            `/transactions?from=${one.time}&until=${new Date(Date.parse(one.time) + 1000).toISOString()}`,
        'filters that match nothing together': () =>
            '/transactions?chaincode=asset&function=CommitChaincodeDefinition&organization=Org1MSP&from=2020-01-01',
        events: () => '/events',
        transaction: (one) => `/transactions/${one.id}`,
        state: (one) =>
            `/state?${query({ type: 'blob', prefix: one.key.parts?.[1].slice(0, -2) ?? '' })}`,
        'selector without a match': () =>
            `/state?${query({ simple: false, selector: '{"Owner": "nobody"}' })}`,
        key: (one) => `/key?${query({ key: one.key.key })}`,
        'key with a long history': () => `/key?${query({ key: hot.key })}`,
        contracts: () => '/contracts',
        contract: () => '/contracts/asset',
        config: () => '/config',
        certificates: () => '/certificates',
        identities: () => '/identities',
        identity: (one) => `/identities/${one.creator.id}`,
        'transactions of a person': (one) =>
            `/transactions?creator=${one.creator.name}&cursor=${one.block}.0`,
        'events of one minute': (one) =>
            `/events?from=${one.time}&until=${new Date(Date.parse(one.time) + 60_000).toISOString()}`,
        deletions: () => '/deletions?chaincode=asset',
        'deletions that match nothing': () => '/deletions?chaincode=asset&prefix=none',
        'state after a block': (one) => `/state?${query({ at: one.block })}`,
        'state at a time': (one) => `/state?${query({ at: one.time, type: 'blob' })}`,
        'search, further keys': (one) =>
            `/search?kind=keys&q=${one.key.parts?.[1].slice(0, -2) ?? 'a'}`,
        audit: () => '/audit',
        'search, transaction': (one) => `/search?q=${one.id.slice(0, 12)}`,
        'search, hash': (one) => `/search?q=${one.hash}`,
        'search, key': (one) => `/search?q=${one.key.parts?.[1] ?? one.key.key}`,
    };
    return Object.entries(pages).map(([name, of]) => [
        name,
        () => `/channels/${CHANNEL}${of(pick(samples))}`,
    ]);
}

async function timeOf(api, route) {
    const started = performance.now();
    const response = await api.fetch(route, { redirect: 'follow' });
    await response.arrayBuffer();
    assert.equal(response.status, 200, route);
    return performance.now() - started;
}

/** From the client's timestamp, so with endorsement and ordering, until a browser shows the transaction. */
async function timesToPage(api) {
    const browser = await launch();
    const page = await open(browser, api);
    await page.goto(`/channels/${CHANNEL}/transactions`);
    await page.getByRole('button', { name: 'Live' }).waitFor();
    const times = [];
    for (let count = 0; count < COMMITS; count += 1) {
        const key = `live-${Date.now()}`;
        const started = performance.now();
        const shown = page.waitForFunction(
            (text) => document.body.textContent.includes(text),
            key,
            { polling: 10 },
        );
        await Promise.all([
            api.submit('Put', [key, '1']),
            shown.then(() => times.push(performance.now() - started)),
        ]);
    }
    await browser.close();
    return times;
}

function peakMebibytes(api) {
    const status = fs.readFileSync(`/proc/${api.process.pid}/status`, 'utf8');
    return (/VmHWM:\s+(\d+)/.exec(status)[1] / 1024).toFixed(0);
}

async function measureMigration(workplace, database, earlier) {
    await earlier.api.stop();
    console.log(`earlier programs: ${earlier.rate.toFixed(0)} transactions a second`);
    const started = performance.now();
    const api = await workplace.start(['--database', database.location]);
    const seconds = ((performance.now() - started) / 1000).toFixed(1);
    const [[covered]] = await database.rows(
        `SELECT count(*) FROM transactions t JOIN (SELECT min(first_block) AS low,
         max(last_block) AS high FROM call_spans GROUP BY span) s ON t.channel = '${CHANNEL}'
         AND t.block BETWEEN s.low AND s.high`,
    );
    assert.ok(Number(covered) >= earlier.transactions);
    console.log(`migration: ${seconds} s, peak memory ${peakMebibytes(api)} MiB`);
    await api.stop();
}

async function measure(name, workplaces, databases) {
    const indexed = [];
    for (const [number, workplace] of workplaces.entries()) {
        indexed.push(await index(workplace, databases[number]));
    }
    const pages = await Promise.all(indexed.map(pagesOf));
    const earlier = databases[2] && (await index(workplaces[1], databases[2], process.env.EARLIER));
    console.log(
        `\n${name}: ${indexed.map((one) => `${one.transactions} transactions at ${one.rate.toFixed(0)} a second`).join('; ')}`,
    );
    console.log('| Page | p95, a tenth | p95, all | Ratio | p95, earlier programs |');
    console.log('| --- | --- | --- | --- | --- |');
    for (const [number, [page]] of pages[0].entries()) {
        const routes = pages.map((all) => all[number][1]);
        const hasEarlier = earlier && (await earlier.api.fetch(routes[1]())).status < 400;
        const times = [[], [], []];
        // In turn, so that a slow moment of the machine hits all, and neither program always comes first.
        for (let count = 0; count < REQUESTS; count += 1) {
            const route = routes[1]();
            times[0].push(await timeOf(indexed[0].api, routes[0]()));
            const compared = hasEarlier ? [1, 2] : [1];
            for (const at of count % 2 ? compared : compared.toReversed()) {
                times[at].push(await timeOf([...indexed, earlier][at].api, route));
            }
        }
        const [small, large, before] = times.map((some) => percentile(some, 0.95));
        const [ratio, compared] = [large / small, before ? `${before.toFixed(1)} ms` : ''];
        console.log(
            `| ${page} | ${small.toFixed(1)} ms | ${large.toFixed(1)} ms | ${ratio.toFixed(2)} | ${compared} |`,
        );
    }
    const { api } = indexed[1];
    const live = await timesToPage(api);
    console.log(
        `to the page: median ${percentile(live, 0.5).toFixed(0)} ms, longest ${Math.max(...live).toFixed(0)} ms`,
    );
    console.log(`peak memory: ${peakMebibytes(api)} MiB`);
    const size =
        name === 'SQLite'
            ? fs.statSync(databases[1].location).size
            : (await databases[1].rows("SELECT pg_database_size('postgres')"))[0][0];
    console.log(`database: ${(size / 1024 / 1024).toFixed(0)} MiB`);
    await Promise.all(indexed.map((one) => one.api.stop()));
    if (earlier) {
        await measureMigration(workplaces[1], databases[2], earlier);
    }
}

const workplaces = [];
const scratch = new Workplace();
try {
    workplaces.push(await ledger(LARGE / 10));
    workplaces.push(await ledger(LARGE));
    const kinds = {
        SQLite: (number) => sqlite(scratch.file(`${number}.db`)),
        PostgreSQL: postgres,
    };
    for (const name of Object.keys(kinds).filter((kind) =>
        (process.env.DATABASES ?? kind).includes(kind),
    )) {
        const databases = [await kinds[name](0), await kinds[name](1)];
        if (process.env.EARLIER) {
            databases.push(await kinds[name](2));
        }
        await measure(name, workplaces, databases).finally(() =>
            Promise.all(databases.map((one) => one.close())),
        );
    }
} finally {
    await Promise.all(workplaces.map((one) => (process.env.LEDGERS ? one.stop() : one.close())));
    await scratch.close();
}
