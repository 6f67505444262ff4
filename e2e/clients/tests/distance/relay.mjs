// SPDX-License-Identifier: Apache-2.0
// Forwards ports of the loopback interface as a long line would.
//
//     node relay.mjs '{"line": {"roundTripMs": 80}, "routes": [{"from": 7050, "to": 8050}]}'
//
// It loses nothing, and has no congestion window: only HTTP/2 limits the bytes under way.

import { once } from 'node:events';
import net from 'node:net';

/**
 * @typedef {object} Line
 * @property {number} roundTripMs
 * @property {number} [megabitsPerSecond] Shared by the connections of a route, in each direction.
 */

const LOOPBACK = '127.0.0.1';
/** The queue before a line of limited rate. A sender that fills it has to wait. */
const LINE_QUEUE_MS = 20;
/** Timers count whole milliseconds. Rounding to the nearest keeps the mean delay right. */
const TIMER_ROUNDING_MS = 0.5;

/** One direction of a route. */
class Lane {
    #idleAt = 0;
    #bytesPerMs;

    /** @param {Line} line */
    constructor({ roundTripMs, megabitsPerSecond = Infinity }) {
        this.delayMs = roundTripMs / 2;
        this.#bytesPerMs = (megabitsPerSecond * 1000) / 8;
    }

    /**
     * Queues bytes, and returns the time at which the last of them leaves.
     * @param {number} bytes
     */
    reserve(bytes) {
        this.#idleAt = Math.max(this.#idleAt, performance.now()) + bytes / this.#bytesPerMs;
        return this.#idleAt;
    }
}

/**
 * Passes on the bytes of `source`, and then its end. Nothing leaves before `openAt`.
 * @param {net.Socket} source
 * @param {net.Socket} target
 * @param {Lane} lane
 * @param {number} openAt
 */
function carry(source, target, lane, openAt) {
    /** @type {{ arrivesAt: number, bytes?: Buffer }[]} */
    const underWay = [];

    function deliver() {
        const now = performance.now();
        target.cork();
        while (underWay.length > 0 && underWay[0].arrivesAt <= now + TIMER_ROUNDING_MS) {
            const bytes = underWay.shift()?.bytes;
            if (bytes) {
                target.write(bytes);
            } else {
                target.end();
            }
        }
        target.uncork();
        if (underWay.length > 0) {
            setTimeout(deliver, Math.round(underWay[0].arrivesAt - now));
        }
    }

    /** @param {Buffer} [bytes] */
    function send(bytes) {
        const leavesAt = lane.reserve(bytes?.length ?? 0);
        underWay.push({ arrivesAt: Math.max(leavesAt, openAt) + lane.delayMs, bytes });
        // With more, a timer is set already.
        if (underWay.length === 1) {
            deliver();
        }
        const excessMs = leavesAt - performance.now() - LINE_QUEUE_MS;
        if (excessMs > 0) {
            source.pause();
            setTimeout(() => source.resume(), excessMs);
        }
    }

    source.on('data', send);
    source.on('close', () => send());
    // The socket closes next, which the other end then sees.
    source.on('error', () => {});
}

/**
 * @param {{ from: number, to: number }} route
 * @param {Line} line
 */
async function serve({ from, to }, line) {
    const inbound = new Lane(line);
    const outbound = new Lane(line);
    const server = net.createServer({ noDelay: true }, (caller) => {
        const node = net.connect({ host: LOOPBACK, port: to, noDelay: true });
        // TCP's handshake would take a round trip.
        const openAt = performance.now() + line.roundTripMs;
        carry(caller, node, inbound, openAt);
        carry(node, caller, outbound, openAt);
    });
    await once(server.listen(from, LOOPBACK), 'listening');
}

const { line, routes } = JSON.parse(process.argv[2]);
for (const route of routes) {
    await serve(route, line);
}
