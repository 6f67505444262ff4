// SPDX-License-Identifier: Apache-2.0
// A Fabric peer on CouchDB and a Weft peer with `ledger.couchdbCompatibility` must endorse the same
// queries with the same bytes.
//
//     make fabric-couchdb FABRIC_HOME=DIRECTORY

import assert from 'node:assert/strict';
import { PATIENCE, scenario } from '../../lib/fabric.mjs';
import { Network, until } from '../../lib/network.mjs';
import { Orderer, Peer } from '../../lib/nodes.mjs';
import {
    CHANNEL,
    createChannel,
    createOrganizations,
    define,
    INDEXES,
    index,
    startContract,
    writeConnection,
} from './channel.mjs';
import { Pair } from './pair.mjs';
import { startCouchDb } from './server.mjs';

/** More than Fabric reads from CouchDB in one request. A fifth of them have each color. */
const DOCUMENTS = 1200;
const PRIVATE_DOCUMENTS = 150;
const PUBLIC = '';
const COLLECTION = 'shared';
const COLLECTIONS = [
    {
        name: COLLECTION,
        policy: "OR('Org1MSP.member', 'Org2MSP.member')",
        requiredPeerCount: 0,
        maxPeerCount: 1,
    },
];
const ALL_INDEXES = {
    ...INDEXES,
    'indexes/red.json': index('red', ['serial'], { partial_filter_selector: { color: 'red' } }),
    'indexes/unnamed.json': { index: { fields: ['v'] } },
    [`collections/${COLLECTION}/indexes/size.json`]: index('size', [{ size: 'desc' }]),
};

const ANY_SIZE = { size: { $gte: 0 } };
const ANY_SERIAL = { serial: { $gte: 0 } };
const RED = { color: 'red' };
const RED_BY_SIZE = { ...RED, ...ANY_SIZE };
const serialsBelow = (end) => ({ serial: { $lt: end } });
const keysBetween = (start, end) => ({ _id: { $gte: start, $lt: end } });
const utf8 = (value) => Buffer.from(value).toString('latin1');

/** JSON texts for the field `v`. */
const NUMBERS = [
    '1.50 1.0 100e-2 -0 -0.0 0e5 1e20 1e21 1.5e21 -1e21 1E+2 0.000001 1e-7 1.25e-9 0.1',
    '9007199254740992 9007199254740993 12345678901234567890 123456789012345678901234567890',
    '0.30000000000000004 1.7976931348623157e308',
    // The smallest normal number. CouchDB turns 5e-324 into 0.0, and Weft does not.
    '2.2250738585072014e-308',
].flatMap((line) => line.split(' '));
const STRINGS = [
    '"<a href=\\"x\\">&amp;</a>"',
    '"\\u0000\\u0001\\b\\t\\n\\f\\r\\u001f\x7f"',
    '"\\/\\\\\\u0041\\u00e9\\ud83d\\ude00"',
    '"half a pair: \\ud83d"',
    utf8('"é 日本 😀 \u2028\u2029"'),
    '"no UTF-8: \xff\xc3"',
    ...['""', '"a"', '"A"', '"b"', '"B"', '"_x"', '"10"'],
];
const OBJECTS = [
    ...[...NUMBERS, ...STRINGS, 'null', 'true', 'false', '[]', '{}'].map((v) => `{"v":${v}}`),
    '{"z":1,"v":{"y":[{"b":1,"a":2}],"x":null},"B":2,"a":3}',
    ' {\n\t"v" : [ 1 , 2.0 , "a" ] ,\r\n "a" : { } } ',
    '{"v":1,"v":2}',
    utf8('{"é":1,"z":2,"<":3,"":4,"😀":5,"\uff5e":6}'),
    '{"v":{"_id":1,"~version":2},"~other":3}',
    '{}',
];
const NO_OBJECTS = [
    '[1, {"b":1,"a":2}]',
    '1.50',
    '"text"',
    'null',
    'true',
    '{"v":1',
    '{"v":1} x',
    '\x00\xff\xfe',
    utf8('\ufeff{"v":1}'),
];
const numbered = (prefix, values) =>
    values.map((value, position) => [`${prefix}${100 + position}`, value]);
const VALUES = [...numbered('object', OBJECTS), ...numbered('other', NO_OBJECTS)];
const COMPOSITES = ['a', 'b', 'c', 'é', '😀'].flatMap((id) => [
    [`\0marker\0red\0${id}\0`, '\0'],
    [`\0pet\0cat\0${id}\0`, utf8(`{"pet": "${id}", "legs": 4}`)],
]);

/** Each query with the number of its rows, which shows that it tests what it is meant to. */
async function checkQueries(pair, collection, cases) {
    for (const [query, count] of cases) {
        const [{ rows }] = await pair.agree('query', collection, query);
        assert.equal(rows.length, count, JSON.stringify(query));
    }
}

/** Reads pages of these lengths. Both peers continue from the bookmarks of both. */
async function checkPages(pair, call, lengths) {
    let bookmarks = [''];
    for (const length of lengths) {
        const pages = [];
        for (const bookmark of new Set(bookmarks)) {
            pages.push(await pair.agree(...call, bookmark));
        }
        assert.equal(pages[0][0].rows.length, length, JSON.stringify(call));
        bookmarks = pages[0].filter(Boolean).map((page) => page.bookmark);
    }
}

const CHECKS = {
    'queries without an index': (pair) =>
        checkQueries(pair, PUBLIC, [
            [{ selector: { serial: 7 } }, 1],
            [{ selector: { serial: -1 } }, 0],
            ...[100, 101, 102, 1000, 1001].map((end) => [{ selector: serialsBelow(end) }, end]),
            [{ selector: serialsBelow(30), limit: 5 }, 30],
            [{ selector: { $or: [{ serial: 3 }, { owner: { $regex: '^owner99.$' } }] } }, 11],
            [{ selector: keysBetween('doc00000010', 'doc00000020') }, 10],
        ]),

    'queries with an index': (pair) =>
        checkQueries(pair, PUBLIC, [
            [{ selector: { owner: 'owner7' } }, 2],
            [{ selector: { owner: 'nobody' } }, 0],
            [{ selector: { owner: { $gt: 'OWNER99', $lte: 'owner999' } } }, 10],
            [{ selector: { owner: { $in: ['owner5', 'owner400'] } } }, 3],
            [{ selector: RED }, 240],
            [{ selector: RED_BY_SIZE }, 240],
            [{ selector: ANY_SIZE }, DOCUMENTS],
        ]),

    'a contract that stops early': async (pair) => {
        for (const selector of [ANY_SERIAL, ANY_SIZE]) {
            for (const count of [0, 3, 100, 101]) {
                const [{ rows }] = await pair.agree('first', { selector }, count);
                assert.equal(rows.length, count);
            }
        }
    },

    'skip and fields': (pair) =>
        checkQueries(pair, PUBLIC, [
            [{ selector: serialsBelow(30), skip: 25 }, 5],
            [{ selector: serialsBelow(30), skip: 30 }, 0],
            // Fabric skips again in its second request.
            [{ selector: ANY_SIZE, skip: 50, fields: ['serial'] }, DOCUMENTS - 100],
            [{ selector: serialsBelow(3), fields: ['size', 'color', 'absent'] }, 3],
            [{ selector: serialsBelow(3), fields: ['_id'] }, 3],
            [{ selector: serialsBelow(3), fields: [] }, 3],
            [{ selector: { z: 1 }, fields: ['v.y', 'a'] }, 1],
        ]),

    'sort and use_index': (pair) =>
        checkQueries(pair, PUBLIC, [
            ...['asc', 'desc'].flatMap((order) => [
                [{ selector: serialsBelow(40), sort: [{ size: order }] }, 40],
                [{ selector: { owner: { $lt: 'owner11' } }, sort: [{ owner: order }] }, 26],
                [{ selector: RED_BY_SIZE, sort: [{ color: order }, { size: order }] }, 240],
                [{ selector: keysBetween('doc', 'doc00000040'), sort: [{ _id: order }] }, 40],
            ]),
            [{ selector: RED_BY_SIZE, use_index: 'sizeDoc' }, 240],
            [{ selector: RED_BY_SIZE, use_index: ['_design/colorDoc', 'color'] }, 240],
            [{ selector: serialsBelow(40), use_index: 'unknown' }, 40],
            [{ selector: serialsBelow(40), use_index: 'ownerDoc' }, 40],
            // The partial index has only the red documents.
            [{ selector: serialsBelow(40), use_index: ['redDoc', 'red'] }, 8],
            [{ selector: serialsBelow(40), use_index: 'redDoc', sort: [{ serial: 'desc' }] }, 8],
        ]),

    'pages of queries': async (pair) => {
        const cases = [
            [{ selector: serialsBelow(25) }, 10, [10, 10, 5, 0, 0]],
            [{ selector: RED_BY_SIZE }, 120, [120, 120, 0, 0]],
            [{ selector: serialsBelow(25), sort: [{ size: 'desc' }] }, 10, [10, 10, 5, 0]],
            [{ selector: { owner: { $lte: 'owner10' } } }, 3, [3, 3, 0]],
            [{ selector: serialsBelow(25), skip: 3 }, 10, [10, 9, 0]],
            [{ selector: serialsBelow(40), use_index: 'redDoc' }, 5, [5, 3, 0]],
            [{ selector: ANY_SIZE, fields: ['size'] }, 1100, [1100, 100, 0]],
            [{ selector: ANY_SERIAL, fields: ['size'] }, 1000, [1000, 200]],
            [{ selector: serialsBelow(25) }, 0, [25]],
            [{ selector: { serial: -1 } }, 10, [0]],
            [{ selector: { owner: 'nobody' } }, 10, [0]],
        ];
        for (const [query, size, lengths] of cases) {
            await checkPages(pair, ['page', query, size], lengths);
        }
    },

    'pages of ranges': async (pair) => {
        await checkPages(pair, ['rangePage', 'doc00000010', 'doc00000035', 10], [10, 10, 5, 0]);
        await checkPages(pair, ['rangePage', 'doc00000010', 'doc00000030', 10], [10, 10, 0]);
        await checkPages(pair, ['rangePage', 'doc', 'dod', 1100], [1100, 100]);
        await checkPages(pair, ['rangePage', 'other', '', 5], [5, NO_OBJECTS.length - 5]);
        await checkPages(pair, ['rangePage', '', 'doc00000003', 2], [2, 1]);
        await checkPages(pair, ['rangePage', 'x', 'y', 10], [0]);
        // The last bookmark is the end key, escaped as in JSON.
        await checkPages(pair, ['rangePage', 'x', 'y<"\\é\n', 10], [0]);
    },

    'private queries': async (pair) => {
        await checkQueries(pair, COLLECTION, [
            [{ selector: ANY_SERIAL }, PRIVATE_DOCUMENTS],
            [{ selector: ANY_SIZE }, PRIVATE_DOCUMENTS],
            [{ selector: RED, sort: [{ size: 'desc' }], fields: ['size'], skip: 2 }, 28],
            [{ selector: { serial: -1 } }, 0],
            [{ selector: keysBetween('o', 'p') }, VALUES.length],
        ]);
        await pair.agree('get', COLLECTION, VALUES[0][0]);
        await pair.refuse('query', COLLECTION, { selector: RED, sort: ['owner'] });
        await pair.refuse('query', 'unknown', { selector: RED });
    },

    'values that CouchDB rewrites, and values that are no objects': async (pair) => {
        for (const [key] of VALUES) {
            await pair.agree('get', PUBLIC, key);
        }
        await pair.agree('range', 'o', 'p');
        const others = keysBetween('other', 'p');
        await checkQueries(pair, PUBLIC, [
            [{ selector: keysBetween('o', 'p') }, VALUES.length],
            [{ selector: { ...others, v: { $exists: false } } }, NO_OBJECTS.length],
            [{ selector: { v: 1 } }, 2],
            [{ selector: { v: 0 } }, 3],
            [{ selector: { v: 2 ** 53 } }, 2],
            [{ selector: { v: { $regex: '^<a' } } }, 1],
        ]);
        await pair.agree('query', PUBLIC, { selector: keysBetween('o', 'p'), fields: ['v'] });
        // Every type of value is a bookmark once. Two of the objects have no `v`.
        for (const order of ['asc', 'desc']) {
            const query = { selector: { v: { $gte: null } }, sort: [{ v: order }] };
            const size = order === 'asc' ? 1 : OBJECTS.length - 2;
            const lengths = Array((OBJECTS.length - 2) / size).fill(size);
            await checkPages(pair, ['page', query, size], [...lengths, 0]);
        }
    },

    'composite keys': async (pair) => {
        await checkQueries(pair, PUBLIC, [
            [{ selector: { legs: 4 } }, 5],
            [{ selector: { _id: { $regex: 'marker' } } }, 5],
        ]);
        await checkPages(pair, ['page', { selector: { legs: 4 } }, 2], [2, 2, 1, 0]);
        await checkPages(pair, ['page', { selector: {} }, 7], [7, 7]);
        await checkPages(pair, ['compositePage', 'marker', 'red', 2], [2, 2, 1]);
        await checkPages(pair, ['compositePage', 'pet', 'cat', 5], [5, 0]);
    },

    'reserved keys and fields, and bad queries': async (pair) => {
        for (const collection of [PUBLIC, COLLECTION]) {
            for (const key of ['_key', '_design/sizeDoc']) {
                await pair.refuse('put', collection, [[key, '{}']]);
            }
            for (const field of ['_id', '_rev', '_deleted', '_', '~version', '\\u005fx']) {
                await pair.refuse('put', collection, [['key', `{"${field}":1}`]]);
            }
            await pair.agree('put', collection, [
                ['key_', '{"a_":1}'],
                ['key', '[{"_id":1}]'],
            ]);
        }
        await pair.refuse('remove', '_key');
        const queries = [
            '{"selector":',
            {},
            { selector: RED, unknown: 1 },
            { selector: { color: { $unknown: 1 } } },
            { selector: RED, fields: 'size' },
            { selector: RED, skip: -1 },
            { selector: RED, sort: ['note'] },
            { selector: RED, sort: ['_id'] },
            { selector: RED_BY_SIZE, sort: [{ color: 'asc' }, { size: 'desc' }] },
        ];
        for (const query of queries) {
            await pair.refuse('query', PUBLIC, query);
        }
        for (const bookmark of ['nil', 'no bookmark']) {
            await pair.refuse('page', { selector: RED }, 10, bookmark);
        }
    },

    'a query and a write in one transaction': async (pair) => {
        const query = JSON.stringify({ selector: RED_BY_SIZE, fields: ['size'] });
        for (const call of [
            ['all', 'query', [PUBLIC, query]],
            ['few', 'first', [query, 3]],
        ]) {
            await pair.agree('store', ...call);
            await pair.commit('store', ...call);
        }
        await pair.refuse('store', 'key', 'page', [query, 3, '']);
        await pair.refuse('store', 'key', 'query', [COLLECTION, query]);
        await checkQueries(pair, PUBLIC, [[{ selector: { rows: { $size: 3 } } }, 1]]);
    },

    'indexes after updates and deletes': async (pair) => {
        await pair.commit('remove', 'doc00000000');
        await pair.commit('put', PUBLIC, [
            ['doc00000001', '{"serial":1,"color":"red","size":1}'],
            ['doc00000005', '{"serial":5,"color":"blue","size":2}'],
            ['doc00000010', 'no object'],
        ]);
        await checkQueries(pair, PUBLIC, [
            [{ selector: RED_BY_SIZE }, 238],
            [{ selector: { size: { $lt: 3 } } }, 2],
            [{ selector: { owner: 'owner1' } }, 1],
            [{ selector: serialsBelow(40), use_index: 'redDoc' }, 6],
        ]);
    },
};

async function startPair() {
    await createOrganizations(['org1', 'org2']);
    const couchDb = await startCouchDb();
    const orderer = await Orderer.create('weft.ordering', CHANNEL);
    const fabric = await Peer.create('fabric.org1', CHANNEL, 'org1');
    const weft = await Peer.create('weft.org2', CHANNEL, 'org2');
    orderer.startWeft();
    fabric.startFabric(fabric.address, [], couchDb.peerEnvironment);
    weft.startWeft(weft.address, { ledger: { couchdbCompatibility: true } });
    const peers = [fabric, weft];
    const contract = await startContract('documents', ALL_INDEXES);
    await createChannel(orderer, peers);
    await define(orderer, peers, 'documents', contract, { collections: COLLECTIONS });
    return new Pair(new Network(writeConnection(peers)), 'documents');
}

scenario('a Fabric peer on CouchDB and a Weft peer', async (check) => {
    const pair = await startPair();
    await check('commit the same data', async () => {
        const commits = () => pair.commit('put', PUBLIC, COMPOSITES).then(() => true);
        await until('the peers know each other', commits, PATIENCE);
        await pair.commit('fill', PUBLIC, 0, DOCUMENTS);
        await pair.commit('fill', COLLECTION, 0, PRIVATE_DOCUMENTS);
        await pair.commit('put', PUBLIC, VALUES);
        await pair.commit('put', COLLECTION, VALUES);
    });
    for (const [title, compare] of Object.entries(CHECKS)) {
        const checked = check(`agree on ${title}`, async () => {
            const failures = await compare(pair).then(
                () => [],
                (error) => [error.stack],
            );
            failures.unshift(...pair.takeDifferences());
            assert.ok(failures.length === 0, failures.join('\n'));
        });
        // The test runner has recorded a failure, and the next checks do not depend on this one.
        await checked.catch(() => {});
    }
    console.log(`compared ${pair.compared} proposals`);
});
