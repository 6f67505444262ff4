// SPDX-License-Identifier: Apache-2.0
// Keys that `weft key` and BouncyCastle encrypt with HMAC-SM3 and SM4, both ways. It needs no network.
// openssl's turn is in node/crates/crypto/keyfile/tests/encrypted.rs.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { classPath } from '../lib/gm-implementations.mjs';
import { SHORT_RUN } from '../lib/java.mjs';
import { missingTool } from '../lib/skip.mjs';
import { bin } from '../lib/weft.mjs';

const PASSWORD = 'a password';
const needsJava = { skip: !classPath && missingTool('Java 25 with Maven') };

const java = (operation, key) => execFileSync('java', [...SHORT_RUN, ...classPath, 'KeyFiles', operation, PASSWORD, key], { encoding: 'utf8' }).trim();
const numberOf = (base64) => createPrivateKey({ key: Buffer.from(base64, 'base64'), format: 'der', type: 'pkcs8' }).export({ format: 'jwk' }).d;

/** What a command of `weft key` makes of a PEM block, in base64. */
function weftKey(folder, label, base64, ...args) {
    const [key, password] = ['key', 'password'].map((name) => path.join(folder, name));
    fs.writeFileSync(password, PASSWORD);
    fs.writeFileSync(key, `-----BEGIN ${label}-----\n${base64}\n-----END ${label}-----\n`);
    execFileSync(path.join(bin, 'weft'), ['key', ...args, key, '--password-file', password]);
    return fs.readFileSync(key, 'utf8').split('-----').at(-3).replaceAll('\n', '');
}

for (const cipher of ['sm4-cbc', 'sm4-gcm']) {
    test(`key files with ${cipher} go to and come from BouncyCastle`, needsJava, (context) => {
        const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-keys-'));
        context.after(() => fs.rmSync(folder, { recursive: true }));
        const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ format: 'der', type: 'pkcs8' }).toString('base64');

        const ours = weftKey(folder, 'PRIVATE KEY', key, 'encrypt', '--cipher', cipher, '--iterations', '1000');
        assert.equal(numberOf(java('decrypt', ours)), numberOf(key));
        assert.equal(numberOf(weftKey(folder, 'ENCRYPTED PRIVATE KEY', java(cipher, key), 'decrypt')), numberOf(key));
    });
}
