// SPDX-License-Identifier: Apache-2.0
// Measures what empty channels cost on three orderers and two peers, beyond the first channel.
//
//     make idle-channels WEFT_BIN=RELEASE_BUILD [CHANNELS=100]

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cpu } from '../../lib/measure.mjs';
import { run, weft } from '../../lib/weft.mjs';

const CHANNELS = Number(process.argv[2]);
const SETTLE_MS = 10_000;
const WATCH_MS = 30_000;

function manifest(channels) {
    const object = (kind, name, spec) =>
        JSON.stringify({ apiVersion: 'weft.dev/v1alpha1', kind, metadata: { name }, spec });
    const members = { networkRef: 'idle', organizations: ['org1', 'org2'] };
    return [
        object('LedgerNetwork', 'idle', { ordering: { replicas: 3 } }),
        object('Organization', 'org1', { networkRef: 'idle', mspId: 'Org1MSP' }),
        object('Organization', 'org2', { networkRef: 'idle', mspId: 'Org2MSP' }),
        ...Array.from({ length: channels }, (_, index) =>
            object('Channel', `channel${index}`, members),
        ),
    ].join('\n---\n');
}

async function watch(dir, name, process) {
    const before = cpu([{ process }]);
    await sleep(WATCH_MS);
    const percent = (100 * (cpu([{ process }]) - before)) / WATCH_MS;
    const status = fs.readFileSync(`/proc/${process.pid}/status`, 'utf8');
    const field = (key) => Number(new RegExp(`${key}:\\s+(\\d+)`).exec(status)[1]);
    const data = path.join(dir, name.split('.')[1] ?? 'ordering', 'nodes', name, 'data');
    const disk = Number.parseInt(await run('du', ['-sk', data]), 10) / 1024;
    return { name, percent, disk, memory: field('VmRSS') / 1024, threads: field('Threads') };
}

async function measure(channels) {
    const work = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-idle-'));
    const dir = path.join(work, 'network');
    const file = path.join(work, 'network.yaml');
    fs.writeFileSync(file, manifest(channels));
    try {
        const started = performance.now();
        await weft(['up', '-f', file, '--dir', dir, '--detach'], { limit: 600_000 });
        const seconds = (performance.now() - started) / 1000;
        await sleep(SETTLE_MS);
        const { processes } = JSON.parse(fs.readFileSync(path.join(dir, 'state.json'), 'utf8'));
        const nodes = Object.entries(processes).filter(([name]) => /^(orderer|peer)/.test(name));
        return { seconds, nodes: await Promise.all(nodes.map((node) => watch(dir, ...node))) };
    } finally {
        await weft(['down', '--dir', dir]);
        fs.rmSync(work, { recursive: true });
    }
}

const one = await measure(1);
const many = await measure(CHANNELS);
console.log(`${CHANNELS} channels are up in ${many.seconds.toFixed(1)} s`);
console.table(
    many.nodes.map((node, index) => {
        const each = (field) =>
            Number(((node[field] - one.nodes[index][field]) / (CHANNELS - 1)).toFixed(2));
        return {
            node: node.name,
            '% of a core': Number(node.percent.toFixed(1)),
            threads: node.threads,
            'MiB of memory a channel': each('memory'),
            'MiB of disk a channel': each('disk'),
        };
    }),
);
