// SPDX-License-Identifier: Apache-2.0
// A contract that reads its behaviour from a file at each call, so that it changes under one definition.

const fs = require('node:fs');
const shim = require('fabric-shim');

const file = process.argv[2];

/** @param {import('fabric-shim').ChaincodeStub} stub */
async function call(stub) {
    /** @type {{ parameters: string[], next?: string[], crashes?: boolean }} */
    const { parameters, next, crashes } = JSON.parse(fs.readFileSync(file, 'utf8'));
    if (crashes) {
        process.exit(1);
    }
    const { fcn, params } = stub.getFunctionAndParameters();
    if (fcn === 'org.hyperledger.fabric:GetMetadata') {
        const described = parameters.map((name) => ({ name, schema: { type: 'string' } }));
        const transactions = [{ name: 'Pay', parameters: described }];
        return shim.success(Buffer.from(JSON.stringify({ contracts: { Bank: { transactions } } })));
    }
    // With `next`, the code changes after its metadata was read, and before it runs.
    if (next) {
        fs.writeFileSync(file, JSON.stringify({ parameters: next }));
    }
    const [from, to] = ['from', 'to'].map((name) => params[(next ?? parameters).indexOf(name)]);
    const text = Buffer.from(`${from} pays ${to}`);
    await stub.putState('last', text);
    return shim.success(text);
}

shim.server(
    { Init: call, Invoke: call },
    {
        ccid: String(process.env.CHAINCODE_ID),
        address: String(process.env.CHAINCODE_SERVER_ADDRESS),
    },
).start();
