// SPDX-License-Identifier: Apache-2.0
// Measurements on large ledgers, which Weft's nodes fill. Each calls `record(kind, figures)`.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE } from '../../lib/fabric.mjs';
import { metric, wipe } from '../../lib/measure.mjs';
import { until } from '../../lib/network.mjs';
import { bench, startNode } from './network.mjs';

const LOAD = { chaincode: 'rust', clients: 192 };
const CATCH_UP_TRANSACTIONS = 100_000;
const POLL_MS = 100;
const CATCH_UP_LIMIT_MS = 900_000;
const FABRIC_SETTINGS = {
    CORE_METRICS_PROVIDER: 'prometheus',
    // No peer has the private values of the approvals. Fabric would wait a minute for each block of them.
    CORE_PEER_GOSSIP_PVTDATA_PULLRETRYTHRESHOLD: '0s',
};

async function send(flags) {
    const report = await bench({ ...LOAD, ...flags });
    assert.equal(report.failed, 0, report.firstFailure);
    return report;
}

/** An empty peer of each kind takes the same chain from the same orderer. */
async function catchUp(network, record, { rounds }) {
    const [full, empty] = network.peers;
    const height = (peer) => metric(peer.metrics, 'ledger_blockchain_height');
    await network.running('Weft', async () => {
        await send({ transactions: CATCH_UP_TRANSACTIONS, clients: 900 });
        const blocks = Math.max(await height(full), await height(empty));
        await full.stop();
        for (const kind of Array(rounds).fill(['Fabric', 'Weft']).flat()) {
            await wipe([empty]);
            startNode(empty, kind, FABRIC_SETTINGS);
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

export const LEDGERS = { 'catch-up': catchUp, memory };
