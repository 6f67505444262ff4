// SPDX-License-Identifier: Apache-2.0
// The two databases of a console, each with a way to run SQL as a user would.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { until } from '../../lib/network.mjs';
import { missingTool } from '../../lib/skip.mjs';
import { run } from '../../lib/weft.mjs';
import { freePort } from './harness.mjs';

const READ_SQLITE =
    'import json, sqlite3, sys; print(json.dumps(sqlite3.connect(sys.argv[1]).execute(sys.argv[2]).fetchall()))';

/** An SQLite file, read by the `sqlite3` module of Python. */
export function sqlite(file) {
    const rows = async (sql) => JSON.parse(await run('python3', ['-c', READ_SQLITE, file, sql]));
    return {
        name: 'SQLite',
        location: file,
        rows: async (sql) => (await rows(sql)).map((row) => row.map((cell) => `${cell ?? ''}`)),
        close() {},
    };
}

/** The directory of PostgreSQL's programs, if it is installed. Debian keeps it out of PATH. */
function postgresPrograms() {
    const debian = '/usr/lib/postgresql';
    const versions = fs.existsSync(debian)
        ? fs.readdirSync(debian).map((version) => path.join(debian, version, 'bin'))
        : [];
    const hasAll = (directory) =>
        ['initdb', 'postgres', 'psql'].every((name) => fs.existsSync(path.join(directory, name)));
    return [...process.env.PATH.split(':'), ...versions].find(hasAll);
}

/** Whether PostgreSQL is missing, as the value for a test's option `skip`. Reports the skip. */
export const lacksPostgres = () => !postgresPrograms() && missingTool('PostgreSQL');

/** A new PostgreSQL server on loopback. Its locale does not sort by bytes, as most users' does not. */
export async function postgres() {
    const program = (name) => path.join(postgresPrograms(), name);
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-postgres-'));
    const options = { cwd: directory };
    // It refuses to run as root.
    if (process.getuid() === 0) {
        [options.uid, options.gid] = ['-u', '-g'].map((flag) =>
            Number(execFileSync('id', [flag, 'nobody'])),
        );
        fs.chownSync(directory, options.uid, options.gid);
    }
    const locale = ['--locale=C.UTF-8', '--locale-provider=icu', '--icu-locale=en'];
    await run(
        program('initdb'),
        ['-D', 'data', '-U', 'weft', '-A', 'trust', '--no-sync', ...locale],
        options,
    );
    const port = await freePort();
    const location = `postgres://weft@127.0.0.1:${port}/postgres`;
    const rows = async (sql) => {
        const text = await run(program('psql'), [
            '-XAt',
            '-F',
            '\x1f',
            '-R',
            '\x1e',
            '-c',
            sql,
            location,
        ]);
        return text === ''
            ? []
            : text
                  .slice(0, -1)
                  .split('\x1e')
                  .map((row) => row.split('\x1f'));
    };
    let server;
    const database = {
        name: 'PostgreSQL',
        location,
        rows,
        async start() {
            const args = ['-D', 'data', '-p', `${port}`, '-h', '127.0.0.1', '-k', ''];
            server = spawn(program('postgres'), args, { ...options, stdio: 'ignore' });
            await until('PostgreSQL answers', () => rows('SELECT 1')).catch(async (error) => {
                await database.close();
                throw error;
            });
        },
        async stop() {
            if (server.kill('SIGINT')) {
                await once(server, 'exit');
            }
        },
        async close() {
            await database.stop();
            fs.rmSync(directory, { recursive: true, force: true });
        },
    };
    await database.start();
    return database;
}
