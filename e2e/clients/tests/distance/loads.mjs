// SPDX-License-Identifier: Apache-2.0
// What is measured on a running network. Each load returns its figures by name, and throws when a
// transaction fails.

import assert from 'node:assert/strict';
import { cpu, metric } from '../../lib/measure.mjs';
import { bench, CHANNEL } from '../speed/network.mjs';
import { CHAINCODE } from './sites.mjs';

/** @typedef {{ seconds: number, minutes: number }} Durations */
/** @typedef {import('../speed/network.mjs').BenchNetwork} Network */
/** @typedef {(network: Network, durations: Durations) => Promise<Record<string, number>>} Load */
/** @typedef {{ clients: number, 'value-size': number }} Writers */

/** @type {Writers} */
export const SMALL = { clients: 900, 'value-size': 100 };
/** @type {Writers} */
export const LARGE = { clients: 100, 'value-size': 50_000 };

/**
 * A transaction has its value three times: as argument, write and result. So these come within 1 %
 * of the limit of 10 MiB.
 * @type {Writers}
 */
const LARGEST = { clients: 2, 'value-size': 3_480_000 };
/** @type {Writers[]} */
const BESIDE_LARGEST = [
    { clients: 200, 'value-size': 100 },
    { clients: 20, 'value-size': 20_000 },
    { clients: 2, 'value-size': 300_000 },
];

/**
 * A leader of 0.1.0 can lose its lead over larger ones.
 * @type {Writers[]}
 */
const VARIED = [
    { clients: 50, 'value-size': 100 },
    { clients: 2, 'value-size': 50_000 },
];

const ENVELOPES = { clients: 8, 'in-flight': 125, size: 20_000 };
/** The envelopes of the blocks that open the connections before a burst. */
const SMALL_BLOCKS = [12, 12, 12];
/** The shortest run sends this many transactions for each one in flight. */
const LEAST_WAVES = 2;
/** The contract's code takes some calls to be compiled. */
const CONTRACT_WARM_UP_WAVES = 2;

/**
 * `weft bench` waits for each commit, and counts any code but VALID as a failure.
 * @param {Writers & Record<string, number | string>} flags
 */
export async function write(flags) {
    const report = await bench({ chaincode: CHAINCODE, function: 'put', ...flags });
    assert.equal(report.failed, 0, `${report.failed} transactions failed: ${report.firstFailure}`);
    assert.ok(report.transactions > 0, `no value of ${flags['value-size']} bytes was committed`);
    return report;
}

/**
 * The number of transactions that fill `seconds` at the rate of a warm-up. A run of a number
 * leaves none in flight: all are checked, and the CPU time belongs to exactly these.
 * @param {{ throughput: number }} warmUp
 * @param {number} inFlight
 * @param {number} seconds
 */
function countFor({ throughput }, inFlight, seconds) {
    return inFlight * Math.max(LEAST_WAVES, Math.ceil((throughput * seconds) / inFlight));
}

/**
 * Returns the number of transactions for `seconds`.
 * @param {Writers & { dir?: string }} writers
 * @param {number} seconds
 */
export async function warmUpWriters(writers, seconds) {
    const transactions = CONTRACT_WARM_UP_WAVES * writers.clients;
    return countFor(await write({ ...writers, transactions }), writers.clients, seconds);
}

/**
 * @param {Network} network
 * @param {number} transactions
 */
async function order(network, transactions) {
    // A BFT client sends to every orderer.
    const to = network.elects ? { orderers: network.leader.directAddress } : {};
    const flags = { ...ENVELOPES, ...to, 'config-block': network.genesis, transactions };
    const report = await bench(flags, 'order');
    assert.equal(report.lost, 0, `${report.lost} envelopes are in no block`);
    assert.equal(report.envelopes, transactions, 'the orderers stopped taking envelopes');
    return report;
}

/**
 * One wave of envelopes, on connections that have carried only small blocks.
 * @type {Load}
 */
export async function orderingBurst(network) {
    for (const transactions of SMALL_BLOCKS) {
        await order(network, transactions);
    }
    const report = await order(network, ENVELOPES.clients * ENVELOPES['in-flight']);
    return { 'tx/s': report.throughput, seconds: report.seconds };
}

/**
 * Wave after wave, on connections whose windows have grown.
 * @type {Load}
 */
export async function orderingRate(network, { seconds }) {
    const send = (/** @type {number} */ transactions) => order(network, transactions);
    const inFlight = ENVELOPES.clients * ENVELOPES['in-flight'];
    // The first wave opens connections and windows, so its rate would make the run too short.
    await send(inFlight);
    const count = countFor(await send(LEAST_WAVES * inFlight), inFlight, seconds);
    const cpuBefore = cpu(network.nodes);
    const report = await send(count);
    return {
        'tx/s': report.throughput,
        seconds: report.seconds,
        'in a block': report.envelopesPerBlock,
        "nodes' CPU, ms": (cpu(network.nodes) - cpuBefore) / count,
        "client's CPU, ms": report.allCpuPerEnvelope,
    };
}

/** @type {(roundTripMs: number) => Load} */
export const oneClient =
    (roundTripMs) =>
    async (_network, { seconds }) => {
        const { total } = await write({ ...SMALL, clients: 1, seconds });
        return { 'p50, ms': total.p50, 'round trips': total.p50 / roundTripMs };
    };

/**
 * Small and large writes at once, through both peers.
 * @type {Load}
 */
export async function variedWrites() {
    const runs = VARIED.map((writers) => {
        const flags = { ...writers, transactions: LEAST_WAVES * writers.clients };
        return bench({ chaincode: CHAINCODE, function: 'put', ...flags });
    });
    // After a failure, the other clients must not write into the next network.
    await Promise.allSettled(runs);
    const reports = await Promise.all(runs);
    const failed = reports.find((report) => report.failed > 0);
    assert.ok(!failed, `a transaction failed: ${failed?.firstFailure}`);
    const sum = (/** @type {string} */ field) =>
        reports.reduce((total, report) => total + report[field], 0);
    return { committed: sum('transactions'), failed: sum('failed') };
}

/** @type {Load} */
export const firstLeader = async (network) => ({ seconds: network.electionSeconds });

/**
 * A run for a time would ignore the transactions that are pending at its end, and so one that is
 * never ordered. This waits for each.
 * @param {number} seconds
 */
async function writeLargest(seconds) {
    const end = performance.now() + 1000 * seconds;
    let transactions = 0;
    while (performance.now() < end) {
        transactions += (await write({ ...LARGEST, transactions: LARGEST.clients })).transactions;
    }
    return { transactions };
}

/** @type {Load} */
export async function leaderChanges(network, { minutes }) {
    const readCounts = () =>
        Promise.all(
            network.orderers.map((/** @type {{ metrics: string }} */ { metrics }) =>
                metric(metrics, 'consensus_etcdraft_leader_changes', `"${CHANNEL}"`),
            ),
        );
    const before = await readCounts();
    // A metric that is missing reads as 0, and would hide every change.
    assert.ok(Math.min(...before) > 0, 'an orderer has not counted its first leader');
    const seconds = Math.ceil(60 * minutes);
    const runs = BESIDE_LARGEST.map((writers) => write({ ...writers, seconds }));
    runs.push(writeLargest(seconds));
    // After a failure, the other clients must not write into the next network.
    await Promise.allSettled(runs);
    const after = await readCounts();
    const changes = Math.max(...after.map((count, index) => count - before[index]));
    const reports = await Promise.all(runs).catch((cause) => {
        throw new Error(`${cause.message}; the leader changed ${changes} times`, { cause });
    });
    const committed = [...BESIDE_LARGEST, LARGEST].map((writers, index) => [
        `values of ${writers['value-size']} bytes`,
        reports[index].transactions,
    ]);
    return { changes, ...Object.fromEntries(committed) };
}
