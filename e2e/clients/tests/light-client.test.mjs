// SPDX-License-Identifier: Apache-2.0
// The verifier of proofs for browsers, compiled against a browser's types and run on Node's WebCrypto: with the vectors
// of the verifier in Rust, and with a proof of the running network.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { here, run, weft } from '../lib/weft.mjs';

const checkout = path.join(here, '../..');
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-light-client-'));
after(() => fs.rmSync(folder, { recursive: true, force: true }));

const tsc = [path.join(here, 'node_modules/typescript/bin/tsc'), '-p', path.join(checkout, 'examples/light-client')];
await run(process.execPath, [...tsc, '--outDir', folder], { limit: 240_000 });
fs.renameSync(path.join(folder, 'verify.js'), path.join(folder, 'verify.mjs'));
const { verify } = await import(path.join(folder, 'verify.mjs'));

const read = (file) => JSON.parse(fs.readFileSync(file));

/** A copy of a proof with other values, which JSON pointers name. */
function changed(proof, set) {
    const copy = structuredClone(proof);
    for (const [pointer, value] of Object.entries(set)) {
        const names = pointer.split('/').slice(1);
        const last = names.pop();
        names.reduce((parent, name) => parent[name], copy)[last] = value;
    }
    return copy;
}

for (const name of ['raft', 'bft']) {
    const { proof, trust, cases } = read(path.join(checkout, `node/crates/ledger/proof/tests/vectors/${name}.json`));
    for (const one of cases) {
        test(`${name}: ${one.name}`, async () => {
            const verified = verify(changed(proof, one.set), trust);
            if (one.refused) {
                return assert.rejects(verified, (error) => error.message.includes(one.refused));
            }
            const { code, valid } = await verified;
            assert.deepEqual({ code, valid }, { code: one.code, valid: one.code === 0 });
        });
    }
}

test('keys of SM2 are refused in words', async () => {
    const { proof, trust } = read(path.join(checkout, 'node/crates/ledger/proof/tests/vectors/raft.json'));
    const ofSm2 = JSON.parse(JSON.stringify(trust).replaceAll('06082a8648ce3d030107', '06082a811ccf5501822d'));
    await assert.rejects(verify(proof, ofSm2), /keys of SM2/);
});

test('a newer format is refused with the release that wrote it', async () => {
    const vectors = path.join(checkout, 'node/crates/ledger/proof/tests/vectors/raft.json');
    const { proof, trust } = read(vectors);
    const newer = { version: 2, writtenBy: '9.0.0' };
    await assert.rejects(verify(newer, trust), /the proof: .* Weft 9\.0\.0/);
    await assert.rejects(verify(proof, newer), /the trust file: .* Weft 9\.0\.0/);
    await verify({ ...proof, version: 1 }, { ...trust, version: 1 });
});

test('a proof of the network holds under the trust file that weft exports', async () => {
    const dir = process.env.WEFT_NETWORK;
    const [proof, trust] = ['proof.json', 'trust.json'].map((name) => path.join(folder, name));
    const { channel, transactions } = await newest(dir);
    await weft(['proof', 'tx', transactions[0].id, '--dir', dir, '--out', proof]);
    await weft(['verify-proof', proof, '--genesis', path.join(dir, `channels/${channel}.block`), '--export-trust', trust]);
    assert.equal((await verify(read(proof), read(trust))).id, transactions[0].id);
});

/** The newest block of the first channel whose first transaction is valid; other suites leave invalid ones. */
async function newest(dir, which = 'newest') {
    const { number, transactions } = JSON.parse(await weft(['block', which, '--dir', dir, '-o', 'json']));
    const [{ code, channel }] = transactions;
    return code === 'VALID' ? { channel, transactions } : newest(dir, `${number - 1}`);
}

test('the proofs of the releases hold under their trust files', async () => {
    const fixtures = path.join(checkout, 'e2e/fixtures');
    // The fixture of 5e2aab0c has no trust file.
    const releases = fs.readdirSync(fixtures).filter((name) => name !== '5e2aab0c');
    const archives = releases.map((name) => path.join(fixtures, name, 'applications.tar.xz')).filter(fs.existsSync);
    assert.notEqual(archives.length, 0);
    for (const archive of archives) {
        await run('tar', ['-xJf', archive, '-C', folder, './proof.json', './trust.json']);
        const proof = read(path.join(folder, 'proof.json'));
        const { id, valid } = await verify(proof, read(path.join(folder, 'trust.json')));
        assert.deepEqual({ id, valid }, { id: proof.transaction.id, valid: true });
    }
});
