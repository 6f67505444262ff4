// SPDX-License-Identifier: Apache-2.0
// A shared machine changes its speed by more than two kinds of node differ. So a network of each
// kind stays up, and they take short turns, in which they meet the same speeds.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE } from '../../lib/fabric.mjs';
import { cpu } from '../../lib/measure.mjs';
import { until } from '../../lib/network.mjs';
import { warmUpWriters, write } from './loads.mjs';

/** @typedef {import('./loads.mjs').Network} Network */
/** @typedef {import('./loads.mjs').Durations} Durations */
/** @typedef {(networks: Network[], durations: Durations) => Promise<Record<string, number>[]>} Turns */

/** Of each network. More would be so short that filling the pipeline takes much of each. */
const RATE_TURNS = 2;
const IDLE_SAMPLE_MS = 250;
const IDLE_SHARE_OF_A_CORE = 0.25;

/**
 * The order of the turns, in which each player is the first as often as the last.
 * @template Player
 * @param {Player[]} players
 * @param {number} turns Of each.
 * @returns {Player[]}
 */
export function inTurns(players, turns) {
    assert.equal(turns % 2, 0, 'an odd number of turns favours one player');
    return Array.from({ length: turns / 2 }, () => [...players, ...players.toReversed()]).flat();
}

/**
 * Compactions go on after a turn, and would slow the other network.
 * @param {Network[]} networks
 */
function untilIdle(networks) {
    const nodes = networks.flatMap((network) => network.nodes);
    const areIdle = async () => {
        const before = cpu(nodes);
        await sleep(IDLE_SAMPLE_MS);
        return cpu(nodes) - before < IDLE_SHARE_OF_A_CORE * IDLE_SAMPLE_MS;
    };
    return until('the nodes are idle', areIdle, PATIENCE);
}

/** @type {(writers: import('./loads.mjs').Writers) => Turns} */
export const writeRates =
    (writers) =>
    async (networks, { seconds }) => {
        const players = [];
        for (const network of networks) {
            const flags = { ...writers, dir: network.clients };
            await untilIdle(networks);
            const transactions = await warmUpWriters(flags, seconds / RATE_TURNS);
            players.push({ network, flags: { ...flags, transactions }, seconds: 0, cpuMs: 0 });
        }
        for (const player of inTurns(players, RATE_TURNS)) {
            await untilIdle(networks);
            const cpuBefore = cpu(player.network.nodes);
            const report = await write(player.flags);
            player.seconds += report.transactions / report.throughput;
            player.cpuMs += cpu(player.network.nodes) - cpuBefore;
        }
        return players.map((player) => {
            const transactions = RATE_TURNS * player.flags.transactions;
            return {
                'tx/s': transactions / player.seconds,
                seconds: player.seconds,
                "nodes' CPU, ms": player.cpuMs / transactions,
            };
        });
    };
