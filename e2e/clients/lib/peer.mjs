// SPDX-License-Identifier: Apache-2.0
// A peer of `weft up` with the contract `asset`, in a channel whose orderers are started by hand.

import { administer, dir, object, organization, up, via } from './fabric.mjs';
import { Network } from './network.mjs';

/** The network of the peer, whose own channel has an orderer of its own. */
const MANIFEST = [
    object('LedgerNetwork', 'other', { ordering: { consensus: 'Solo', replicas: 1 } }),
    organization('org1', 'other'),
    object('Channel', 'other', { networkRef: 'other', organizations: ['org1'] }),
    object('Chaincode', 'asset', { channelRef: 'other', version: '1.0', command: ['asset-contract'] }),
];

/** Starts the peer's network, whose clients call `channel`. */
export async function startPeer(channel) {
    await up(MANIFEST);
    const network = new Network(dir);
    network.connection.channel = channel;
    return network;
}

/** Has the peer join the channel, and defines the chaincode there. */
export async function joinPeer(network, block, orderer) {
    const command = (args) => administer('org1', args, network.org('Org1MSP').peer);
    await command(['channel', 'join', '-b', block]);
    const lifecycle = ['lifecycle', 'chaincode'];
    const installed = JSON.parse(await command([...lifecycle, 'queryinstalled', '--output', 'json']));
    const [{ package_id: id }] = installed.installed_chaincodes;
    const definition = ['--channelID', network.connection.channel, '--name', 'asset', '--version', '1.0', '--sequence', '1'];
    definition.push(...via(orderer.address));
    await command([...lifecycle, 'approveformyorg', '--package-id', id, ...definition]);
    await command([...lifecycle, 'commit', ...definition]);
}
