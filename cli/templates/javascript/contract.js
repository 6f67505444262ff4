const { Contract, Transaction } = require('fabric-contract-api');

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

/**
 * Puts the names of each method's parameters into the contract's metadata, as decorators do in
 * TypeScript. Methods whose names start with `_` stay private.
 * @param {typeof Contract} contract
 * @param {string[]} queries the methods that only read
 */
function describe({ prototype }, queries) {
    const context = prototype.createContext().constructor;
    for (const name of Object.getOwnPropertyNames(prototype)) {
        const method = Reflect.get(prototype, name);
        if (typeof method !== 'function' || name.startsWith('_') || name in Contract.prototype) {
            continue;
        }
        const types = Array.from({ length: method.length }, (_, at) => (at ? String : context));
        Reflect.get(Reflect, 'defineMetadata')('design:paramtypes', types, prototype, name);
        Transaction(!queries.includes(name))(prototype, name);
    }
}

describe(Greeter, ['count']);

module.exports = { Greeter, contracts: [Greeter] };
