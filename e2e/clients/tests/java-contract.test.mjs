// SPDX-License-Identifier: Apache-2.0
// A contract on the unmodified fabric-chaincode-shim for Java, as a service that peers dial and as a
// program that registers with one. See java.yaml.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import crypto from 'node:crypto';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { contractSuite } from '../lib/contract-suite.mjs';
import { Network, query, submit, unique, until } from '../lib/network.mjs';
import { missingTool } from '../lib/skip.mjs';
import { here } from '../lib/weft.mjs';

const network = new Network();
const { chaincodes } = await network.status();
const isThere = chaincodes.some((one) => one.name.endsWith('.java'));

describe('a contract in Java', { skip: !isThere && missingTool('Java 25 with Maven') }, () => {
    // The library takes only the status codes 200, 400 and 500 from another contract, not its 404.
    contractSuite(network, 'java', { refused: /Error during contract method execution/ });

    test('java: has private data', async () => {
        const contract = network.contract('java');
        const [key, secret] = [unique('key'), unique('secret')];
        const done = await submit(contract, 'hide', { arguments: ['shared', key], transientData: { secret } });
        assert.equal(done.code, 0);
        assert.equal(await query(contract, 'reveal', 'shared', key), secret);
        const hash = crypto.createHash('sha256').update(secret).digest('hex');
        await until('the other member has the hash', async () =>
            (await query(network.contract('java', { mspId: 'Org2MSP' }), 'hash', 'shared', key)) === hash,
        );
    });

    describe('that registers', () => {
        // Its environment is the file that `weft up` has written for this peer.
        const file = path.join(network.dir, 'org2/contracts/clients.java-registered/peer0.org2.env');
        const contract = network.contract('java-registered', { mspId: 'Org2MSP' });
        let program;

        before(async () => {
            const start = 'set -a; . "$0"; exec contracts/java/serve.sh';
            program = spawn('/bin/sh', ['-c', start, file], { cwd: here, stdio: 'ignore' });
            await until('the contract to register', () => query(contract, 'runner'), 60_000);
        });
        after(async () => {
            const ended = new Promise((done) => program.once('exit', done));
            program.kill();
            await ended;
        });

        test('writes and reads', async () => {
            const key = unique('key');
            const endorsingOrganizations = ['Org2MSP'];
            const done = await submit(contract, 'put', { arguments: [key, 'eins'], endorsingOrganizations });
            assert.equal(done.code, 0);
            assert.equal(await query(contract, 'get', key), 'eins');
        });

        test('knows whose peer it serves', async () => {
            assert.equal(await query(contract, 'runner'), 'Org2MSP');
        });
    });
});
