// SPDX-License-Identifier: Apache-2.0
// The results of all rounds, and their tables in Markdown.

import { spread } from '../../lib/measure.mjs';

/**
 * @typedef {object} Row
 * @property {string} work
 * @property {string} measurement
 * @property {string} figure
 * @property {string} [against] With it, the targets are for Weft's ratio to this kind of node.
 * @property {'higher' | 'lower'} better
 * @property {number} required
 * @property {number} [aim]
 */

const STAGE_PREFIX = 'stage: ';
const { format } = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

export class Results {
    /** @type {Map<string, (Record<string, number> | Error)[]>} */
    #rounds = new Map();

    /**
     * @param {string} measurement
     * @param {string} kind
     * @param {Record<string, number> | Error} outcome
     */
    add(measurement, kind, outcome) {
        this.#rounds.set(`${measurement} ${kind}`, [...this.#of(measurement, kind), outcome]);
    }

    /** The measurements and kinds that have a failed round. */
    get failures() {
        const failed = [...this.#rounds].filter(([, rounds]) => rounds.some(isFailure));
        return failed.map(([name]) => name);
    }

    /**
     * The names of the figures.
     * @param {string} measurement
     * @param {string} kind
     */
    figures(measurement, kind) {
        const rounds = this.#of(measurement, kind);
        return rounds.flatMap((round) => (isFailure(round) ? [] : Object.keys(round)));
    }

    /**
     * The least, the median and the most. One failed round voids the others.
     * @param {string} measurement
     * @param {string} kind
     * @param {string} figure
     * @returns {number[] | 'failed' | undefined}
     */
    spread(measurement, kind, figure) {
        const values = [];
        for (const round of this.#of(measurement, kind)) {
            if (isFailure(round)) return 'failed';
            if (figure in round) values.push(round[figure]);
        }
        return values.length > 0 ? spread(values) : undefined;
    }

    /**
     * @param {string} measurement
     * @param {string} kind
     */
    #of(measurement, kind) {
        return this.#rounds.get(`${measurement} ${kind}`) ?? [];
    }
}

/**
 * @param {Record<string, number> | Error} round
 * @returns {round is Error}
 */
function isFailure(round) {
    return round instanceof Error;
}

/** @param {ReturnType<Results['spread']>} values */
function cell(values) {
    return Array.isArray(values) ? values.map(format).join(' / ') : (values ?? '');
}

/**
 * @param {string[]} headings
 * @param {string[][]} rows
 */
function markdown(headings, rows) {
    const lines = [headings, headings.map(() => '---'), ...rows];
    return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/**
 * The number that a row's targets are for; none after a failure.
 * @param {Row} row
 * @param {Results} results
 */
function resultOf({ measurement, figure, against }, results) {
    const median = (/** @type {string} */ kind) => {
        const values = results.spread(measurement, kind, figure);
        return Array.isArray(values) ? values[1] : Number.NaN;
    };
    const result = median('Weft') / (against ? median(against) : 1);
    return Number.isFinite(result) ? result : undefined;
}

/**
 * @param {Row} row
 * @param {number} result
 */
function verdict({ better, required, aim }, result) {
    const meets = (/** @type {number} */ target) =>
        better === 'higher' ? result >= target : result <= target;
    if (aim !== undefined && meets(aim)) return 'aim';
    return meets(required) ? 'required' : 'neither';
}

/**
 * @param {Row[]} rows
 * @param {Results} results
 */
export function targetTable(rows, results) {
    const headings = ['Work', 'Fabric', 'Before', 'Weft', 'Result', 'Required', 'Aim', 'Meets'];
    const cells = (/** @type {Row} */ row) => {
        const measured = ['Fabric', 'before', 'Weft'].map((kind) =>
            cell(results.spread(row.measurement, kind, row.figure)),
        );
        const result = resultOf(row, results);
        const numbers = [result, row.required, row.aim].map((number) =>
            number === undefined ? '' : `${format(number)}${row.against ? ' ×' : ''}`,
        );
        const met = result === undefined ? 'failed' : verdict(row, result);
        return [row.work, ...measured, ...numbers, met];
    };
    return markdown(headings, rows.map(cells));
}

/** @param {Results} results */
export function threadTable(results) {
    const kinds = ['before', 'Weft'];
    const figures = new Set(kinds.flatMap((kind) => results.figures('cost', kind)));
    const rows = [...figures]
        .filter((figure) => figure.startsWith(STAGE_PREFIX))
        .toSorted()
        .map((figure) => [
            figure.slice(STAGE_PREFIX.length),
            ...kinds.map((kind) => cell(results.spread('cost', kind, figure))),
        ]);
    return markdown(['Serial thread or process', 'Before, µs', 'Weft, µs'], rows);
}

/**
 * The table from which `e2e/bench/plots` draws the rate against the distance.
 * @param {number[]} roundTripsMs
 * @param {Results} results
 */
export function plotTable(roundTripsMs, results) {
    const rates = (/** @type {string} */ measurement) =>
        ['Fabric', 'Weft'].map((kind) => cell(results.spread(measurement, kind, 'tx/s')));
    return markdown(
        ['Round trip, ms', 'Small: Fabric', 'Small: Weft', '50 kB: Fabric', '50 kB: Weft'],
        roundTripsMs.map((ms) => [`${ms}`, ...rates(`small-${ms}`), ...rates(`large-${ms}`)]),
    );
}
