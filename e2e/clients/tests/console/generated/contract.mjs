// SPDX-License-Identifier: Apache-2.0
// A contract whose metadata has the forms that trouble generators. Its functions return their arguments.

import shim from 'fabric-shim';

const text = { type: 'string' };
const component = (name) => ({ $ref: `#/components/schemas/${name}` });
const transaction = (name, schemas, tag = ['submit']) => ({
    name,
    tag,
    parameters: Object.entries(schemas).map(([key, schema]) => ({ name: key, schema })),
});

const METADATA = {
    contracts: {
        Shop: {
            default: true,
            transactions: [
                transaction('Order', { order: component('Order'), other: component('order') }),
                transaction('List', { lines: { type: 'array', items: component('Pair<Line>') } }),
                transaction('Nothing', {}),
                transaction(
                    'Odd',
                    {
                        class: text,
                        any: {},
                        list: { type: 'array' },
                        unknown: { type: 'thing' },
                        absent: component('Absent'),
                        either: { oneOf: [text, component('Line')] },
                    },
                    ['evaluate'],
                ),
            ],
        },
        Stock: {
            transactions: [
                transaction('Count', {
                    units: { type: 'number', format: 'double', multipleOf: 1, minimum: 0 },
                    price: { type: 'number' },
                    total: { type: 'integer', default: 'none' },
                }),
            ],
        },
    },
    components: {
        schemas: {
            Order: {
                $id: 'Order',
                properties: {
                    line: { $ref: 'Line' },
                    placed: { type: 'string', format: 'date-time' },
                    state: component('State'),
                    payment: component('Payment'),
                    tags: { type: 'object', additionalProperties: text },
                },
                required: ['line', 'absent'],
                additionalProperties: false,
            },
            order: { type: 'object', properties: { ID: text, id: text, 名称: text } },
            Line: { type: 'object', properties: { name: text, free: true } },
            'Pair<Line>': { type: 'object', properties: { first: component('Line') } },
            State: { type: 'string', enum: ['open', 'done'] },
            Payment: { oneOf: [{ const: 'open' }, { const: 'paid' }] },
        },
    },
};

async function Invoke(stub) {
    const { fcn, params } = stub.getFunctionAndParameters();
    const result = fcn === 'org.hyperledger.fabric:GetMetadata' ? METADATA : params;
    return shim.success(Buffer.from(JSON.stringify(result)));
}

const { CHAINCODE_ID: ccid, CHAINCODE_SERVER_ADDRESS: address } = process.env;
shim.server({ Init: Invoke, Invoke }, { ccid, address }).start();
