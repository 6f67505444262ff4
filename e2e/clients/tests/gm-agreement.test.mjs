// SPDX-License-Identifier: Apache-2.0
// Weft's SM2, SM3, SM4 and certificates beside four other implementations, both ways. It needs no network.
// Inputs are random; a failure prints them. openssl's turn is in node/crates/crypto/crypto/tests/gm.rs.

import assert from 'node:assert/strict';
import { randomBytes, randomInt } from 'node:crypto';
import { after, describe, test } from 'node:test';
import { elements, pointOf, signedParts } from '../lib/der.mjs';
import * as implementations from '../lib/gm-implementations.mjs';
import { missingTool } from '../lib/skip.mjs';

const { Refused, classPath } = implementations;
const weft = implementations.weft();
const java = classPath && implementations.bouncyCastle();
const others = [java, implementations.gmsslPyx(), implementations.gmssl(), implementations.smCrypto()].filter(Boolean);
const all = [weft, ...others];
after(() => all.forEach((one) => one.close()));

const needsJava = { skip: !java && missingTool('Java 25 with Maven') };
/** How many random cases BouncyCastle gets. */
const CASES = Number(process.env.WEFT_CASES ?? (process.env.WEFT_CAMPAIGN ? 1e6 : 200));
/** The order of the curve (GB/T 32918.5). */
const N = 0xfffffffeffffffffffffffffffffffff7203df6b21c6052b53bbf40939d54123n;
/** Around the blocks of SM3 and SM4, SM3's padding, and the 1,008 bytes that our SM4 encrypts at once. */
const LENGTHS = [0, 1, 15, 16, 17, 55, 56, 63, 64, 65, 119, 120, 1007, 1008, 1009, 2033];

const hex = (bytes) => bytes.toString('hex');
const number = (bytes) => BigInt(`0x${hex(bytes)}`);
const bytesOf = (value) => Buffer.from(value.toString(16).padStart(64, '0'), 'hex');
const times = (count, make) => Promise.all(Array.from({ length: count }, (_, index) => make(index)));
const refuses = (promise, what) => assert.rejects(promise, Refused, `accepted: ${what}`);

/** A copy with one bit changed. */
function flipped(bytes, at = randomInt(bytes.length)) {
    const copy = Buffer.from(bytes);
    copy[at] ^= 1 << randomInt(8);
    return copy;
}

async function newKey(value = 1n + (number(randomBytes(40)) % (N - 2n))) {
    return { d: bytesOf(value), point: await weft.point(bytesOf(value)) };
}

/** The result of an operation, which `other` must share if it has the operation. */
async function agreed(other, operation, ...args) {
    const [ours, theirs] = await Promise.all([weft[operation](...args), other[operation]?.(...args)]);
    if (theirs && !ours.equals(theirs)) {
        assert.fail(`${operation} ${args.map(hex).join(' ')}: ${hex(ours)}, but ${other.name} has ${hex(theirs)}`);
    }
    return ours;
}

async function hashesAndCiphers(other, length) {
    const [data, key, iv, nonce, associated] = [length, 16, 16, 12, randomInt(1, 40)].map((size) => randomBytes(size));
    await agreed(other, 'sm3', data);
    await agreed(other, 'hmac', randomBytes(randomInt(16, 130)), data);
    assert.deepEqual(await agreed(other, 'decrypt', key, iv, await agreed(other, 'encrypt', key, iv, data)), data);
    const sealed = await agreed(other, 'seal', key, nonce, associated, data);
    assert.deepEqual(await agreed(other, 'open', key, nonce, associated, sealed), data);
    const forged = [key, nonce, associated, flipped(sealed)];
    for (const one of [weft, other].filter(({ open }) => open)) {
        await refuses(one.open(...forged), `${one.name}: open ${forged.map(hex).join(' ')}`);
    }
}

/** Each of `verifiers` accepts the signature, and refuses it after a change of the message or of a number. */
async function verified(verifiers, point, message, signature) {
    const [r] = elements(signature);
    const forgeries = [
        [flipped(message), signature],
        [message, flipped(signature, 1 + r.bytes.length)],
        [message, flipped(signature, signature.length - 1)],
    ];
    const forged = [point, ...forgeries[randomInt(forgeries.length)]];
    await Promise.all(verifiers.flatMap((one) => [
        one.verify(point, message, signature),
        refuses(one.verify(...forged), `${one.name}: verify ${forged.map(hex).join(' ')}`),
    ]));
}

for (const other of others) {
    describe(other.name, () => {
        test('has the same hashes and ciphertexts', async () => {
            // The binding of GmSSL refuses empty input.
            for (const length of LENGTHS.slice(other.name === 'gmssl-pyx' ? 1 : 0)) {
                await hashesAndCiphers(other, length);
            }
        });

        test('verifies our signatures, and we verify its own', async () => {
            // The smallest and the largest key, one with leading zeros, and any.
            for (const value of [1n, N - 2n, number(randomBytes(29)), undefined, undefined, undefined]) {
                const { d, point } = await newKey(value);
                const message = randomBytes(randomInt(1, 300));
                await agreed(other, 'point', d);
                await verified([other], point, message, await weft.sign(d, point, message));
                await verified([weft], point, message, await other.sign(d, point, message));
            }
        });
    });
}

describe('signatures', () => {
    /** One signature of 512 has a short r, and one a short s. */
    const SHAPES = {
        'a short r': (r) => r.length < 32,
        'a short s': (_, s) => s.length < 32,
        'zeros before both numbers': (r, s) => r.length === 33 && s.length === 33,
        'a high s': (_, s) => number(s) > N / 2n,
        'a low s': (_, s) => number(s) < N / 2n,
    };

    for (const signer of [weft, java].filter(Boolean)) {
        test(`of ${signer.name} verify everywhere, with short numbers, long ones and any s`, async () => {
            const { d, point } = await newKey();
            const message = randomBytes(32);
            const made = [];
            for (const [shape, matches] of Object.entries(SHAPES)) {
                let found;
                while (!(found = made.find((one) => matches(...elements(one).map(({ content }) => content))))) {
                    assert.ok(made.length < 20_000, `no signature has ${shape}`);
                    made.push(...await times(128, () => signer.sign(d, point, message)));
                }
                await verified(all, point, message, found);
            }
        });
    }

    test('have no second form: n − s verifies nowhere, and we refuse other encodings', async () => {
        const { d, point } = await newKey();
        const message = randomBytes(32);
        const signature = await weft.sign(d, point, message);
        const element = (tag, ...parts) => Buffer.concat([Buffer.of(tag, Buffer.concat(parts).length), ...parts]);
        const integer = (value) => element(2, Buffer.from(value.toString(16).replace(/^(?=(..)*.$)/, '0').replace(/^(?=[89a-f])/, '00'), 'hex'));
        const [r, s] = elements(signature);
        const withS = (bytes) => element(0x30, r.bytes, bytes);
        assert.deepEqual(withS(integer(number(s.content))), signature);

        for (const one of all) {
            await refuses(one.verify(point, message, withS(integer(N - number(s.content)))), `${one.name}: n − s`);
        }
        for (const other of [
            withS(integer(N + number(s.content))),
            withS(element(2, Buffer.of(0), s.content)),
            Buffer.concat([signature, Buffer.of(0)]),
            Buffer.concat([Buffer.of(0x30, 0x81), signature.subarray(1)]),
            Buffer.concat([r, s].map(({ content }) => bytesOf(number(content)))),
        ]) {
            await refuses(weft.verify(point, message, other), hex(other));
        }
    });
});

describe('keys and certificates', needsJava, () => {
    test('PKCS#8 is read both ways, and SEC 1 by us', async () => {
        for (const value of [1n, number(randomBytes(29)), N - 2n, undefined]) {
            const { d, point } = await newKey(value);
            assert.deepEqual(await java.read(await weft.pkcs8(d)), point);
            assert.deepEqual(await weft.read(await java.pkcs8(d)), point);
            assert.deepEqual(await weft.read(await java.sec1(d)), point);
        }
    });

    for (const [issuer, user] of [[weft, java], [java, weft]]) {
        test(`${issuer.name} issues for a request of ${user.name}, which validates the result`, async () => {
            const { d, point } = await newKey();
            const broken = (der) => flipped(der, der.length - 1);
            const request = await user.request(await user.pkcs8(d));
            await refuses(issuer.issue(broken(request)), 'a forged request');
            const [root, ca, signing, encryption, revoked, list] = await issuer.issue(request);
            for (const [leaf, flags] of [[signing, [1, 0, 0]], [encryption, [0, 1, 0]], [revoked, [1, 0, 1]]]) {
                assert.deepEqual(await user.validate(root, ca, leaf, list), [point, Buffer.from('张三'), Buffer.from(flags)]);
            }
            const parts = [root, ca, signing, list];
            for (const [index, part] of parts.entries()) {
                await refuses(user.validate(...parts.with(index, broken(part))), `a forged part ${index}`);
            }
        });
    }
});

test('every implementation verifies the signatures on our requests, certificates and lists', async () => {
    const { d, point } = await newKey();
    const request = await weft.request(await weft.pkcs8(d));
    const [root, ca, signing, encryption, , list] = await weft.issue(request);
    await verified(others, point, ...signedParts(request));
    for (const [signed, issuer] of [[root, root], [ca, root], [signing, ca], [encryption, ca], [list, ca]]) {
        await verified(others, pointOf(issuer), ...signedParts(signed));
    }
});

test(`BouncyCastle agrees in ${CASES} random cases`, needsJava, async () => {
    /** Each case has a signature of one side for the other, a hash and a ciphertext. Every 50th has a new key and all else. */
    async function fifty() {
        const { d, point } = await newKey();
        await agreed(java, 'agree', (await newKey()).d, point);
        await hashesAndCiphers(java, randomInt(2100));
        await times(50, async (index) => {
            const message = randomBytes(randomInt(1, 130));
            const [signer, verifier] = index % 2 ? [weft, java] : [java, weft];
            const signature = await signer.sign(d, point, message);
            await (index < 2 ? verified([verifier], point, message, signature) : verifier.verify(point, message, signature));
            const hash = await agreed(java, 'sm3', message);
            await agreed(java, 'seal', hash.subarray(16), hash.subarray(0, 12), signature.subarray(-9), message);
        });
    }
    let begun = 0;
    // Several at once, so that neither side waits for the other.
    await times(4, async () => {
        while (begun < CASES) {
            begun += 50;
            if (begun % 50_000 === 0) {
                console.log(`${begun} cases`);
            }
            await fifty();
        }
    });
});
