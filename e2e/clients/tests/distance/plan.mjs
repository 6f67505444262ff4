// SPDX-License-Identifier: Apache-2.0
// The measurements, and the rows that hold them against their targets.

import { writeCosts } from './cost.mjs';
import {
    firstLeader,
    LARGE,
    leaderChanges,
    oneClient,
    orderingBurst,
    orderingRate,
    SMALL,
    variedWrites,
} from './loads.mjs';
import { writeRates } from './turns.mjs';

/** @typedef {import('./sites.mjs').Layout} Layout */
/** @typedef {import('./table.mjs').Row} Row */
/**
 * @typedef {object} Measurement
 * @property {Layout} layout
 * @property {import('./loads.mjs').Load} [load] For one network at a time.
 * @property {import('./turns.mjs').Turns} [turns] Instead, for a network of each kind at once.
 * @property {string} [beside] The kind of node that takes turns with Weft.
 * @property {boolean} [once] Whether it has one round, whatever the others have.
 */

export const PLOT_ROUND_TRIPS_MS = [0, 30, 80, 150, 300];
/** @type {Layout['consensus'][]} */
const CONSENSUS_TYPES = ['Raft', 'BFT'];
/** In both orders, so that each kind has the majority of three orderers, and leads four. */
const MIXES = ['Fabric', 'before'].flatMap((other) => [
    ['Weft', other],
    [other, 'Weft'],
]);
const ELECTION_ROUND_TRIPS_MS = [150, 300];

/** @type {Layout} */
const NEAR = { consensus: 'Raft', timing: 'sample', hasPeers: true };
/** @type {(roundTripMs: number, differences?: Partial<Layout>) => Layout} */
const far = (roundTripMs, differences) => ({ ...NEAR, line: { roundTripMs }, ...differences });

/**
 * Measurements of one method with equal layouts share their networks, in this order.
 * @type {Map<string, Measurement>}
 */
export const MEASUREMENTS = new Map();
MEASUREMENTS.set('one-client-80', { layout: far(80), load: oneClient(80), beside: 'Fabric' });
for (const roundTripMs of PLOT_ROUND_TRIPS_MS) {
    const shared = { layout: far(roundTripMs), beside: 'Fabric' };
    MEASUREMENTS.set(`small-${roundTripMs}`, { ...shared, turns: writeRates(SMALL) });
    MEASUREMENTS.set(`large-${roundTripMs}`, { ...shared, turns: writeRates(LARGE) });
}
for (const consensus of CONSENSUS_TYPES) {
    const layout = far(150, { consensus, hasPeers: false });
    MEASUREMENTS.set(`burst-${consensus}`, { layout, load: orderingBurst, beside: 'Fabric' });
    MEASUREMENTS.set(`ordering-${consensus}`, { layout, load: orderingRate, beside: 'Fabric' });
}
for (const roundTripMs of ELECTION_ROUND_TRIPS_MS) {
    const layout = far(roundTripMs, { timing: 'manifest', hasPeers: false });
    MEASUREMENTS.set(`election-${roundTripMs}`, { layout, load: firstLeader });
}
MEASUREMENTS.set('cost', { layout: NEAR, turns: writeCosts, beside: 'before' });
for (const consensus of CONSENSUS_TYPES) {
    const line = { roundTripMs: 300, megabitsPerSecond: 50 };
    /** @type {Layout} */
    const layout = { consensus, timing: 'manifest', hasPeers: true, line };
    MEASUREMENTS.set(`changes-${consensus}`, { layout, load: leaderChanges, once: true });
}

/** The names of the networks in which every other node is Fabric's, or of the earlier build. */
const MIXED = CONSENSUS_TYPES.flatMap((consensus) =>
    MIXES.map((mixes) => {
        const name = `${consensus}, ${mixes.join(' and ')}`;
        const timing = mixes.includes('Fabric') ? 'sample' : 'manifest';
        const layout = far(300, { consensus, timing, mixes });
        MEASUREMENTS.set(name, { layout, load: variedWrites, once: true });
        return name;
    }),
);

/** @type {Pick<Row, 'figure' | 'against' | 'better'>} */
const RATE = { figure: 'tx/s', against: 'Fabric', better: 'higher' };
/** @type {Pick<Row, 'measurement' | 'against' | 'better'>} */
const COST = { measurement: 'cost', against: 'before', better: 'lower' };

/**
 * The rows, by the names that ONLY takes.
 * @param {number} minutes Of the load under which leaders must stay.
 * @returns {Record<string, Row[]>}
 */
export const rowsByName = (minutes) => ({
    large: [
        {
            ...RATE,
            work: 'values of 50 kB, 100 in flight, 80 ms: tx/s',
            measurement: 'large-80',
            required: 1.3,
            aim: 3,
        },
    ],
    small: [80, 150].map((roundTripMs) => ({
        ...RATE,
        work: `small writes, 900 in flight, ${roundTripMs} ms: tx/s`,
        measurement: `small-${roundTripMs}`,
        required: 2.2,
        aim: 4,
    })),
    ordering: CONSENSUS_TYPES.flatMap((consensus) => [
        {
            ...RATE,
            work: `ordering alone, 1,000 of 20 kB at once, 150 ms, ${consensus}: tx/s`,
            measurement: `burst-${consensus}`,
            required: 1.2,
            aim: 3,
        },
        {
            ...RATE,
            work: `the same, sustained, ${consensus}: tx/s`,
            measurement: `ordering-${consensus}`,
            required: 1.2,
            aim: 3,
        },
    ]),
    'one-client': [
        {
            work: 'one client, 80 ms: p50 in round trips',
            measurement: 'one-client-80',
            figure: 'round trips',
            better: 'lower',
            required: 2.6,
            aim: 2.2,
        },
    ],
    'first-leader': ELECTION_ROUND_TRIPS_MS.map((roundTripMs) => ({
        work: `first leader, ${roundTripMs} ms: s`,
        measurement: `election-${roundTripMs}`,
        figure: 'seconds',
        better: 'lower',
        required: 5,
        aim: 2,
    })),
    'leader-changes': CONSENSUS_TYPES.map((consensus) => ({
        work: `changes of leader in ${minutes} min of full load, 300 ms, 50 Mbit/s, ${consensus}`,
        measurement: `changes-${consensus}`,
        figure: 'changes',
        better: 'lower',
        required: 0,
    })),
    mixed: MIXED.map((name) => ({
        work: `failed writes, 300 ms, ${name}`,
        measurement: name,
        figure: 'failed',
        better: 'lower',
        required: 0,
    })),
    cpu: [
        {
            ...COST,
            work: 'busiest serial thread, no delay: µs a transaction',
            figure: 'busiest thread, µs',
            required: 0.65,
            aim: 0.35,
        },
        {
            ...COST,
            work: "nodes' CPU for small writes, no delay: ms a transaction",
            figure: "nodes' CPU, ms",
            required: 1.05,
            aim: 0.7,
        },
    ],
});
