// SPDX-License-Identifier: Apache-2.0
// A network of one organization, to which peers of Fabric and of Weft are added by hand.

import fs from 'node:fs';
import path from 'node:path';
import { administer, dir, object, organization, PATIENCE } from '../../lib/fabric.mjs';
import { until } from '../../lib/network.mjs';
import { Peer } from '../../lib/nodes.mjs';
import { here } from '../../lib/weft.mjs';

export const CHANNEL = 'mixed';
export const GENESIS = path.join(dir, 'channels', `${CHANNEL}.block`);
export const SIGNABLE = '_snapshot_signable_metadata.json';
export const ADDITIONAL = '_snapshot_additional_metadata.json';

/** The manifest without contracts. */
export const manifest = (peers = {}, channel = {}) => [
    object('LedgerNetwork', CHANNEL, { ordering: { consensus: 'Raft', replicas: 1 } }),
    organization('org1', CHANNEL, { peers }),
    object('Channel', CHANNEL, { networkRef: CHANNEL, organizations: ['org1'], ...channel }),
];

/** A Chaincode with a contract of these tests. */
export const contract = (name, source, more = {}) =>
    object('Chaincode', name, {
        channelRef: CHANNEL,
        version: '1.0',
        command: [
            path.join(here, 'node_modules/.bin/fabric-chaincode-node'),
            ...['server', '--module-path', path.join(here, 'contracts', source)],
        ],
        ...more,
    });

/** A peer of `kind` that answers and has no channel. `settings` are Fabric's variables or Weft's file. */
export async function startPeer(name, kind, bootstrap, settings = {}) {
    const peer = await Peer.create(name, CHANNEL, 'org1');
    if (kind === 'Fabric') {
        peer.startFabric(bootstrap, [], settings);
    } else {
        peer.startWeft(bootstrap, { ledger: { snapshotDir: peer.file('snapshots') }, ...settings });
    }
    await until(`${name} runs`, () => peer.command(['channel', 'list']), PATIENCE);
    return peer;
}

export async function height(address) {
    const info = await administer('org1', ['channel', 'getinfo', '-c', CHANNEL], address);
    return Number(/"height":(\d+)/.exec(info)[1]);
}

export function reaches(peer, wanted) {
    const hasThem = async () => (await height(peer.address)) >= wanted;
    return until(`${peer.name} has ${wanted} blocks`, hasThem, PATIENCE);
}

/** Runs Fabric's `peer snapshot VERB`. */
export function snapshotCommand(peer, verb, block) {
    const at = block === undefined ? [] : ['-b', `${block}`];
    const roots = ['--tlsRootCertFile', path.join(dir, 'org1/tlsca/ca.pem')];
    return peer.command([
        'snapshot',
        verb,
        '-c',
        CHANNEL,
        ...at,
        '--peerAddress',
        peer.address,
        ...roots,
    ]);
}

/** The directory of a requested snapshot, once it is written. */
export async function completed(peer, block) {
    const directory = peer.file(`snapshots/completed/${CHANNEL}/${block}`);
    await until(`the snapshot of ${peer.name}`, () => fs.existsSync(directory), PATIENCE);
    return directory;
}

export const read = (directory, name) => fs.readFileSync(path.join(directory, name), 'utf8');
