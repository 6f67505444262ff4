// SPDX-License-Identifier: Apache-2.0
// The calls that Hyperledger Explorer makes with fabric-network 2.2, and the profile for it.

import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import fabricCommon from 'fabric-common';
import fabricNetwork from 'fabric-network';
import fabricProtos from 'fabric-protos';
import { Network } from '../lib/network.mjs';
import { connectionProfile } from '../lib/weft.mjs';

const { BlockDecoder, Client, Discoverer, DiscoveryService } = fabricCommon;
const network = new Network();
const profile = await connectionProfile(network.dir, 'org1', '--explorer', '--user', 'user1');
const organization = profile.organizations[profile.client.organization];
const [channelName] = Object.keys(profile.channels);

const gateway = new fabricNetwork.Gateway();
const credentials = {
    certificate: organization.signedCert.pem,
    privateKey: organization.adminPrivateKey.pem,
};
await gateway.connect(profile, {
    identity: { type: 'X.509', mspId: organization.mspid, credentials },
    discovery: { enabled: true, asLocalhost: true },
});
const channel = await gateway.getNetwork(channelName);
after(() => gateway.disconnect());

test('Discovery answers a request that names another TLS certificate', async (context) => {
    // Each client creates a certificate. The gateway's client signs, and this one connects.
    const client = new Client('discovery client');
    client.setTlsClientCertAndKey();
    assert.notDeepEqual(client.getClientCertHash(), gateway.client.getClientCertHash());
    const { url, tlsCACerts, grpcOptions } = profile.peers[organization.peers[0]];
    const target = new Discoverer('discoverer', client, organization.mspid);
    context.after(() => target.disconnect());
    await target.connect(client.newEndpoint({ ...grpcOptions, url, pem: tlsCACerts.pem }));

    const discovery = new DiscoveryService('discovery', channel.getChannel());
    discovery.build(gateway.identityContext);
    discovery.sign(gateway.identityContext);
    const found = await discovery.send({ asLocalhost: true, targets: [target] });
    const peers = Object.values(found.peers_by_org).flatMap((org) => org.peers);
    const expected = network.connection.orgs.flatMap((org) => org.peers);
    assert.deepEqual(peers.map((peer) => peer.endpoint).sort(), expected.sort());
    assert.ok(peers.every((peer) => peer.ledgerHeight.low > 0));
});

test('a user who is no administrator reads channels, chaincodes and blocks', async () => {
    const { protos } = fabricProtos;
    const ask = (contract, ...args) => channel.getContract(contract).evaluateTransaction(...args);
    const { channels } = protos.ChannelQueryResponse.decode(await ask('cscc', 'GetChannels'));
    assert.ok(channels.some((one) => one.channel_id === channelName));
    // Fabric 3 has no `lscc`, and Explorer fails there at this call.
    const { chaincodes } = protos.ChaincodeQueryResponse.decode(await ask('lscc', 'GetChaincodes'));
    assert.ok(chaincodes.some((one) => one.name === 'asset'));
    const genesis = BlockDecoder.decode(await ask('qscc', 'GetBlockByNumber', channelName, '0'));
    assert.equal(genesis.data.data[0].payload.header.channel_header.channel_id, channelName);
});
