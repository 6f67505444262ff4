// SPDX-License-Identifier: Apache-2.0
// The calls that the contract in Rust has recorded, on a state in memory.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import shim from 'fabric-shim';
import { CoinContract } from '../dist/contract.js';

Object.assign(process.env, { COIN_NAME: 'coin', COIN_ISSUER: 'Org1MSP' });

const steps = JSON.parse(fs.readFileSync(new URL('../../tests/vectors.json', import.meta.url), 'utf8'));

function context(state, writes, { mspId, issuer, seconds, txId }) {
    const stub = Object.assign(Object.create(shim.Stub.prototype), {
        getChannelID: () => 'mockchannel',
        getTxID: () => txId,
        getTxTimestamp: () => ({ seconds, nanos: 0 }),
        getState: async (key) => Buffer.from(state[key] ?? '', 'hex'),
        putState: async (key, value) => (writes[key] = value.toString('hex')),
        deleteState: async (key) => (writes[key] = null),
        getStateByPartialCompositeKeyWithPagination: async (type, parts) => {
            const keys = Object.keys(state).filter((key) => state[key] && key.startsWith(stub.createCompositeKey(type, parts)));
            const entries = keys.sort().map((key) => ({ key, value: Buffer.from(state[key], 'hex') })).values();
            return { iterator: { next: () => entries.next(), close() {} }, metadata: { bookmark: '' } };
        },
    });
    return { stub, clientIdentity: { getMSPID: () => mspId, getAttributeValue: (name) => ({ 'coin.issuer': issuer })[name] } };
}

test(`${steps.length} calls have the same writes, answers and refusals as in Rust`, async () => {
    const [contract, state] = [new CoinContract(), {}];
    for (const step of steps) {
        const writes = {};
        const call = contract[step.function](context(state, writes, step), ...step.args);
        if (step.refusal) {
            await assert.rejects(call, { message: step.refusal });
        } else {
            const result = (await call) ?? '';
            assert.equal(`${result}`, step.result);
            assert.deepEqual(writes, step.writes);
            Object.assign(state, writes);
        }
    }
});
