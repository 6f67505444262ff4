// SPDX-License-Identifier: Apache-2.0
// A network of its own for programs that others wrote, and a line for each of them.
// Without the programs, the import of this module ends the process with 1.
//
// FABRIC_SAMPLES  folder of fabric-samples in which the samples are built already. Nothing is written there.

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { unavailable } from './skip.mjs';
import { logTails, weft } from './weft.mjs';

if (!process.env.FABRIC_SAMPLES) {
    console.error('nothing was tested: set FABRIC_SAMPLES to a folder of fabric-samples in which they are built');
    process.exit(1);
}

/** Folder of the samples. */
export const samples = path.resolve(process.env.FABRIC_SAMPLES);
/** The program of a sample in Go. */
export const program = (folder) => path.join(samples, folder, 'program');
/** Folder of all files of this run. */
export const work = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-samples-'));
/** Folder of the network. */
export const dir = path.join(work, 'network');

/** Whether all these files exist; says so if not. */
function isThere(name, files) {
    const missing = files.find((file) => !fs.existsSync(file));
    if (missing) {
        unavailable(`${name}: there is no ${missing}`);
    }
    return !missing;
}

/**
 * Starts a network and tests the names on the command line in it, or else `all`. One of `all` is skipped without the
 * files that it `needs`. `prepare` returns the manifest, `begin` runs once the network is up, `test` throws what is
 * wrong with a name, and `end` comes last.
 */
export async function testAll(all, { needs, prepare, begin, test, end }) {
    const wanted = process.argv.length > 2 ? process.argv.slice(2) : all;
    let failed = 0;
    try {
        const names = wanted.filter((name) => isThere(name, needs(name)));
        if (wanted !== all && names.length < wanted.length) {
            throw new Error('a sample that was asked for by name is not built');
        }
        if (names.length === 0) {
            throw new Error(`none of the samples is built in ${samples}`);
        }
        const manifest = path.join(work, 'network.yaml');
        fs.writeFileSync(manifest, prepare(names));
        await weft(['up', '-f', manifest, '--dir', dir, '--detach'], { limit: 180_000, show: true });
        await begin(names);
        for (const name of names) {
            try {
                await test(name);
                console.log(`${name}: passed`);
            } catch (error) {
                failed += 1;
                console.log(`${name}: failed\n${error.message}`, error.cause ?? '');
            }
        }
        if (failed > 0) {
            console.error(logTails(dir));
        }
        console.log(`${names.length - failed} passed, ${failed} failed, ${wanted.length - names.length} skipped`);
    } finally {
        end?.();
        if (fs.existsSync(dir)) {
            await weft(['down', '--dir', dir], { limit: 90_000 });
        }
        fs.rmSync(work, { recursive: true, force: true });
    }
    process.exitCode = failed > 0 ? 1 : 0;
}
