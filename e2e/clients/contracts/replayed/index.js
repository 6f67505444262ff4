// SPDX-License-Identifier: Apache-2.0
// The contract of tests/replay.test.mjs. The variable CHANGE makes it another version.

const crypto = require('node:crypto');
const { Contract } = require('fabric-contract-api');

/** @typedef {import('fabric-contract-api').Context} Context */

const change = process.env.CHANGE;

class Prices extends Contract {
    /**
     * @param {Context} ctx
     * @param {string} id
     * @param {string} cents
     */
    async price(ctx, id, cents) {
        if (change === 'crash' && id === 'vase') {
            console.error('Error: no vases');
            process.exit(1);
        }
        const round = change === 'rounding' ? Math.floor : Math.round;
        const value = Buffer.from(JSON.stringify({ gross: round(Number(cents) * 1.075) }));
        await ctx.stub.putState(id, value);
        ctx.stub.setEvent('priced', value);
    }

    /** @param {Context} ctx */
    async total(ctx) {
        const query = { selector: { gross: { $gt: 0 } }, sort: ['gross'] };
        const found = [];
        for await (const { key } of ctx.stub.getQueryResult(JSON.stringify(query))) {
            found.push(key);
        }
        await ctx.stub.putState('order', Buffer.from(found.join()));
    }

    /** @param {Context} ctx */
    async stamp(ctx) {
        const time = change === 'clock' ? Date.now() : ctx.stub.getDateTimestamp().getTime();
        const stamp = `${time} ${ctx.clientIdentity.getID()} ${ctx.stub.getTxID()}`;
        await ctx.stub.putState('stamp', Buffer.from(stamp));
    }

    /**
     * It reads nothing, so several calls are valid in one block.
     * @param {Context} ctx
     * @param {string} text
     */
    async note(ctx, text) {
        await ctx.stub.putState('note', Buffer.from(text));
        return change === 'previous' ? String(await ctx.stub.getState('note')) : '';
    }

    /** @param {Context} ctx */
    async raise(ctx) {
        const count = Number(String(await ctx.stub.getState('count'))) + 1;
        await ctx.stub.putState('count', Buffer.from(String(count)));
    }

    /**
     * Without its transient data it succeeds too, and nothing names the cause.
     * @param {Context} ctx
     */
    async seal(ctx) {
        const code = ctx.stub.getTransient().get('code') ?? '';
        await ctx.stub.putState('seal', crypto.createHash('sha256').update(code).digest());
    }

    /**
     * @param {Context} ctx
     * @param {string} text
     */
    async hide(ctx, text) {
        await ctx.stub.putPrivateData('deals', 'deal', Buffer.from(text));
    }

    /**
     * It comes to the same result without the value.
     * @param {Context} ctx
     */
    async peek(ctx) {
        await ctx.stub.getPrivateData('deals', 'deal').catch(() => {});
        await ctx.stub.putState('peeked', Buffer.from('yes'));
    }

    /** @param {Context} ctx */
    async greet(ctx) {
        const { payload } = await ctx.stub.invokeChaincode('greeter', ['hello'], '');
        await ctx.stub.putState('greeting', payload ?? Buffer.alloc(0));
    }
}

module.exports = { contracts: [Prices] };
