// SPDX-License-Identifier: Apache-2.0
// Connection profiles of other tools, at a peer that demands a TLS certificate. The reader's unit
// tests have the spellings.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { after, test } from 'node:test';
import { until } from '../lib/network.mjs';
import { weft } from '../lib/weft.mjs';
import { CHANNEL, smallNetwork, Workplace } from './console/harness.mjs';

const workplace = new Workplace();
after(() => workplace.close());
const [network, ...members] = smallNetwork();
network.spec.node = { config: { 'tls.clientAuth': 'required' } };
await workplace.up([network, ...members]);

const connection = JSON.parse(fs.readFileSync(path.join(workplace.dir, 'connection.json')));
const [org] = connection.orgs;
const user = path.join(workplace.dir, 'org1/users/admin');
const msp = `${user}/msp`;
const tls = { cert: { path: `${user}/tls/client.crt` }, key: { path: `${user}/tls/client.key` } };
process.env.ORG_DIRECTORY = path.dirname(org.tlsCaCert);

/** As for the Go SDK: no organization of its own, and a peer that only a matcher makes reachable. */
const profile = workplace.file(
    'profile.json',
    JSON.stringify({
        client: {
            organization: '',
            tlsCerts: { client: tls },
        },
        organizations: {
            one: { mspID: 'Org1MSP', peers: ['peer0.one'] },
            two: { mspID: 'Org2MSP', peers: ['peer0.two'] },
        },
        channels: { _default: { peers: { 'peer0.one': {} } } },
        orderers: [],
        peers: {
            _default: { tlsCACerts: { path: `\${ORG_DIRECTORY}/${path.basename(org.tlsCaCert)}` } },
            'peer0.one': { url: 'localhost:1' },
        },
        entityMatchers: { peer: [{ pattern: '\\w+\\.one', urlSubstitutionExp: org.peer }] },
    }),
);
const ofUser = ['--profile', profile, '--msp', msp];

test("the console indexes by a profile of the Go SDK, as the user's organization", async () => {
    const started = await workplace.start([...ofUser, '--database', workplace.file('index.db')]);
    const isIndexed = async () => (await started.request('/blocks/0')).status === 200;
    await until('block 0 is indexed', isIndexed);
    assert.equal(await started.stop(), 0);
});

test('--org chooses among the organizations of a profile', async () => {
    const named = [...ofUser, '--org'];
    await assert.rejects(workplace.start([...named, 'three']), /--org one of Org1MSP, Org2MSP/);
    const check = ['migrate', 'check', '--out', workplace.file('check'), '--channel', CHANNEL];
    await weft([...check, ...named, 'one']);
    await assert.rejects(weft([...check, ...named, 'two']), /choose one of the profile's peers/);
});
