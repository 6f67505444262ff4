// SPDX-License-Identifier: Apache-2.0
// Transactions while nodes change.

import assert from 'node:assert/strict';
import { after } from 'node:test';
import { PATIENCE } from './fabric.mjs';
import { commit, query, unique, until } from './network.mjs';

/**
 * Transactions at fixed times, whatever became of those before. A client whose transaction an orderer took with it
 * when it ended waits until its own deadline, and sends it again; the others go on meanwhile.
 */
export class Load {
    #sent = [];
    #repeated = new Set();
    #longest = 0;
    #ended = false;
    #timer;
    committed = [];
    /** The number of the newest block that a client has seen. */
    newest = 0n;

    /** A client for each of `contracts`; they take turns. Setting a client's `contract` moves it to another peer. */
    constructor(contracts, every = 100) {
        this.clients = contracts.map((contract) => ({ contract, count: 0 }));
        this.sendEvery(every);
        // After a failure, retries would keep the process alive.
        after(() => {
            clearInterval(this.#timer);
            this.#ended = true;
        });
    }

    /** Sets the milliseconds between two transactions. */
    sendEvery(interval) {
        const next = () => this.clients[this.#sent.length % this.clients.length];
        clearInterval(this.#timer);
        this.#timer = setInterval(() => this.#sent.push(this.#submit(next()).catch((error) => error)), interval);
    }

    async #submit(client) {
        const id = unique('asset');
        const create = async () => {
            try {
                const { blockNumber } = await commit(client.contract, 'CreateAsset', id, 'red', '1', 'ada', '1');
                this.newest = blockNumber > this.newest ? blockNumber : this.newest;
                // For each client, so that one peer's commits do not hide another's pause.
                this.#longest = Math.max(this.#longest, Date.now() - (client.last ?? Date.now()));
                client.last = Date.now();
                client.count += 1;
            } catch {
                this.#repeated.add(id);
                await query(client.contract, 'ReadAsset', id);
            }
            return this.committed.push(id);
        };
        await until(id, () => this.#ended || create(), PATIENCE);
    }

    /** Waits for more transactions of every client. */
    async goesOn(more = 10) {
        const enough = this.clients.map(({ count }) => count + more);
        await until('transactions go on', () => this.clients.every(({ count }, index) => count >= enough[index]), PATIENCE);
    }

    /** Prints the longest time without a commit since the last call. */
    report(what) {
        console.log(`longest time without a commit: ${this.#longest} ms, ${what}`);
        this.#longest = 0;
    }

    /** Sends no more, and waits until all transactions are committed. */
    async stop() {
        clearInterval(this.#timer);
        (await Promise.all(this.#sent)).forEach((error) => assert.ifError(error));
        console.log(`${this.committed.length} transactions, ${this.#repeated.size} of them with an error at the first attempt`);
    }

    /** Fails unless the text of GetAllAssets has every committed transaction's asset. */
    assertAllIn(assets) {
        const there = new Set(JSON.parse(assets).map(({ ID }) => ID));
        assert.deepEqual(this.committed.filter((id) => !there.has(id)), []);
    }
}
