// SPDX-License-Identifier: Apache-2.0
// Peers of Fabric and of Weft in one organization, with a leader of either kind.
//
//     make fabric-leaders FABRIC_HOME=DIRECTORY

import assert from 'node:assert/strict';
import { dir, PATIENCE, scenario, up } from '../../lib/fabric.mjs';
import { wipe } from '../../lib/measure.mjs';
import { commit, Network, until } from '../../lib/network.mjs';
import { contract, GENESIS, height, manifest, reaches, startPeer } from './network.mjs';

const SETTINGS = {
    Weft: (mode) => ({ deliverClient: { mode } }),
    Fabric: (mode) => ({
        CORE_PEER_GOSSIP_USELEADERELECTION: `${mode === 'elected'}`,
        CORE_PEER_GOSSIP_ORGLEADER: `${mode === 'leader'}`,
        CORE_PEER_GOSSIP_STATE_ENABLED: `${mode === 'requesting'}`,
        CORE_PEER_DELIVERYCLIENT_BLOCKGOSSIPENABLED: 'true',
        CORE_METRICS_PROVIDER: 'prometheus',
    }),
};

/** Whether a peer takes its blocks from the orderers now. */
async function usesOrderers(peer) {
    if (peer.kind === 'Weft') {
        return peer.log
            .match(/taking blocks from an? \w+/g)
            .at(-1)
            .endsWith('orderer');
    }
    return /^gossip_leader_election_leader\S+ 1$/m.test(await (await fetch(peer.metrics)).text());
}

scenario('leaders of Weft and of Fabric', async (check) => {
    await up([...manifest(), contract('keys', 'node')]);
    const network = new Network(dir);
    // It takes no part in elections.
    const first = network.org('Org1MSP').peer;
    let started = 0;

    async function start(kind, mode) {
        started += 1;
        const peer = await startPeer(
            `${kind}-${mode}-${started}`,
            kind,
            first,
            SETTINGS[kind](mode),
        );
        await peer.join(GENESIS);
        return Object.assign(peer, { kind });
    }

    async function commitAt(peer, blocks = 3) {
        for (let block = 0; block < blocks; block += 1) {
            await commit(network.contract('keys'), 'put', 'key', `${block}`);
        }
        await reaches(peer, await height(first));
    }

    const follows = (peer) =>
        until(
            `${peer.name} follows`,
            async () => {
                await commitAt(peer, 1);
                return !(await usesOrderers(peer));
            },
            PATIENCE,
        );
    const leads = (peer) =>
        until(
            `${peer.name} leads`,
            () =>
                peer.kind === 'Weft'
                    ? peer.log.includes('leads its organization')
                    : usesOrderers(peer),
            PATIENCE,
        );

    await check('a peer of Fabric without a leader requests blocks from Weft', async () => {
        const peer = await start('Fabric', 'requesting');
        await commitAt(peer, 120);
        await wipe([peer]);
    });

    for (const [leading, following] of [
        ['Weft', 'Fabric'],
        ['Fabric', 'Weft'],
    ]) {
        await check(`${following} follows a static leader of ${leading}`, async () => {
            const leader = await start(leading, 'leader');
            const follower = await start(following, 'follower');
            await follows(follower);
            await commitAt(follower);
            assert.equal(await usesOrderers(follower), false);
            await wipe([leader, follower]);
        });
    }

    await check('the two kinds elect one leader, and the other one replaces it', async () => {
        let leader = await start('Weft', 'elected');
        await leads(leader);
        for (const kind of ['Fabric', 'Weft']) {
            const peers = [leader, await start(kind, 'elected')];
            await commitAt(peers[1]);
            // Longer than Fabric's followers wait for a declaration, and then elect.
            await new Promise((resolve) => setTimeout(resolve, 30_000));
            const roles = await Promise.all(peers.map(usesOrderers));
            assert.notEqual(roles[0], roles[1]);
            await commitAt(peers[roles.indexOf(false)]);
            console.log(`${peers[roles.indexOf(true)].name} leads`);
            await wipe([leader]);
            leader = peers[1];
            await leads(leader);
            await commitAt(leader);
        }
    });
});
