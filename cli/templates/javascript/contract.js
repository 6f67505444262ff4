const { Contract } = require('fabric-contract-api');

/** @typedef {import('fabric-contract-api').Context} Context */

/** Counts how often each name was greeted. Clients can call every method. */
class Greeter extends Contract {
    /**
     * Records a greeting, and returns the new count.
     * @param {Context} ctx
     * @param {string} name
     * @returns {Promise<number>}
     */
    async greet(ctx, name) {
        if (name === '') {
            throw new Error('the name must not be empty');
        }
        const count = (await this.count(ctx, name)) + 1;
        await ctx.stub.putState(name, Buffer.from(String(count)));
        return count;
    }

    /**
     * Returns how often a name was greeted.
     * @param {Context} ctx
     * @param {string} name
     * @returns {Promise<number>}
     */
    async count(ctx, name) {
        const stored = await ctx.stub.getState(name);
        return stored.length === 0 ? 0 : Number(Buffer.from(stored).toString());
    }
}

module.exports = { Greeter, contracts: [Greeter] };
