// SPDX-License-Identifier: Apache-2.0
// Reports tests that cannot run on this machine, through `.ci/skip`.

import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));
const SCRIPT = path.join(CHECKOUT, '.ci/skip');

const suiteName = () => path.relative(CHECKOUT, process.argv[1]);

/**
 * Reports that tests lack a tool that can be installed. Throws with WEFT_REQUIRE_TOOLS=1.
 * @param {string} tool
 * @returns {string} the value for a test's option `skip`
 */
export function missingTool(tool) {
    execFileSync(SCRIPT, ['--tool', suiteName(), tool]);
    return `${tool} is not installed`;
}

/**
 * Reports that tests need something that cannot be installed.
 * @param {string} reason
 * @returns {string} the value for a test's option `skip`
 */
export function unavailable(reason) {
    execFileSync(SCRIPT, [suiteName(), reason]);
    return reason;
}

/**
 * Reports a long variant of a test, which runs only with WEFT_LONG=1.
 * @param {string} name
 * @returns {string | false} the value for a test's option `skip`
 */
export function longVariant(name) {
    return process.env.WEFT_LONG !== '1' && unavailable(`${name} runs only with WEFT_LONG=1`);
}
