// SPDX-License-Identifier: Apache-2.0
// Signs with Node's OpenSSL. fabric-gateway's own signer computes in JavaScript, which would be
// part of every measured page.

import { createPrivateKey, sign } from 'node:crypto';
import fs from 'node:fs';
import { hash } from '@hyperledger/fabric-gateway';

/** The order of P-256. */
const ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
const DER_INTEGER = 0x02;
const DER_SEQUENCE = 0x30;

function der(tag, content) {
    return Buffer.concat([Buffer.from([tag, content.length]), content]);
}

function derInteger(number) {
    // A leading zero bit keeps the number positive.
    const bytes = Math.floor(number.toString(2).length / 8) + 1;
    return der(DER_INTEGER, Buffer.from(number.toString(16).padStart(2 * bytes, '0'), 'hex'));
}

/** The options of a gateway for the user of an organization in connection.json. */
export function nativeSigning({ mspId, user }) {
    const key = createPrivateKey(fs.readFileSync(user.key));
    const signer = async (message) => {
        const signature = sign('sha256', message, { key, dsaEncoding: 'ieee-p1363' });
        const r = BigInt(`0x${signature.toString('hex', 0, 32)}`);
        const s = BigInt(`0x${signature.toString('hex', 32)}`);
        // Peers refuse the higher of the two valid values.
        const lowS = s > ORDER / 2n ? ORDER - s : s;
        return der(DER_SEQUENCE, Buffer.concat([derInteger(r), derInteger(lowS)]));
    };
    const identity = { mspId, credentials: fs.readFileSync(user.cert) };
    return { identity, signer, hash: hash.none };
}
