// SPDX-License-Identifier: Apache-2.0
// `weft wallet` against the coin contract's twin in TypeScript, and its identity in the unmodified SDKs.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import FabricCAServices from 'fabric-ca-client';
import { Gateway, Wallets } from 'fabric-network';
import { Network, commit, newIdentity, query, text, until } from '../lib/network.mjs';
import { connectionProfile, here, weft } from '../lib/weft.mjs';

const examples = path.join(here, '../../examples');
const twin = path.join(examples, 'contracts/coin/typescript');
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-coin-'));
const [dir, file] = [path.join(folder, 'net'), (name) => path.join(folder, name)];
const env = { ...process.env, WEFT_DIR: dir, WEFT_PASSPHRASE: 'of a test' };

/** Runs `weft wallet` with these words. */
const wallet = async (words) => (await weft(['wallet', ...words.split(' ')], { cwd: folder, env })).trim();
const json = async (words) => JSON.parse(await wallet(`${words} -o json`));

after(async () => {
    await weft(['down', '--dir', dir, '--delete']);
    fs.rmSync(folder, { recursive: true, force: true });
});

test('the example runs with gold in TypeScript, silver in Rust, and a CA server', async () => {
    const command = [path.join(twin, 'node_modules/.bin/fabric-chaincode-node'), 'server', '--module-path', twin];
    const example = fs.readFileSync(path.join(examples, 'coin.yaml'), 'utf8');
    const manifest = example.replace('[coin-contract]', JSON.stringify(command)).replace('mspId: Org1MSP', '$&\n  ca: {server: {}}');
    fs.writeFileSync(file('coin.yaml'), manifest);
    await weft(['up', '-f', file('coin.yaml'), '--dir', dir, '--detach'], { limit: 180_000 });
    // The words of fabric-contract-api.
    await assert.rejects(weft(['query', '--channel', 'gold', 'Nothing'], { env }), /You've asked to invoke a function/);
});

test('the wallet swaps coins between the twins', async () => {
    const [ann, ben] = [await wallet('new -w ann'), await wallet('new -w ben')];
    await assert.rejects(wallet(`mint ${ann} 100 --channel gold`), /only users of Org1MSP with the attribute/);
    await wallet(`mint ${ann} 100 --channel gold --user issuer`);
    await wallet(`mint ${ben} 900 --channel silver --org Org2MSP --user issuer`);

    const hash = await wallet('secret --out secret');
    await wallet(`prepare ${ben} 30 --hash-lock ${hash} --refund-after 48h -w ann --channel gold --out offer`);
    await wallet('sign offer -w ann --yes');
    await wallet('submit offer');
    await assert.rejects(wallet('submit offer'), /is already made/);
    await wallet(`pay ${ann} 900 --hash-lock ${hash} --refund-after 24h -w ben --channel silver`);
    await wallet('claim --secret secret -w ann --channel silver');
    await wallet('claim --secret secret -w ben --channel gold');

    const history = await json('history -w ann --channel gold');
    assert.deepEqual(history.map(({ kind, change }) => `${kind} ${change}`), ['minted 100', 'locked -30', 'claimed 0']);
    assert.deepEqual(history[2].secrets, [fs.readFileSync(file('secret'), 'utf8').trim()]);
    assert.equal((await json('balance -w ben --channel gold')).spendable, 30);
    assert.equal((await json('balance -w ann --channel silver')).spendable, 900);
});

test('the twin answers in pages', async () => {
    const [network, cyd] = [new Network(dir), await wallet('new -w cyd')];
    const { cert, key } = network.org('Org1MSP').user;
    const issuer = [cert, key].map((name) => fs.readFileSync(name.replaceAll('user1', 'issuer')));
    const contract = network.gateway(newIdentity('Org1MSP', ...issuer)).getNetwork('gold').getContract('coin');
    for (let count = 0; count < 21; count++) {
        await until('both peers have the last mint', () => commit(contract, 'Mint', cyd, '1'));
    }
    assert.equal((await json('history -w cyd --channel gold')).length, 21);
    assert.equal(await query(contract, 'Balance', cyd), '21');
});

test("a wallet's identity is certified by the CA, and transacts in both SDKs", async () => {
    const [network, profile] = [new Network(dir), await connectionProfile(dir, 'org1', '--channel', 'gold')];
    const [{ url, caName, tlsCACerts }] = Object.values(profile.certificateAuthorities);
    FabricCAServices.setConfigSetting('connection-timeout', 60_000);
    const ca = new FabricCAServices(url, { trustedRoots: tlsCACerts.pem, verify: true }, caName);
    const enrollmentSecret = fs.readFileSync(network.connection.cas[0].password, 'utf8');
    const csr = await wallet('export request admin -w ann');
    fs.writeFileSync(file('cert'), (await ca.enroll({ enrollmentID: 'admin', enrollmentSecret, csr })).certificate);

    const exported = 'export identity ann --cert cert --msp-id Org1MSP --out sdk -w';
    await assert.rejects(wallet(`${exported} ben`), /is not for this wallet's key/);
    await wallet(`${exported} ann`);
    await assert.rejects(wallet(`${exported} ann`), /File exists/);
    for (const name of fs.readdirSync(file('sdk'))) {
        assert.equal(fs.statSync(file(`sdk/${name}`)).mode & 0o777, 0o600);
    }

    const pem = ['cert', 'key'].map((part) => fs.readFileSync(file(`sdk/ann-${part}.pem`)));
    const contract = network.gateway(newIdentity('Org1MSP', ...pem)).getNetwork('gold').getContract('coin');
    const supply = (await commit(contract, 'Supply')).result;

    const gateway = new Gateway();
    after(() => gateway.disconnect());
    await gateway.connect(profile, { wallet: await Wallets.newFileSystemWallet(file('sdk')), identity: 'ann', discovery: { enabled: true } });
    assert.equal(text(await (await gateway.getNetwork('gold')).getContract('coin').submitTransaction('Supply')), supply);
});
