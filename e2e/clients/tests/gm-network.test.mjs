// SPDX-License-Identifier: Apache-2.0
// The networks of examples/gm-mixed.yaml and examples/gm.yaml: the clients of docs/operate/gm.md, the unmodified
// fabric-gateway, and every block recomputed by sm-crypto.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { hash } from '@hyperledger/fabric-gateway';
import { peer } from '@hyperledger/fabric-protos';
import { Auditor, fetchBlocks, signer, sm3 } from '../lib/gm-chain.mjs';
import { SHORT_RUN, classPaths } from '../lib/java.mjs';
import { Network, commit, failure, newIdentity, query } from '../lib/network.mjs';
import { missingTool } from '../lib/skip.mjs';
import { here, logTails, run, weft } from '../lib/weft.mjs';

const checkout = (file) => path.join(here, '../..', file);
const source = (name) => fs.readFileSync(checkout(`examples/gm-clients/${name}`), 'utf8');
const REASON = /channel supply uses SM2 and SM3, which unmodified Fabric clients do not know/;
const built = process.env.JAVA_GM_CLIENT ?? '';
const needsJava = { skip: !fs.existsSync(path.join(built, 'classes')) && missingTool('Java 25 with Maven') };

// As text, so that its imports are found among the packages of this folder.
const node = (...args) => run(process.execPath, ['--input-type=module', '--eval', source('client.mjs'), 'client.mjs', ...args], { cwd: here });
const java = (...args) => run('java', [...SHORT_RUN, ...classPaths(built), 'Client', ...args]);

/** The folder of an example network that runs during the tests of a `describe`. */
function example(file) {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-gm-'));
    before(() => weft(['up', '-f', checkout(`examples/${file}`), '--dir', dir, '--detach'], { limit: 120_000 }).catch((error) => {
        throw new Error(`${error.message}\n${logTails(dir)}`);
    }));
    after(async () => {
        await weft(['down', '--dir', dir, '--delete']);
        fs.rmSync(dir, { recursive: true, force: true });
    });
    return dir;
}

async function submitsAndQueries(client, dir) {
    const connection = path.join(dir, 'connection.json');
    assert.match(await client(connection, 'submit', 'Put', client.name, 'a value'), /^[0-9a-f]{64} is in block \d+ with code 0\n$/);
    assert.equal(await client(connection, 'query', 'Get', client.name), 'a value\n');
}

/** What the nodes said when a call of fabric-gateway failed. */
async function refusal(call) {
    const error = await failure(call);
    return [error.message, ...error.details.map(({ message }) => message)].join('\n');
}

test('the documentation links to the clients', () => {
    for (const page of ['docs/operate/gm.md', 'docs/operate/gm.zh.md']) {
        for (const name of ['client.mjs', 'Client.java']) {
            assert.ok(fs.readFileSync(checkout(page), 'utf8').includes(`](../../examples/gm-clients/${name})`), `${page} has no link to ${name}`);
        }
    }
});

describe('a mixed network', () => {
    const dir = example('gm-mixed.yaml');
    const contract = (channel, identity) => new Network(dir).gateway(identity).getNetwork(channel).getContract('asset');
    const file = (user, name) => path.join(dir, 'org1/users', user, 'msp', name);
    const p256 = () => newIdentity('Org1MSP', ...['signcerts/cert.pem', 'keystore/key.pem'].map((name) => fs.readFileSync(file('fabric', name))));
    const sm2 = () => ({
        identity: { mspId: 'Org1MSP', credentials: fs.readFileSync(file('user1', 'signcerts/cert.pem')) },
        signer: async (message) => signer(file('user1', 'keystore/key.pem'))(message),
        hash: hash.none,
    });

    test('the client in Node submits and queries on the GM channel', () => submitsAndQueries(node, dir));

    test('so does the client in Java, over standard TLS', needsJava, () => submitsAndQueries(java, dir));

    test('fabric-gateway with a key of P-256 is refused on the GM channel, with the reason', async () => {
        const asset = contract('supply', p256());
        for (const method of ['evaluateTransaction', 'submitTransaction']) {
            assert.match(await refusal(asset[method]('Put', 'a', '1')), REASON);
        }
    });

    test('so is fabric-gateway with a signer of SM2, whose transaction ids stay SHA-256', async () => {
        assert.match(await refusal(contract('supply', sm2()).submitTransaction('Put', 'a', '1')), REASON);
    });

    test('both work on the P256 channel', async () => {
        const [one, other] = [p256(), sm2()].map((identity) => contract('export', identity));
        await commit(one, 'Put', 'a', '1');
        assert.equal(await query(other, 'Get', 'a'), '1');
        await commit(other, 'Put', 'a', '2');
        assert.equal(await query(one, 'Get', 'a'), '2');
    });

    describe('sm-crypto', () => {
        let blocks;
        before(async () => {
            await weft(['invoke', '--dir', dir, '--channel', 'supply', '--transient', 'value=a secret', 'PutPrivate', 'prices', 'vase']);
            blocks = await fetchBlocks(new Network(dir).org('Org1MSP'), 'supply');
        });

        test('recomputes every hash and verifies every signature of the GM channel', (t) => {
            const auditor = new Auditor();
            blocks.forEach((block) => auditor.next(block));
            t.diagnostic(JSON.stringify(auditor.checked));
            assert.deepEqual(Object.keys(auditor.checked).sort(), [
                'certificate', 'commit hash', 'creator signature', 'data hash', 'endorser signature', 'orderer signature',
                'previous hash', 'private set hash', 'private value hash', 'proposal hash', 'transaction id',
            ]);
        });

        test('notices a changed transaction, and a changed signature of an orderer', () => {
            for (const [part, expected] of [['getData', /wrong data hash/], ['getMetadata', /wrong orderer signature/]]) {
                const bytes = Buffer.from(blocks[1].serializeBinary());
                const block = blocks[1].getBlock()[part]();
                const [target] = part === 'getData' ? block.getDataList_asU8() : block.getMetadataList_asU8();
                // Both end with a signature.
                bytes[bytes.indexOf(target) + target.length - 1] ^= 1;
                const auditor = new Auditor();
                auditor.next(blocks[0]);
                assert.throws(() => auditor.next(peer.BlockAndPrivateData.deserializeBinary(bytes)), expected);
            }
        });

        test('recomputes the id of a package that the channel has approved', () => {
            const stored = fs.readdirSync(dir, { recursive: true }).filter((name) => name.endsWith('.tar.gz'));
            const ids = stored.map((name) => {
                const [, label, digits] = path.basename(name).match(/^(.*)\.(.{64})\.tar\.gz$/);
                assert.equal(sm3(fs.readFileSync(path.join(dir, name))).toString('hex'), digits);
                return `${label}:${digits}`;
            });
            const chain = Buffer.concat(blocks.map((one) => one.getBlock().serializeBinary()));
            assert.ok(ids.some((id) => chain.includes(id)), `no block names one of ${ids}`);
        });
    });
});

describe('a network with the TLS of RFC 8998', needsJava, () => {
    const dir = example('gm.yaml');

    test('the client in Java submits and queries', () => submitsAndQueries(java, dir));
});
