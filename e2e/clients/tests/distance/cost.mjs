// SPDX-License-Identifier: Apache-2.0
// The CPU time of small writes on two networks that take turns.

import { cpu } from '../../lib/measure.mjs';
import { CHANNEL } from '../speed/network.mjs';
import { SMALL, warmUpWriters, write } from './loads.mjs';
import { busiestByStage, readProcesses, readSerialThreads } from './threads.mjs';
import { inTurns } from './turns.mjs';

/** @typedef {import('./loads.mjs').Network} Network */

/** Of each network. */
const TURNS = 6;

/** One network's CPU time from now on. */
class Account {
    /** @type {Map<string, number>} Microseconds by serial stage. */
    #stages = new Map();
    #transactions = 0;

    /** @param {Network} network */
    constructor(network) {
        this.network = network;
        this.processesBefore = readProcesses(network);
        this.nodesMsBefore = cpu(network.nodes);
    }

    /**
     * Threads are read in each turn, because idle ones exit.
     * @param {number} transactions
     */
    async takeTurn(transactions) {
        const before = readSerialThreads(this.network.nodes, CHANNEL);
        await write({ ...SMALL, dir: this.network.clients, transactions });
        const after = readSerialThreads(this.network.nodes, CHANNEL);
        for (const [stage, spent] of busiestByStage(before, after)) {
            this.#stages.set(stage, (this.#stages.get(stage) ?? 0) + spent);
        }
        this.#transactions += transactions;
    }

    /** Processes are read around all turns, so they also pay for the work that they put off. */
    figures() {
        const processes = busiestByStage(this.processesBefore, readProcesses(this.network));
        const parts = [...this.#stages, ...processes].map(([stage, spent]) => [
            `stage: ${stage}`,
            spent / this.#transactions,
        ]);
        return {
            "nodes' CPU, ms": (cpu(this.network.nodes) - this.nodesMsBefore) / this.#transactions,
            'busiest thread, µs': Math.max(...this.#stages.values()) / this.#transactions,
            ...Object.fromEntries(parts),
        };
    }
}

/** @type {import('./turns.mjs').Turns} */
export async function writeCosts(networks, { seconds }) {
    let transactions = 0;
    for (const { clients } of networks) {
        const count = await warmUpWriters({ ...SMALL, dir: clients }, seconds / TURNS);
        transactions = Math.max(transactions, count);
    }
    const accounts = networks.map((network) => new Account(network));
    for (const account of inTurns(accounts, TURNS)) {
        await account.takeTurn(transactions);
    }
    return accounts.map((account) => account.figures());
}
