// SPDX-License-Identifier: Apache-2.0
// The nodes' CPU for a read and a write in a small and a large state. Filling a state takes too long
// for turns, so two networks carry the same load at the same time, and meet the same noise.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { down, object, start, stop, up, work } from '../../lib/fabric.mjs';
import { cpu, metric } from '../../lib/measure.mjs';
import { until } from '../../lib/network.mjs';
import { bin } from '../../lib/weft.mjs';
import { CHANNEL, manifest } from './network.mjs';

const SMALL_KEYS = 500_000;
const LARGE_KEYS = 5_000_000;
/** More transactions than fill the large state. */
const FILLING_TRANSACTIONS = 5000;
const LIMIT_SECONDS = 3600;
/** For the compactions that follow the writing of all keys. */
const SETTLE_MS = 45_000;

const CHAINCODE = object('Chaincode', 'asset', {
    channelRef: CHANNEL,
    version: '1',
    command: [path.resolve(bin, 'asset-contract')],
    endorsementPolicy: "OR('Org1MSP.peer', 'Org2MSP.peer')",
});

/** Starts a network, and returns when its client has written the keys and begun its load. */
async function loaded(keys) {
    const dir = path.join(work, `keys-${keys}`);
    await up([...manifest('Raft'), CHAINCODE], dir);
    const { processes, ports } = JSON.parse(fs.readFileSync(path.join(dir, 'state.json')));
    const nodes = ['orderer0', 'peer0.org1', 'peer0.org2'].map((name) => ({
        process: processes[name],
    }));
    const metrics = `http://localhost:${ports['peer0.org1/operations']}/metrics`;
    const valid = () => metric(metrics, 'ledger_transaction_count', 'code="VALID"');
    const flags = ['--workload=read-write', `--keys=${keys}`, `--seconds=${LIMIT_SECONDS}`];
    const args = ['bench', '--dir', dir, '--clients=192', ...flags];
    const client = start(`keys-${keys}`, path.join(bin, 'weft'), args);
    const isFilled = async () => client.exitCode !== null || (await valid()) > FILLING_TRANSACTIONS;
    await until(`${keys} keys are written`, isFilled, 1000 * LIMIT_SECONDS);
    const sample = async () => {
        assert.equal(client.exitCode, null, `the client of ${keys} keys has exited`);
        return { cpu: cpu(nodes), transactions: await valid() };
    };
    return { dir, client, sample };
}

async function cpuEach({ sample }, seconds) {
    const before = await sample();
    await sleep(1000 * seconds);
    const after = await sample();
    return (after.cpu - before.cpu) / (after.transactions - before.transactions);
}

export async function largeState(_network, record, { rounds, seconds }) {
    const networks = [await loaded(LARGE_KEYS), await loaded(SMALL_KEYS)];
    await sleep(SETTLE_MS);
    for (let round = 0; round < rounds; round++) {
        const [large, small] = await Promise.all(networks.map((one) => cpuEach(one, seconds)));
        record('Weft', {
            "nodes' CPU at 500,000 keys, ms": small,
            "nodes' CPU at 5,000,000 keys, ms": large,
            'their ratio': large / small,
        });
    }
    for (const { dir, client } of networks) {
        await stop(client, 'SIGKILL');
        await down(dir);
    }
}
