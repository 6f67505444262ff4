// SPDX-License-Identifier: Apache-2.0
// The CPU time of small writes on two networks. A shared machine changes its speed by more than two
// builds differ, so the networks take many short turns, and meet the same speeds.

import { cpu } from '../../lib/measure.mjs';
import { CHANNEL } from '../speed/network.mjs';
import { SMALL, warmUpWriters, write } from './loads.mjs';
import { busiestByStage, readProcesses, readSerialThreads } from './threads.mjs';

/** @typedef {import('./loads.mjs').Network} Network */
/** @typedef {import('./loads.mjs').Durations} Durations */
/** @typedef {(networks: Network[], durations: Durations) => Promise<Record<string, number>[]>} Turns */

/** Of each network. Even, so that each is the first as often as the other. */
const TURNS = 6;

/** @param {Network} network */
function readCpu(network) {
    return {
        threads: readSerialThreads(network.nodes, CHANNEL),
        processes: readProcesses(network),
        nodesMs: cpu(network.nodes),
    };
}

/**
 * @param {ReturnType<typeof readCpu>} before
 * @param {ReturnType<typeof readCpu>} after
 * @param {number} transactions
 */
function costOf(before, after, transactions) {
    const stages = busiestByStage(before.threads, after.threads);
    const processes = busiestByStage(before.processes, after.processes);
    const parts = [...stages, ...processes].map(([stage, spent]) => [
        `stage: ${stage}`,
        spent / transactions,
    ]);
    return {
        "nodes' CPU, ms": (after.nodesMs - before.nodesMs) / transactions,
        'busiest thread, µs': Math.max(...stages.values()) / transactions,
        ...Object.fromEntries(parts),
    };
}

/**
 * The readings enclose all turns, so a network also pays for the work that it puts off.
 * @type {Turns}
 */
export async function writeCosts(networks, { seconds }) {
    const writers = networks.map((network) => ({ ...SMALL, dir: network.clients }));
    let transactions = 0;
    for (const one of writers) {
        transactions = Math.max(transactions, await warmUpWriters(one, seconds / TURNS));
    }
    const before = networks.map(readCpu);
    for (let turn = 0; turn < TURNS; turn += 1) {
        for (const one of turn % 2 === 0 ? writers : writers.toReversed()) {
            await write({ ...one, transactions });
        }
    }
    return networks.map((network, index) =>
        costOf(before[index], readCpu(network), TURNS * transactions),
    );
}
