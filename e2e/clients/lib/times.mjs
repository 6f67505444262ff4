// SPDX-License-Identifier: Apache-2.0
// run.mjs loads this into the process of each suite. It appends the suite's seconds and name to the
// file of WEFT_TIMES.

import fs from 'node:fs';
import path from 'node:path';

const timesFile = process.env.WEFT_TIMES;
// The test runner sets NODE_TEST_CONTEXT for the suites, and not for itself.
if (timesFile && process.env.NODE_TEST_CONTEXT) {
    const name = `e2e/clients ${path.basename(process.argv[1])}`;
    process.once('exit', () => {
        fs.appendFileSync(timesFile, `${Math.round(process.uptime())}\t${name}\n`);
    });
}
