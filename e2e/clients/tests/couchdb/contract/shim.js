// SPDX-License-Identifier: Apache-2.0
// The pages of index.js, on fabric-shim alone. The contract API adds work to every call: it parses
// the client's certificate and formats the result for its debug log.

const shim = require('fabric-shim');

const PAGES = {
    page: (stub, query, size, bookmark) =>
        stub.getQueryResultWithPagination(query, Number(size), bookmark),
    rangePage: (stub, start, end, size, bookmark) =>
        stub.getStateByRangeWithPagination(start, end, Number(size), bookmark),
};

/** Returns every key with its document, which must be JSON. */
async function readPage(stub) {
    const { fcn, params } = stub.getFunctionAndParameters();
    const { iterator, metadata } = await PAGES[fcn](stub, ...params);
    const rows = [];
    for (let next = await iterator.next(); !next.done; next = await iterator.next()) {
        rows.push(`[${JSON.stringify(next.value.key)},${next.value.value}]`);
    }
    await iterator.close();
    const page = `{"rows":[${rows}],"bookmark":${JSON.stringify(metadata.bookmark)}}`;
    return shim.success(Buffer.from(page));
}

const chaincode = { Init: async () => shim.success(), Invoke: readPage };
const { CHAINCODE_ID: ccid, CHAINCODE_SERVER_ADDRESS: address } = process.env;
shim.server(chaincode, { ccid, address }).start();
