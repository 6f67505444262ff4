// SPDX-License-Identifier: Apache-2.0
// Figures of nodes that are measured in turn.

import fs from 'node:fs';
import { run } from './weft.mjs';

const TICK_MS = 1000 / Number(await run('getconf', ['CLK_TCK']));

/** User and system time of the nodes so far, milliseconds. */
export function cpu(nodes) {
    const times = ({ process }) => fs.readFileSync(`/proc/${process.pid}/stat`, 'utf8').split(') ').at(-1).split(' ').slice(11, 13);
    return nodes.flatMap(times).reduce((sum, ticks) => sum + Number(ticks) * TICK_MS, 0);
}

/** The first value of a metric whose labels contain `label`; 0 while there is none. */
export async function metric(url, name, label = '') {
    const lines = (await (await fetch(url)).text()).split('\n');
    const line = lines.find((one) => one.split(/[{ ]/)[0] === name && one.includes(label));
    return Number(line?.split(' ').at(-1) ?? 0);
}

/** Ends nodes and deletes their ledgers. */
export async function wipe(nodes) {
    for (const node of nodes) {
        await node.stop('SIGKILL');
        ['data', 'ledger', 'wal', 'snapshots'].forEach((name) => fs.rmSync(node.file(name), { recursive: true, force: true }));
    }
}

/** Minimum, median and maximum. */
export function spread(values) {
    const sorted = values.toSorted((a, b) => a - b);
    const middle = (sorted.length - 1) / 2;
    return [sorted[0], (sorted[Math.floor(middle)] + sorted[Math.ceil(middle)]) / 2, sorted.at(-1)];
}

/** Prints a field of the reports of each kind of node, and the ratio of the medians to that of the kind `base`. */
export function printTable(title, reports, field, digits, base = 'Fabric') {
    const row = (name, cells) => console.log(name.padEnd(40) + cells.map((cell) => cell.padStart(10)).join(''));
    const figures = (kind) => spread(reports[kind].map((report) => report[field]));
    row(title, ['min', 'median', 'max', 'ratio']);
    for (const kind of Object.keys(reports)) {
        const ratio = figures(kind)[1] / figures(base)[1];
        row(`  ${kind}`, [...figures(kind).map((figure) => figure.toFixed(digits)), ratio.toFixed(2)]);
    }
}
