// SPDX-License-Identifier: Apache-2.0
// REST servers that others wrote: the two of fabric-samples, and fablo-rest. They listen on every interface.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { until } from './network.mjs';
import { dir, program, samples, work } from './suite.mjs';
import { connectionProfile } from './weft.mjs';

const PORT = 3000;
const SERVER = `http://127.0.0.1:${PORT}`;
const GO = program('asset-transfer-basic/rest-api-go');
const TYPESCRIPT = path.join(samples, 'asset-transfer-basic/rest-api-typescript/dist/index.js');
/** The file that a variable leads to; without the variable its name, for the line that says what is missing. */
const named = (variable, file = '') => (process.env[variable] ? path.resolve(process.env[variable], file) : `$${variable}`);
const REDIS = named('REDIS_SERVER');
const FABLO = named('FABLO_REST', 'dist/index.js');

/** Runs `body` while these commands serve. */
async function serving(commands, { cwd = work, env }, body) {
    const log = fs.openSync(path.join(dir, 'rest.log'), 'a');
    const options = { cwd, env: { ...process.env, PORT, ...env }, stdio: ['ignore', log, log] };
    const children = commands.map(([command, ...args]) => spawn(command, args, options));
    fs.closeSync(log);
    try {
        await until('the server answers', () => fetch(SERVER), 120_000);
        await body();
    } finally {
        await Promise.all(children.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    }
}

/** A request that must succeed: POST with a body, else GET. */
async function call(target, headers, body) {
    const request = { method: body ? 'POST' : 'GET', body: JSON.stringify(body) };
    const response = await fetch(SERVER + target, { ...request, headers: { 'content-type': 'application/json', ...headers } });
    const text = await response.text();
    assert.ok(response.ok, `${target}: ${response.status} ${text}`);
    return JSON.parse(text);
}

export const restGo = {
    needs: [GO],
    test: (cwd) =>
        serving([[GO]], { cwd }, async () => {
            const ask = async (verb, ...words) =>
                (await fetch(`${SERVER}/${verb}?channelid=mychannel&chaincodeid=basic&function=${words.join('&args=')}`)).text();
            assert.match(await ask('invoke', 'CreateAsset', 'spindle', 'red', 1, 'Ada', 2), /^Transaction ID/);
            await until('it is committed', async () => (await ask('query', 'ReadAsset', 'spindle')).includes('"Ada"'));
        }),
};

export const restTypescript = {
    needs: [TYPESCRIPT, REDIS],
    async test() {
        const env = { REDIS_HOST: '127.0.0.1' };
        for (const org of ['ORG1', 'ORG2']) {
            const { identity, ...profile } = await connectionProfile(dir, org.toLowerCase(), '--user', 'user1');
            env[`HLF_CONNECTION_PROFILE_${org}`] = JSON.stringify(profile);
            env[`HLF_CERTIFICATE_${org}`] = identity.credentials.certificate;
            env[`HLF_PRIVATE_KEY_${org}`] = identity.credentials.privateKey;
            env[`${org}_APIKEY`] = org;
        }
        await serving([[REDIS, '--bind', '127.0.0.1'], [process.execPath, TYPESCRIPT]], { env }, async () => {
            const [one, two] = [{ 'x-api-key': 'ORG1' }, { 'x-api-key': 'ORG2' }];
            await call('/live');
            const { jobId } = await call('/api/assets', one, { ID: 'reed', Color: 'red', Size: 1, Owner: 'Ada', AppraisedValue: 2 });
            assert.equal((await until('it is committed', () => call('/api/assets/reed', two), 60_000)).Owner, 'Ada');
            const { transactionIds } = await call(`/api/jobs/${jobId}`, one);
            assert.equal((await call(`/api/transactions/${transactionIds[0]}`, two)).validationCode, 'VALID');
        });
    },
};

export const fablo = {
    needs: [FABLO],
    test() {
        const [ca] = JSON.parse(fs.readFileSync(path.join(dir, 'connection.json'))).cas;
        const env = {
            FABRIC_CA_URL: ca.url,
            FABRIC_CA_NAME: ca.caName,
            DISCOVERY_URLS: 'grpcs://localhost:7051',
            DISCOVERY_TLS_CA_CERT_FILES: ca.tlsCaCert,
        };
        return serving([[process.execPath, FABLO]], { env }, async () => {
            const bearer = ({ token }) => ({ authorization: `Bearer ${token}` });
            const admin = bearer(await call('/user/enroll', {}, { id: 'admin', secret: 'adminpw' }));
            const ada = { id: 'ada', secret: 'shuttle' };
            await call('/user/register', admin, ada);
            assert.ok((await call('/user/identities', admin)).response.identities.some(({ id }) => id === 'ada'));
            const user = bearer(await call('/user/reenroll', bearer(await call('/user/enroll', {}, ada)), {}));
            const { response: found } = await call('/discover/mychannel', user, {});
            assert.deepEqual(Object.keys(found.peers_by_org).sort(), ['Org1MSP', 'Org2MSP']);
            await call('/invoke/mychannel/basic', user, { method: 'CreateAsset', args: ['heddle', 'red', '1', 'Ada', '2'] });
            const { response } = await call('/query/mychannel/basic', user, { method: 'ReadAsset', args: ['heddle'] });
            assert.equal(response.Owner, 'Ada');
        });
    },
};
