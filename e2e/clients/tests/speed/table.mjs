// SPDX-License-Identifier: Apache-2.0
// Measures Fabric and Weft in turn, and prints a table. Use release builds and a quiet machine.
//
//     make fabric-load FABRIC_HOME=DIR WEFT_BIN=DIR [ROUNDS=5] [SECONDS=20] [ONLY="put counters"]
//
// WEFT_BEFORE has the `weft-node` of another build, which takes its turn too.

import assert from 'node:assert/strict';
import { scenario } from '../../lib/fabric.mjs';
import { spread } from '../../lib/measure.mjs';
import { largeState } from './large-state.mjs';
import { LEDGERS } from './ledgers.mjs';
import { LOADS } from './loads.mjs';
import { BenchNetwork } from './network.mjs';

const [rounds, seconds] = process.argv.slice(2, 4).map(Number);
const ONLY = process.argv.slice(4);
const OTHERS = process.env.WEFT_BEFORE ? ['Fabric', 'before'] : ['Fabric'];
const KINDS = [...OTHERS, 'Weft'];
const LONG_RUNS = { ...LEDGERS, 'large-state': largeState };

/** The values of each row, by kind of node. */
const rows = {};

function record(work, kind, figures) {
    console.log(work, kind, JSON.stringify(figures));
    for (const [figure, value] of Object.entries(figures)) {
        const title = `\`${work}\`: ${figure}`;
        rows[title] = { ...rows[title], [kind]: [...(rows[title]?.[kind] ?? []), value] };
    }
}

function printTable() {
    const format = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 }).format;
    const line = (cells) => console.log(`| ${cells.join(' | ')} |`);
    const headings = ['Work', ...KINDS, ...OTHERS.map((kind) => `Weft / ${kind}`)];
    line(headings);
    line(headings.map(() => '---'));
    for (const [title, values] of Object.entries(rows)) {
        const median = (kind) => values[kind] && spread(values[kind])[1];
        const figures = KINDS.map(
            (kind) => values[kind] && spread(values[kind]).map(format).join(' / '),
        );
        line([
            title,
            ...figures,
            ...OTHERS.map((kind) => (median(kind) ? format(median('Weft') / median(kind)) : '')),
        ]);
    }
}

const chosen = (all) =>
    Object.entries(all).filter(([name]) => ONLY.length === 0 || ONLY.includes(name));

scenario('networks of Fabric and of Weft under load', async () => {
    const known = Object.keys({ ...LOADS, ...LONG_RUNS });
    assert.ok(
        ONLY.every((name) => known.includes(name)),
        `ONLY takes: ${known.join(' ')}`,
    );
    const network = await BenchNetwork.create();
    for (const kind of Array(rounds).fill(KINDS).flat()) {
        const loads = chosen(LOADS).filter(
            ([, { beside }]) => kind === 'Weft' || beside.includes(kind),
        );
        if (loads.length === 0) continue;
        await network.running(kind, async () => {
            for (const [work, { measure }] of loads) {
                record(work, kind, await measure(network, seconds));
            }
        });
    }
    for (const [work, measure] of chosen(LONG_RUNS)) {
        await measure(network, (kind, figures) => record(work, kind, figures), { rounds, seconds });
    }
    printTable();
});
