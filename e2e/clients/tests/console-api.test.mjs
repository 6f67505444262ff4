// SPDX-License-Identifier: Apache-2.0
// The console's HTTP API and SQL index, on SQLite and on PostgreSQL.

import { after, test } from 'node:test';
import { Network } from '../lib/network.mjs';
import { longVariant } from '../lib/skip.mjs';
import { testApi } from './console/api.mjs';
import { lacksPostgres, postgres, sqlite } from './console/databases.mjs';
import { asset, nodeContract, smallNetwork, Workplace } from './console/harness.mjs';

const workplace = new Workplace();
after(() => workplace.close());
await workplace.up([...smallNetwork(), asset(), nodeContract()]);
const network = new Network(workplace.dir);
const contracts = { asset: network.contract('asset'), nodejs: network.contract('nodejs') };

function on(context, database, skipFuzzing) {
    context.after(() => database.close());
    const start = (settings) => workplace.start(['--database', database.location], settings);
    return testApi(context, { start, database, contracts, skipFuzzing });
}

const skipPostgres = lacksPostgres();

test('on SQLite', (context) => {
    // Both databases get the same requests, and PostgreSQL refuses more values.
    const skipFuzzing = !skipPostgres && longVariant('schemathesis on SQLite');
    return on(context, sqlite(workplace.file('index.db')), skipFuzzing);
});

test('on PostgreSQL', { skip: skipPostgres }, async (context) => on(context, await postgres()));
