// SPDX-License-Identifier: Apache-2.0
// Brings the network up, runs the suites with Node's own test runner, takes the network down.
//
//     node run.mjs [TEST FILE...]
//
// WEFT_BIN      folder of the programs; $CARGO_TARGET_DIR/debug by default
// WEFT_NETWORK  folder of a network that runs already: it is used and left running
// WEFT_LONG     1 adds the long variants of tests
// WEFT_TIMES    file to which the seconds and the name of each suite are appended
// JAVA_CONTRACT folder where the Makefile has built the contract in Java, if Java is there
// GO_CONTRACT   the same for the contract in Go
// JAVA_ENROLLMENT the same for the client of the CA server
// JAVA_GM       the same for the programs on BouncyCastle
// JAVA_GM_CLIENT the same for examples/gm-clients/Client.java

import { spawn } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { here, weft, logTails } from './lib/weft.mjs';

/** All suites of one run of the test runner must be done by then. */
const LIMIT_MS = 60 * 60_000;
/** One test, and one suite: `consensus` starts four networks. */
const TEST_LIMIT_MS = 15 * 60_000;

/** The suites that do not use the shared network. Idle nodes take CPU, so it does not run beside them. */
const SELF_CONTAINED = /^(coin|consensus|console-.*|gm-.*|hot-keys|replay|source-packages|tutorial)\.test\.mjs$/;

async function main() {
    const files = process.argv.length > 2 ? process.argv.slice(2) : everySuite();
    const selfContained = files.filter((file) => SELF_CONTAINED.test(path.basename(file)));
    const sharing = files.filter((file) => !selfContained.includes(file));
    const outcomes = [];
    if (selfContained.length > 0) {
        outcomes.push(await suites(selfContained));
    }
    if (sharing.length > 0 && !outcomes[0]?.wasStopped) {
        outcomes.push(await onSharedNetwork(sharing));
    }
    for (const { code, summary } of outcomes) {
        if (code !== 0) {
            // The last lines are the test runner's, whatever else was said.
            console.log(summary);
            process.exitCode = code;
        }
    }
}

async function onSharedNetwork(files) {
    const given = process.env.WEFT_NETWORK || undefined;
    const dir = given ?? fs.mkdtempSync(path.join(os.tmpdir(), 'weft-clients-'));
    let outcome = { code: 1, summary: '' };
    try {
        if (!given) {
            await bringUp(dir);
        }
        outcome = await suites(files, {
            WEFT_NETWORK: dir,
            // fabric-network logs errors that tests provoke.
            HFC_LOGGING: JSON.stringify({ error: path.join(dir, 'fabric-network.log') }),
        });
    } catch (error) {
        console.error(error.message);
    } finally {
        const failed = outcome.code !== 0;
        if (failed) {
            console.error(logTails(dir));
        }
        if (!given) {
            await takeDown(dir, failed);
        }
    }
    return outcome;
}

/** Starts the network, with the contracts in Java and Go where they were built. */
function bringUp(dir) {
    const files = ['network.yaml'];
    if (fs.existsSync(path.join(process.env.JAVA_CONTRACT ?? '', 'classes'))) {
        files.push('java.yaml');
    }
    if (fs.existsSync(path.join(process.env.GO_CONTRACT ?? '', 'counter'))) {
        files.push('go.yaml');
    }
    const manifest = files.flatMap((file) => ['-f', path.join(here, file)]);
    return weft(['up', ...manifest, '--dir', dir, '--detach'], { limit: 180_000, show: true });
}

/** Runs the test runner, whose output is passed on as it is. Gives its exit code and summary. */
function suites(files, variables = {}) {
    // One file at a time: the machine is small, and a failure reads better.
    const args = ['--import=./lib/times.mjs', '--test', '--test-concurrency=1', `--test-timeout=${TEST_LIMIT_MS}`, ...files];
    return new Promise((resolve, reject) => {
        const runner = spawn(process.execPath, args, {
            cwd: here,
            stdio: ['inherit', 'pipe', 'inherit'],
            env: { ...process.env, ...variables },
        });
        let output = '';
        runner.stdout.on('data', (data) => {
            process.stdout.write(data);
            output += data;
        });
        const stop = () => runner.kill();
        const limit = setTimeout(() => {
            console.error(`the suites were not done after ${LIMIT_MS / 60_000} minutes`);
            runner.kill('SIGKILL');
        }, LIMIT_MS);
        process.once('SIGINT', stop);
        process.once('SIGTERM', stop);
        runner.once('error', reject);
        runner.once('close', (code) => {
            clearTimeout(limit);
            process.off('SIGINT', stop).off('SIGTERM', stop);
            const summary = output.slice(Math.max(0, output.lastIndexOf('\n# tests ')));
            resolve({ code: code ?? 1, summary, wasStopped: runner.killed });
        });
    });
}

/** The test runner takes them by name: `whole-chain`, the last, checks what all others left. */
function everySuite() {
    const names = fs.readdirSync(path.join(here, 'tests'));
    return names.filter((name) => name.endsWith('.test.mjs')).map((name) => `tests/${name}`);
}

/** Silent when it works: the last lines are to be the test runner's. */
async function takeDown(dir, keep) {
    try {
        await weft(['down', '--dir', dir], { limit: 90_000 });
    } catch (error) {
        console.error(error.message);
    }
    if (keep) {
        console.error(`ledgers, keys and logs are in ${dir}`);
    } else {
        fs.rmSync(dir, { recursive: true, force: true });
    }
}

await main();
