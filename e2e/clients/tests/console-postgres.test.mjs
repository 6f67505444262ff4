// SPDX-License-Identifier: Apache-2.0
// The console on PostgreSQL as it is hosted: URLs and environments beside psql, TLS, PgBouncer, and
// encodings.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { until } from '../lib/network.mjs';
import { longVariant } from '../lib/skip.mjs';
import { bin, run } from '../lib/weft.mjs';
import {
    lacksPgbouncer,
    lacksPostgres,
    pgbouncer,
    postgres,
    program,
} from './console/databases.mjs';
import { asset, freePort, smallNetwork, Workplace } from './console/harness.mjs';

const PASSWORD = 'se:cr/et@';
const ACCESS = `local all all trust
host all weft 127.0.0.1/32 trust
hostssl all scram 127.0.0.1/32 scram-sha-256
hostssl all certified 127.0.0.1/32 cert
hostssl all encrypted 127.0.0.1/32 trust
hostnossl all plain 127.0.0.1/32 trust
`;

const workplace = new Workplace();
const file = (name, content) => workplace.file(name, content);
const openssl = (words) =>
    execFileSync('openssl', words.split(' '), { cwd: workplace.root, stdio: 'pipe' });
const read = (name) => fs.readFileSync(file(name), 'utf8');

/** Writes NAME.crt and NAME.key. Without extensions, OpenSSL before 3.2 writes version 1. */
function certify(name, commonName, { issuer, extensions, days = 2 } = {}) {
    const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
    openssl(`req -new ${key} -subj /CN=${commonName} -out request`);
    const signer = issuer ? `-CA ${issuer}.crt -CAkey ${issuer}.key` : `-signkey ${name}.key`;
    const more = extensions ? ` -extfile ${path.basename(file('extensions', extensions))}` : '';
    openssl(`x509 -req -in request -days ${days} ${signer} -out ${name}.crt${more}`);
}

function makeCertificates() {
    const ca = 'basicConstraints=critical,CA:TRUE';
    const named = 'subjectAltName=DNS:localhost';
    certify('root', 'root', { extensions: ca });
    certify('impostor', 'root', { extensions: ca });
    certify('middle', 'middle', { issuer: 'root', extensions: ca });
    certify('usual', 'db', { issuer: 'root', extensions: named });
    certify('nameless', 'project:instance', {
        issuer: 'root',
        extensions: 'keyUsage=digitalSignature',
    });
    certify('own', 'localhost', { extensions: `${ca}\n${named}` });
    certify('ownOld', 'localhost');
    certify('old', 'localhost', { issuer: 'middle' });
    certify('expired', 'localhost', { issuer: 'root', days: -1 });
    certify('forged', 'localhost', { issuer: 'usual' });
    certify('client', 'certified', { issuer: 'root' });
    fs.appendFileSync(file('old.crt'), read('middle.crt'));
    fs.appendFileSync(file('forged.crt'), read('usual.crt'));
    openssl('pkcs8 -topk8 -in client.key -passout pass:phrase -out locked.key');
    openssl('pkcs8 -topk8 -nocrypt -in client.key -outform DER -out client.der');
    file('issued', '');
    file('ca.cnf', '[ca]\ndefault_ca=own\n[own]\ndatabase=issued\ndefault_md=sha256\n');
    const asRoot = 'ca -config ca.cnf -cert root.crt -keyfile root.key';
    openssl(`${asRoot} -gencrl -crldays 2 -out empty.crl`);
    openssl(`${asRoot} -revoke usual.crt`);
    openssl(`${asRoot} -gencrl -crldays 2 -out revoking.crl`);
    openssl(
        'ca -config ca.cnf -cert impostor.crt -keyfile impostor.key -gencrl -crldays 2 -out other.crl',
    );

    file('home/.postgresql/root.crt', read('root.crt'));
    file('home/.postgresql/postgresql.crt', read('client.crt'));
    fs.copyFileSync(file('client.key'), file('home/.postgresql/postgresql.key'));
    fs.chmodSync(file('home/.pgpass', 'localhost:*:postgres:scram:se\\:cr/et@\n'), 0o600);
}

describe('the console on PostgreSQL', { skip: lacksPostgres() }, () => {
    let database;
    let deadPort;
    let served;

    before(async () => {
        [database] = await Promise.all([postgres(), workplace.up([...smallNetwork(), asset()])]);
        deadPort = await freePort();
        makeCertificates();
        file(
            'home/.pg_service.conf',
            `[ledger]\nhost=localhost\nport=${database.port}\nuser=scram\ndbname=postgres\n`,
        );
        await database.rows(
            ['scram', 'certified', 'encrypted', 'plain']
                .map((name) => `CREATE ROLE ${name} LOGIN SUPERUSER PASSWORD '${PASSWORD}'`)
                .join(';'),
        );
        database.write('pg_hba.conf', ACCESS);
        database.write('root.crt', read('root.crt'));
    });
    after(async () => {
        await workplace.close();
        await database?.close();
    });

    /** Gives the server a certificate, or with `none` no TLS. */
    async function serve(name) {
        if (served === name) {
            return;
        }
        served = name;
        const tls = name === 'none' ? '' : "ssl=on\nssl_ca_file='root.crt'\n";
        if (tls) {
            database.write('server.crt', read(`${name}.crt`));
            database.write('server.key', read(`${name}.key`));
        }
        database.write('postgresql.auto.conf', `${tls}fsync=off\nweft.served='${name}'\n`);
        await database.rows('SELECT pg_reload_conf()');
        const shown = () => database.rows('SHOW weft.served');
        await until('the server has reloaded', async () => (await shown())[0][0] === name);
    }

    const url = (query = '', user = 'weft', name = 'postgres') =>
        `postgres://${user}@localhost:${database.port}/${name}${query && `?${query}`}`;
    const options = (env) => ({
        cwd: workplace.root,
        env: { PATH: process.env.PATH, HOME: file('nowhere'), ...env },
    });

    /** Starts a console and ends it. Gives its log, and for each of its connections whether it had TLS. */
    async function tryConsole(location, { env, settings } = {}) {
        const all = JSON.stringify({ listen: '127.0.0.1:0', database: settings });
        const args = ['--dir', workplace.dir, '--settings', file('try.json', all)];
        const since = (await database.rows('SELECT now()'))[0][0];
        const child = spawn(
            path.join(bin, 'weft'),
            ['console', '-o', 'json', ...args, '--database', location],
            options(env),
        );
        let log = '';
        child.stderr.on('data', (data) => {
            log += data;
        });
        const exited = once(child, 'close');
        const [printed] = await Promise.race([once(child.stdout, 'data'), exited]);
        const isUp = Buffer.isBuffer(printed);
        const tls = await database.rows(
            `SELECT DISTINCT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid)
             WHERE application_name = 'weft console' AND state IS NOT NULL AND backend_start > '${since}'`,
        );
        child.kill('SIGKILL');
        await exited;
        assert.doesNotMatch(log, /se:cr|cr%2Fet|phrase|wrong-word/);
        return { log, outcome: isUp ? { t: 'tls', f: 'plain' }[tls.join()] : 'refused' };
    }

    function tryPsql(location, { env } = {}) {
        const sql = 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()';
        return run(program('psql'), ['-XAtwc', sql, location], options(env)).then(
            (text) => ({ t: 'tls', f: 'plain' })[text.trim()],
            () => 'refused',
        );
    }

    /** The console does as `expected`, and so does psql, unless `psql` says what it does. */
    async function check(location, expected, { psql = expected, says = /^/, ...how } = {}) {
        const { outcome, log } = await tryConsole(location, how);
        const what = `${served}: ${location} ${JSON.stringify(how)}: ${log}`;
        assert.equal(outcome, expected, what);
        assert.match(log, says, what);
        if (psql !== null) {
            assert.equal(await tryPsql(location, how), psql, `psql, ${what}`);
        }
    }

    const verified = (more = '') => `sslmode=verify-full&sslrootcert=root.crt${more}`;
    const home = () => ({ env: { HOME: file('home') } });

    test("the certificates of PostgreSQL's manual and of hosters are accepted", async () => {
        await serve('own');
        await check(url('sslmode=verify-full&sslrootcert=own.crt'), 'tls');
        await check(url('sslmode=require'), 'tls', { settings: { ca: 'own.crt' } });
        await serve('old');
        await check(url(verified()), 'tls');
        await serve('nameless');
        await check(url('sslmode=verify-ca&sslrootcert=root.crt'), 'tls');
    });

    test('no mode gives up verification unasked', async () => {
        await serve('nameless');
        const unknown = { psql: 'tls', says: /sslrootcert or database\.ca; sslmode=no-verify/ };
        await check(url(), 'refused', unknown);
        await check(url('sslmode=require'), 'refused', {
            ...unknown,
            env: { PGSSLMODE: 'disable' },
        });
        const misnamed = { psql: 'tls', says: /sslmode=verify-ca/ };
        await check(url('sslmode=require'), 'refused', {
            ...misnamed,
            settings: { ca: 'root.crt' },
        });
        await check(url('sslmode=require'), 'refused', { ...misnamed, ...home() });
        await check(url('sslmode=no-verify'), 'tls', { psql: 'refused' });
        await serve('forged');
        await check(url(verified()), 'refused', { says: /no CA that is trusted/ });
    });

    test('passwords, client certificates and services come from where psql finds them', async () => {
        await serve('usual');
        await check('postgres://?service=ledger&channel_binding=require', 'tls', home());
        await check(url('', 'certified'), 'tls', home());
        await check(url('', 'certified'), 'tls', {
            settings: { ca: 'root.crt', tls: { cert: 'client.crt', key: 'client.key' } },
            psql: 'refused',
        });
        await check(url(verified(), 'scram:wrong-word'), 'refused', {
            says: /authentication failed/,
        });
    });

    test('an encoding other than UTF8 is named at the start', async () => {
        const create = (name, encoding) =>
            database.rows(
                `CREATE DATABASE ${name} ENCODING '${encoding}' LOCALE 'C' LOCALE_PROVIDER libc TEMPLATE template0`,
            );
        const at = (name) => url('sslmode=disable', 'weft', name);
        await create('western', 'WIN1252');
        await check(at('western'), 'refused', { psql: 'plain', says: /WIN1252.*needs UTF8/ });

        await create('bytes', 'SQL_ASCII');
        const api = await workplace.start(['--database', at('bytes')]);
        await api.submit('Put', ['账本', '{"名":"值"}']);
        assert.match(JSON.stringify(await api.get('/transactions')), /账本/);
        assert.match(api.log, /encoding SQL_ASCII, not UTF8/);
        await api.stop();

        const tables = await run(program('pg_dump'), [at('bytes'), '--exclude-table-data=*']);
        const version = await run(program('pg_dump'), [at('bytes'), '-at', 'schema_version']);
        await run(program('psql'), ['-Xf', file('index.sql', tables + version), at('western')]);
        await check(at('western'), 'plain', { says: /WIN1252, not UTF8: the index will stop/ });
    });

    test('PgBouncer in transaction mode serves all', {
        skip: lacksPgbouncer(),
    }, async (context) => {
        await serve('none');
        const pooler = await pgbouncer(database);
        context.after(() => pooler.close());
        const api = await workplace.start(['--database', pooler.location]);
        context.after(() => api.stop());
        await api.submit('Put', ['pooled', '{"n":1}']);
        const routes = ['/transactions', '/blocks', '/identities', '/audit'];
        const answers = await Promise.all(
            Array.from({ length: 40 }, (_, place) => api.get(routes[place % routes.length])),
        );
        assert.match(JSON.stringify(answers[0]), /pooled/);

        // Other programs share the pool's connections, and must find them as they were.
        const left = `SELECT count(*), current_setting('statement_timeout'), current_setting('plan_cache_mode')
                      FROM pg_prepared_statements`;
        for (let turn = 0; turn < 4; turn++) {
            assert.equal(
                await run(program('psql'), ['-XAtc', left, pooler.location]),
                '0|0|auto\n',
            );
        }
    });

    test('only a direct connection prepares, and both plan for their values', {
        skip: lacksPgbouncer(),
    }, async (context) => {
        await serve('none');
        const pooler = await pgbouncer(database);
        context.after(() => pooler.close());
        await database.rows('CREATE DATABASE watched');
        const at = (location) => location.replace(/postgres$/, 'watched');
        const direct = await workplace.start(['--database', at(database.location)]);
        await direct.submit('Put', ['watched', '1']);
        await direct.stop();

        // The view has the tables' rows only for a session that is set up as a reader's must be.
        const view = (isPrepared) => `CREATE OR REPLACE VIEW blocks AS SELECT * FROM all_blocks
            WHERE current_setting('statement_timeout') = '10s' AND current_setting('jit') = 'off'
            AND current_setting('plan_cache_mode') = 'force_custom_plan'
            AND EXISTS (SELECT FROM pg_prepared_statements) = ${isPrepared}`;
        const change = (sql) => run(program('psql'), ['-Xc', sql, at(database.location)]);
        await change('ALTER TABLE blocks RENAME TO all_blocks');
        for (const way of [database, pooler]) {
            await change(view(way === database));
            const api = await workplace.start(['--database', at(way.location)]);
            assert.notEqual((await api.get('/blocks')).items.length, 0, way.name);
            await api.stop();
        }
    });

    describe('beside psql', { skip: longVariant('the comparison with psql') }, () => {
        const MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'];
        const ROOTS = {
            usual: 'root',
            nameless: 'root',
            old: 'root',
            own: 'own',
            ownOld: 'ownOld',
            expired: 'root',
            forged: 'root',
            none: 'root',
        };

        test('each sslmode with each certificate and CA', async () => {
            for (const [certificate, root] of Object.entries(ROOTS)) {
                await serve(certificate);
                for (const mode of MODES) {
                    for (const ca of [
                        `&sslrootcert=${root}.crt`,
                        '&sslrootcert=impostor.crt',
                        '',
                    ]) {
                        const location = url(`sslmode=${mode}${ca}`);
                        const psql = await tryPsql(location);
                        // psql believes anybody without a CA, and drops TLS when a check fails.
                        const isLax = ca === '' ? psql === 'tls' : psql === 'plain';
                        const isStricter =
                            isLax && ['prefer', 'require'].includes(mode) && certificate !== 'none';
                        await check(location, isStricter ? 'refused' : psql, {
                            psql: null,
                            says: isStricter ? /sslmode=/ : /^/,
                        });
                    }
                }
            }
        });

        test('hosts, sockets and parameters', async () => {
            await serve('usual');
            const { port, directory } = database;
            const several = `postgres://weft@localhost:${deadPort},localhost:${port}/postgres?${verified()}`;
            await check(several, 'tls');
            for (const kind of ['read-write', 'primary', 'prefer-standby']) {
                await check(`${several}&target_session_attrs=${kind}`, 'tls');
            }
            await check(`${several}&target_session_attrs=standby`, 'refused', {
                says: /refused.*target_session_attrs/,
            });
            await check(
                `postgres://weft@${encodeURIComponent(directory)}:${port}/postgres?sslmode=require`,
                'plain',
            );
            const env = {
                PGHOST: directory,
                PGPORT: `${port}`,
                PGUSER: 'weft',
                PGDATABASE: 'postgres',
            };
            await check('postgres://', 'plain', { env });
            const owner = execFileSync('id', ['-nu', `${fs.statSync(directory).uid}`]);
            await check(`postgres://?requirepeer=${owner.toString().trim()}`, 'plain', { env });
            await check('postgres://?requirepeer=root', 'refused', { env, says: /requirepeer/ });
            await check(url(verified('&host=db.invalid&hostaddr=127.0.0.1')), 'refused', {
                says: /does not name/,
            });
            await check(
                url(
                    verified(
                        '&hostaddr=127.0.0.1&gssencmode=disable&client_encoding=LATIN1&keepalives_count=3&sslsni=0&connect_timeout=0',
                    ),
                ),
                'tls',
            );
            await check(url(verified('&ssl_max_protocol_version=TLSv1.2')), 'tls');
            await check(url(verified('&sslmod=x')), 'refused', { says: /sslmod/ });
            await database.rows('CREATE SCHEMA apart');
            await check(url(verified('&options=-c%20search_path%3Dapart')), 'tls');
            assert.equal(
                (await database.rows('SELECT version FROM apart.schema_version')).length,
                1,
            );
        });

        test('logins', async () => {
            await serve('usual');
            await check(url(verified(), `scram:${encodeURIComponent(PASSWORD)}`), 'tls');
            await check(url(verified(), 'scram'), 'tls', { env: { PGPASSWORD: PASSWORD } });
            await check(url(verified('&passfile=home/.pgpass'), 'scram'), 'tls');
            await check(url(verified(), 'scram'), 'refused', { says: /PGPASSWORD/ });
            await check(url(verified('&channel_binding=require')), 'refused', {
                says: /channel binding/,
            });
            const client = (more) => url(verified(`&sslcert=client.crt${more}`), 'certified');
            await check(client('&sslkey=client.key'), 'tls');
            await check(client('&sslkey=client.der'), 'tls');
            await check(client('&sslkey=locked.key&sslpassword=phrase'), 'tls');
            await check(client('&sslkey=locked.key&sslpassword=wrong-word'), 'refused', {
                says: /password is wrong/,
            });
            await check(client('&sslkey=root.key'), 'refused', { says: /not the key of/ });
            await check(url(verified(), 'certified'), 'refused', { says: /database\.tls/ });
            await check(url('sslmode=allow', 'encrypted'), 'tls');
            await check(url('sslrootcert=root.crt', 'plain'), 'plain', {
                says: /only without TLS/,
            });
            await check(url('sslrootcert=root.crt&sslmode=require', 'plain'), 'refused');
        });

        test('roots, revocations, and a weaker mode in the environment', async () => {
            await serve('usual');
            await check(url(verified('&sslcrl=empty.crl')), 'tls');
            await check(url(verified('&sslcrl=revoking.crl')), 'refused', { says: /revoked/ });
            await check(url(verified('&sslcrl=other.crl')), 'refused', { says: /revocation list/ });
            file('lists/revoking.crl', read('revoking.crl'));
            openssl('rehash lists');
            await check(url(verified('&sslcrldir=lists')), 'refused', { says: /revoked/ });
            // psql knows `system` since version 16.
            await check(url('sslrootcert=system'), 'tls', {
                env: { SSL_CERT_FILE: 'root.crt' },
                psql: null,
            });
            await check(url('sslrootcert=system'), 'refused', { psql: null });
            await check(url(), 'tls', {
                env: { PGSSLMODE: 'disable' },
                settings: { ca: 'root.crt' },
                psql: 'plain',
            });
            await check(url(), 'plain', {
                env: { PGSSLMODE: 'disable' },
                says: /PGSSLMODE asks for less/,
            });
            await serve('nameless');
            await check(url(), 'tls', {
                env: { PGSSLMODE: 'verify-ca', PGSSLROOTCERT: 'root.crt' },
            });
            await serve('ownOld');
            await check(
                url(
                    'sslmode=verify-full&sslrootcert=ownOld.crt&ssl_max_protocol_version=TLSv1.2&channel_binding=require',
                    'scram',
                ),
                'tls',
                { env: { PGPASSWORD: PASSWORD } },
            );
        });
    });
});
