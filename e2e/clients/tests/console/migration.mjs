// SPDX-License-Identifier: Apache-2.0
// The index that release d2ff55d7 wrote, in a database of either kind.

import fs from 'node:fs';
import path from 'node:path';
import { here, run } from '../../lib/weft.mjs';
import { sqlite } from './databases.mjs';

const ARCHIVE = path.join(here, '../fixtures/d2ff55d7/applications.tar.xz');
const FIRST_SCHEMA = path.join(here, '../../cli/crates/index/src/schema.sql');
const TABLES = "SELECT name FROM sqlite_master WHERE type = 'table' AND name <> 'schema_version'";

/** Unpacks the release's SQLite file into a directory, and gives it with the columns of each table. */
export async function released(directory) {
    fs.mkdirSync(directory, { recursive: true });
    await run('tar', ['-xJf', ARCHIVE, '-C', directory, './console.db', './console.jsonl']);
    const database = sqlite(path.join(directory, 'console.db'));
    const columns = {};
    for (const [table, column, type] of await database.rows(
        `SELECT t.name, c.name, c.type FROM (${TABLES}) t, pragma_table_info(t.name) c`,
    )) {
        columns[table] = [...(columns[table] ?? []), { column, isBytes: type === 'BLOB' }];
    }
    const lines = fs.readFileSync(path.join(directory, 'console.jsonl'), 'utf8').trim().split('\n');
    return { database, columns, answers: lines.map((line) => JSON.parse(line)) };
}

/** Gives a PostgreSQL database the release's tables, with the rows of its SQLite file. */
export async function copyToPostgres({ database, columns }, target) {
    const schema = fs.readFileSync(FIRST_SCHEMA, 'utf8').replaceAll(' TEXT', ' TEXT COLLATE "C"');
    await target.rows(`${schema}
        CREATE TABLE schema_version (version BIGINT NOT NULL, written_by TEXT NOT NULL);
        INSERT INTO schema_version VALUES (1, '0.1.0')`);
    const literal = ({ column, isBytes }) =>
        isBytes
            ? `iif(${column} IS NULL, 'NULL', quote('\\x' || hex(${column})))`
            : `quote(CAST(${column} AS TEXT))`;
    const insert = ([table, fields]) =>
        `SELECT 'INSERT INTO ${table} VALUES (' || ${fields.map(literal).join(" || ',' || ")} || ');' FROM ${table}`;
    const statements = await database.rows(Object.entries(columns).map(insert).join(' UNION ALL '));
    const script = `${database.location}.sql`;
    fs.writeFileSync(script, statements.join('\n'));
    await target.rows(`\\i ${script}`);
    await target.rows("SELECT setval('console_audit_number_seq', max(number)) FROM console_audit");
}

/** The release's columns of all rows. */
export async function contents(database, columns) {
    const text = ({ column }) =>
        `coalesce(${database.name === 'SQLite' ? `quote(${column})` : `CAST(${column} AS TEXT)`}, 'NULL')`;
    const select = ([table, fields]) =>
        `SELECT '${table} ' || ${fields.map(text).join(" || ' | ' || ")} FROM ${table}`;
    return (await database.rows(Object.entries(columns).map(select).join(' UNION ALL ')))
        .flat()
        .sort();
}
