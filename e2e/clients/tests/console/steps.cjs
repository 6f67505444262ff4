// SPDX-License-Identifier: Apache-2.0
// A contract whose one argument is the list of its steps, such as `[["get", "a"], ["put", "a", "1"]]`.

const shim = require('fabric-shim');

const STEPS = {
    get: (stub, key) => stub.getState(key),
    put: (stub, key, value) => stub.putState(key, Buffer.from(value)),
    del: (stub, key) => stub.deleteState(key),
    event: (stub, name) => stub.setEvent(name, Buffer.from('{}')),
    range: (stub, start, end) => Array.fromAsync(stub.getStateByRange(start, end)),
};

const LOT = { required: ['id'], properties: { id: { type: 'string' }, size: { type: 'integer' } } };
const METADATA = {
    components: { schemas: { Lot: LOT } },
    contracts: {
        Steps: {
            transactions: [
                { name: 'Run', parameters: [{ name: 'steps', schema: { type: 'array' } }] },
                { name: 'Keep', parameters: [{ name: 'lot', schema: { $ref: 'Lot' } }] },
            ],
        },
    },
};

/** @param {import('fabric-shim').ChaincodeStub} stub */
async function call(stub) {
    const { fcn, params } = stub.getFunctionAndParameters();
    if (fcn === 'org.hyperledger.fabric:GetMetadata') {
        return shim.success(Buffer.from(JSON.stringify(METADATA)));
    }
    const steps = fcn === 'Keep' ? [['put', 'lot', params[0]]] : JSON.parse(params[0]);
    await Promise.all(steps.map(([name, ...args]) => STEPS[name](stub, ...args)));
    return shim.success();
}

shim.server(
    { Init: call, Invoke: call },
    {
        ccid: String(process.env.CHAINCODE_ID),
        address: String(process.env.CHAINCODE_SERVER_ADDRESS),
    },
).start();
