// SPDX-License-Identifier: Apache-2.0
// A channel of nodes that are started by hand, with the contract in contract/.

import fs from 'node:fs';
import path from 'node:path';
import {
    dir,
    down,
    mspId,
    object,
    organization,
    PATIENCE,
    start,
    tlsCa,
    up,
    via,
    work,
} from '../../lib/fabric.mjs';
import { genesis, raft } from '../../lib/genesis.mjs';
import { leads, until } from '../../lib/network.mjs';
import { servicePackage } from '../../lib/nodes.mjs';
import { here } from '../../lib/weft.mjs';

export const CHANNEL = 'queries';

const CONTRACT = path.join(here, 'tests/couchdb/contract');
const QUIET = { CORE_CHAINCODE_LOGGING_LEVEL: 'critical' };

/** An election timeout of 1 s. */
const RAFT = {
    TickInterval: '100ms',
    ElectionTick: 10,
    HeartbeatTick: 1,
    MaxInflightBlocks: 5,
    SnapshotIntervalSize: '16 MB',
};

/** The content of an index file. */
export function index(name, fields, more) {
    return { index: { fields, ...more }, ddoc: `${name}Doc`, name, type: 'json' };
}

/** Three indexes of the contract's documents, by their paths in a package. */
export const INDEXES = {
    'indexes/size.json': index('size', ['size']),
    'indexes/owner.json': index('owner', ['owner']),
    'indexes/color.json': index('color', ['color', 'size']),
};

/** Creates the organizations' CAs and users. */
export async function createOrganizations(orgs) {
    await up([
        object('LedgerNetwork', CHANNEL, { ordering: { consensus: 'Solo', replicas: 1 } }),
        ...orgs.map((org) => organization(org, CHANNEL)),
        object('Channel', CHANNEL, { networkRef: CHANNEL, organizations: orgs }),
    ]);
    await down();
}

/** Writes a connection.json that names these peers, and returns its directory. */
export function writeConnection(peers) {
    const connection = JSON.parse(fs.readFileSync(path.join(dir, 'connection.json')));
    for (const { org, address } of peers) {
        const entry = connection.orgs.find((one) => one.mspId === mspId(org));
        Object.assign(entry, { peer: address, peers: [address] });
    }
    const clients = fs.mkdtempSync(path.join(work, 'clients-'));
    fs.writeFileSync(path.join(clients, 'connection.json'), JSON.stringify(connection));
    return clients;
}

/** Creates the channel at running nodes: an orderer, and one peer of each organization. */
export async function createChannel(orderer, peers) {
    const anchors = Object.fromEntries(peers.map((peer) => [peer.org, [peer]]));
    const block = await genesis(CHANNEL, [orderer], raft([orderer], RAFT), anchors);
    await orderer.join(block);
    await until('the orderer leads', () => leads(orderer.metrics, CHANNEL), PATIENCE);
    await Promise.all(peers.map((peer) => peer.join(block)));
}

/** Packs the contract with these indexes, and starts its process. */
export async function startContract(label, indexes) {
    const contract = { ...(await servicePackage(label, indexes)), label };
    return { ...contract, process: serveWithContractApi(contract) };
}

/** Starts the contract's index.js at the address of a package. */
export function serveWithContractApi({ label, id, environment }) {
    const args = ['server', '--module-path', CONTRACT, '--chaincode-id', id];
    args.push('--chaincode-address', environment.CHAINCODE_SERVER_ADDRESS);
    return start(label, path.join(here, 'node_modules/.bin/fabric-chaincode-node'), args, QUIET);
}

/** Starts the contract's shim.js at the address of a package. */
export function serveWithShim({ label, environment }) {
    const args = [path.join(CONTRACT, 'shim.js')];
    return start(label, process.execPath, args, { ...environment, ...QUIET });
}

/** Installs a package at the peers, and commits a definition that all of them must endorse. */
export async function define(orderer, peers, name, contract, { sequence = 1, collections } = {}) {
    const lifecycle = (peer, ...args) => peer.command(['lifecycle', 'chaincode', ...args]);
    const policy = `AND(${peers.map(({ org }) => `'${mspId(org)}.peer'`)})`;
    const definition = ['-C', CHANNEL, '--name', name, '--signature-policy', policy];
    definition.push(
        '--version',
        `${sequence}`,
        '--sequence',
        `${sequence}`,
        ...via(orderer.address),
    );
    if (collections) {
        const file = path.join(work, 'collections.json');
        fs.writeFileSync(file, JSON.stringify(collections));
        definition.push('--collections-config', file);
    }
    for (const peer of peers) {
        await lifecycle(peer, 'install', contract.file);
        await lifecycle(peer, 'approveformyorg', '--package-id', contract.id, ...definition);
    }
    for (const { org, address } of peers) {
        definition.push('--peerAddresses', address, '--tlsRootCertFiles', tlsCa(org));
    }
    // A peer may not have the last approval yet.
    const commit = () => lifecycle(peers[0], 'commit', ...definition).then(() => true);
    await until(`${name} is committed`, commit, PATIENCE);
}
