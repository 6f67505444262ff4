// SPDX-License-Identifier: Apache-2.0
// Measures four BFT orderers of Hyperledger Fabric and four of weft in turn: the same genesis block, identities and
// client, and empty ledgers each time. Use release builds and a quiet machine with Linux.
//
//     make fabric-bench FABRIC_HOME=FOLDER [ROUNDS=3] [SECONDS=10] [BENCH='options of weft bench order']

import assert from 'node:assert/strict';
import { dir, object, organization, scenario, up } from './lib/fabric.mjs';
import { SAMPLE_BFT, bft, genesis } from './lib/genesis.mjs';
import { cpu, printTable, wipe } from './lib/measure.mjs';
import { Orderer } from './lib/nodes.mjs';
import { weft } from './lib/weft.mjs';

const [ROUNDS = 3, SECONDS = 10] = process.argv.slice(2, 4).map(Number);
const CHANNEL = 'bench';

/** A batch that is not full waits 50 ms, the default, instead of the sample's 200. */
const OPTIONS = { ...SAMPLE_BFT, RequestBatchMaxInterval: '50ms' };

/** It provides the CAs and the client's identity; its own orderer stays idle. */
const MANIFEST = [
    object('LedgerNetwork', 'other', { ordering: { consensus: 'Solo', replicas: 1 } }),
    organization('org1', 'other', { peers: { replicas: 0 } }),
    object('Channel', 'other', { networkRef: 'other', organizations: ['org1'] }),
];

const KINDS = {
    Fabric: (orderer) => orderer.startFabric({ FABRIC_LOGGING_SPEC: 'warning', ORDERER_METRICS_PROVIDER: 'disabled' }),
    weft: (orderer) => orderer.startWeft({ logging: { spec: 'warn' } }),
};

/** One round of one kind. */
async function measure(orderers, block, start) {
    const command = ['bench', 'order', '--dir', dir, '--config-block', block, '-o', 'json', ...process.argv.slice(4)];
    const bench = async (...args) => JSON.parse(await weft([...command, ...args], { limit: (300 + 3 * SECONDS) * 1000 }));
    orderers.forEach(start);
    await Promise.all(orderers.map((orderer) => orderer.join(block)));
    const warm = await bench('--seconds', '3');
    // A count instead of a time, and no warm-up: the CPU time then belongs to exactly the envelopes of the report.
    const count = Math.max(1000, Math.round(warm.throughput * SECONDS));
    const before = cpu(orderers);
    const report = await bench('--warm-up', '0', '--transactions', `${count}`);
    const cpuEach = (cpu(orderers) - before) / report.envelopes;
    assert.equal(report.lost, 0, 'envelopes were lost');
    await wipe(orderers);
    return { ...report, cpuEach };
}

scenario('BFT orderers of Fabric and of weft', async () => {
    await up(MANIFEST);
    const orderers = [];
    for (const id of [1, 2, 3, 4]) {
        orderers.push(await Orderer.create(`bench${id}`, CHANNEL));
    }
    const block = await genesis(CHANNEL, orderers, bft(orderers, OPTIONS));
    const reports = { Fabric: [], weft: [] };
    for (let round = 1; round <= ROUNDS; round += 1) {
        for (const [kind, start] of Object.entries(KINDS)) {
            const report = await measure(orderers, block, start);
            reports[kind].push(report);
            const { envelopes, seconds, envelopesPerBlock, refused, retried, signedLate, firstFailure } = report;
            const done = `${envelopes} envelopes in ${seconds.toFixed(1)} s, ${envelopesPerBlock.toFixed(0)} a block`;
            const limits = `${refused} refused, ${retried} retried, ${signedLate} signed late`;
            console.log(`round ${round}, ${kind}: ${done}; ${limits}${firstFailure ? `; first failure: ${firstFailure}` : ''}`);
        }
    }
    printTable('envelopes/s', reports, 'throughput', 0);
    printTable("orderers' CPU an envelope, ms", reports, 'cpuEach', 3);
});
