// SPDX-License-Identifier: Apache-2.0
// Times a join by a snapshot and an export, at a peer of Fabric on LevelDB and at one of Weft in turn.
//
//     make fabric-snapshot-speed FABRIC_HOME=DIRECTORY WEFT_BIN=RELEASE_BUILD [KEYS=1000000] [ROUNDS=3]

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dir, PATIENCE, scenario, up, work } from '../../lib/fabric.mjs';
import { printTable, wipe } from '../../lib/measure.mjs';
import { commit, Network, until } from '../../lib/network.mjs';
import { weft } from '../../lib/weft.mjs';
import {
    ADDITIONAL,
    completed,
    contract,
    height,
    manifest,
    reaches,
    read,
    SIGNABLE,
    snapshotCommand,
    startPeer,
} from './network.mjs';

const [KEYS, ROUNDS] = process.argv.slice(2).map(Number);
/** What each peer logs when the channel serves. Asking it would take one of two cores. */
const JOINED = {
    Fabric: /Joining gossip network of channel/,
    Weft: /joined a channel by a snapshot/,
};

const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');
const varint = (number) =>
    number < 128 ? [number] : [(number & 127) | 128, ...varint(number >> 7)];
const sized = (bytes) => Buffer.concat([Buffer.from(varint(bytes.length)), Buffer.from(bytes)]);
const field = (tag, bytes) => Buffer.concat([Buffer.of((tag << 3) | 2), sized(bytes)]);

/** Gives a snapshot one more namespace with `KEYS` values of 128 bytes, and as many transaction ids. */
function enlarge(directory) {
    const file = (name) => path.join(directory, name);
    const ids = Array.from({ length: KEYS }, (_, index) => sha256(`${index}`)).sort();
    const records = ids.map((id, index) => {
        const key = `asset${`${index}`.padStart(10, '0')}`;
        const value = JSON.stringify({ id, color: 'blue', owner: 'somebody' }).padEnd(128);
        return sized(Buffer.concat([field(1, key), field(2, value), field(4, [1, 1, 0])]));
    });
    fs.appendFileSync(file('public_state.data'), Buffer.concat(records));
    const counts = fs.readFileSync(file('public_state.metadata'));
    counts[1] += 1;
    fs.writeFileSync(
        file('public_state.metadata'),
        Buffer.concat([counts, sized('large'), Buffer.from(varint(KEYS))]),
    );
    fs.writeFileSync(file('txids.data'), Buffer.concat([Buffer.of(1), ...ids.map(sized)]));
    fs.writeFileSync(file('txids.metadata'), Buffer.of(1, ...varint(KEYS)));

    const signable = JSON.parse(read(directory, SIGNABLE));
    for (const name of Object.keys(signable.snapshot_files_raw_hashes)) {
        signable.snapshot_files_raw_hashes[name] = sha256(fs.readFileSync(file(name)));
    }
    fs.writeFileSync(file(SIGNABLE), JSON.stringify(signable, null, 4));
    const { last_block_commit_hash } = JSON.parse(read(directory, ADDITIONAL));
    const snapshot_hash = sha256(read(directory, SIGNABLE));
    fs.writeFileSync(file(ADDITIONAL), JSON.stringify({ snapshot_hash, last_block_commit_hash }));
}

async function milliseconds(action) {
    const started = performance.now();
    await action();
    return performance.now() - started;
}

function peakMebibytes(peer) {
    const status = fs.readFileSync(`/proc/${peer.process.pid}/status`, 'utf8');
    return Number(/VmHWM:\s+(\d+)/.exec(status)[1]) / 1024;
}

/** The longest wait at `peer` for a block that another peer has committed, during an export. */
async function longestPause(network, peer) {
    const org = network.org('Org1MSP');
    const block = (await height(org.peer)) + 2;
    const at = { mspId: 'Org1MSP', peer: org.peers.push(peer.address) - 1 };
    const events = await network
        .channel(at)
        .getFilteredBlockEvents({ startBlock: BigInt(block - 2) });
    const blocks = events[Symbol.asyncIterator]();
    await snapshotCommand(peer, 'submitrequest', block);
    let isWritten = false;
    completed(peer, block).then(() => {
        isWritten = true;
    });
    const waits = [];
    while (!isWritten) {
        await commit(network.contract('keys'), 'put', 'key', 'value');
        waits.push(await milliseconds(() => blocks.next()));
    }
    events.close();
    return Math.max(...waits.slice(2));
}

scenario('the speed of snapshots', async () => {
    await up([...manifest(), contract('keys', 'node')]);
    const network = new Network(dir);
    const first = network.org('Org1MSP').peer;
    const small = JSON.parse(await weft(['--dir', dir, '-o', 'json', 'snapshot', 'create']));
    const large = path.join(work, 'large');
    fs.cpSync(small.directory, large, { recursive: true });
    enlarge(large);
    await commit(network.contract('keys'), 'put', 'key', 'value');

    const reports = { Fabric: [], Weft: [] };
    for (let round = 0; round < ROUNDS; round += 1) {
        for (const kind of Object.keys(reports)) {
            const peer = await startPeer(`${kind}${round}`, kind, first);
            const join = await milliseconds(async () => {
                await peer.command(['channel', 'joinbysnapshot', '--snapshotpath', large]);
                await until('the join', () => JOINED[kind].test(peer.log), PATIENCE);
            });
            const memory = peakMebibytes(peer);
            const block = (await height(first)) - 1;
            await reaches(peer, block + 1);
            // Lets the database finish its compactions.
            await sleep(5000);
            const exported = await milliseconds(async () => {
                await snapshotCommand(peer, 'submitrequest', block);
                await completed(peer, block);
            });
            const verified = await weft([
                '-o',
                'json',
                'snapshot',
                'verify',
                await completed(peer, block),
            ]);
            assert.ok(JSON.parse(verified).keys > KEYS);
            reports[kind].push({
                join,
                memory,
                exported,
                pause: await longestPause(network, peer),
            });
            await wipe([peer]);
        }
    }
    printTable('join, ms', reports, 'join', 0);
    printTable('peak memory after the join, MiB', reports, 'memory', 0);
    printTable('export, ms', reports, 'exported', 0);
    printTable('longest pause of commits, ms', reports, 'pause', 0);
});
