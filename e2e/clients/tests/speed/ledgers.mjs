// SPDX-License-Identifier: Apache-2.0
// Measurements on large ledgers, which Weft's nodes fill. Each calls `record(kind, figures)`.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE } from '../../lib/fabric.mjs';
import { cpu, wipe } from '../../lib/measure.mjs';
import { until } from '../../lib/network.mjs';
import { bench, startNode } from './network.mjs';

const LOAD = { chaincode: 'rust', clients: 192 };
const CATCH_UP_TRANSACTIONS = 100_000;
const POLL_MS = 200;
const CATCH_UP_LIMIT_MS = 900_000;
/** For the compactions that follow the writing of all keys. */
const SETTLE_SECONDS = 30;

async function send(flags) {
    const report = await bench({ ...LOAD, ...flags });
    assert.equal(report.failed, 0, report.firstFailure);
    return report;
}

async function metric(peer, name) {
    const text = await (await fetch(peer.metrics)).text();
    return Number(new RegExp(`^${name}(?:{.*})? (.*)`, 'm').exec(text)?.[1] ?? 0);
}

/** An empty peer of each kind takes the same chain from the same orderer. */
async function catchUp(network, record, { rounds }) {
    const [full, empty] = network.peers;
    const height = (peer) => metric(peer, 'ledger_blockchain_height');
    await network.running('Weft', async () => {
        await send({ transactions: CATCH_UP_TRANSACTIONS, clients: 900 });
        const blocks = Math.max(await height(full), await height(empty));
        await full.stop();
        for (const kind of Array(rounds).fill(['Fabric', 'Weft']).flat()) {
            await wipe([empty]);
            startNode(empty, kind, { CORE_METRICS_PROVIDER: 'prometheus' });
            await until('the peer runs', () => empty.command(['channel', 'list']), PATIENCE);
            const began = performance.now();
            await empty.command(['channel', 'join', '-b', network.genesis]);
            while ((await height(empty)) < blocks) {
                assert.ok(performance.now() - began < CATCH_UP_LIMIT_MS, `${kind} is stuck`);
                await sleep(POLL_MS);
            }
            record(kind, { 'tx/s': (1000 * CATCH_UP_TRANSACTIONS) / (performance.now() - began) });
        }
    });
}

/** One run, with a figure for each peer. */
async function memory(network, record) {
    await network.running('Weft', async () => {
        let sent = 0;
        for (const total of [300_000, 1_000_000]) {
            await send({ transactions: total - sent });
            sent = total;
            for (const peer of network.peers) {
                const status = fs.readFileSync(`/proc/${peer.process.pid}/status`, 'utf8');
                record('Weft', { [`MiB after ${total}`]: /VmRSS:\s*(\d+)/.exec(status)[1] / 1024 });
            }
        }
    });
}

/** The client first writes the keys, so only samples from the end of its run count. */
async function largeState(network, record, { rounds, seconds }) {
    const sample = async () => {
        const counts = await Promise.all(
            network.peers.map((peer) => metric(peer, 'endorser_successful_proposals')),
        );
        return { cpu: cpu(network.nodes), transactions: counts[0] + counts[1] };
    };
    for (const keys of [500_000, 5_000_000]) {
        await network.running('Weft', async () => {
            const run = send({
                workload: 'read-write',
                keys,
                'warm-up': SETTLE_SECONDS,
                seconds: (rounds + 1) * seconds,
            });
            const samples = [];
            while (!(await Promise.race([run, sleep(1000 * seconds)]))) {
                samples.unshift(await sample());
            }
            for (let round = 0; round < rounds; round++) {
                const [later, earlier] = samples.slice(round);
                const each =
                    (later.cpu - earlier.cpu) / (later.transactions - earlier.transactions);
                record('Weft', { [`nodes' CPU at ${keys} keys, ms`]: each });
            }
        });
    }
}

export const LEDGERS = { 'catch-up': catchUp, memory, 'large-state': largeState };
