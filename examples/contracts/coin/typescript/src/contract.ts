// SPDX-License-Identifier: Apache-2.0
// The twin of the coin contract in Rust (../../src/lib.rs, which describes the functions and the state):
// the same writes, answers and refusals.

import { Context, Contract } from 'fabric-contract-api';
import { Address, Coin, Payment, checkName, coins, decodeCoin, minted, parseAddress, parseAmount, parseSignedPayment, sha256 } from './encoding';
import { parties, point, sum, verify } from './rules';

const ISSUER = 'coin.issuer';
const COINS_A_PAGE = 200;
const RECORDS_A_PAGE = 20;

export class CoinContract extends Contract {
    async Mint(ctx: Context, to: string, amount: string) {
        const { issuer, scope } = currency(ctx);
        if (ctx.clientIdentity.getMSPID() !== issuer || ctx.clientIdentity.getAttributeValue(ISSUER) !== 'true') {
            throw new Error(`only users of ${issuer} with the attribute ${ISSUER}=true may mint`);
        }
        const payment = minted(scope, parseAddress(to), parseAmount(amount));
        const all = (await this.Supply(ctx)) + sum(payment.outputs);
        if (!Number.isSafeInteger(all)) {
            throw new Error(`the supply would exceed ${Number.MAX_SAFE_INTEGER}`);
        }
        await ctx.stub.putState('supply', Buffer.from(`${all}`));
        return record(ctx, sha256(`mint ${ctx.stub.getTxID()}`), payment);
    }

    async Pay(ctx: Context, hex: string) {
        const { scope } = currency(ctx);
        const signed = parseSignedPayment(hex);
        verify(signed, scope, Math.floor(millis(ctx) / 1000));
        const id = sha256(signed.payment.bytes);
        if ((await get(ctx, paymentKey(ctx, id))).length > 0) {
            throw new Error(`payment ${id} is already made`);
        }
        for (const { coin } of signed.payment.inputs) {
            if (!coin.bytes.equals(await get(ctx, unspentKey(ctx, coin.output.to, coin)))) {
                throw new Error(`output ${point(coin)} is spent, or never existed`);
            }
            for (const party of parties(coin.output)) {
                await ctx.stub.deleteState(unspentKey(ctx, party, coin));
            }
        }
        return record(ctx, id, signed.payment);
    }

    async Currency(ctx: Context) {
        const { issuer, scope } = currency(ctx);
        return JSON.stringify({ chaincode: scope.chaincode, issuer });
    }

    async Supply(ctx: Context) {
        return Number(`${await get(ctx, 'supply')}`);
    }

    async Balance(ctx: Context, address: string) {
        let [all, bookmark] = [0, ''];
        do {
            const found = await page(ctx, 'unspent', address, COINS_A_PAGE, bookmark);
            all += sum(found.entries.map(({ value }) => decodeCoin(value).output).filter(({ lock }) => lock.kind !== 'hash'));
            bookmark = found.bookmark;
        } while (bookmark);
        return all;
    }

    async Unspent(ctx: Context, address: string, bookmark: string) {
        const found = await page(ctx, 'unspent', address, COINS_A_PAGE, bookmark);
        return JSON.stringify({ entries: found.entries.map(({ value }) => value.toString('hex')), bookmark: found.bookmark });
    }

    async History(ctx: Context, address: string, bookmark: string) {
        const found = await page(ctx, 'history', address, RECORDS_A_PAGE, bookmark);
        const entries = [];
        for (const { key, value } of found.entries) {
            const [, time, id] = ctx.stub.splitCompositeKey(key).attributes;
            const payment = (await get(ctx, paymentKey(ctx, id))).toString('hex');
            entries.push({ id, txId: value.toString(), millis: Number(time), payment });
        }
        return JSON.stringify({ entries, bookmark: found.bookmark });
    }
}

export const contracts = [CoinContract];

// Every method of a contract can be called by clients, so its helpers stand outside.

async function record(ctx: Context, id: string, payment: Payment): Promise<string> {
    for (const coin of coins(payment, id)) {
        for (const party of parties(coin.output)) {
            await ctx.stub.putState(unspentKey(ctx, party, coin), coin.bytes);
        }
    }
    const time = `${millis(ctx)}`.padStart(15, '0');
    const concerned = [...payment.inputs.map(({ coin }) => coin.output), ...payment.outputs].flatMap(parties);
    for (const party of new Set(concerned.map(({ bytes }) => sha256(bytes)))) {
        await ctx.stub.putState(ctx.stub.createCompositeKey('history', [party, time, id]), Buffer.from(ctx.stub.getTxID()));
    }
    await ctx.stub.putState(paymentKey(ctx, id), payment.bytes);
    return id;
}

/** From the environment of each organization's own process, so that the endorsement policy decides it. */
function currency(ctx: Context) {
    return { issuer: variable('COIN_ISSUER'), scope: { channel: ctx.stub.getChannelID(), chaincode: checkName(variable('COIN_NAME')) } };
}

function variable(name: string): string {
    const value = process.env[name];
    if (value === undefined) {
        throw new Error(`failed to read ${name}: environment variable not found`);
    }
    return value;
}

async function page(ctx: Context, index: string, address: string, size: number, bookmark: string) {
    const owner = sha256(parseAddress(address).bytes);
    const { iterator, metadata } = await ctx.stub.getStateByPartialCompositeKeyWithPagination(index, [owner], size, bookmark);
    const entries = [];
    for (let next = await iterator.next(); !next.done; next = await iterator.next()) {
        entries.push({ key: next.value.key, value: Buffer.from(next.value.value) });
    }
    await iterator.close();
    // An empty last page comes without metadata.
    return { entries, bookmark: metadata?.bookmark ?? '' };
}

/** A key's value; empty without one. */
async function get(ctx: Context, key: string): Promise<Buffer> {
    return Buffer.from(await ctx.stub.getState(key));
}

/** Not getDateTimestamp, which rounds up. */
function millis(ctx: Context): number {
    const { seconds, nanos } = ctx.stub.getTxTimestamp();
    return Number(seconds) * 1000 + Math.floor(nanos / 1e6);
}

function unspentKey(ctx: Context, party: Address, { payment, index }: Coin): string {
    return ctx.stub.createCompositeKey('unspent', [sha256(party.bytes), payment, `${index}`]);
}

function paymentKey(ctx: Context, id: string): string {
    return ctx.stub.createCompositeKey('payment', [id]);
}
