// SPDX-License-Identifier: Apache-2.0
// Generates and compiles a client in each language, with the generators' default options.

import fs from 'node:fs';
import path from 'node:path';
import { here, run } from '../../../lib/weft.mjs';

const DRIVERS = path.join(here, 'tests/console/generated');
const PYTHON = path.join(DRIVERS, '.venv/bin');
const SHORT_RUN = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

/** Some of these tools print their errors on the standard output. */
const tool = (cwd, program, args, env = process.env) =>
    run('sh', ['-c', '"$0" "$@" >&2', program, ...args], { cwd, env, limit: 1_200_000 });

const generate = (generator, document, folder) =>
    tool(folder, 'java', [
        ...[...SHORT_RUN, '-jar', process.env.OPENAPI_GENERATOR, 'generate'],
        ...['-g', generator, '-i', document, '-o', folder],
    ]);

/** Each makes a client of `document` in `folder`, and gives the command of its driver. */
export const LANGUAGES = {
    async python(document, folder) {
        const args = ['--path', document, '--output-path', 'client', '--meta', 'none'];
        await tool(folder, 'openapi-python-client', ['generate', '--fail-on-warning', ...args], {
            ...process.env,
            PATH: `${PYTHON}:${process.env.PATH}`,
        });
        fs.copyFileSync(path.join(DRIVERS, 'driver.py'), path.join(folder, 'driver.py'));
        return [path.join(PYTHON, 'python'), 'driver.py'];
    },

    async typescript(document, folder) {
        await generate('typescript-fetch', document, folder);
        await tool(folder, path.join(here, 'node_modules/.bin/tsc'), [
            ...['--strict', '--target', 'es2020', '--module', 'commonjs'],
            ...['--outDir', 'compiled', 'index.ts'],
        ]);
        return [process.execPath, path.join(DRIVERS, 'driver.mjs')];
    },

    async go(document, folder) {
        await generate('go', document, folder);
        fs.cpSync(path.join(DRIVERS, 'driver.go'), path.join(folder, 'driver/main.go'));
        await tool(folder, 'go', ['build', '-buildvcs=false', '-o', 'driver/main', './driver']);
        return [path.join(folder, 'driver/main')];
    },

    async java(document, folder) {
        await generate('java', document, folder);
        const copy = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies';
        await tool(folder, 'mvn', ['--quiet', '--batch-mode', copy, '-DincludeScope=compile']);
        const sources = fs
            .readdirSync(path.join(folder, 'src/main'), { recursive: true })
            .filter((name) => name.endsWith('.java'))
            .map((name) => path.join('src/main', name));
        const classPath = ['-cp', 'classes:target/dependency/*'];
        await tool(folder, 'javac', [
            ...SHORT_RUN.map((option) => `-J${option}`),
            ...[...classPath, '-encoding', 'UTF-8', '-parameters', '-d', 'classes'],
            ...[...sources, path.join(DRIVERS, 'Driver.java')],
        ]);
        return ['java', ...SHORT_RUN, '-Dfile.encoding=UTF-8', ...classPath, 'Driver'];
    },
};
