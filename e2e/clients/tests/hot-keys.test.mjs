// SPDX-License-Identifier: Apache-2.0
// Transactions of the unmodified fabric-gateway client take turns on the same keys.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { StatusCode } from '@hyperledger/fabric-gateway';
import {
    commit,
    failure,
    leads,
    Network,
    query,
    submit,
    text,
    unique,
    until,
} from '../lib/network.mjs';
import { weft } from '../lib/weft.mjs';

const ORG2 = { mspId: 'Org2MSP' };
/** Its peer has turns switched off. */
const ORG3 = { mspId: 'Org3MSP' };

function manifest() {
    const object = (kind, name, spec) =>
        JSON.stringify({ apiVersion: 'weft.dev/v1alpha1', kind, metadata: { name }, spec });
    const organization = (number, wait) =>
        object('Organization', `org${number}`, {
            networkRef: 'hot',
            mspId: `Org${number}MSP`,
            users: [{ name: 'user1' }],
            peers: { node: { config: { 'gateway.hotKeyWait': wait } } },
        });
    const chaincode = (name, endorsementPolicy) =>
        object('Chaincode', name, {
            channelRef: 'hot',
            version: '1',
            command: ['asset-contract'],
            endorsementPolicy,
        });
    return [
        object('LedgerNetwork', 'hot', { ordering: { consensus: 'Raft', replicas: 3 } }),
        organization(1, '1m'),
        organization(2, '1m'),
        organization(3, '0s'),
        object('Channel', 'hot', { networkRef: 'hot', organizations: ['org1', 'org2', 'org3'] }),
        chaincode('any', "OR('Org1MSP.peer', 'Org2MSP.peer', 'Org3MSP.peer')"),
        chaincode('both', "AND('Org1MSP.peer', 'Org2MSP.peer')"),
    ].join('\n---\n');
}

const work = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-hot-keys-'));
const dir = path.join(work, 'network');
const command = (...args) => weft([...args, '--dir', dir], { limit: 180_000 });
fs.writeFileSync(path.join(work, 'network.yaml'), manifest());
after(async () => {
    await command('down');
    fs.rmSync(work, { recursive: true });
});
await command('up', '-f', path.join(work, 'network.yaml'), '--detach');
const network = new Network(dir);

const endorse = (contract, key) => contract.newProposal('Add', { arguments: [key, '1'] }).endorse();

/** A metric of the first organization's peer. */
async function counted(name) {
    const peer = (await network.status()).nodes.find((node) => node.name === 'peer0.org1');
    const all = await (await fetch(peer.metrics)).text();
    return Number(new RegExp(`^gateway_hot_key_${name}{.*} (.*)`, 'm').exec(all)[1]);
}

/** Adds to one counter 24 times at once. Without turns, one or two of them are valid. */
async function assertTurns(contracts, options = {}, key = unique('counter')) {
    const add = (_, index) =>
        submit(contracts[index % contracts.length], 'Add', { arguments: [key, '1'], ...options });
    const outcomes = await Promise.all(Array.from({ length: 24 }, add));
    const valid = outcomes.filter(({ code }) => code === StatusCode.VALID);
    const sums = valid.map(({ result }) => Number(result)).sort((one, other) => one - other);
    assert.deepEqual(
        sums,
        sums.map((_, index) => index + 1),
    );
    // On a busy machine a lease can lapse.
    assert.ok(valid.length >= 18, `${valid.length} are valid`);
}

test('transactions on different keys, blind writes and queries never wait', async () => {
    const contract = network.contract('any');
    const client = async (key) => {
        for (let round = 0; round < 3; round++) {
            await commit(contract, 'Add', key, '1');
            await commit(contract, 'Put', 'common', key);
        }
    };
    await Promise.all(['a', 'b', 'c'].map(client));
    await endorse(contract, 'a');
    assert.equal(await query(contract, 'Add', 'a', '1'), '4');
    assert.equal(await counted('repeats_total'), 0);
});

test('transactions on one key take turns, and administrators see the key', async () => {
    await assertTurns([network.contract('any')], {}, 'visits\u001b');
    const listing = ['state', 'hot', '--org', 'org1'];
    const [hottest] = JSON.parse(await command(...listing, '-o', 'json'));
    assert.equal(hottest.key, '\0blob\0visits\u001b\0');
    assert.equal(hottest.waits, await counted('wait_seconds_count'));
    assert.match(await command(...listing), /any +"\\0blob\\0visits\\u\{1b\}\\0"/);
    assert.match(
        (await failure(command(...listing, '--user', 'user1'))).message,
        /only the peer's administrators/,
    );
});

test('they take turns through two gateways whose peers both endorse', async () => {
    const contracts = [network.contract('both'), network.contract('both', ORG2)];
    for (const contract of contracts) {
        await until('the peers know each other', () => commit(contract, 'Put', 'any', 'value'));
    }
    await assertTurns(contracts);
    await assertTurns(contracts, { endorsingOrganizations: ['Org1MSP', 'Org2MSP'] });
});

test('a client that never submits holds up nobody for long, and then not at all', async () => {
    const idler = network.contract('any', network.identity('Org1MSP', 'admin'));
    const key = unique('counter');
    const before = await counted('unscheduled_total');
    const abandoned = await Promise.all(Array.from({ length: 10 }, () => endorse(idler, key)));
    assert.ok(abandoned.every((transaction) => text(transaction.getResult()) === '1'));
    assert.ok((await counted('lapses_total')) >= 3);
    assert.ok((await counted('unscheduled_total')) > before);
    await assertTurns([network.contract('any')], {}, key);
});

test('clients that vanish while they wait leave nothing behind', async () => {
    const key = unique('counter');
    const vanishing = new Network(dir);
    const contract = vanishing.contract('any', {
        ...network.identity('Org2MSP', 'admin'),
        endorseOptions: () => ({ deadline: Date.now() + 300 }),
    });
    await Promise.allSettled(Array.from({ length: 40 }, () => endorse(contract, key)));
    vanishing.close();
    await assertTurns([network.contract('any')], {}, key);
});

test('one setting turns it off', async () => {
    const refusal = await failure(command('state', 'hot', '--org', 'org3'));
    assert.match(refusal.message, /gateway.hotKeyWait is 0s/);
    await assert.rejects(assertTurns([network.contract('any', ORG3)]), /are valid/);
});

test('transfers go on when the leader is killed, and conserve the sum', async () => {
    const commitStatusOptions = () => ({ deadline: Date.now() + 8000 });
    const contract = network.contract('any', { ...ORG2, commitStatusOptions });
    const accounts = Array.from({ length: 5 }, () => unique('account'));
    let valid = 0;
    let isDone = false;
    const client = async (_, index) => {
        const pair = [accounts[index % 5], accounts[(index + 1) % 5]];
        while (!isDone) {
            // The leader may take a transaction with it.
            await commit(contract, 'Move', ...pair, `${index + 1}`).then(
                () => valid++,
                () => {},
            );
        }
    };
    const clients = Array.from({ length: 10 }, client);
    const commitsReach = (count) => until(`${count} transfers`, () => valid >= count, 120_000);
    try {
        await commitsReach(20);
        const { nodes } = await network.status();
        const leader = await until('an orderer leads', async () => {
            const leading = await Promise.all(nodes.map(({ metrics }) => leads(metrics, 'hot')));
            return nodes[leading.indexOf(true)];
        });
        process.kill(network.pid(leader.name), 'SIGKILL');
        await commitsReach(valid + 40);
    } finally {
        isDone = true;
        await Promise.all(clients);
    }
    await assertTurns([contract]);
    const balances = await Promise.all(accounts.map((account) => query(contract, 'Get', account)));
    assert.equal(
        balances.reduce((sum, balance) => sum + Number(balance), 0),
        0,
    );
});
