// SPDX-License-Identifier: Apache-2.0
// Addresses and payments from their bytes. The crate weft-coin has the grammar. A value has one
// encoding, so each keeps the bytes that it was read from.

import { createHash } from 'node:crypto';
import { bech32m } from 'bech32';

const DOMAIN = 'weft-coin/1';
const MAX_ITEMS = 256;
const MAX_KEYS = 8;
/** The longest text that the checksum of Bech32m is made for. */
const MAX_ADDRESS = 1023;

export type Encoded<T> = T & { bytes: Buffer };
export type Address = Encoded<{ threshold: number; keys: Buffer[] }>;
export type Lock =
    | { kind: 'open' }
    | { kind: 'time'; until: number }
    | { kind: 'hash'; hash: string; refund: Address; after: number };
export type Output = Encoded<{ amount: number; to: Address; lock: Lock }>;
export type Coin = Encoded<{ payment: string; index: number; output: Output }>;
export type Input = { coin: Coin; preimage?: Buffer };
export type Scope = { channel: string; chaincode: string };
export type Payment = Encoded<{ scope: Scope; inputs: Input[]; outputs: Output[] }>;
export type SignedPayment = { payment: Payment; signatures: { key: Buffer; signature: Buffer }[] };

export function sha256(data: Buffer | string): string {
    return createHash('sha256').update(data).digest('hex');
}

function malformed(reason: string): never {
    throw new Error(`failed to decode: ${reason}`);
}

/** The name of a channel or chaincode. */
export function checkName(name: string): string {
    return /^[\w.-]{1,255}$/.test(name) ? name : malformed('a name is not one of a channel or chaincode');
}

class Reader {
    private at = 0;

    constructor(private readonly all: Buffer) {}

    end(): void {
        if (this.at < this.all.length) {
            malformed('bytes follow the end');
        }
    }

    private take(count: number): Buffer {
        this.at += count;
        return this.at <= this.all.length ? this.all.subarray(this.at - count, this.at) : malformed('it ends early');
    }

    private encoded<T>(read: () => T): Encoded<T> {
        const start = this.at;
        return { ...read(), bytes: this.all.subarray(start, this.at) };
    }

    private byte(): number {
        return this.take(1)[0];
    }

    private number(): number {
        const number = Number(this.take(8).readBigUInt64BE());
        return Number.isSafeInteger(number) ? number : malformed('a number is too large');
    }

    private digest(): string {
        return this.take(32).toString('hex');
    }

    private name(): string {
        return checkName(this.take(this.byte()).toString('latin1'));
    }

    private list<T>(read: () => T): T[] {
        const length = this.take(2).readUInt16BE();
        return length <= MAX_ITEMS ? Array.from({ length }, read) : malformed('a list is too long');
    }

    private key(): Buffer {
        const key = this.take(33);
        return key[0] === 2 || key[0] === 3 ? key : malformed('a key is not a compressed point');
    }

    address(): Address {
        return this.encoded(() => {
            const [threshold, length] = this.take(2);
            const keys = Array.from({ length }, () => this.key());
            const ascend = keys.every((key, place) => place === 0 || keys[place - 1].compare(key) < 0);
            const isSound = threshold >= 1 && threshold <= length && length <= MAX_KEYS && ascend;
            return isSound ? { threshold, keys } : malformed('an address has wrong keys or a wrong threshold');
        });
    }

    private lock(): Lock {
        switch (this.byte()) {
            case 0:
                return { kind: 'open' };
            case 1:
                return { kind: 'time', until: this.number() };
            case 2:
                return { kind: 'hash', hash: this.digest(), refund: this.address(), after: this.number() };
            default:
                return malformed('a tag is unknown');
        }
    }

    private output(): Output {
        return this.encoded(() => ({ amount: this.number() || malformed('an amount is zero'), to: this.address(), lock: this.lock() }));
    }

    coin(): Coin {
        return this.encoded(() => ({ payment: this.digest(), index: this.take(2).readUInt16BE(), output: this.output() }));
    }

    private input(): Input {
        const [coin, tag] = [this.coin(), this.byte()];
        return tag > 1 ? malformed('a tag is unknown') : { coin, preimage: tag === 1 ? this.take(32) : undefined };
    }

    payment(): Payment {
        return this.encoded(() => {
            if (this.take(DOMAIN.length).toString('latin1') !== DOMAIN) {
                malformed('it is not a payment of this version');
            }
            const scope = { channel: this.name(), chaincode: this.name() };
            return { scope, inputs: this.list(() => this.input()), outputs: this.list(() => this.output()) };
        });
    }

    signedPayment(): SignedPayment {
        return { payment: this.payment(), signatures: this.list(() => ({ key: this.key(), signature: this.take(64) })) };
    }
}

function decode<T>(bytes: Buffer, read: (reader: Reader) => T): T {
    const reader = new Reader(bytes);
    const value = read(reader);
    reader.end();
    return value;
}

function bigEndian(number: number, length: 1 | 2 | 8): Buffer {
    return Buffer.from(number.toString(16).padStart(2 * length, '0'), 'hex');
}

export function decodeCoin(bytes: Buffer): Coin {
    return decode(bytes, (reader) => reader.coin());
}

export function parseSignedPayment(hex: string): SignedPayment {
    // Buffer.from stops at the first wrong digit without a word.
    const bytes = Buffer.from(hex, 'hex');
    const isWhole = bytes.toString('hex') === hex.toLowerCase();
    return isWhole ? decode(bytes, (reader) => reader.signedPayment()) : malformed('it is not hexadecimal');
}

export function parseAddress(text: string): Address {
    try {
        const bytes = Buffer.from(bech32m.fromWords(bech32m.decode(text, MAX_ADDRESS).words));
        if (bech32m.encode('coin', bech32m.toWords(bytes), MAX_ADDRESS) === text) {
            return decode(bytes, (reader) => reader.address());
        }
    } catch {
        // Every way of being no address has the same answer.
    }
    throw new Error('failed to read the address: it is mistyped, cut off, or not one of coins');
}

export function parseAmount(text: string): number {
    if (!/^[1-9]\d*$/.test(text) || !Number.isSafeInteger(Number(text))) {
        throw new Error(`an amount is a whole number from 1 to ${Number.MAX_SAFE_INTEGER}`);
    }
    return Number(text);
}

/** The record of a mint: a payment of no inputs and one open output. */
export function minted({ channel, chaincode }: Scope, to: Address, amount: number): Payment {
    const names = [channel, chaincode].flatMap((name) => [bigEndian(name.length, 1), Buffer.from(name)]);
    const lists = [bigEndian(0, 2), bigEndian(1, 2), bigEndian(amount, 8), to.bytes, bigEndian(0, 1)];
    return decode(Buffer.concat([Buffer.from(DOMAIN), ...names, ...lists]), (reader) => reader.payment());
}

/** A payment's outputs, named after `id`. */
export function coins({ outputs }: Payment, id: string): Coin[] {
    return outputs.map(({ bytes }, index) => decodeCoin(Buffer.concat([Buffer.from(id, 'hex'), bigEndian(index, 2), bytes])));
}
