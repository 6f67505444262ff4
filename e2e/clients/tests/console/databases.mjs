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
    'import json, sqlite3, sys; print(json.dumps(sqlite3.connect(sys.argv[1], isolation_level=None).execute(sys.argv[2]).fetchall()))';

let interpreter;

/** Runs a script on the standard library. A version manager's `python3` is slow, so it is asked only once. */
export async function python(script, ...args) {
    interpreter ??= run('python3', ['-c', 'import sys; print(sys.executable, end="")']);
    return run(await interpreter, ['-S', '-c', script, ...args]);
}

/** An SQLite file, read by the `sqlite3` module of Python. */
export function sqlite(file) {
    const rows = async (sql) => JSON.parse(await python(READ_SQLITE, file, sql));
    return {
        name: 'SQLite',
        location: file,
        rows: async (sql) => (await rows(sql)).map((row) => row.map((cell) => `${cell ?? ''}`)),
        hasInFiles: (text) =>
            [file, `${file}-wal`].some(
                (one) => fs.existsSync(one) && fs.readFileSync(one).includes(text),
            ),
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

export const program = (name) => path.join(postgresPrograms(), name);

/** The options of a server's process, with a new directory of its own. */
function serverOptions() {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-postgres-'));
    const options = { cwd: directory };
    // It refuses to run as root.
    if (process.getuid() === 0) {
        [options.uid, options.gid] = ['-u', '-g'].map((flag) =>
            Number(execFileSync('id', [flag, 'nobody'])),
        );
        fs.chownSync(directory, options.uid, options.gid);
    }
    return options;
}

/**
 * A new PostgreSQL server on loopback. Its locale does not sort by bytes, as most users' does not.
 * Its `directory` has its socket, and its files in `data`.
 */
export async function postgres() {
    const options = serverOptions();
    const directory = options.cwd;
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
        port,
        directory,
        rows,
        /** Whether the files of the tables with values have a text, in a row or beside the rows. */
        async hasInFiles(text) {
            await rows('CHECKPOINT');
            const files = await rows(
                "SELECT pg_relation_filepath('writes'), pg_relation_filepath('state')",
            );
            const content = (file) => fs.readFileSync(path.join(directory, 'data', file));
            return files.flat().some((file) => content(file).includes(text));
        },
        /** Writes a file in `data` that only the server can read. */
        write(name, content) {
            const file = path.join(directory, 'data', name);
            fs.writeFileSync(file, content, { mode: 0o600 });
            fs.chownSync(file, options.uid ?? -1, options.gid ?? -1);
        },
        async start() {
            const args = ['-D', 'data', '-p', `${port}`, '-h', '127.0.0.1', '-k', directory];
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

const pgbouncerProgram = () =>
    [...process.env.PATH.split(':'), '/usr/sbin']
        .map((directory) => path.join(directory, 'pgbouncer'))
        .find((file) => fs.existsSync(file));

/** As `lacksPostgres`. */
export const lacksPgbouncer = () =>
    lacksPostgres() || (!pgbouncerProgram() && missingTool('PgBouncer'));

/** PgBouncer in transaction mode before a database. Its two connections take turns. */
export async function pgbouncer(database) {
    const options = serverOptions();
    const port = await freePort();
    const knowsStatements = fs.readFileSync(pgbouncerProgram()).includes('max_prepared_statements');
    const settings = [
        '[databases]',
        `* = host=127.0.0.1 port=${database.port}`,
        '[pgbouncer]',
        'listen_addr = 127.0.0.1',
        `listen_port = ${port}`,
        'unix_socket_dir =',
        'auth_type = trust',
        'auth_file = users',
        'pool_mode = transaction',
        'default_pool_size = 2',
        'server_round_robin = 1',
        ...(knowsStatements ? ['max_prepared_statements = 0'] : []),
    ];
    fs.writeFileSync(path.join(options.cwd, 'pool.ini'), `${settings.join('\n')}\n`);
    fs.writeFileSync(path.join(options.cwd, 'users'), '"weft" ""\n');
    const server = spawn(pgbouncerProgram(), ['pool.ini'], { ...options, stdio: 'ignore' });
    const pooler = {
        name: 'PgBouncer',
        location: `postgres://weft@127.0.0.1:${port}/postgres`,
        rows: database.rows,
        hasInFiles: database.hasInFiles,
        async close() {
            if (server.kill('SIGQUIT')) {
                await once(server, 'exit');
            }
            fs.rmSync(options.cwd, { recursive: true, force: true });
        },
    };
    const ask = () => run(program('psql'), ['-Xc', 'SELECT 1', pooler.location]);
    await until('PgBouncer answers', ask).catch(async (error) => {
        await pooler.close();
        throw error;
    });
    return pooler;
}
