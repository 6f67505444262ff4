// SPDX-License-Identifier: Apache-2.0
// Clients that are generated from the console's OpenAPI documents compile, and make every call.
//   node main.mjs [LANGUAGE...]
//
// A driver in each language reads one call a line, as JSON: `operation`, all its `parameters` (null if
// not given), the names of those `inPath` and of those that are `times`, the `body`, and the answer's
// `model`. It makes the call with the generated code, and writes a line with the `status` and the decoded
// `value`, encoded again.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { Network, until } from '../../../lib/network.mjs';
import { here } from '../../../lib/weft.mjs';
import { asset, CHANNEL, freePort, object, race, smallNetwork, Workplace } from '../harness.mjs';
import { callConsole, callShop } from './calls.mjs';
import { Client } from './client.mjs';
import { LANGUAGES } from './languages.mjs';

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(LANGUAGES);
const shop = object('Chaincode', 'shop', {
    channelRef: CHANNEL,
    version: '1.0',
    command: [process.execPath, path.join(here, 'tests/console/generated/contract.mjs')],
});

const workplace = new Workplace();
after(() => workplace.close());

/** A ledger with transactions of every kind, on a network with a peer that hangs. */
async function prepare(context) {
    await workplace.up([...smallNetwork({ replicas: 2 }), asset(), shop]);
    const hook = `http://127.0.0.1:${await freePort()}/hook`;
    const api = await workplace.start([], {
        collections: ['asset/prices'],
        webhooks: { allow: [hook] },
    });
    const key = 'a1';
    await api.reaches(1);
    const { transactionId } = await api.submit('CreateAsset', [key, 'red', '5', 'ada', '700']);
    await api.submit('PutPrivate', ['prices', key], { transient: { value: '9' } });
    const network = new Network(workplace.dir);
    const transfer = ['TransferAsset', key, 'bert'];
    const { height } = await race(network.contract('asset'), transfer, transfer);
    await api.reaches(height);
    const hanging = network.pid('peer1.org1');
    process.kill(hanging, 'SIGSTOP');
    context.after(() => process.kill(hanging, 'SIGCONT'));
    await until(
        'it is degraded',
        async () => (await api.get('/health')).level === 'degraded',
        90_000,
    );
    const { creator } = await api.get(`/transactions/${transactionId}`);
    const known = {
        block: `${height - 1}`,
        chaincode: 'asset',
        identity: creator.id,
        key,
        q: key,
        transaction: transactionId,
    };
    return { api, known, hook };
}

test('generated clients', async (context) => {
    const world = await prepare(context);
    const { api } = world;
    const subjects = {
        console: [await (await api.fetch('/api/v1/openapi.json')).json(), callConsole],
        contract: [await api.get('/contracts/shop/openapi.json'), callShop],
    };
    for (const language of chosen) {
        for (const [subject, [document, makeCalls]] of Object.entries(subjects)) {
            await context.test(`${language} makes every call of the ${subject}`, async () => {
                const file = workplace.file(`${subject}.json`, JSON.stringify(document));
                const folder = workplace.file(`${language}-${subject}`);
                fs.mkdirSync(folder);
                const client = new Client(api, document);
                await client.start(await LANGUAGES[language](file, folder), folder);
                try {
                    await makeCalls(client, world);
                } finally {
                    await client.stop();
                }
                const all = client.operations.map((operation) => operation.operationId);
                assert.notDeepEqual(all, []);
                assert.deepEqual(client.succeeded, new Set(all));
            });
        }
    }
});
