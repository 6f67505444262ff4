// SPDX-License-Identifier: Apache-2.0
// A CouchDB for Fabric's peer. Without one, the import of this module exits with 1.
//
// COUCHDB_HOME  a CouchDB release, with bin/couchdb and etc/default.ini; by default the one that
//               `make test` installs at the root of the repository

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { PATIENCE, start, work } from '../../lib/fabric.mjs';
import { until } from '../../lib/network.mjs';
import { freePorts } from '../../lib/nodes.mjs';

const INSTALLED = path.join(os.homedir(), '.cache/weft/tools/couchdb/lib/couchdb');
const RELEASE = path.resolve(process.env.COUCHDB_HOME ?? INSTALLED);
const DEFAULTS = path.join(RELEASE, 'etc/default.ini');
const USER = 'admin';
const PASSWORD = 'fabric';

if (!fs.existsSync(DEFAULTS)) {
    console.error('nothing was tested: set COUCHDB_HOME to a release of CouchDB');
    fs.rmSync(work, { recursive: true });
    process.exit(1);
}

/** Starts CouchDB. Returns its process and directory, and the variables for a Fabric peer. */
export async function startCouchDb() {
    const [port, epmdPort] = await freePorts(2);
    const data = path.join(work, 'couchdb');
    const settings = path.join(data, 'local.ini');
    fs.mkdirSync(data);
    const lines = [
        ['[couchdb]', `database_dir = ${data}`, `view_index_dir = ${data}`, 'single_node = true'],
        // One shard, so that no query has to merge several.
        ['[cluster]', 'n = 1', 'q = 1'],
        ['[chttpd]', 'bind_address = 127.0.0.1', `port = ${port}`],
        ['[admins]', `${USER} = ${PASSWORD}`],
        ['[fabric]', 'all_docs_timeout = 600000'],
        ['[log]', 'level = error'],
        ['[smoosh]', `state_dir = ${data}`],
    ];
    fs.writeFileSync(settings, `${lines.flat().join('\n')}\n`);

    const environment = { HOME: data, ERL_EPMD_PORT: `${epmdPort}` };
    const erts = fs.readdirSync(RELEASE).find((name) => name.startsWith('erts-'));
    start('epmd', path.join(RELEASE, erts, 'bin/epmd'), ['-address', '127.0.0.1'], environment);
    const server = start('couchdb', path.join(RELEASE, 'bin/couchdb'), [], {
        ...environment,
        COUCHDB_INI_FILES: `${DEFAULTS} ${settings}`,
        // Erlang's busy waiting would take processor time from the peer.
        ERL_FLAGS: '-start_epmd false +sbwt none +sbwtdcpu none +sbwtdio none',
    });
    const headers = { authorization: `Basic ${btoa(`${USER}:${PASSWORD}`)}` };
    const answers = async () => (await fetch(`http://127.0.0.1:${port}/_users`, { headers })).ok;
    await until('CouchDB runs', answers, PATIENCE);
    return {
        process: server,
        data,
        peerEnvironment: {
            CORE_LEDGER_STATE_STATEDATABASE: 'CouchDB',
            CORE_LEDGER_STATE_COUCHDBCONFIG_COUCHDBADDRESS: `127.0.0.1:${port}`,
            CORE_LEDGER_STATE_COUCHDBCONFIG_USERNAME: USER,
            CORE_LEDGER_STATE_COUCHDBCONFIG_PASSWORD: PASSWORD,
        },
    };
}
