// SPDX-License-Identifier: Apache-2.0
// Snapshots between a peer of Fabric on CouchDB and peers of Weft.
//
//     make fabric-snapshots FABRIC_HOME=DIRECTORY

import assert from 'node:assert/strict';
import { dir, scenario, up } from '../../lib/fabric.mjs';
import { commit, Network, until } from '../../lib/network.mjs';
import { startCouchDb } from '../couchdb/server.mjs';
import {
    ADDITIONAL,
    CHANNEL,
    completed,
    contract,
    GENESIS,
    height,
    manifest,
    reaches,
    read,
    SIGNABLE,
    snapshotCommand,
    startPeer,
} from './network.mjs';

const DOCUMENT = { size: 5, color: 'blue' };

async function get(peer, key) {
    const call = JSON.stringify({ Args: ['get', key] });
    const value = () =>
        peer.command(['chaincode', 'query', '-C', CHANNEL, '-n', 'keys', '-c', call]);
    return (await until(`the value of ${key}`, value, 90_000)).trim();
}

scenario('snapshots of Weft and of Fabric on CouchDB', async (check) => {
    await up([...manifest(), contract('keys', 'node')]);
    const network = new Network(dir);
    const first = network.org('Org1MSP').peer;
    const keys = network.contract('keys');
    await commit(keys, 'put', 'document', JSON.stringify(DOCUMENT));
    await commit(keys, 'put', 'text', 'no JSON');
    await commit(keys, 'index', 'red', 'ä');

    async function snapshotOf(peer) {
        const block = await height(first);
        await snapshotCommand(peer, 'submitrequest', block);
        await commit(keys, 'put', 'last', `${block}`);
        return completed(peer, block);
    }

    async function joinBy(peer, directory) {
        await peer.command(['channel', 'joinbysnapshot', '--snapshotpath', directory]);
        await commit(keys, 'put', 'later', peer.name);
        await reaches(peer, await height(first));
        await peer.installFrom(first);
        assert.deepEqual(JSON.parse(await get(peer, 'document')), DOCUMENT);
        assert.equal(await get(peer, 'text'), 'no JSON');
    }

    const whole = await startPeer('whole', 'Weft', first);
    await whole.join(GENESIS);
    const couch = await startPeer('couch', 'Fabric', first, (await startCouchDb()).peerEnvironment);
    await check('Fabric joins by the snapshot of Weft', async () =>
        joinBy(couch, await snapshotOf(whole)),
    );

    await check('Weft joins by the snapshot of Fabric, and commits alike', async () => {
        const directory = await snapshotOf(couch);
        assert.equal(JSON.parse(read(directory, SIGNABLE)).state_db_type, 'CouchDB');
        const joined = await startPeer('joined', 'Weft', first);
        await joinBy(joined, directory);
        const block = await height(first);
        await snapshotCommand(whole, 'submitrequest', block);
        const commitHash = (written) =>
            JSON.parse(read(written, ADDITIONAL)).last_block_commit_hash;
        assert.equal(
            commitHash(await snapshotOf(joined)),
            commitHash(await completed(whole, block)),
        );
    });
});
