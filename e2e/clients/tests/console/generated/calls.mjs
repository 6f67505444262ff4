// SPDX-License-Identifier: Apache-2.0
// The calls that every generated client makes.

import assert from 'node:assert/strict';
import { unique } from '../../../lib/network.mjs';

const chaincode = 'asset';
const LARGE = 2 ** 40 + 1;

/** `known` has a value that exists for each required parameter of the reading routes. */
export async function callConsole(client, { known, hook }) {
    for (const { method, route, operationId, parameters } of client.operations) {
        if (method === 'get' && !route.includes('/streams/')) {
            // `key` and `identity` are optional only because others may take their places.
            const isNeeded = (one) =>
                (one.required || ['key', 'identity'].includes(one.name)) && one.name !== 'channel';
            const required = parameters.filter(isNeeded);
            const given = required.map(({ name }) => [name, known[name] ?? assert.fail(name)]);
            await client.call(operationId, Object.fromEntries(given));
        }
    }

    assert.equal((await client.call('getHealth')).level, 'degraded');
    assert.notDeepEqual((await client.call('listCertificates')).items, []);
    // The first transactions are of every kind: config, approval, commit, private and invalid.
    const { items } = await client.call('listTransactions', { limit: 1000, partial: true });
    for (const { block, position } of items.filter((one) => one.block <= known.block)) {
        await client.call('getTransaction', { transaction: `${block}.${position}` });
    }
    const { next } = await client.call('listBlocks', { limit: 1 });
    await client.call('listBlocks', { limit: 1, cursor: next });
    await client.call('listTransactions', { valid: false, chaincode });
    const period = { from: '2020-01-02T03:04:05Z', until: '2120-01-02T03:04:05Z' };
    const filter = { ...period, function: 'CreateAsset', organization: 'Org1MSP' };
    assert.equal((await client.call('listTransactions', filter)).items.length, 1);
    await client.call('getKey', { chaincode, collection: 'prices', privateKey: known.key });
    await client.call('getActivity', { window: '24h' });
    await client.call('getHistory', { chaincode, key: known.key, ...period });
    await client.call('listKeys', { chaincode, selector: '{"Owner": "ada & 名+"}' });
    await client.call('listKeys', { chaincode, type: 'blob' });
    await client.call('listKeys', { chaincode, collection: 'prices' });
    await client.call('listFunctions', { chaincode: 'shop' });

    assert.match(await client.call('streamEvents', { fromBlock: 0, limit: 1 }), /^data: {/m);
    assert.match(await client.call('streamBlocks', { 'Last-Event-ID': '1', limit: 1 }), /^id: 2$/m);

    for (const [argument, stored] of [
        ['名 "a"', { text: '名 "a"' }],
        [{ base64: '/wA=' }, { base64: '/wA=' }],
        [{ json: { a: ['b', true] } }, { text: '{"a":["b",true]}', json: { a: ['b', true] } }],
    ]) {
        const key = unique('key');
        const put = { function: 'Put', arguments: [key, argument], endorsers: ['Org1MSP'] };
        await client.call('dryRun', { chaincode }, { body: put });
        await client.call('submit', { chaincode, 'idempotency-key': key }, { body: put });
        const get = { function: 'Get', arguments: [key], transient: { unused: argument } };
        const { result } = await client.call('query', { chaincode }, { body: get });
        assert.deepEqual(result.json ?? result, stored.json ?? stored);
    }
    const typed = (name, values) => [
        { chaincode, function: name },
        { body: { arguments: values } },
    ];
    await client.call('submitFunction', ...typed('Put', { key: unique('key'), value: 'a' }));
    await client.call('queryFunction', ...typed('ReadAsset', { id: known.key }));

    const body = { url: hook, kind: 'events', chaincode, fromBlock: LARGE };
    const { id: webhook } = await client.call('createWebhook', {}, { body });
    assert.equal((await client.call('listWebhooks')).items.length, 1);
    await client.call('resumeWebhook', { webhook });
    await client.call('deleteWebhook', { webhook });

    await client.call('getBlock', { block: '999999' }, { status: 404 });
    const refused = { function: 'DeleteAsset', arguments: ['absent'] };
    await client.call('submit', { chaincode }, { body: refused, status: 422 });
    await client.call('listAuditEntries');
}

const LINE = { name: 'bolt', free: [true] };
const SHOP = {
    Order: {
        order: {
            line: LINE,
            placed: '2020-01-02T03:04:05Z',
            state: 'done',
            payment: 'open',
            tags: { a: 'b' },
        },
        other: { ID: 'a', id: 'b', 名称: 'c' },
    },
    List: { lines: [{ first: LINE }] },
    Nothing: {},
    Odd: { class: 'a', any: true, list: ['b'], unknown: 'c', absent: 'd', either: LINE },
    'Stock:Count': { units: LARGE, price: 0.123456789012, total: -LARGE },
};

/** The typed routes of contract.mjs. */
export async function callShop(client) {
    for (const { operationId } of client.operations) {
        const name = operationId.replace(/^[a-z]+_/, '');
        const body = { arguments: SHOP[name], transient: { secret: { base64: '/wA=' } } };
        const { result } = await client.call(operationId, {}, { body });
        assert.equal(result.json.length, Object.keys(SHOP[name]).length);
        if (name === 'Stock:Count') {
            assert.deepEqual(result.json, Object.values(SHOP[name]).map(String));
        }
    }
}
