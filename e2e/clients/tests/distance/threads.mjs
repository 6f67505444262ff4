// SPDX-License-Identifier: Apache-2.0
// The CPU time of a channel's serial threads, which nodes name `STAGE-CHANNEL`, and of whole
// processes.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { cpu } from '../../lib/measure.mjs';

/** @typedef {{ role: string, process: { pid: number } }} RunningNode */
/** @typedef {Map<string, { stage: string, microseconds: number }>} Threads By thread id. */

/** Linux cuts a thread's name to this length. */
const NAME_BYTES = 15;

/**
 * @param {string} name
 * @param {string} channel
 * @returns {string | undefined} The stage, if the thread is one of the channel's.
 */
function stageOf(name, channel) {
    const stage = name.slice(0, name.lastIndexOf('-'));
    return name === `${stage}-${channel}`.slice(0, NAME_BYTES) ? stage : undefined;
}

/**
 * @param {RunningNode[]} nodes
 * @param {string} channel
 * @returns {Threads}
 */
export function readSerialThreads(nodes, channel) {
    const threads = new Map();
    for (const { role, process } of nodes) {
        const tasks = `/proc/${process.pid}/task`;
        for (const id of fs.readdirSync(tasks)) {
            try {
                const stage = stageOf(
                    fs.readFileSync(`${tasks}/${id}/comm`, 'utf8').trim(),
                    channel,
                );
                const [nanoseconds] = fs
                    .readFileSync(`${tasks}/${id}/schedstat`, 'utf8')
                    .split(' ');
                if (stage) {
                    const microseconds = Number(nanoseconds) / 1000;
                    threads.set(id, { stage: `${role}'s ${stage}`, microseconds });
                }
            } catch (error) {
                // The threads of pools come and go.
                if (fs.existsSync(`${tasks}/${id}`)) throw error;
            }
        }
    }
    return threads;
}

/**
 * @param {{ nodes: RunningNode[], contracts: RunningNode['process'][] }} network
 * @returns {Threads}
 */
export function readProcesses({ nodes, contracts }) {
    const all = [...nodes, ...contracts.map((process) => ({ role: 'contract', process }))];
    return new Map(
        all.map((one) => [
            `${one.process.pid}`,
            { stage: `whole ${one.role}`, microseconds: 1000 * cpu([one]) },
        ]),
    );
}

/**
 * The microseconds of each stage between two readings, at the node where it was busiest.
 * @param {Threads} before
 * @param {Threads} after
 * @returns {Map<string, number>}
 */
export function busiestByStage(before, after) {
    assert.ok(after.size > 0, 'the nodes have no thread that is named after the channel');
    const stages = new Map();
    for (const [id, { stage, microseconds }] of after) {
        const spent = microseconds - (before.get(id)?.microseconds ?? 0);
        stages.set(stage, Math.max(stages.get(stage) ?? 0, spent));
    }
    // An idle thread exits, and the next work starts another.
    for (const { stage } of before.values()) {
        assert.ok(stages.has(stage), `the ${stage} exited, and took its CPU time along`);
    }
    return stages;
}
