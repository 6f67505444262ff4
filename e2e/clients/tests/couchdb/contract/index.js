// SPDX-License-Identifier: Apache-2.0
// A contract that passes queries to the peer and returns the answers byte for byte. Values travel
// as Latin-1 text, which has a character for every byte. The collection '' is the public state.

const { createHash } = require('node:crypto');
const { Contract } = require('fabric-contract-api');

const DOCUMENT_BYTES = 500;
const OWNERS = 1000;
const COLORS = ['red', 'green', 'blue', 'black', 'white'];

/** A document whose `size` is spread evenly below 2^32, and whose `note` hardly compresses. */
function newDocument(key, serial) {
    const noise = createHash('shake256', { outputLength: DOCUMENT_BYTES }).update(key).digest();
    const fields = {
        serial,
        owner: `owner${serial % OWNERS}`,
        color: COLORS[serial % COLORS.length],
        size: noise.readUInt32BE(),
        note: '',
    };
    fields.note = noise.toString('base64').slice(0, DOCUMENT_BYTES - JSON.stringify(fields).length);
    return Buffer.from(JSON.stringify(fields));
}

function write({ stub }, collection, key, value) {
    return collection ? stub.putPrivateData(collection, key, value) : stub.putState(key, value);
}

/** Reads up to `most` rows, and closes the iterator. */
async function readRows(response, most = Infinity) {
    const iterator = response.iterator ?? response;
    const rows = [];
    while (rows.length < most) {
        const { done, value: row } = await iterator.next();
        if (done) {
            break;
        }
        rows.push([row.key, row.value.toString('latin1')]);
    }
    await iterator.close();
    const { bookmark, fetchedRecordsCount: fetched } = response.metadata ?? {};
    return JSON.stringify({ rows, bookmark, fetched });
}

class Documents extends Contract {
    /** Writes `count` documents, from the serial number `first` on. */
    async fill(ctx, collection, first, count) {
        for (let serial = Number(first); serial < Number(first) + Number(count); serial += 1) {
            const key = `doc${String(serial).padStart(8, '0')}`;
            await write(ctx, collection, key, newDocument(key, serial));
        }
    }

    /** Writes one document for `weft bench`, whose value only chooses the owner and the color. */
    async create(ctx, key, value) {
        // Far above the serial numbers of `fill`.
        const serial = 2 ** 40 + Buffer.from(value).readUInt32BE();
        await ctx.stub.putState(key, newDocument(key, serial));
    }

    /** `entries` is a list of keys with their values. */
    async put(ctx, collection, entries) {
        for (const [key, value] of JSON.parse(entries)) {
            await write(ctx, collection, key, Buffer.from(value, 'latin1'));
        }
    }

    async remove(ctx, key) {
        await ctx.stub.deleteState(key);
    }

    async get({ stub }, collection, key) {
        const value = await (collection
            ? stub.getPrivateData(collection, key)
            : stub.getState(key));
        return JSON.stringify({ rows: [[key, Buffer.from(value).toString('latin1')]] });
    }

    async query({ stub }, collection, query) {
        const response = collection
            ? stub.getPrivateDataQueryResult(collection, query)
            : stub.getQueryResult(query);
        return readRows(await response);
    }

    async first(ctx, query, count) {
        return readRows(await ctx.stub.getQueryResult(query), Number(count));
    }

    async page(ctx, query, size, bookmark) {
        return readRows(await ctx.stub.getQueryResultWithPagination(query, Number(size), bookmark));
    }

    async range(ctx, start, end) {
        return readRows(await ctx.stub.getStateByRange(start, end));
    }

    async rangePage({ stub }, start, end, size, bookmark) {
        return readRows(
            await stub.getStateByRangeWithPagination(start, end, Number(size), bookmark),
        );
    }

    async compositePage({ stub }, type, attribute, size, bookmark) {
        const args = [type, [attribute], Number(size), bookmark];
        return readRows(await stub.getStateByPartialCompositeKeyWithPagination(...args));
    }

    /** Calls another function of this contract, and writes its result under `key`. */
    async store(ctx, key, name, args) {
        const result = await this[name](ctx, ...JSON.parse(args));
        await ctx.stub.putState(key, Buffer.from(result));
        return result;
    }
}

module.exports.contracts = [Documents];
