// SPDX-License-Identifier: Apache-2.0
// Verifies a file of `weft proof tx` with WebCrypto alone: SHA-256 and keys of P-256. See docs/develop/proofs.md.
//
// It reads neither configs nor certificates. It trusts the keys in the file of
// `weft verify-proof --export-trust`, which has followed the configs from the genesis block.

/** The format of a file, and the Weft that wrote it. A file without a version has version 1. */
export interface Stamp {
    version?: number;
    writtenBy?: string;
}

/** A proof. Bytes are lower-case hexadecimal digits. Its `configs` are not read. */
export interface Proof extends Stamp {
    channel: string;
    transaction: { id: string; index: number; code: number; envelope: string };
    path: { side: 'left' | 'right'; hash: string }[];
    tree: { size: number; root: string; chain: string };
    block: {
        number: number;
        previousHash: string;
        dataHash: string;
        metadata: string;
        signatures: { header: string; signature: string }[];
    };
    statements: { mspId: string; certificate: string; signature: string }[];
}

/** A trust file. `configs` says, oldest first, who signs the blocks after each config block. */
export interface Trust extends Stamp {
    channel: string;
    configs: { block: number; orderers: Rule }[];
    peers: Rule;
}

type Key = { name: string; spki: string };
type Rule = { need: number; of: Rule[] } | { keys: Key[]; weight: number };
type Bytes = Uint8Array<ArrayBuffer>;
type Signed = { message: Bytes; signature: Bytes };

/** The transaction is in the ledger. It took effect only if it is `valid`. */
export interface Proved {
    valid: boolean;
    code: number;
    id: string;
    block: number;
    envelope: Bytes;
    orderers: string[];
    peers: string[];
}

/** The curve of SM2, as it stands in a key. All nodes of a GM network have such keys. */
const SM2 = '06082a811ccf5501822d';

/** Resolves to what the proof proves, or rejects with the reason. */
export async function verify(proof: Proof, trust: Trust): Promise<Proved> {
    checkFormat('the proof', proof);
    checkFormat('the trust file', trust);
    const { channel, transaction, tree, block } = proof;
    check(channel === trust.channel, `the proof: it is of channel ${channel}, not of ${trust.channel}`);
    check(!JSON.stringify(trust).includes(SM2), 'the trust file: it has keys of SM2, which WebCrypto lacks; use `weft verify-proof`');
    const numbers = [block.number, tree.size, transaction.index, transaction.code];
    check(numbers.every((one) => Number.isSafeInteger(one) && one >= 0), 'the proof: a number is malformed');
    const [root, chain, envelope] = [tree.root, tree.chain, transaction.envelope].map(fromHex);

    const header = headerBytes(block);
    const metadata = fromHex(block.metadata);
    const signatures = block.signatures.map((one) => ({
        message: concat(metadata, fromHex(one.header), header),
        signature: fromHex(one.signature),
    }));
    const orderers = await signers("the orderers' signatures", orderersOf(block.number, metadata, trust), signatures);

    const said =
        `weft block statement 1\nchannel ${channel}\nblock ${block.number}\nheader ${toHex(await sha256(header))}\n` +
        `leaves ${tree.size}\nroot ${toHex(root)}\nchain ${toHex(chain)}\n`;
    const statements = proof.statements.map((one) => ({
        message: new TextEncoder().encode(`${said}signer ${one.mspId}\n${one.certificate}`),
        signature: fromHex(one.signature),
    }));
    const peers = await signers("the peers' statements", trust.peers, statements);

    check(toHex(await climb(proof, envelope)) === toHex(root), 'the path: it does not lead to the signed root');
    const id = await idOf(envelope);
    check(id === transaction.id, `the transaction's id: its envelope has ${id}`);
    return { valid: transaction.code === 0, code: transaction.code, id, block: block.number, envelope, orderers, peers };
}

/** Refuses a file in a newer format, whose fields may mean something else. */
function checkFormat(what: string, { version = 1, writtenBy = '' }: Stamp): void {
    const isRelease = /^\d[\w.+-]{0,39}$/.test(writtenBy);
    const writer = isRelease ? `Weft ${writtenBy}` : 'the Weft that wrote it';
    const reason = `it has format version ${Number(version)}, but this verifier reads only version 1`;
    check(version === 1, `${what}: ${reason}; use the verifier of ${writer}`);
}

/** A block is signed under the config before it, and names the newest config up to itself. */
function orderersOf(number: number, metadata: Bytes, trust: Trust): Rule {
    // Metadata and the signer's header are signed as one string. Only its first field is surely the metadata's.
    const lastConfig = field(metadata, 1);
    check(lastConfig?.byteOffset === 2, "the orderers' signatures: their metadata names no config");
    const named = lastConfig.length === 0 ? 0 : varint(lastConfig, 1)[0];
    const newest = trust.configs.filter((one) => one.block <= number).at(-1)?.block;
    check(named === newest, `the configs: block ${number} names config block ${named}, the trust file has ${newest}`);
    const before = trust.configs.filter((one) => one.block < number).at(-1);
    check(before !== undefined, "the orderers' signatures: the genesis block has none");
    return before.orderers;
}

/** The names of the signers. Every signature must be of a key of the rule, and together they must satisfy it. */
async function signers(what: string, rule: Rule, all: Signed[]): Promise<string[]> {
    const keysOf = (one: Rule): Key[] => ('keys' in one ? one.keys : one.of.flatMap(keysOf));
    const keys = keysOf(rule);
    const found: Key[] = [];
    for (const [index, signed] of all.entries()) {
        const key = keys[(await Promise.all(keys.map((one) => isSigned(one, signed)))).indexOf(true)];
        check(key !== undefined, `${what}: number ${index} is not by a key of the trust file`);
        found.push(key);
    }
    check(weigh(rule, new Set(found.map((key) => key.spki))) > 0, `${what}: they are not enough`);
    return found.map((key) => key.name);
}

/** The weight of a rule that holds, else 0. One that holds takes its keys out of `unused`. */
function weigh(rule: Rule, unused: Set<string>): number {
    if ('keys' in rule) {
        return rule.keys.some((key) => unused.delete(key.spki)) ? rule.weight : 0;
    }
    const before = [...unused];
    if (rule.of.reduce((sum, one) => sum + weigh(one, unused), 0) >= rule.need) {
        return 1;
    }
    before.forEach((key) => unused.add(key));
    return 0;
}

/** The root to which the path leads (RFC 6962, section 2.1.1). Its sides must be those of the index. */
async function climb({ transaction, tree, path }: Proof, envelope: Bytes): Promise<Bytes> {
    const sides: string[] = [];
    for (let index = transaction.index, size = tree.size; size > 1; ) {
        const left = 2 ** ((size - 1).toString(2).length - 1);
        sides.unshift(index < left ? 'right' : 'left');
        [index, size] = index < left ? [index, left] : [index - left, size - left];
    }
    const fits = sides.length === path.length && path.every((step, at) => step.side === sides[at] && step.hash.length === 64);
    check(fits && transaction.index < tree.size, `the path: it is not that of leaf ${transaction.index} among ${tree.size}`);
    check(transaction.code < 256, 'the path: a code is one byte');
    let hash = await sha256([0, transaction.code], envelope);
    for (const step of path) {
        const sibling = fromHex(step.hash);
        hash = await (step.side === 'left' ? sha256([1], sibling, hash) : sha256([1], hash, sibling));
    }
    return hash;
}

/** Envelope.payload.header.channel_header.tx_id; a config has none, and gets the hash of nonce and creator. */
async function idOf(envelope: Bytes): Promise<string> {
    const at = (...path: number[]) => path.reduce((message, one) => field(message, one) ?? concat(), envelope);
    return new TextDecoder().decode(at(1, 1, 1, 5)) || toHex(await sha256(at(1, 1, 2, 2), at(1, 1, 2, 1)));
}

/** The last field of that number among those of a protocol buffer that have a length. */
function field(message: Bytes, number: number): Bytes | undefined {
    let found;
    for (let at = 0; at < message.length; ) {
        const [tag, afterTag] = varint(message, at);
        const [value, start] = varint(message, afterTag);
        at = tag % 8 === 2 ? start + value : start;
        check((tag % 8 === 0 || tag % 8 === 2) && at <= message.length, 'the proof: a message is malformed');
        found = tag === number * 8 + 2 ? message.subarray(start, at) : found;
    }
    return found;
}

/** The number at a place, and the place after it. */
function varint(bytes: Bytes, at: number): [number, number] {
    for (let value = 0, shift = 0; ; shift += 7) {
        check(at < bytes.length && shift < 70, 'the proof: a message is malformed');
        value += (bytes[at] & 0x7f) * 2 ** shift;
        if (bytes[at++] < 0x80) {
            return [value, at];
        }
    }
}

/** The order of P-256. */
const ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/** ECDSA as nodes check it: strict DER, and the lower of the two values of s. WebCrypto takes r and s bare. */
async function isSigned({ spki }: Key, { message, signature }: Signed): Promise<boolean> {
    const end = 4 + (signature[3] ?? 0);
    const [r, s] = [signature.subarray(4, end), signature.subarray(end + 2)].map((one) => BigInt(`0x0${toHex(one)}`));
    if (signature.length > 72 || r >= ORDER || s > ORDER / 2n || toHex(der(0x30, integer(r), integer(s))) !== toHex(signature)) {
        return false;
    }
    const key = await crypto.subtle.importKey('spki', fromHex(spki), { name: 'ECDSA', namedCurve: 'P-256' }, false, ['verify']).catch(() => null);
    const bare = fromHex([r, s].map((one) => one.toString(16).padStart(64, '0')).join(''));
    return key !== null && crypto.subtle.verify({ name: 'ECDSA', hash: 'SHA-256' }, key, bare, message);
}

/** What orderers sign of a header, and what its hash covers. */
function headerBytes({ number, previousHash, dataHash }: Proof['block']): Bytes {
    check(previousHash.length === 64 && dataHash.length === 64, "the orderers' signatures: a hash is not 32 bytes");
    return der(0x30, integer(BigInt(number)), der(4, fromHex(previousHash)), der(4, fromHex(dataHash)));
}

/** An element of DER of less than 128 bytes. */
function der(tag: number, ...parts: Bytes[]): Bytes {
    const content = concat(...parts);
    return concat([tag, content.length], content);
}

function integer(value: bigint): Bytes {
    const digits = value.toString(16);
    return der(2, fromHex((digits.length % 2 ? '0' : digits >= '8' ? '00' : '') + digits));
}

async function sha256(...parts: ArrayLike<number>[]): Promise<Bytes> {
    return new Uint8Array(await crypto.subtle.digest('SHA-256', concat(...parts)));
}

function concat(...parts: ArrayLike<number>[]): Bytes {
    const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
    parts.reduce((at, part) => (all.set(part, at), at + part.length), 0);
    return all;
}

function fromHex(text: string): Bytes {
    check(text.length % 2 === 0 && !/[^0-9a-f]/.test(text), 'the proof: expected pairs of lower-case hexadecimal digits');
    return Uint8Array.from({ length: text.length / 2 }, (_, at) => parseInt(text.slice(2 * at, 2 * at + 2), 16));
}

function toHex(bytes: Bytes): string {
    return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

function check(holds: boolean, reason: string): asserts holds {
    if (!holds) {
        throw new Error(`failed to verify ${reason}`);
    }
}
