// SPDX-License-Identifier: Apache-2.0
// What an auditor relies on, whatever the database and the peers: true conflicts, and whole lists.

import assert from 'node:assert/strict';
import path from 'node:path';
import { here } from '../../lib/weft.mjs';
import { CHANNEL, object } from './harness.mjs';

/** Ten pages of 50. */
const MANY = 500;
/** Two keys that are too long for an address, and differ only at their ends. */
export const LONG_KEYS = ['a', 'b'].map((end) => `${'世'.repeat(8000)}${end}`);

export const stepsContract = (channelRef = CHANNEL) =>
    object('Chaincode', 'steps', {
        channelRef,
        version: '1.0',
        endorsementPolicy: "OR('Org1MSP.peer')",
        command: [process.execPath, path.join(here, 'tests/console/steps.cjs')],
    });

const numbered = (count, prefix) =>
    Array.from({ length: count }, (_, number) => `${prefix}${`${number}`.padStart(5, '0')}`);

const endorse = (contract, steps) =>
    contract.newProposal('Run', { arguments: [JSON.stringify(steps)] }).endorse();

const commit = async (endorsed) => (await endorsed.submit()).getStatus();

/**
 * Endorses calls, commits them later and in another order, and follows them with a map. A call reads a key
 * or a range, and writes a key that it has not read, so that no gateway makes it wait for another.
 */
async function race(contract, seed) {
    let number = seed;
    const pick = (items) => {
        number = (number * 48271) % 2147483647;
        return items[number % items.length];
    };
    const [state, waiting, valid, losers, states] = [{}, [], [], [], []];
    const view = ([kind, key], values) =>
        JSON.stringify((kind === 'get' ? [key] : ['k0', 'k1', 'k2']).map((one) => values[one]));
    for (let round = 0; round < 45; round += 1) {
        const key = pick(['k0', 'k1', 'k2']);
        const read = pick([
            ['get', pick(['k0', 'k1', 'k2'])],
            ['range', 'k0', 'k9'],
            ['get', 'none'],
        ]);
        const write = pick([
            ['put', key, `v${round}`],
            ['put', key, `v${round}`],
            ['del', key],
        ]);
        waiting.push({
            read,
            write,
            saw: { ...state },
            endorsed: await endorse(contract, [read, write]),
        });
        if (waiting.length < 4) {
            continue;
        }
        const [call] = waiting.splice(pick([0, 1, 3, 3]), 1);
        const { successful, transactionId: id, blockNumber } = await commit(call.endorsed);
        const holds = (values) => view(call.read, values) === view(call.read, call.saw);
        assert.equal(successful, holds(state));
        if (successful) {
            valid.push({ id, before: { ...state } });
            state[call.write[1]] = call.write[2];
        } else {
            losers.push({ ...call, id, winner: valid.findLast(({ before }) => holds(before)).id });
        }
        states.push([Number(blockNumber), JSON.parse(JSON.stringify(state))]);
    }
    return { losers, states };
}

/** Fills a ledger, and gives what the tests compare with. */
export async function fill(contract) {
    const raced = await race(contract, 7);
    const keys = numbered(10_000, 'wide');
    const puts = [...keys, ...LONG_KEYS].map((key) => ['put', key, '1']);
    const { transactionId: wide } = await commit(await endorse(contract, puts));
    const big = ['put', 'big', '{"n": 9007199254740993}'];
    await commit(await endorse(contract, [big]));
    const waiting = keys.slice(0, MANY);
    let height = 0;
    const client = async () => {
        for (let key = waiting.pop(); key; key = waiting.pop()) {
            const steps = [
                ['del', key],
                ['put', 'hot', key],
                ['event', 'Gone'],
            ];
            const { blockNumber } = await commit(await endorse(contract, steps));
            height = Math.max(height, Number(blockNumber) + 1);
        }
    };
    await Promise.all(Array.from({ length: 16 }, client));
    return { ...raced, keys, wide, height };
}

/** The text of a page or an export. */
export async function textOf(api, route, status = 200) {
    const response = await api.fetch(`/channels/${api.channel}${route}`);
    assert.equal(response.status, status, `${route.slice(0, 200)}\n${api.log.slice(-1000)}`);
    return (await response.text()).replaceAll('&amp;', '&').replaceAll('&#x2f;', '/');
}

const linkOf = (html, relation) =>
    new RegExp(`rel="${relation}" href="[^?"]*(\\?[^"]*)?"`).exec(html);

/** Follows a page's links to its last page and one back, and gives the matches of a pattern on all. */
export async function walk(api, route, query, pattern) {
    const pages = [await textOf(api, `${route}?${new URLSearchParams(query)}`)];
    for (let next = linkOf(pages[0], 'next'); next; next = linkOf(pages.at(-1), 'next')) {
        pages.push(await textOf(api, route + next[1]));
    }
    const matches = (html) => html.match(pattern) ?? [];
    const before = await textOf(api, route + (linkOf(pages.at(-1), 'prev')[1] ?? ''));
    assert.deepEqual(matches(before), matches(pages.at(-2)), `${route}: the previous page`);
    return pages.flatMap(matches);
}

export const rowsOf = async (api, name, query = {}) =>
    (await textOf(api, `/${name}.csv?${new URLSearchParams(query)}`)).split('\r\n').slice(1, -1);

export async function testAuditor(context, api, { losers, states, keys, wide, height }) {
    await api.reaches(height, 180_000);
    const chaincode = 'steps';

    await context.test('a loser names its winner, and is compared with what it read', async () => {
        assert.deepEqual(new Set(losers.map(({ read }) => read[0])), new Set(['get', 'range']));
        for (const { id, read, write, saw, winner } of losers) {
            const { conflict, writes } = await api.get(`/transactions/${id}`);
            assert.equal(conflict.transactionId, winner, JSON.stringify(read));
            const hasRead = read[0] === 'get' && read[1] === write[1];
            assert.equal(writes[0].before?.text, hasRead ? saw[write[1]] : undefined);
        }
    });

    await context.test('the state after a past block is that of the model', async () => {
        const stateAt = async (at) => {
            const entries = await api.all('/keys', { chaincode, prefix: 'k', at });
            return Object.fromEntries(entries.map(({ key, value }) => [key, value.text]));
        };
        for (const [block, state] of states) {
            assert.deepEqual(await stateAt(block), state, `block ${block}`);
        }
        const { time } = await api.get(`/blocks/${height - 1}`);
        assert.deepEqual(await stateAt(time.slice(0, 10)), states.at(-1)[1]);
        const gone = { chaincode, key: keys[0] };
        const { block } = await api.get(`/transactions/${wide}`);
        assert.equal((await api.get('/key', { ...gone, at: block })).value.text, '1');
        const page = await textOf(api, `/key?${new URLSearchParams({ ...gone, at: block })}`);
        assert.match(page, /The state after block.*<span>1<\/span>/s);
        assert.equal((await api.request('/key', { ...gone, at: height - 1 })).status, 404);
        assert.equal((await api.request('/keys', { chaincode, at: '2001-01-01' })).status, 404);
    });

    await context.test('pages, the API and exports have the same rows', async () => {
        const today = (await api.get(`/transactions/${wide}`)).time.slice(0, 10);
        const [{ creator }] = (await api.get('/transactions')).items;
        const place = /\/transactions\/\d+\.\d+/g;
        const key = /key=wide\d+/g;
        for (const [list, page, query, pattern, least] of [
            ['blocks', '/blocks', {}, /\/blocks\/\d+/g, height],
            ['transactions', '/transactions', { chaincode }, place, MANY],
            ['transactions', '/transactions', { creator: creator.name, from: today }, place, MANY],
            ['events', '/events', { name: 'Gone', from: today }, place, MANY],
            ['deletions', '/deletions', { chaincode, prefix: 'wide' }, key, MANY],
            [
                'history',
                '/key',
                { chaincode, key: 'hot' },
                /\/transactions\/\d+\.\d+(?=.*<code>)/g,
                MANY,
            ],
            ['keys', '/state', { chaincode, prefix: 'wide01' }, key, 2 * MANY],
        ]) {
            const { length } = await api.all(`/${list}`, query);
            assert.ok(length >= least, `${list}: ${length}`);
            const shown = await walk(api, page, query, pattern);
            const counts = [
                shown.length,
                new Set(shown).size,
                (await rowsOf(api, list, query)).length,
            ];
            assert.deepEqual(counts, [length, length, length], list);
        }
        assert.equal(
            (await rowsOf(api, 'keys', { chaincode, prefix: 'wide' })).length,
            keys.length - MANY,
        );
        const found = await walk(api, '/search', { q: 'wide01', kind: 'keys' }, key);
        assert.equal(new Set(found).size, 2 * MANY);
        assert.match(await textOf(api, '/search?q=wide01'), /10\+.*kind=keys/);
        const written = await walk(api, `/transactions/${wide}`, {}, key);
        assert.deepEqual(
            written,
            keys.map((one) => `key=${one}`),
        );
    });

    await context.test(
        'so has the audit log, with the submits that could not be read',
        async () => {
            const refuse = () =>
                api.request('/contracts/steps/submit', {}, { body: '{"function": 1}' });
            for (let count = 0; count < MANY; count += 10) {
                await Promise.all(Array.from({ length: 10 }, refuse));
            }
            const query = { outcome: 'REFUSED' };
            const shown = await walk(api, '/audit', query, /class="reason"/g);
            assert.deepEqual(
                [shown.length, (await rowsOf(api, 'audit', query)).length],
                [MANY, MANY],
            );
            assert.deepEqual(await api.all('/audit', { outcome: 'conflict' }), []);
            assert.deepEqual(await api.all('/audit', { outcome: 'invalid' }), []);
        },
    );

    await context.test('long keys look different, and open in full', async () => {
        const html = await textOf(api, `/state?chaincode=steps&prefix=${encodeURI('世')}`);
        const links = [...html.matchAll(/href="[^"]*(\/key\?[^"]*)"><code>([^<]*)/g)];
        assert.equal(new Set(links.map(([, , name]) => name)).size, 2);
        const opened = await Promise.all(
            links.map(([, route]) => textOf(api, `${route}&whole=true`)),
        );
        assert.ok(LONG_KEYS.every((key) => opened.some((page) => page.includes(key))));
    });

    await context.test('a selector finds a large integer by its own digits', async () => {
        const find = (n) => api.all('/keys', { chaincode, prefix: 'big', selector: `{"n": ${n}}` });
        assert.equal((await find('9007199254740993')).length, 1);
        assert.deepEqual(await find('9007199254740992'), []);
    });

    await context.test('ids and dates are taken as people paste them', async () => {
        const { block, time } = await api.get(`/transactions/${wide}`);
        for (const q of [`${wide.slice(0, 10)}…`, `"${wide}"`, `${wide}.`, wide.slice(0, 5)]) {
            const { transactions } = await api.get('/search', { q });
            assert.ok(
                transactions.some(({ id }) => id === wide),
                q,
            );
        }
        const { hash } = await api.get(`/blocks/${block}`);
        assert.equal(
            (await api.get('/search', { q: `${hash.slice(0, 32)}…` })).blocks[0].number,
            block,
        );
        const day = { block, from: time.slice(0, 10), until: time.slice(0, 10) };
        assert.equal((await rowsOf(api, 'transactions', day)).length, 1);
        assert.match(
            await textOf(api, '/transactions?from=yesterday', 400),
            /name="from" value="yesterday"/,
        );
        assert.match(await textOf(api, '/events?colour=red', 400), /name="until"/);
        assert.equal((await api.request('/transactions', { creator: 'nobody' })).status, 404);
    });
}
