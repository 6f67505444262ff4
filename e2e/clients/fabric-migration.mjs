// SPDX-License-Identifier: Apache-2.0
// Follows docs/operate/migrate-from-fabric.md under load: a Raft network of Hyperledger Fabric alone becomes one of weft, node by
// node, then one that a manifest manages, and then one of Fabric again.
//
//     make fabric-migration FABRIC_HOME=FOLDER

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { COMMIT_HASH, headerHash, metadata } from './lib/blocks.mjs';
import { Configuration } from './lib/configuration.mjs';
import { cryptogen } from './lib/cryptogen.mjs';
import { PATIENCE, administer, dir, down, mspId, object, organization, scenario, start, tlsCa, up, via, work } from './lib/fabric.mjs';
import { genesis, raft } from './lib/genesis.mjs';
import { Load } from './lib/load.mjs';
import { Network, leads, take, until } from './lib/network.mjs';
import { Orderer, Peer, servicePackage } from './lib/nodes.mjs';
import { bin } from './lib/weft.mjs';

const CHANNEL = 'supply';
const ORGS = ['org1', 'org2'];
const ORDERERS = ['orderer0', 'orderer1', 'orderer2'];
const PEERS = ['peer0', 'peer1'];
/** An election timeout of 1 s. With a short log, an orderer that was away for a moment needs a snapshot. */
const RAFT = { TickInterval: '100ms', ElectionTick: 10, HeartbeatTick: 1, MaxInflightBlocks: 5, SnapshotIntervalSize: 50_000 };

/** The channel as it is, without its contract. */
const MANIFEST = [
    object('LedgerNetwork', 'consortium', {
        batch: { timeout: '100ms' },
        ordering: {
            mspId: mspId('ordering'),
            consensus: 'Raft',
            raft: { snapshotIntervalBytes: RAFT.SnapshotIntervalSize },
            // As few as Fabric keeps behind a snapshot.
            node: { config: { 'raft.catchUpEntries': '4' } },
        },
    }),
    ...ORGS.map((org) => organization(org, 'consortium')),
    object('Channel', CHANNEL, { networkRef: 'consortium', organizations: ORGS }),
];
const CHAINCODE = object('Chaincode', 'asset', { channelRef: CHANNEL, version: '1.0', command: ['asset-contract'] });

const managedDir = path.join(work, 'managed');
const configuration = new Configuration(CHANNEL);

const lifecycle = ({ org, address }, ...args) => administer(org, ['lifecycle', 'chaincode', ...args], address);
const definition = (sequence) => ['-C', CHANNEL, '--name', 'asset', '--version', '1.0', '--sequence', `${sequence}`];
const firstOf = (peers, org) => peers.find((peer) => peer.org === org);
const isLeader = (orderer) => leads(orderer.metrics, CHANNEL);

/** Calls the contract at this very peer; a gateway might ask another one. */
function evaluate({ org, address }, ...Args) {
    return administer(org, ['chaincode', 'query', '-C', CHANNEL, '-n', 'asset', '-c', JSON.stringify({ Args })], address);
}

/** Starts the contract as a service; gives the file and the id of its package. */
async function serveContract() {
    const contract = await servicePackage('asset');
    start('asset', path.join(bin, 'asset-contract'), [], contract.environment);
    return contract;
}

/** Installs the contract's package on peers, and has their organizations approve it. */
async function approve(contract, peers, sequence, orderer) {
    await Promise.all(peers.map((peer) => lifecycle(peer, 'install', contract.file)));
    for (const org of ORGS) {
        await lifecycle(firstOf(peers, org), 'approveformyorg', '--package-id', contract.id, ...definition(sequence), ...via(orderer.address));
    }
}

/** A network that only Fabric's tools and nodes have made. */
async function createFabric() {
    await cryptogen(CHANNEL, { ordering: ORDERERS, org1: PEERS, org2: PEERS });
    const orderers = await Promise.all(ORDERERS.map((host) => Orderer.create(`${host}.ordering`, CHANNEL)));
    const peers = await Promise.all(PEERS.flatMap((host) => ORGS.map((org) => Peer.create(`${host}.${org}`, CHANNEL, org))));
    const anchors = ORGS.map((org) => firstOf(peers, org));
    const block = await genesis(CHANNEL, orderers, raft(orderers, RAFT), Object.fromEntries(anchors.map((peer) => [peer.org, [peer]])));
    orderers.forEach((orderer) => orderer.startFabric());
    peers.forEach((peer) => peer.startFabric(firstOf(peers, peer.org).address));
    await Promise.all(orderers.map((orderer) => orderer.join(block)));
    await until('an orderer leads', async () => (await Promise.all(orderers.map(isLeader))).includes(true), PATIENCE);
    // In turn: a peer that calls an anchor peer before that has joined waits 25 s until it calls again.
    for (const peer of peers) {
        await peer.join(block);
    }
    // An approval is private data, which a peer passes on only to peers that it knows.
    await until('the peers know each other', () => peers.every(({ log }) => log.includes('peers went online')), PATIENCE);
    const contract = await serveContract();
    await approve(contract, peers, 1, orderers[0]);
    const endorsers = anchors.flatMap(({ org, address }) => ['--peerAddresses', address, '--tlsRootCertFiles', tlsCa(org)]);
    await lifecycle(peers[0], 'commit', ...definition(1), ...via(orderers[0].address), ...endorsers);
    return { orderers, peers, block, contract };
}

/** A client of each organization, under load, and the steps that they live through. */
class Clients {
    #network = new Network(dir);
    #check;

    constructor(check, peers) {
        this.#check = check;
        this.load = new Load(ORGS.map((org) => this.#channel(firstOf(peers, org)).getContract('asset')));
    }

    #channel({ org, address }) {
        const { peers } = this.#network.org(mspId(org));
        return this.#network.channel({ mspId: mspId(org), peer: peers.push(address) - 1 });
    }

    /** A test after which transactions must go on. */
    step(what, body) {
        return this.#check(what, async () => {
            await body();
            await this.load.goesOn();
            this.load.report(what);
        });
    }

    /** Waits until a peer has a block. Its hash covers all blocks so far, its commit hash their validation codes and writes. */
    async #hashes(peer, startBlock) {
        const channel = this.#channel(peer);
        const read = async () => take(await channel.getBlockEvents({ startBlock }), () => true);
        const [block] = await until(`${peer.name} has block ${startBlock}`, read, PATIENCE);
        const commitHash = metadata(block, COMMIT_HASH).getValue_asB64();
        assert.ok(commitHash, `${peer.name} has no commit hash`);
        return [headerHash(block.getHeader()).toString('base64'), commitHash];
    }

    /** Waits until all peers have the newest block, and compares it. */
    async sameBlocks(peers) {
        const hashes = await Promise.all(peers.map((peer) => this.#hashes(peer, this.load.newest)));
        hashes.forEach((one, index) => assert.deepEqual(one, hashes[0], peers[index].name));
    }

    /** Moves an organization's client from one peer to another, when that one can serve it. */
    async move(from, to) {
        await this.sameBlocks([from, to]);
        const contract = this.#channel(to).getContract('asset');
        const serves = async () => {
            await this.load.goesOn(2);
            await evaluate(to, 'ReadAsset', this.load.committed.at(-1));
            // Its gateway also has to know an endorser of the other organization.
            return contract.newProposal('Put', { arguments: ['trial', 'never submitted'] }).endorse();
        };
        await until(`${to.name} endorses`, serves, PATIENCE);
        this.load.clients[ORGS.indexOf(to.org)].contract = contract;
        await this.load.goesOn(5);
    }
}

/** The orderers one at a time, each with its present role; the leader comes last. */
async function* leaderLast(orderers) {
    const rest = [...orderers];
    while (rest.length > 0) {
        const follower = (await Promise.all(rest.map(isLeader))).indexOf(false);
        yield [rest.splice(follower, 1)[0], follower < 0 ? 'the leader' : 'a follower'];
    }
}

/** "Orderers": weft runs under the identity and the address of each. */
async function replaceOrderers(clients, { orderers }) {
    const { load } = clients;
    // Fabric's leader does not hand over, so stopping it takes an election. Weft's followers finish that sooner.
    for await (const [orderer, role] of leaderLast(orderers)) {
        await clients.step(`weft takes the place of Fabric's ${orderer.name}, ${role}`, async () => {
            const block = await configuration.fetch(orderers.find((other) => other !== orderer).address);
            await orderer.stop();
            orderer.startWeft();
            await orderer.join(block);
            await orderer.catchesUp(load);
        });
        if (role === 'a follower') {
            await clients.step(`weft's ${orderer.name} is killed and returns`, async () => {
                await orderer.stop('SIGKILL');
                await load.goesOn(15);
                orderer.startWeft();
                await orderer.catchesUp(load);
            });
        }
    }
}

/** "Peers": one of weft starts beside each of Fabric. Gives the new ones. */
async function replacePeers(clients, { orderers, peers, block }) {
    const ours = [];
    for (const old of peers) {
        await clients.step(`a peer of weft replaces Fabric's ${old.name}`, async () => {
            const peer = await Peer.create(`weft-${old.name}`, CHANNEL, old.org);
            ours.push(peer);
            peer.startWeft(old.address);
            await peer.join(block);
            await peer.installFrom(old.address);
            await clients.move(old, peer);
            if (old === firstOf(peers, old.org)) {
                await configuration.anchor(orderers[0].address, peer);
            }
            await old.stop();
        });
    }
    return ours;
}

/** "Let a manifest manage it". Gives the nodes of `weft up`. */
async function adopt(clients, { orderers, peers, block }) {
    await clients.step('`weft up` adopts the channel', async () => {
        for (const ca of ['ordering', ...ORGS].flatMap((org) => [`${org}/ca`, `${org}/tlsca`])) {
            fs.cpSync(path.join(dir, ca), path.join(managedDir, ca), { recursive: true });
        }
        fs.cpSync(block, path.join(managedDir, 'channels', `${CHANNEL}.block`));
        await up(MANIFEST, managedDir);
    });
    const network = new Network(managedDir);
    const managed = {
        network,
        orderers: (await network.status()).nodes.filter(({ name }) => name.startsWith('orderer')),
        peers: ORGS.map((org) => ({ name: `the managed peer of ${org}`, org, address: network.org(mspId(org)).peer })),
    };
    await clients.step('the old orderers stop', async () => {
        await clients.sameBlocks([...peers, ...managed.peers]);
        await Promise.all(orderers.map((orderer) => orderer.stop()));
    });
    await clients.step('`weft up` adopts the contract', () => up([...MANIFEST, CHAINCODE], managedDir));
    await clients.step('the old peers stop', async () => {
        await Promise.all(managed.peers.map((peer) => clients.move(firstOf(peers, peer.org), peer)));
        await Promise.all(peers.map((peer) => peer.stop()));
    });
    return managed;
}

/** "Back to Fabric": its orderers join with new identities. Gives them. */
async function addOrderers(clients, ours) {
    const theirs = [];
    for (const host of ORDERERS) {
        await clients.step(`Fabric's new-${host} joins`, async () => {
            const orderer = await Orderer.create(`new-${host}`, CHANNEL);
            theirs.push(orderer);
            orderer.startFabric();
            await configuration.add(ours[0].address, orderer);
            await orderer.join(await configuration.fetch(ours[0].address));
            await orderer.catchesUp(clients.load);
            // Not earlier: until it has all blocks, it refuses transactions as bad requests.
            await configuration.publish(ours[0].address, orderer);
        });
    }
    return theirs;
}

/** "Back to Fabric": its peers resume with the ledgers that they had. */
async function restorePeers(clients, { orderers, peers, contract }, managed) {
    const [orderer] = managed.orderers;
    await clients.step('the contract leaves `weft up`', async () => {
        const { sequence } = JSON.parse(await lifecycle(managed.peers[0], 'querycommitted', '-C', CHANNEL, '--name', 'asset', '-O', 'json'));
        await approve(contract, managed.peers, sequence, orderer);
    });
    // Their ledgers name only orderers that are gone.
    const overrides = orderers.map(({ address }, index) => ({ from: address, to: managed.orderers[index].address }));
    await clients.step("Fabric's peers return", async () => {
        peers.forEach((peer) => peer.startFabric(firstOf(managed.peers, peer.org).address, overrides));
        for (const peer of peers) {
            await clients.move(firstOf(managed.peers, peer.org), peer);
        }
        for (const org of ORGS) {
            await configuration.anchor(orderer.address, firstOf(peers, org));
        }
    });
}

/** Kills each consenter of the mixed channel once. */
async function killOrderers(clients, theirs, { network, orderers: ours }) {
    const { load } = clients;
    for await (const [orderer, role] of leaderLast(theirs)) {
        await clients.step(`Fabric's ${orderer.name} is killed and returns, ${role}`, async () => {
            await orderer.stop('SIGKILL');
            const { length } = orderer.log;
            await load.goesOn(20);
            orderer.startFabric();
            await orderer.catchesUp(load);
            assert.ok(orderer.log.includes('restored snapshot', length), `${orderer.name} got no snapshot`);
        });
    }
    for await (const [orderer, role] of leaderLast(ours)) {
        await clients.step(`weft's ${orderer.name} is killed and returns, ${role}`, async () => {
            // The supervisor starts it again.
            process.kill(network.pid(orderer.name), 'SIGKILL');
            await load.goesOn(5);
            await until(`${orderer.name} runs`, () => configuration.fetch(orderer.address), PATIENCE);
        });
    }
}

/** "Back to Fabric": weft's orderers leave the channel. */
async function removeOrderers(clients, theirs, ours) {
    for await (const [{ name, address }, role] of leaderLast(ours)) {
        await clients.step(`weft's ${name} leaves, ${role}`, async () => {
            await configuration.remove(theirs[0].address, address);
            const gone = async () => !JSON.stringify(await configuration.read(theirs[0].address)).includes(`"${address}"`);
            await until(`${name} has left`, gone, PATIENCE);
        });
    }
}

scenario('from Fabric to weft and back', async (check) => {
    const fabric = await createFabric();
    const clients = new Clients(check, fabric.peers);
    await clients.step('Fabric alone', () => clients.load.goesOn());

    await replaceOrderers(clients, fabric);
    const peers = await replacePeers(clients, fabric);
    await clients.step('weft alone', () => clients.sameBlocks(peers));

    const managed = await adopt(clients, { ...fabric, peers });

    // Before the peers: the gateway of a restarted Fabric peer reads the orderers' addresses only once.
    const theirs = await addOrderers(clients, managed.orderers);
    await restorePeers(clients, fabric, managed);
    await killOrderers(clients, theirs, managed);
    await removeOrderers(clients, theirs, managed.orderers);
    await clients.step('`weft down` leaves Fabric alone', async () => {
        await clients.sameBlocks([...fabric.peers, ...managed.peers]);
        await down(managedDir);
    });

    await check('nothing is lost, and all peers have the same blocks', async () => {
        await clients.load.stop();
        await clients.sameBlocks(fabric.peers);
        for (const peer of fabric.peers) {
            clients.load.assertAllIn(await evaluate(peer, 'GetAllAssets'));
        }
    });
});
