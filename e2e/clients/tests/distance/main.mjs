// SPDX-License-Identifier: Apache-2.0
// Measures Fabric and Weft in turn with a delay between any two nodes, and prints the figures
// beside their targets. Use release builds and a quiet machine.
//
//     make fabric-distance FABRIC_HOME=DIR WEFT_BIN=DIR WEFT_BEFORE=DIR \
//         [ROUNDS=3] [SECONDS=12] [MINUTES=5] [ONLY="large plot"]
//
// WEFT_BEFORE has the earlier `weft-node` for the rows of `cpu` and `mixed`. MINUTES is the length
// of `leader-changes`. The command fails when a transaction does, not when a target is missed.

import assert from 'node:assert/strict';
import { dir, scenario } from '../../lib/fabric.mjs';
import { logTails } from '../../lib/weft.mjs';
import { MEASUREMENTS, PLOT_ROUND_TRIPS_MS, rowsByName } from './plan.mjs';
import { Sites } from './sites.mjs';
import { plotTable, Results, targetTable, threadTable } from './table.mjs';

/** @typedef {import('./plan.mjs').Measurement & { name: string }} Named */

const [rounds, seconds, minutes] = process.argv.slice(2, 5).map(Number);
const ROWS = rowsByName(minutes);
const KNOWN = [...Object.keys(ROWS), 'plot'];
const CHOSEN = process.argv.length > 5 ? process.argv.slice(5) : KNOWN;
const LOG_LINES = 8;

const results = new Results();

function checkArguments() {
    for (const [name, count] of Object.entries({ ROUNDS: rounds, SECONDS: seconds })) {
        assert.ok(Number.isInteger(count) && count > 0, `${name} takes a whole number above 0`);
    }
    assert.ok(minutes > 0, 'MINUTES takes a number above 0');
    assert.ok(
        CHOSEN.every((name) => KNOWN.includes(name)),
        `ONLY takes: ${KNOWN.join(' ')}`,
    );
    assert.ok(
        process.env.WEFT_BEFORE || !CHOSEN.some((name) => ['cpu', 'mixed'].includes(name)),
        'set WEFT_BEFORE to the directory of another weft-node, or leave out `cpu` and `mixed` with ONLY',
    );
}

/**
 * The measurements of these names, in groups that share a network.
 * @param {string[]} names
 */
function groupByLayout(names) {
    /** @type {Map<string, Named[]>} */
    const groups = new Map();
    for (const [name, measurement] of MEASUREMENTS) {
        if (!names.includes(name)) continue;
        const key = JSON.stringify([measurement.layout, 'turns' in measurement]);
        groups.set(key, [...(groups.get(key) ?? []), { name, ...measurement }]);
    }
    return [...groups.values()];
}

/**
 * @param {string} name
 * @param {string} kind
 * @param {Record<string, number> | Error} outcome
 */
function record(name, kind, outcome) {
    results.add(name, kind, outcome);
    if (outcome instanceof Error) {
        console.error(logTails(dir, LOG_LINES));
        console.log(name, kind, 'failed:', outcome.message);
    } else {
        const rounded = Object.entries(outcome).map(([figure, n]) => [figure, +n.toPrecision(4)]);
        console.log(name, kind, JSON.stringify(Object.fromEntries(rounded)));
    }
}

/**
 * One round of one kind. A failure is recorded, so that the other rows still get their figures.
 * @param {Sites} sites
 * @param {Named[]} group
 * @param {string} kind
 */
async function measure(sites, group, kind) {
    try {
        await sites.running(group[0].layout, kind, async (network) => {
            for (const { name, load } of group) {
                assert.ok(load, `${name} needs a second network`);
                record(
                    name,
                    kind,
                    await load(network, { seconds, minutes }).catch((error) => error),
                );
            }
        });
    } catch (cause) {
        for (const { name } of group) {
            record(name, kind, new Error(`the network did not run: ${cause}`));
        }
    }
}

/**
 * One round of both kinds, whose networks run at the same time.
 * @param {Sites} sites
 * @param {Sites} otherSites
 * @param {Named[]} group
 */
async function measureBoth(sites, otherSites, group) {
    const [{ layout, beside }] = group;
    assert.ok(beside, `${group[0].name} has no second network`);
    const takeTurns = async (/** @type {import('./loads.mjs').Network[]} */ networks) => {
        for (const { name, turns } of group) {
            assert.ok(turns, `${name} needs a network to itself`);
            const [others, own] = await turns(networks, { seconds, minutes });
            record(name, beside, others);
            record(name, 'Weft', own);
        }
    };
    try {
        await otherSites.running(layout, beside, (other) =>
            sites.running(layout, 'Weft', (network) => takeTurns([other, network])),
        );
    } catch (cause) {
        for (const { name } of group) {
            record(name, 'Weft', new Error(`the networks did not run: ${cause}`));
        }
    }
}

scenario('networks of Fabric and of Weft over distance', async () => {
    checkArguments();
    const rows = Object.entries(ROWS).flatMap(([name, all]) => (CHOSEN.includes(name) ? all : []));
    const plotted = CHOSEN.includes('plot') ? PLOT_ROUND_TRIPS_MS : [];
    const groups = groupByLayout([
        ...rows.map((row) => row.measurement),
        ...plotted.flatMap((roundTripMs) => [`small-${roundTripMs}`, `large-${roundTripMs}`]),
    ]);
    const sites = await Sites.create();
    const needsBoth = groups.some(([{ turns }]) => turns);
    const otherSites = needsBoth && (await Sites.create('other'));
    for (const group of groups) {
        const [{ beside, once, turns }] = group;
        for (let round = 0; round < (once ? 1 : rounds); round += 1) {
            if (turns && otherSites) {
                await measureBoth(sites, otherSites, group);
                continue;
            }
            if (beside) await measure(sites, group, beside);
            await measure(sites, group, 'Weft');
        }
    }
    if (rows.length > 0) console.log(`\n${targetTable(rows, results)}\n`);
    if (CHOSEN.includes('cpu')) console.log(`${threadTable(results)}\n`);
    if (plotted.length > 0) console.log(`\n${plotTable(plotted, results)}\n`);
    assert.deepEqual(results.failures, [], 'measurements failed');
});
