// SPDX-License-Identifier: Apache-2.0
// The console's API tests against Fabric's own peers, by a connection profile and an MSP directory as
// Fabric's test network has them.
//
//     make fabric-console FABRIC_HOME=DIRECTORY

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { dir, scenario, tlsCa, up, work } from '../../lib/fabric.mjs';
import { commit, Network, until } from '../../lib/network.mjs';
import {
    CHANNEL,
    completed,
    GENESIS,
    height,
    manifest,
    reaches,
    snapshotCommand,
    startPeer,
} from '../growth/network.mjs';
import { testApi } from './api.mjs';
import { fill, stepsContract, testAuditor } from './auditor.mjs';
import { postgres, sqlite } from './databases.mjs';
import { asset, nodeContract, Workplace } from './harness.mjs';

const workplace = new Workplace(work);

async function startOn(peer, database, settings) {
    const profile = {
        name: 'fabric',
        client: { organization: 'Org1' },
        organizations: { Org1: { mspid: 'Org1MSP', peers: [peer.name] } },
        peers: {
            [peer.name]: {
                url: `grpcs://${peer.address}`,
                tlsCACerts: { pem: fs.readFileSync(tlsCa('org1'), 'utf8') },
            },
        },
    };
    const args = [
        '--profile',
        workplace.file('profile.json', JSON.stringify(profile)),
        '--msp',
        path.join(dir, 'org1/users/user1/msp'),
    ];
    return Object.assign(await workplace.start([...args, '--database', database], settings), {
        channel: CHANNEL,
    });
}

scenario('the console on peers of Fabric', async (check, context) => {
    context.after(() => workplace.stopConsoles());
    const chaincodes = [asset(), nodeContract(), stepsContract()].map((one) => ({
        ...one,
        spec: { ...one.spec, channelRef: CHANNEL },
    }));
    await up([...manifest({}, { batch: { timeout: '100ms' } }), ...chaincodes]);
    const network = new Network(dir);
    const ofWeft = network.org('Org1MSP').peer;
    const peer = await startPeer('fabric0', 'Fabric', ofWeft);
    await peer.join(GENESIS);
    await peer.installFrom(ofWeft);
    await reaches(peer, await height(ofWeft));
    const client = new grpc.Client(
        peer.address,
        grpc.credentials.createSsl(fs.readFileSync(tlsCa('org1'))),
    );
    context.after(() => client.close());
    const contracts = Object.fromEntries(
        ['asset', 'nodejs', 'steps'].map((name) => [name, network.contract(name, { client })]),
    );
    await until('it endorses', () => commit(contracts.asset, 'InitLedger'));

    for (const open of [() => sqlite(workplace.file('index.db')), postgres]) {
        const database = await open();
        const start = (settings) => startOn(peer, database.location, settings);
        await context.test(`on ${database.name}`, (inner) =>
            testApi(inner, { start, database, contracts }),
        );
        await database.close();
    }

    await context.test('for an auditor', async (inner) => {
        const filled = await fill(contracts.steps);
        await testAuditor(inner, await startOn(peer, workplace.file('auditor.db')), filled);
    });

    await check('after a join by a snapshot', async () => {
        const block = await height(peer.address);
        await snapshotCommand(peer, 'submitrequest', block);
        await commit(contracts.asset, 'Put', 'last', '1');
        const joined = await startPeer('fabric1', 'Fabric', peer.address);
        await joined.command([
            'channel',
            'joinbysnapshot',
            '--snapshotpath',
            await completed(peer, block),
        ]);
        await reaches(joined, block + 1);
        const api = await startOn(joined, workplace.file('snapshot.db'));
        await commit(contracts.asset, 'Put', 'next', '1');
        await api.reaches(block + 2);
        assert.deepEqual((await api.get('')).gaps, [{ firstBlock: 0, lastBlock: block }]);
        assert.equal((await api.get(`/blocks/${block + 1}`)).signaturesVerified, true);
    });
});
