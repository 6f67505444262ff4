const { Contract } = require('fabric-contract-api');

/** @typedef {import('fabric-contract-api').Context} Context */

/** Named counters. */
class Counter extends Contract {
    /**
     * Adds one to a counter, and returns its new value.
     * @param {Context} ctx
     * @param {string} name
     */
    async increment(ctx, name) {
        const value = (await this.read(ctx, name)) + 1;
        await ctx.stub.putState(name, Buffer.from(String(value)));
        return value;
    }

    /**
     * Returns a counter's value, which starts at 0.
     * @param {Context} ctx
     * @param {string} name
     */
    async read(ctx, name) {
        return Number(Buffer.from(await ctx.stub.getState(name)).toString());
    }
}

module.exports = { contracts: [Counter] };
