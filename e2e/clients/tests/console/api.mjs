// SPDX-License-Identifier: Apache-2.0
// The tests of the HTTP API and the SQL index. They run on both databases, and on peers of Weft and of
// Fabric.

import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Webhook } from 'standardwebhooks';
import { unique, until } from '../../lib/network.mjs';
import { here, run } from '../../lib/weft.mjs';
import { race } from './harness.mjs';
import { listen } from './receiver.mjs';

const FUZZING = 'schemathesis finds no fault';
/** Its command line. With Python's own threshold, much of its time goes to collecting garbage. */
const SCHEMATHESIS =
    'import gc; gc.set_threshold(200_000); from schemathesis.cli import schemathesis; schemathesis()';
const LARGE = '18446744073709551615';
const blob = (name) => `\0blob\0${name}\0`;
const sha256 = (text) => crypto.createHash('sha256').update(text).digest('hex');

/**
 * Runs the tests as subtests of `context`. `start(settings)` starts a console on `database`, and
 * `contracts` has the SDK's own connections to `asset` and `nodejs`.
 */
export async function testApi(context, { start, database, contracts, skipFuzzing = false }) {
    const receiver = await listen();
    context.after(() => receiver.close());
    const settings = {
        collections: ['asset/prices', 'asset/quotes'],
        webhooks: { allow: [`${receiver.url}/hooks`] },
    };
    const world = { api: await start(settings), database, contracts, receiver };
    world.restart = async (changes) => {
        await world.api.stop('SIGKILL');
        world.api = await start({ ...settings, ...changes });
    };
    for (const [name, test] of Object.entries(TESTS)) {
        await context.test(name, { skip: name === FUZZING && skipFuzzing }, () => test(world));
    }
    assert.equal(await world.api.stop(), 0);
}

async function create(api, owner = 'ada') {
    const id = unique('asset');
    return { id, ...(await api.submit('CreateAsset', [id, 'red', '5', owner, LARGE])) };
}

const TESTS = {
    async 'a transaction is shown with its call, reads, writes and event'({ api }) {
        const { id, transactionId: created } = await create(api);
        const { transactionId, block, result } = await api.submit('TransferAsset', [id, 'bert']);
        assert.equal(result.text, 'ada');
        const found = await api.get(`/transactions/${transactionId}`);
        assert.deepEqual(
            [found.code, found.block, found.function, found.creator.mspId],
            ['VALID', block, 'TransferAsset', 'Org1MSP'],
        );
        assert.deepEqual(found.arguments, [{ text: id }, { text: 'bert' }]);
        assert.equal(found.endorsers.length, 1);
        assert.equal(found.event.payload.json.Owner, 'bert');
        const write = found.writes.find((one) => one.key === id);
        assert.deepEqual([write.before.json.Owner, write.value.json.Owner], ['ada', 'bert']);
        assert.deepEqual(found.writes.find((one) => one.operation === 'delete').parts, [
            'owner~id',
            'ada',
            id,
        ]);
        const { version } = found.reads.find((one) => one.key === id);
        assert.equal(
            (await api.get(`/transactions/${version.block}.${version.position}`)).id,
            created,
        );
        assert.equal((await api.get(`/identities/${found.creator.id}`)).name, found.creator.name);
    },

    async 'blocks come in pages, each once, linked and verified'({ api }) {
        const blocks = await api.all('/blocks', { limit: 3 });
        const { height, transactions } = await api.get('');
        assert.deepEqual(
            blocks.map((block) => block.number),
            [...Array(height).keys()].reverse(),
        );
        assert.deepEqual(
            blocks.slice(0, -1).map((block) => block.previousHash),
            blocks.slice(1).map((block) => block.hash),
        );
        assert.deepEqual(
            blocks.filter((block) => !block.signaturesVerified).map((block) => block.number),
            [0],
        );
        assert.equal((await api.get(`/blocks/${blocks[0].hash}`)).signers[0].mspId, 'OrdererMSP');
        assert.equal((await api.all('/transactions', { limit: 4 })).length, transactions);
    },

    async 'large integers and bytes arrive unchanged'({ api }) {
        const { id } = await create(api);
        assert.match(
            (await api.request('/key', { chaincode: 'asset', key: id })).text,
            new RegExp(`"json":.*"AppraisedValue":${LARGE}}`),
        );
        const base64 = Buffer.from([...Array(256).keys()]).toString('base64');
        await api.submit('Put', [id, { base64 }]);
        assert.deepEqual((await api.get('/key', { chaincode: 'asset', key: blob(id) })).value, {
            base64,
        });
        const json = `[${LARGE}${LARGE}, 1.10]`;
        await api.get(
            '/contracts/asset/submit',
            {},
            { body: `{"function": "Put", "arguments": ["${id}", {"json": ${json}}]}` },
        );
        const answer = await api.get(
            '/contracts/asset/query',
            {},
            { body: { function: 'Get', arguments: [id] } },
        );
        assert.equal(answer.result.text, json);
    },

    async "a key's history has pages and time ranges"({ api }) {
        const { id } = await create(api);
        await api.submit('TransferAsset', [id, 'bert']);
        await api.submit('DeleteAsset', [id]);
        const key = { chaincode: 'asset', key: id };
        const changes = await api.all('/history', { ...key, limit: 1 });
        assert.deepEqual(
            changes.map((change) => change.value?.json.Owner ?? change.operation),
            ['delete', 'bert', 'ada'],
        );
        assert.deepEqual(
            await api.all('/history', { ...key, from: changes[1].time, until: changes[0].time }),
            [changes[1]],
        );
        assert.equal((await api.request('/key', key)).status, 404);
        assert.equal((await api.get('/search', { q: id })).keys[0].key, id);
    },

    async 'keys are found by prefix, type and selector, in the order of their bytes'({ api }) {
        const owner = unique('owner');
        const ids = ['B', '_', 'a', 'é'].map((letter) => `${owner}${letter}`);
        await Promise.all(
            ids.map((id, size) => api.submit('CreateAsset', [id, 'red', `${size}`, owner, '1'])),
        );
        const keys = async (query) =>
            (await api.all('/keys', { chaincode: 'asset', limit: 1, ...query })).map(
                (entry) => entry.parts?.[2] ?? entry.key,
            );
        assert.deepEqual(await keys({ prefix: owner }), ids);
        assert.deepEqual(await keys({ type: 'owner~id', prefix: owner }), ids);
        assert.deepEqual(
            await keys({ selector: JSON.stringify({ Owner: owner, Size: { $gte: 2 } }) }),
            ids.slice(2),
        );
        assert.equal(
            (
                await api.request('/keys', {
                    chaincode: 'asset',
                    selector: '{"a": {"$nonsense": 1}}',
                })
            ).status,
            400,
        );
        assert.ok(
            (await api.all('/namespaces'))
                .find((one) => one.chaincode === 'asset')
                .keyTypes.includes('owner~id'),
        );
    },

    async 'a conflict names the transaction that won'({ api, contracts }) {
        const { id } = await create(api);
        const onKey = await race(
            contracts.asset,
            ['TransferAsset', id, 'bert'],
            ['TransferAsset', id, 'cleo'],
        );
        const onRange = await race(
            contracts.nodejs,
            ['put', `${id}b`, '1'],
            ['range', `${id}a`, `${id}c`],
        );
        await api.reaches(onRange.height);
        const cases = [
            [onKey, 'MVCC_READ_CONFLICT', id],
            [onRange, 'PHANTOM_READ_CONFLICT', `${id}b`],
        ];
        for (const [{ winner, loser }, code, key] of cases) {
            const found = await api.get(`/transactions/${loser}`);
            assert.deepEqual(
                [found.code, found.conflict.transactionId, found.conflict.key.key],
                [code, winner, key],
            );
            assert.equal(found.event, undefined);
        }
        assert.equal(
            (await api.get('/key', { chaincode: 'asset', key: id })).value.json.Owner,
            'bert',
        );
        assert.deepEqual(
            (await api.get('/transactions', { valid: false, limit: 2 })).items.map((one) => one.id),
            [onRange.loser, onKey.loser],
        );
    },

    async "errors are problem documents with the contract's own message"({ api }) {
        for (const mode of ['query', 'submit']) {
            const body = { function: 'DeleteAsset', arguments: ['none'] };
            const {
                status,
                type,
                body: problem,
            } = await api.request(`/contracts/asset/${mode}`, {}, { body });
            assert.deepEqual(
                [status, type, problem.type],
                [422, 'application/problem+json', 'urn:weft:problem:refused'],
            );
            assert.match(
                problem.detail,
                /^(chaincode response \d+, )?the asset none does not exist$/,
            );
        }
        const status = async (...request) => (await api.request(...request)).body.status;
        assert.equal(await status('/blocks', { limit: 1001 }), 400);
        assert.equal(await status('/blocks', { cursor: 'x' }), 400);
        assert.equal(await status('/transactions', { contract: 'asset' }), 400);
        assert.equal(await status('/blocks/99999999'), 404);
        assert.equal(await status('/contracts/asset/query', {}, { body: '{"function": ' }), 400);
        assert.equal(
            await status('/contracts/qscc/query', {}, { body: { function: 'GetChainInfo' } }),
            403,
        );
    },

    async 'an idempotency key makes one transaction, also across a restart'(world) {
        const counter = unique('counter');
        const add = (amount) => ({
            body: { function: 'Add', arguments: [counter, amount] },
            headers: { 'idempotency-key': counter },
        });
        const send = (amount = '1') =>
            world.api.request('/contracts/asset/submit', {}, add(amount));
        const answers = await Promise.all([send(), send(), send()]);
        await world.restart();
        answers.push(await send());
        assert.deepEqual(new Set(answers.map((answer) => answer.text)), new Set([answers[0].text]));
        assert.equal(answers[0].body.result.text, '1');
        assert.equal(
            (await world.api.all('/history', { chaincode: 'asset', key: blob(counter) })).length,
            1,
        );
        assert.equal((await send('2')).body.type, 'urn:weft:problem:key-reused');
    },

    async 'functions in metadata have typed routes'({ api }) {
        const id = unique('typed');
        const body = `{"arguments": {"owner": "ada", "id": "${id}", "color": "red", "size": 5, "appraisedValue": ${LARGE}}}`;
        assert.match(
            (await api.get('/contracts/asset/submit/CreateAsset', {}, { body })).result.text,
            new RegExp(LARGE),
        );
        const wrong = await api.request(
            '/contracts/asset/query/ReadAsset',
            {},
            { body: { arguments: { id: 7 } } },
        );
        assert.equal(wrong.body.detail, 'the argument id must be of type string');
        const { paths } = await api.get('/contracts/asset/openapi.json');
        const route = `/api/v1/channels/${api.channel}/contracts/asset`;
        const { schema } =
            paths[`${route}/submit/CreateAsset`].post.requestBody.content['application/json'];
        assert.equal(schema.properties.arguments.properties.size.type, 'integer');
        assert.equal(paths[`${route}/submit/ReadAsset`], undefined);
        assert.ok((await api.all('/contracts/nodejs/functions')).some((one) => one.name === 'put'));
    },

    async 'streams resume after Last-Event-ID'({ api }) {
        const first = await create(api);
        const second = await create(api);
        const route = `events?chaincode=asset&name=CreateAsset&fromBlock=${first.block}`;
        const [one] = await api.events(route, 1);
        assert.equal(one.data.transactionId, first.transactionId);
        const resumed = api.events(route, 2, { 'last-event-id': one.id });
        await api.submit('TransferAsset', [first.id, 'bert']);
        const third = await create(api);
        assert.deepEqual(
            (await resumed).map((event) => event.data.transactionId),
            [second.transactionId, third.transactionId],
        );
        assert.deepEqual(
            (await api.events('blocks', 2, { 'last-event-id': '1' })).map(
                (event) => event.data.number,
            ),
            [2, 3],
        );
    },

    async 'a stream that is cut before its first event resumes where it began'({ api }) {
        const route = 'events?name=CreateAsset';
        const response = await api.fetch(`/api/v1/channels/${api.channel}/streams/${route}`);
        const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
        const [, id] = /^id: (.*)$/m.exec((await reader.read()).value);
        await reader.cancel();
        const { transactionId } = await create(api);
        const [event] = await api.events(route, 1, { 'last-event-id': id });
        assert.equal(event.data.transactionId, transactionId);
    },

    async 'transactions are found by function, organization and time'({ api }) {
        const all = await api.all('/transactions', { limit: 1000 });
        const [from, until] = [all.at(4).time, all.at(1).time].toSorted();
        const cases = [
            [{ function: 'CreateAsset' }, (one) => one.function === 'CreateAsset'],
            [{ organization: 'Org1MSP' }, (one) => one.creator?.mspId === 'Org1MSP'],
            [
                { from, until, valid: true },
                (one) => one.time >= from && one.time < until && one.valid,
            ],
        ];
        for (const [filter, matches] of cases) {
            assert.ok(all.some(matches));
            assert.deepEqual(
                await api.all('/transactions', { ...filter, limit: 7 }),
                all.filter(matches),
            );
        }
        assert.deepEqual(await api.get('/transactions', { organization: 'Nobody' }), { items: [] });
        const unencoded = { until: '2020-01-01T00:00:00 01:00' };
        assert.deepEqual(await api.get('/transactions', unencoded), { items: [] });
    },

    async 'a webhook waits as Retry-After says, and stops at 410 until it is resumed'({
        api,
        receiver,
    }) {
        const fromBlock = (await api.get('')).height - 2;
        const body = { url: `${receiver.url}/hooks/gone`, kind: 'blocks', fromBlock };
        Object.assign(receiver, { status: 503, headers: { 'retry-after': '2' } });
        const { id } = await api.get('/webhooks', {}, { body });
        const stored = async () => (await api.all('/webhooks')).find((hook) => hook.id === id);
        await until('it is posted', () => receiver.requests.length === 1);
        receiver.status = 410;
        await until('it is stopped', async () => (await stored()).isStopped);
        const [first, second, ...more] = receiver.requests.splice(0);
        assert.ok(second.time - first.time >= 2000);
        assert.deepEqual(more, []);
        const bare = { method: 'POST', headers: { 'content-type': '' } };
        const resume = () => api.get(`/webhooks/${id}/resume`, {}, bare);
        Object.assign(receiver, { status: 429, headers: { 'retry-after': '3600' } });
        await resume();
        await until('it waits', async () => /429/.test((await stored()).failure));
        Object.assign(receiver, { status: 204, headers: {} });
        await resume();
        const { height } = await api.get('');
        await until('all is posted', async () => (await stored()).next.block === height);
        assert.equal(JSON.parse(receiver.requests[0].body).data.number, fromBlock);
        await api.get(`/webhooks/${id}`, {}, { method: 'DELETE' });
        receiver.requests.length = 0;
    },

    async 'a webhook is signed, retried, and goes on after a kill'(world) {
        const { receiver } = world;
        const wanted = { url: `${receiver.url}/hooks/erp`, kind: 'events', event: 'CreateAsset' };
        assert.equal(
            (
                await world.api.request(
                    '/webhooks',
                    {},
                    { body: { ...wanted, url: `${receiver.url}/other` } },
                )
            ).status,
            403,
        );
        const { id, secret } = await world.api.get('/webhooks', {}, { body: wanted });
        const stored = async () =>
            (await world.api.all('/webhooks')).find((hook) => hook.id === id);
        const first = await create(world.api);
        await until('the first is delivered', async () => (await stored()).next.position > 0);
        receiver.status = 307;
        const second = await create(world.api);
        await until('the second is tried again', () => receiver.requests.length >= 3);
        assert.match((await stored()).failure, /answered 307/);
        await world.restart();
        receiver.status = 204;
        const third = await create(world.api);
        const accepted = () => receiver.requests.filter((request) => request.status === 204);
        await until('all are delivered', () => accepted().length >= 3);
        const verified = accepted().map((request) =>
            new Webhook(secret).verify(request.body, request.headers),
        );
        assert.deepEqual(
            verified.map((message) => message.data.transactionId),
            [first, second, third].map((one) => one.transactionId),
        );
        assert.deepEqual(
            new Set(receiver.requests.map((request) => request.url)),
            new Set(['/hooks/erp']),
        );
        assert.equal((await stored()).secret, undefined);
        await world.api.get(`/webhooks/${id}`, {}, { method: 'DELETE' });
        assert.equal(await stored(), undefined);
    },

    async 'only named collections are stored, until they are purged or expire'(world) {
        const key = unique('key');
        const put = (collection, name = key) =>
            world.api.submit('PutPrivate', [collection, name], {
                transient: { value: `secret-${collection}-${name}` },
            });
        const stored = async () => {
            const sql = `SELECT value_text FROM writes WHERE value_text LIKE 'secret-%${key}%' UNION SELECT value_text FROM state WHERE value_text LIKE 'secret-%${key}%'`;
            return (await world.database.rows(sql)).flat().sort();
        };
        const { transactionId } = await put('notes');
        await put('prices');
        await put('prices', `${key}-purged`);
        await put('quotes');
        assert.deepEqual(await stored(), [
            `secret-prices-${key}`,
            `secret-prices-${key}-purged`,
            `secret-quotes-${key}`,
        ]);
        const [hashed] = (await world.api.get(`/transactions/${transactionId}`)).writes;
        assert.deepEqual(
            [hashed.key, hashed.valueHash, hashed.value],
            [sha256(key), sha256(`secret-notes-${key}`), undefined],
        );
        assert.equal(
            (
                await world.api.get('/key', {
                    chaincode: 'asset',
                    collection: 'prices',
                    key: sha256(key),
                })
            ).privateKey,
            key,
        );
        const isInFiles = () => world.database.hasInFiles(`secret-prices-${key}-purged`);
        assert.ok(await isInFiles());
        await world.api.submit('PurgePrivate', ['prices', `${key}-purged`]);
        await until('no file has the purged value', async () => !(await isInFiles()));
        await create(world.api);
        await create(world.api);
        await until('the quote expires', async () => (await stored()).length === 1);
        assert.deepEqual(await stored(), [`secret-prices-${key}`]);
        assert.doesNotMatch(JSON.stringify(await world.api.all('/audit')), /secret-/);
        await world.restart({ collections: [] });
        await until('the price is erased', async () => (await stored()).length === 0);
    },

    async 'SQL, formulas and odd bytes in keys and values stay text'({ api, database }) {
        const prefix = unique('odd');
        const texts = [
            "'); DROP TABLE state; --",
            '=HYPERLINK("x")',
            '%_\\?$1',
            '"\\u0000"',
            '"\\ud800"',
            '1e999999',
            '007',
            '\x01\x02\r\nX: y',
        ];
        const cases = [...texts, crypto.randomBytes(3000).toString('hex')].map((text) => [
            `${prefix}${text}`,
            text,
        ]);
        await Promise.all(cases.map(([key, value]) => api.submit('Put', [key, value])));
        for (const [key, value] of cases) {
            const entry = await api.get('/key', { chaincode: 'asset', key: blob(key) });
            assert.deepEqual([entry.parts, entry.value.text], [['blob', key], value]);
        }
        assert.equal(
            (await api.all('/keys', { chaincode: 'asset', type: 'blob', prefix, limit: 2 })).length,
            cases.length,
        );
        assert.equal(
            (await api.all('/keys', { chaincode: 'asset', type: 'blob', prefix: `${prefix}%` }))
                .length,
            1,
        );
        await database.rows("SELECT count(value_json ->> 'a') FROM state");
        const csv = await (
            await api.fetch(
                `/channels/${api.channel}/keys.csv?chaincode=asset&type=blob&limit=2&prefix=${prefix}`,
            )
        ).text();
        assert.ok(csv.includes(`,"'=HYPERLINK(""x"")",`), csv);
        assert.doesNotMatch(csv, /(^|,)"?[=+@]/m);
        assert.equal(csv.match(/^"asset",/gm).length, cases.length);
    },

    async 'config, contracts, certificates and nodes are listed'({ api }) {
        const config = await api.get('/config');
        assert.deepEqual(
            [config.members[0].mspId, config.ordering.consensus],
            ['Org1MSP', 'etcdraft'],
        );
        const { definition } = (await api.all('/contracts')).find(
            (contract) => contract.name === 'asset',
        );
        assert.deepEqual(
            [definition.approved, definition.endorsementPolicy],
            [['Org1MSP'], "OR('Org1MSP.peer')"],
        );
        assert.deepEqual(definition.collections.map((one) => one.blockToLive).sort(), [0, 0, 2]);
        const expiries = (await api.all('/certificates')).map((one) => one.notAfter);
        assert.deepEqual(expiries, expiries.toSorted());
        const { nodes } = await until('it is healthy', async () => {
            const health = await api.get('/health');
            return health.level === 'healthy' && health;
        });
        assert.deepEqual(
            new Set(nodes.map((node) => `${node.kind} ${node.state}`)),
            new Set(['orderer up', 'peer up']),
        );
    },

    async "the manual's five queries give rows"({ api, database }) {
        const page = fs.readFileSync(
            path.join(here, '../../docs/reference/console-sql.md'),
            'utf8',
        );
        const queries = [...page.matchAll(/```sql\n(SELECT.*?)```/gs)].map(([, sql]) => sql);
        assert.equal(queries.length, 5);
        for (const sql of queries) {
            assert.notDeepEqual(
                await database.rows(sql.replaceAll("'supply'", `'${api.channel}'`)),
                [],
                sql,
            );
        }
    },

    async [FUZZING]({ api }) {
        const { transactionId, id } = await create(api);
        // Values that exist lead it past the answers "not found".
        const known = {
            'path.channel': api.channel,
            'path.transaction': transactionId,
            'path.block': '1',
            chaincode: 'asset',
            'query.key': id,
        };
        const directory = fs.mkdtempSync(
            path.join(process.env.TMPDIR ?? '/tmp', 'weft-schemathesis-'),
        );
        const lines = Object.entries(known).map(([name, value]) => `"${name}" = "${value}"`);
        fs.writeFileSync(
            path.join(directory, 'schemathesis.toml'),
            `[parameters]\n${lines.join('\n')}\n`,
        );
        const args = [
            ...[
                'run',
                `${api.url}/api/v1/openapi.json`,
                '--header',
                `Authorization: Bearer ${api.token}`,
            ],
            ...[
                '--max-examples',
                process.env.WEFT_EXAMPLES ?? '5',
                '--phases',
                'coverage,fuzzing',
                '--seed',
                '1',
            ],
            // A stream has no end, and the schema cannot say which cursors or functions exist.
            ...[
                '--exclude-path-regex',
                '/streams/',
                '--checks',
                'all',
                '--exclude-checks',
                'positive_data_acceptance',
            ],
        ];
        try {
            await run(
                'sh',
                [
                    '-c',
                    '"$0" "$@" >&2',
                    path.join(here, 'tests/console/.venv/bin/python'),
                    '-c',
                    SCHEMATHESIS,
                    ...args,
                ],
                { cwd: directory, limit: 240_000 },
            );
        } finally {
            fs.rmSync(directory, { recursive: true });
        }
    },
};
