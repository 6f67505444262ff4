// SPDX-License-Identifier: Apache-2.0
// Concurrent transactions on one key, with a contract on each unmodified shim. The gateway repeats
// simulations only on the shims that are safe for it, and every contract keeps answering.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StatusCode } from '@hyperledger/fabric-gateway';
import { Network, query, submit, unique, until } from '../lib/network.mjs';
import { longVariant, missingTool } from '../lib/skip.mjs';

const CLIENTS = 6;
const SHIMS = [
    { name: 'golang', add: 'Add', takesTurns: true, tool: 'Go 1.27' },
    { name: 'nodejs', add: 'Add', takesTurns: true },
    { name: 'java', add: 'add', takesTurns: false, tool: 'Java 25 with Maven' },
    // This shim loses answers that two calls write at once, whatever peer has called.
    { name: 'python', add: 'add', takesTurns: false, losesAnswers: true },
];

const network = new Network();
const { chaincodes, nodes } = await network.status();

/** The simulations that the gateway has repeated. */
async function repeats() {
    const peer = nodes.find((node) => node.name === 'peer0.org1');
    const metrics = await (await fetch(peer.metrics)).text();
    return Number(/^gateway_hot_key_repeats_total\{.*\} (.*)/m.exec(metrics)?.[1] ?? 0);
}

async function contend({ name, add, takesTurns, losesAnswers }, rounds) {
    const endorseOptions = () => ({ deadline: Date.now() + (losesAnswers ? 1500 : 30_000) });
    const contract = network.contract(name, { endorseOptions });
    const key = unique('counter');
    const total = async () => Number(await query(contract, add, key, '0'));
    await until('a first answer', async () => (await total()) === 0);

    const before = await repeats();
    let valid = 0;
    const client = async () => {
        for (let round = 0; round < rounds; round++) {
            try {
                const { code } = await submit(contract, add, { arguments: [key, '1'] });
                valid += Number(code === StatusCode.VALID);
            } catch (error) {
                assert.ok(losesAnswers, error);
            }
        }
    };
    await Promise.all(Array.from({ length: CLIENTS }, client));

    assert.equal((await repeats()) > before, takesTurns);
    assert.ok(valid > 0 || losesAnswers);
    await until(`a sum of ${valid}`, async () => (await total()) === valid);
}

const skipLong = longVariant('contention for 200 rounds');
for (const shim of SHIMS) {
    const isThere = chaincodes.some(({ name }) => name.endsWith(`.${shim.name}`));
    const skip = !isThere && missingTool(shim.tool);
    test(`${shim.name}: counts every valid transaction`, { skip }, () => contend(shim, 3));
    test(`${shim.name}: for 200 rounds`, { skip: skip || skipLong }, () => contend(shim, 200));
}
