// SPDX-License-Identifier: Apache-2.0
// What the console's API tells an auditor and an operator: who is revoked, what a commit defined,
// whose endorsement was missing, a transaction's proof, and whether a contract runs.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { Network, submit, until } from '../lib/network.mjs';
import { longVariant } from '../lib/skip.mjs';
import { weft } from '../lib/weft.mjs';
import {
    asset,
    CHANNEL,
    nodeContract,
    object,
    organization,
    Workplace,
} from './console/harness.mjs';

const BOTH = "AND('Org1MSP.peer', 'Org2MSP.peer')";

async function start(context, { orderers = 1, contracts = [] } = {}) {
    const workplace = new Workplace();
    context.after(() => workplace.close());
    await workplace.up([
        object('LedgerNetwork', 'demo', { ordering: { replicas: orderers } }),
        organization('org1', { users: [{ name: 'ada' }, { name: 'ann' }, { name: 'ben' }] }),
        organization('org2'),
        object('Channel', CHANNEL, { networkRef: 'demo', organizations: ['org1', 'org2'] }),
        asset({ endorsementPolicy: BOTH }),
        ...contracts,
    ]);
    const network = new Network(workplace.dir);
    context.after(() => network.close());
    return { workplace, network };
}

/** A console whose profile has neither the partner's peer nor any metrics. */
async function asUser(workplace, user) {
    const profile = await workplace.weft('connection-profile', 'org1', '--user', user);
    const file = workplace.file(`${user}.json`, profile);
    return workplace.start(['--profile', file, '--database', workplace.file(`${user}.db`)]);
}

const healthy = (api) =>
    until('it is healthy', async () => (await api.get('/health')).level === 'healthy', 40_000);

const finds = (api, kind) =>
    until(
        `it reports ${kind}`,
        async () => (await api.get('/health')).findings.find((one) => one.kind === kind),
        40_000,
    );

/** Ends processes for good: without its supervisor, a network does not start them again. */
async function kill(network, pattern) {
    const { supervisor } = await network.status();
    const { processes } = JSON.parse(fs.readFileSync(path.join(network.dir, 'state.json'), 'utf8'));
    const matching = Object.entries(processes).filter(([name]) => pattern.test(name));
    assert.notDeepEqual(matching, []);
    if (supervisor) {
        process.kill(supervisor.pid, 'SIGKILL');
    }
    for (const [, { pid }] of matching) {
        process.kill(pid, 'SIGKILL');
    }
}

async function endorsedByOrg1(api, contract, name, args) {
    const options = { arguments: args, endorsingOrganizations: ['Org1MSP'] };
    const { transactionId } = await submit(contract, name, options);
    return api.get(`/transactions/${transactionId}`);
}

test('the API answers an auditor and an operator', async (context) => {
    const { workplace, network } = await start(context);
    const api = await workplace.start();
    await healthy(api);

    await context.test('what did the commit define?', async () => {
        const calls = await api.all('/transactions', { chaincode: '_lifecycle' });
        const [commit, approval] = await Promise.all(
            calls.slice(0, 2).map(({ id }) => api.get(`/transactions/${id}`)),
        );
        const { action, name, sequence, endorsementPolicy, collections } = commit.definition;
        assert.deepEqual(
            [action, name, sequence, endorsementPolicy, collections.length],
            ['commit', 'asset', 1, BOTH, 3],
        );
        assert.equal(approval.definition.action, 'approve');
        assert.match(approval.definition.packageId, /^asset.*:[0-9a-f]{64}$/);
    });

    await context.test('whose endorsement was missing, and what proves it?', async () => {
        const failed = await endorsedByOrg1(api, network.contract('asset'), 'Put', ['k', '1']);
        assert.match(failed.meaning, /do not satisfy the endorsement policy/);
        assert.deepEqual(failed.endorsement.policies, [
            {
                scope: 'contract',
                chaincode: 'asset',
                rule: BOTH,
                isSatisfied: false,
                missing: ['Org2MSP'],
            },
        ]);
        const { transactionId } = await api.submit('Put', ['k', '2']);
        const { text } = await api.request(`/transactions/${transactionId}/proof`);
        const genesis = path.join(workplace.dir, `channels/${CHANNEL}.block`);
        const file = workplace.file('proof.json', text);
        assert.match(await weft(['verify-proof', file, '--genesis', genesis]), /^proved: /);
        assert.equal((await api.request(`/transactions/${'0'.repeat(64)}/proof`)).status, 404);
    });

    await context.test('who is revoked, and by which update?', async () => {
        await workplace.weft('invoke', '--org', 'org1', '--user', 'ben', 'Put', 'k', '3');
        const ben = async () => (await api.all('/identities', { prefix: 'ben' }))[0];
        const { id, serial, standing } = await until('ben is indexed', ben);
        assert.equal(standing, 'valid');
        for (const user of ['ann', 'ben']) {
            await weft(['identity', 'revoke', '--dir', workplace.dir, 'org1', user]);
        }
        await until('ben is revoked', async () => (await ben()).standing === 'revoked');
        const [newest] = await api.all('/config/versions');
        assert.deepEqual((await api.get(`/identities/${id}`)).revocation, {
            block: newest.block,
            time: newest.time,
        });
        const listed = (await api.all('/certificates')).find((one) => one.identity === id);
        assert.equal(listed.standing, 'revoked');
        const revoked = (await api.all('/config/differences')).map((one) => one.revoked);
        assert.deepEqual(
            revoked.filter((one) => one.serial === serial).map((one) => one.identity),
            [id],
        );
    });

    await context.test('is the contract running?', async () => {
        const states = async () => {
            const { running, peers } = await api.get('/contracts/asset');
            return [running, ...peers.map((peer) => peer.state)];
        };
        assert.deepEqual(await states(), ['running', 'running', 'running']);
        await kill(network, /asset/);
        const { level, name } = await finds(api, 'contract-down');
        assert.deepEqual([level, name], ['failing', 'asset']);
        assert.deepEqual(await states(), ['stopped', 'stopped', 'stopped']);
    });
});

const FAULTS = "the console tells a key's policy, its own revocation, a lost partner and quorum";
test(FAULTS, { skip: longVariant(FAULTS) }, async (context) => {
    const { workplace, network } = await start(context, {
        orderers: 3,
        contracts: [nodeContract()],
    });
    const api = await asUser(workplace, 'ann');
    await healthy(api);

    const contract = network.contract('nodejs');
    await submit(contract, 'put', { arguments: ['k', '1'] });
    await submit(contract, 'endorsedBy', { arguments: ['k', 'PEER', 'Org2MSP'] });
    const { endorsement } = await endorsedByOrg1(api, contract, 'put', ['k', '2']);
    assert.deepEqual(
        endorsement.policies.map(({ scope, key, missing }) => [scope, key, missing]),
        [['key', 'k', ['Org2MSP']]],
    );

    const ofBen = await asUser(workplace, 'ben');
    await healthy(ofBen);
    await weft(['identity', 'revoke', '--dir', workplace.dir, 'org1', 'ben']);
    assert.equal((await finds(ofBen, 'certificate-revoked')).name, 'ben@org1');

    await kill(network, /^peer0\.org2$/);
    const { level, detail } = await finds(api, 'cannot-endorse');
    assert.deepEqual([level, detail], ['failing', 'Org2MSP']);

    await kill(network, /^orderer[12]/);
    assert.equal((await finds(api, 'no-quorum')).level, 'failing');
    const orderers = (await api.all('/nodes')).filter((node) => node.kind === 'orderer');
    assert.deepEqual(orderers.map((node) => node.state).sort(), ['down', 'down', 'up']);
});
