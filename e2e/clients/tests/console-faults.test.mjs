// SPDX-License-Identifier: Apache-2.0
// The console's index under faults: kills, a database that restarts, and peers that are stopped, joined
// by a snapshot, pruned, or of another ledger.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Network, until } from '../lib/network.mjs';
import { lacksPostgres, postgres, sqlite } from './console/databases.mjs';
import { asset, smallNetwork, Workplace } from './console/harness.mjs';

const workplace = new Workplace();
after(() => workplace.close());
await workplace.up([...smallNetwork(), asset()]);

const put = (key) => workplace.weft('invoke', 'Put', key, '1');
const finds = (api, kind) =>
    until(
        `it reports ${kind}`,
        async () => (await api.get('/health')).findings.find((one) => one.kind === kind),
        40_000,
    );

async function height() {
    const { nodes } = JSON.parse(await workplace.weft('status', '-o', 'json'));
    return Math.max(...nodes.flatMap((node) => node.heights.map(([, blocks]) => blocks)));
}

/** A console that knows one peer alone, by a connection profile. */
async function atPeer(name, database) {
    const profile = JSON.parse(await workplace.weft('connection-profile', 'org1', '--user', 'ada'));
    const file = workplace.file(
        'profile.json',
        JSON.stringify({ ...profile, peers: { [name]: profile.peers[name] } }),
    );
    return workplace.start(['--profile', file, '--database', workplace.file(database)]);
}

async function assertWhole(api, database) {
    const blocks = await height();
    await api.reaches(blocks);
    const [[count, sum, rows, counted]] = await database.rows(
        'SELECT count(*), sum(transactions), (SELECT count(*) FROM transactions), (SELECT transactions FROM channels) FROM blocks',
    );
    assert.deepEqual([count, rows, counted], [`${blocks}`, sum, sum]);
}

test('kills under load lose and repeat nothing', async (context) => {
    const databases = [
        sqlite(workplace.file('killed.db')),
        ...(lacksPostgres() ? [] : [await postgres()]),
    ];
    context.after(() => Promise.all(databases.map((database) => database.close())));
    const start = (database) => workplace.start(['--database', database.location]);
    const load = workplace.weft('bench', '--seconds', '5', '--warm-up', '0', '--clients', '8');
    for (const pause of [50, 150, 300, 100, 400, 200]) {
        const consoles = await Promise.all(databases.map(start));
        await sleep(pause);
        await Promise.all(consoles.map((one) => one.stop('SIGKILL')));
    }
    await load;
    for (const database of databases) {
        const api = await start(database);
        await database.stop?.();
        await put(`while ${database.name} is away`);
        await database.start?.();
        await assertWhole(api, database);
        await api.stop();
    }
});

test('after a join by a snapshot it begins with the first block that the peer has', async () => {
    await put('before');
    const before = await height();
    await workplace.up([...smallNetwork({ replicas: 2, join: { from: 'Snapshot' } }), asset()]);
    const api = await atPeer('peer1.org1', 'snapshot.db');
    await finds(api, 'gap');
    const { block } = await api.submit('Put', ['after', '1']);
    const [gap] = (await api.get('')).gaps;
    assert.ok(gap.firstBlock === 0 && gap.lastBlock >= before - 1, JSON.stringify(gap));
    assert.equal((await api.get(`/blocks/${block}`)).signaturesVerified, true);
    assert.equal((await api.get('/config')).members[0].mspId, 'Org1MSP');
    const chaincode = 'asset';
    const [earlier, later] = ['before', 'after'].map((name) => `\0blob\0${name}\0`);
    assert.equal((await api.get('/key', { chaincode, key: later })).block, block);
    for (const [route, query] of [
        ['/key', { chaincode, key: earlier }],
        ['/keys', { chaincode }],
        ['/history', { chaincode, key: later }],
    ]) {
        assert.equal((await api.request(route, query)).body.type, 'urn:weft:problem:incomplete');
    }
    assert.equal((await api.get('/keys', { chaincode, partial: true })).items[0].key, later);
    for (const [key, status, notice] of [
        [later, 200, /The state is incomplete/],
        [earlier, 503, /no peer had blocks 0 to \d+/],
    ]) {
        const query = new URLSearchParams({ chaincode, key });
        const page = await api.fetch(`/channels/supply/key?${query}`);
        assert.equal(page.status, status);
        assert.match(await page.text(), notice);
    }
    await api.stop();
});

test('it changes to another peer when its peer hangs', async () => {
    const api = await workplace.start();
    await api.reaches(await height());
    assert.deepEqual((await api.get('')).gaps, []);
    const hanging = new Network(workplace.dir).pid('peer0.org1');
    process.kill(hanging, 'SIGSTOP');
    try {
        assert.equal((await finds(api, 'node-down')).name, 'peer0.org1');
        await api.submit('Put', ['past', '1']);
    } finally {
        process.kill(hanging, 'SIGCONT');
    }
    await api.stop();
});

test('blocks that were pruned while it was away are a gap', async () => {
    const first = await atPeer('peer0.org1', 'pruned.db');
    const indexed = await height();
    await first.reaches(indexed);
    await first.stop();
    await workplace.weft('bench', '--transactions', '30', '--warm-up', '0', '--clients', '1');
    const storage = { keep: { blocks: 5, withoutArchive: true } };
    await workplace.up([
        ...smallNetwork({ replicas: 2, join: { from: 'Snapshot' }, node: { storage } }),
        asset(),
    ]);
    const isPruned = () =>
        workplace.weft('block', `${indexed}`).then(
            () => false,
            () => true,
        );
    await until('the peer has pruned', isPruned, 60_000);
    const api = await atPeer('peer0.org1', 'pruned.db');
    await api.submit('Put', ['later', '1']);
    assert.equal((await api.get('')).gaps[0].firstBlock, indexed);
    assert.match(
        await (await api.fetch('/channels/supply/state')).text(),
        /The state is incomplete/,
    );
    await api.stop();
});

test('pages stay while no peer answers, and another ledger is refused', async () => {
    const database = ['--database', workplace.file('killed.db')];
    await workplace.weft('down');
    const alone = await workplace.start(database);
    await finds(alone, 'no-peer');
    const { height: indexed } = await alone.get('');
    assert.equal((await alone.fetch('/channels/supply/transactions')).status, 200);
    assert.equal((await alone.request('/contracts')).status, 503);
    await alone.stop();
    await workplace.weft('down', '--delete');
    await workplace.up([...smallNetwork(), asset()]);
    const api = await workplace.start(database);
    await finds(api, 'index-ahead');
    assert.equal((await api.get('')).height, indexed);
});
