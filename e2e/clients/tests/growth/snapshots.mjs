// SPDX-License-Identifier: Apache-2.0
// Snapshots of Fabric bring up Weft and the other way round, all by Fabric's own commands.
//
//     make fabric-snapshots FABRIC_HOME=DIRECTORY

import assert from 'node:assert/strict';
import { dir, scenario, up } from '../../lib/fabric.mjs';
import { commit, Network, query, submit, until } from '../../lib/network.mjs';
import { weft } from '../../lib/weft.mjs';
import {
    ADDITIONAL,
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

const collection = (name, blockToLive = 0) => ({
    name,
    organizations: ['org1'],
    requiredPeerCount: 0,
    blockToLive,
});
const COLLECTIONS = [collection('shared'), collection('brief', 6), collection('a-longer-name')];

const SETTINGS = {
    Fabric: { CORE_PEER_GOSSIP_PVTDATA_RECONCILESLEEPINTERVAL: '2s' },
    Weft: { privateData: { reconcileInterval: '2s' } },
};

/** Each revision has another config and another definition; the third keeps its collections. */
const revision = (number) => [
    ...manifest({}, { batch: { maxMessageCount: 100 + number } }),
    contract('keys', 'node'),
    contract('private', 'private', {
        version: `1.${number}`,
        collections: COLLECTIONS.slice(0, number + 1),
    }),
];

scenario('snapshots of Weft and of Fabric', async (check) => {
    for (const number of [1, 2, 3]) {
        await up(revision(number));
    }
    const network = new Network(dir);
    const org = network.org('Org1MSP');
    const first = org.peer;
    const keys = network.contract('keys');
    const start = (name, kind) => startPeer(name, kind, first, SETTINGS[kind]);
    const whole = {
        Fabric: await start('whole-fabric', 'Fabric'),
        Weft: await start('whole-weft', 'Weft'),
    };
    const peers = Object.values(whole);

    async function putPrivate(name, key) {
        const options = { arguments: [name, key], transientData: { value: `value of ${key}` } };
        assert.equal((await submit(network.contract('private'), 'put', options)).code, 0);
    }

    /** Asks all peers for a snapshot at the next block, and commits it. */
    async function sameSnapshots() {
        const block = await height(first);
        for (const peer of peers) {
            await snapshotCommand(peer, 'submitrequest', block);
        }
        await commit(keys, 'put', 'last', `${block}`);
        const directories = await Promise.all(peers.map((peer) => completed(peer, block)));
        const commitHash = (directory) =>
            JSON.parse(read(directory, ADDITIONAL)).last_block_commit_hash;
        for (const directory of directories) {
            assert.equal(read(directory, SIGNABLE), read(directories[0], SIGNABLE));
            assert.equal(commitHash(directory), commitHash(directories[0]));
            await weft(['snapshot', 'compare', directories[0], directory]);
        }
        return { block, Fabric: directories[0], Weft: directories[1] };
    }

    await commit(keys, 'fill', 'k', '300');
    await commit(keys, 'remove', 'k00004');
    await commit(keys, 'endorsedBy', 'k00005', 'MEMBER', 'Org1MSP');
    await commit(keys, 'index', 'red', 'ä');
    await putPrivate('shared', 'purged');
    await commit(network.contract('private'), 'purge', 'shared', 'purged');
    for (const name of ['shared', 'a-longer-name', '_implicit_org_Org1MSP', 'brief']) {
        await putPrivate(name, 'kept');
    }
    for (const peer of peers) {
        await peer.join(GENESIS);
    }

    const snapshots = await check('write the same signable metadata', sameSnapshots);

    await check('answer requests with the same words', async () => {
        const { block } = snapshots;
        const steps = [
            ['submitrequest', 900],
            ['submitrequest', 900],
            ['submitrequest', 1],
            ['submitrequest', block],
            ['listpending'],
            ['cancelrequest', 900],
            ['cancelrequest', 900],
            ['listpending'],
        ];
        const refusal = (error) => /^Error: .*/m.exec(error.message)[0];
        for (const step of steps) {
            const ask = (peer) => snapshotCommand(peer, ...step).catch(refusal);
            assert.equal(await ask(whole.Weft), await ask(whole.Fabric));
        }
    });

    for (const [kind, source] of [
        ['Weft', 'Fabric'],
        ['Fabric', 'Weft'],
    ]) {
        await check(
            `${kind} joins by the snapshot of ${source}, and gets the private values`,
            async () => {
                const peer = await start(`joined-${kind}`, kind);
                await peer.command([
                    'channel',
                    'joinbysnapshot',
                    '--snapshotpath',
                    snapshots[source],
                ]);
                await reaches(peer, snapshots.block + 1);
                assert.match(
                    await peer.command(['channel', 'joinbysnapshotstatus']),
                    /No joinbysnapshot/,
                );
                await peer.installFrom(first);
                peers.push(peer);
                for (const name of ['shared', '_implicit_org_Org1MSP']) {
                    const call = JSON.stringify({ Args: ['get', name, 'kept'] });
                    const value = () =>
                        peer.command([
                            'chaincode',
                            'query',
                            '-C',
                            'mixed',
                            '-n',
                            'private',
                            '-c',
                            call,
                        ]);
                    assert.equal(
                        (await until(`the value in ${name}`, value, 90_000)).trim(),
                        'value of kept',
                    );
                }
            },
        );
    }

    await check('go on alike, through a config, a definition and an expiry', async () => {
        await commit(keys, 'put', 'k00005', 'under its own policy');
        await up(revision(4));
        for (const key of ['a', 'b', 'c']) {
            await putPrivate('shared', key);
        }
        assert.equal(await query(keys, 'count', 'k', 'l'), '299');
        await sameSnapshots();
    });
});
