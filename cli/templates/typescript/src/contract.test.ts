import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Context } from 'fabric-contract-api';
import { Greeter } from './contract';

/** A transaction context whose state is in memory. */
function memoryContext(): Context {
    const state = new Map<string, Uint8Array>();
    const stub = {
        getState: async (key: string) => state.get(key) ?? Buffer.alloc(0),
        putState: async (key: string, value: Uint8Array) => state.set(key, value),
    };
    return { stub } as unknown as Context;
}

test('greetings are counted for each name', async () => {
    const ctx = memoryContext();
    const greeter = new Greeter();
    assert.equal(await greeter.greet(ctx, 'ada'), 1);
    assert.equal(await greeter.greet(ctx, 'ada'), 2);
    assert.equal(await greeter.count(ctx, 'bob'), 0);
});

test('an empty name is refused', async () => {
    await assert.rejects(new Greeter().greet(memoryContext(), ''), /must not be empty/);
});
