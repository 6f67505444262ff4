// SPDX-License-Identifier: Apache-2.0
// When a payment may be made: the checks of weft-coin, in their order and in their words.

import crypto from 'node:crypto';
import { Address, Coin, Input, Output, Payment, Scope, SignedPayment, sha256 } from './encoding';

/** Half the order of P-256. */
const HALF_ORDER = Buffer.from('7fffffff800000007fffffffffffffffde737d56d38bcf4279dce5617e3192a8', 'hex');
/** What precedes a compressed point of P-256 in a SubjectPublicKeyInfo (RFC 5480). */
const KEY_INFO = Buffer.from('3039301306072a8648ce3d020106082a8648ce3d030107032200', 'hex');

export function point({ payment, index }: Coin): string {
    return `${payment}:${index}`;
}

/** The addresses that may come to spend an output. */
export function parties({ to, lock }: Output): Address[] {
    return lock.kind === 'hash' ? [to, lock.refund] : [to];
}

/** Exact as long as it is a safe integer, and never one again after that. */
export function sum(outputs: Output[]): number {
    return outputs.reduce((all, { amount }) => all + amount, 0);
}

/** Checks all but that the inputs are unspent, for a transaction of `scope` at `now` seconds. */
export function verify(signed: SignedPayment, scope: Scope, now: number): void {
    const { channel, chaincode } = signed.payment.scope;
    if (channel !== scope.channel || chaincode !== scope.chaincode) {
        throw new Error(`the payment is for ${chaincode} on channel ${channel}`);
    }
    check(signed.payment);
    checkSignatures(signed);
    for (const input of signed.payment.inputs) {
        const { until } = spender(input);
        if (until !== undefined && now < until) {
            throw new Error(`output ${point(input.coin)} is locked for ${until - now} s more`);
        }
    }
}

function check({ inputs, outputs }: Payment): void {
    const seen = new Set<string>();
    for (const { coin, preimage } of inputs) {
        if (seen.has(point(coin))) {
            throw new Error(`output ${point(coin)} is spent twice`);
        }
        seen.add(point(coin));
        const { lock } = coin.output;
        if (preimage && !(lock.kind === 'hash' && lock.hash === sha256(preimage))) {
            throw new Error(`the secret does not open output ${point(coin)}`);
        }
    }
    const spent = sum(inputs.map(({ coin }) => coin.output));
    if (spent === 0 || !Number.isSafeInteger(spent) || spent !== sum(outputs)) {
        throw new Error('inputs and outputs are not of the same amount');
    }
}

function checkSignatures({ payment, signatures }: SignedPayment): void {
    const wrong = signatures.findIndex(({ key, signature }) => !verifies(key, payment.bytes, signature));
    if (wrong >= 0) {
        throw new Error(`signature ${wrong} is not valid`);
    }
    const signers = new Set(signatures.map(({ key }) => key.toString('hex')));
    for (const input of payment.inputs) {
        const { keys, threshold } = spender(input).owner;
        const found = keys.filter((key) => signers.has(key.toString('hex'))).length;
        if (found < threshold) {
            throw new Error(`output ${point(input.coin)} has ${found} of ${threshold} signatures`);
        }
    }
}

/** Who must sign, and the time before which they cannot spend. */
function spender({ coin, preimage }: Input): { owner: Address; until?: number } {
    const { to, lock } = coin.output;
    if (lock.kind === 'hash' && !preimage) {
        return { owner: lock.refund, until: lock.after };
    }
    return { owner: to, until: lock.kind === 'time' ? lock.until : undefined };
}

function verifies(key: Buffer, message: Buffer, signature: Buffer): boolean {
    try {
        const parsed = crypto.createPublicKey({ key: Buffer.concat([KEY_INFO, key]), format: 'der', type: 'spki' });
        const isLow = signature.subarray(32).compare(HALF_ORDER) <= 0;
        return isLow && crypto.verify('sha256', message, { key: parsed, dsaEncoding: 'ieee-p1363' }, signature);
    } catch {
        // The key is no point of the curve.
        return false;
    }
}
