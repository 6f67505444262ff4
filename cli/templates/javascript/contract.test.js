const assert = require('node:assert/strict');
const { test } = require('node:test');
const { Greeter } = require('./contract.js');

/** A transaction context whose state is in memory. */
function memoryContext() {
    const state = new Map();
    const stub = {
        getState: async (key) => state.get(key) ?? Buffer.alloc(0),
        putState: async (key, value) => state.set(key, value),
    };
    return { stub };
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
