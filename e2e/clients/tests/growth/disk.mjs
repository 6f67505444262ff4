// SPDX-License-Identifier: Apache-2.0
// Measures the disk of an orderer and a peer that prune, while transactions write new keys.
//
//     make pruned-disk WEFT_BIN=RELEASE_BUILD [TRANSACTIONS=1000000] [KEEP=100Mi]

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { run, weft } from '../../lib/weft.mjs';

const [TRANSACTIONS, KEEP] = process.argv.slice(2);
const ROUNDS = 10;
const LIMIT_MS = 3_600_000;

/** The columns that grow with keys and ids. A table's properties, near its end, name its column. */
const GROWING = /name(state|history|transactions|block_hashes)/;

function manifest() {
    const object = (kind, name, spec) =>
        JSON.stringify({ apiVersion: 'weft.dev/v1alpha1', kind, metadata: { name }, spec });
    const storage = { keep: { size: KEEP }, archive: { volume: { claimName: 'archive' } } };
    return [
        object('LedgerNetwork', 'pruned', { ordering: { replicas: 1 }, node: { storage } }),
        object('Organization', 'org1', { networkRef: 'pruned', mspId: 'Org1MSP' }),
        object('Channel', 'supply', { networkRef: 'pruned', organizations: ['org1'] }),
        object('Chaincode', 'asset', {
            channelRef: 'supply',
            version: '1',
            command: ['asset-contract'],
        }),
    ].join('\n---\n');
}

/** MiB of a store's files, by column. */
function sizes(node) {
    const store = path.join(node, 'data/channels/supply');
    const bytes = {};
    for (const name of fs.readdirSync(store)) {
        try {
            const content = fs.readFileSync(path.join(store, name));
            const end = name.endsWith('.sst') ? content.subarray(-4096).toString('latin1') : '';
            const column = GROWING.exec(end)?.[1] ?? 'rest';
            bytes[column] = (bytes[column] ?? 0) + content.length;
        } catch (error) {
            // A compaction has replaced the file.
            if (error.code !== 'ENOENT') throw error;
        }
    }
    return Object.fromEntries(
        Object.entries(bytes).map(([column, size]) => [column, Math.round(size / 2 ** 20)]),
    );
}

const work = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-pruned-'));
const dir = path.join(work, 'network');
const file = path.join(work, 'network.yaml');
const command = (...args) => weft([...args, '--dir', dir], { limit: LIMIT_MS });
const used = async (part) => Number.parseInt(await run('du', ['-sm', path.join(dir, part)]), 10);
fs.writeFileSync(file, manifest());
try {
    await command('up', '-f', file, '--detach');
    const each = Math.ceil(TRANSACTIONS / ROUNDS);
    for (let round = 1; round <= ROUNDS; round++) {
        await command('bench', '--transactions', `${each}`, '--clients', '256');
        const orderer = sizes(path.join(dir, 'ordering/nodes/orderer0'));
        const peer = sizes(path.join(dir, 'org1/nodes/peer0.org1'));
        const archive = await used('org1/archives');
        console.log(JSON.stringify({ transactions: round * each, orderer, peer, archive }));
    }
    console.log(await command('ledger', 'verify'));
} finally {
    await command('down');
    fs.rmSync(work, { recursive: true });
}
