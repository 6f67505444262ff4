// SPDX-License-Identifier: Apache-2.0
// Orderers and two peers, of Fabric or of Weft, with the same genesis block, identities, client
// and contracts.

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
    stop,
    tlsCa,
    up,
    via,
    work,
} from '../../lib/fabric.mjs';
import { genesis, raft } from '../../lib/genesis.mjs';
import { wipe } from '../../lib/measure.mjs';
import { leads, until } from '../../lib/network.mjs';
import { Orderer, Peer, servicePackage } from '../../lib/nodes.mjs';
import { bin, here, weft } from '../../lib/weft.mjs';

export const CHANNEL = 'bench';
const ORGS = ['org1', 'org2'];
const FIRST_NETWORK = 'bench';
const BENCH_LIMIT_MS = 3_600_000;

/** The contract of each chaincode, and its policy over the two organizations. */
const CHAINCODES = {
    one: { contract: 'node', rule: 'OR' },
    both: { contract: 'node', rule: 'AND' },
    rust: { contract: 'rust', rule: 'OR' },
};

/** An election timeout of 1 s. */
export const RAFT = {
    TickInterval: '100ms',
    ElectionTick: 10,
    HeartbeatTick: 1,
    MaxInflightBlocks: 5,
    SnapshotIntervalSize: '16 MB',
};

/** One orderer, and two organizations with a peer each. */
export const manifest = (consensus) => [
    object('LedgerNetwork', CHANNEL, { ordering: { consensus, replicas: 1 } }),
    ...ORGS.map((org) => organization(org, CHANNEL)),
    object('Channel', CHANNEL, { networkRef: CHANNEL, organizations: ORGS }),
];

/** `kind` is `Fabric`, `Weft`, or `before` for the build in WEFT_BEFORE. */
export function startNode(node, kind, fabricSettings = {}) {
    const argument = node instanceof Peer ? node.address : {};
    if (kind === 'Fabric') {
        node.startFabric(argument, [], fabricSettings);
    } else {
        node.folderOfWeft = kind === 'before' ? process.env.WEFT_BEFORE : undefined;
        node.startWeft(argument);
    }
}

/** The directory through which clients reach the network of this name. */
export const clientsOf = (name = FIRST_NETWORK) => path.join(work, `clients-${name}`);

/** The report of `weft bench`, or of its `subcommand`, with these flags. */
export async function bench(flags, ...subcommand) {
    const given = Object.entries({ 'warm-up': 0, dir: clientsOf(), ...flags }).map(
        ([name, value]) => `--${name}=${value}`,
    );
    const command = ['bench', ...subcommand, '-o', 'json', ...given];
    return JSON.parse(await weft(command, { limit: BENCH_LIMIT_MS }));
}

/**
 * Creates the CAs and the clients' identities, and returns a peer of each organization. Networks
 * with different names can run at the same time.
 */
export async function createMembers(name = FIRST_NETWORK) {
    await up(manifest('Solo'));
    const connection = JSON.parse(fs.readFileSync(path.join(dir, 'connection.json')));
    await down();
    const peers = [];
    for (const org of ORGS) {
        const peer = await Peer.create(`${name}.${org}`, CHANNEL, org);
        connection.orgs.find((one) => one.mspId === mspId(org)).peer = peer.directAddress;
        peers.push(peer);
    }
    fs.cpSync(dir, clientsOf(name), { recursive: true });
    fs.writeFileSync(path.join(clientsOf(name), 'connection.json'), JSON.stringify(connection));
    return peers;
}

/** The members of a genesis block, with these anchor peers. */
export const anchors = (peers) => Object.fromEntries(peers.map((peer) => [peer.org, [peer]]));

/** How each contract is started from its package. */
const CONTRACTS = {
    node({ id, environment }) {
        const server = ['server', '--module-path', path.join(here, 'contracts/node')];
        server.push('--chaincode-id', id);
        server.push('--chaincode-address', environment.CHAINCODE_SERVER_ADDRESS);
        return start('node', path.join(here, 'node_modules/.bin/fabric-chaincode-node'), server, {
            CORE_CHAINCODE_LOGGING_LEVEL: 'error',
        });
    },
    rust: ({ environment }) => start('rust', path.join(bin, 'asset-contract'), [], environment),
};

export class BenchNetwork {
    /** The orderer that led first. */
    leader;
    /** Seconds from the orderers' join until then. */
    electionSeconds;
    /** The processes of the contracts. */
    contracts = [];

    /**
     * `packages` has the contracts of the `chaincodes`. Without `elects`, the first orderer leads
     * from the start, as with BFT.
     */
    constructor({ orderers, peers, genesis, packages, chaincodes, elects = true, name }) {
        this.clients = clientsOf(name);
        this.orderers = orderers;
        this.peers = peers;
        this.genesis = genesis;
        this.packages = packages;
        this.chaincodes = chaincodes;
        this.elects = elects;
    }

    /** One orderer, and every chaincode. */
    static async create() {
        const peers = await createMembers();
        const orderers = [await Orderer.create('bench.ordering', CHANNEL)];
        return new BenchNetwork({
            orderers,
            peers,
            genesis: await genesis(CHANNEL, orderers, raft(orderers, RAFT), anchors(peers)),
            packages: { node: await servicePackage('node'), rust: await servicePackage('rust') },
            chaincodes: Object.keys(CHAINCODES),
        });
    }

    get orderer() {
        return this.orderers[0];
    }

    get nodes() {
        return [...this.orderers, ...this.peers];
    }

    /**
     * Runs `measure` with empty ledgers and new processes. The nodes have one kind, or the kinds of
     * a list in turn.
     */
    async running(kind, measure) {
        const kinds = [kind].flat();
        this.contracts = Object.entries(this.packages).map(([name, one]) => CONTRACTS[name](one));
        for (const [index, one] of this.nodes.entries()) {
            startNode(one, kinds[index % kinds.length]);
        }
        try {
            await this.#joinOrderers();
            await Promise.all(this.peers.map((peer) => this.#joinPeer(peer)));
            await Promise.all(this.chaincodes.map((name) => this.#define(name)));
            await measure();
        } finally {
            await wipe(this.nodes);
            await Promise.all(this.contracts.map((contract) => stop(contract, 'SIGKILL')));
        }
    }

    async #joinOrderers() {
        for (const orderer of this.orderers) {
            await until(`${orderer.name} runs`, () => fetch(orderer.metrics), PATIENCE);
        }
        const began = performance.now();
        await Promise.all(this.orderers.map((orderer) => orderer.join(this.genesis)));
        const findLeader = async () => {
            const leading = this.orderers.map((orderer) => leads(orderer.metrics, CHANNEL));
            return this.orderers[(await Promise.all(leading)).indexOf(true)];
        };
        this.leader = this.elects
            ? await until('an orderer leads', findLeader, PATIENCE)
            : this.orderer;
        this.electionSeconds = (performance.now() - began) / 1000;
    }

    async #joinPeer(peer) {
        await peer.join(this.genesis);
        for (const { file } of Object.values(this.packages)) {
            await peer.command(['lifecycle', 'chaincode', 'install', file]);
        }
    }

    async #define(chaincode) {
        const { contract, rule } = CHAINCODES[chaincode];
        const policy = `${rule}(${ORGS.map((org) => `'${mspId(org)}.peer'`)})`;
        const definition = ['-C', CHANNEL, '--name', chaincode, '--version=1', '--sequence=1'];
        definition.push('--signature-policy', policy, ...via(this.leader.directAddress));
        const lifecycle = (peer, ...args) =>
            peer.command(['lifecycle', 'chaincode', ...args, ...definition]);
        const { id } = this.packages[contract];
        // Far orderers take some round trips until they accept the first transaction.
        const approves = (peer) =>
            lifecycle(peer, 'approveformyorg', '--package-id', id).then(() => true);
        await Promise.all(
            this.peers.map((peer) =>
                until(`${peer.name} approves`, () => approves(peer), PATIENCE),
            ),
        );
        const endorsers = this.peers.flatMap(({ org, directAddress }) => [
            `--peerAddresses=${directAddress}`,
            `--tlsRootCertFiles=${tlsCa(org)}`,
        ]);
        const commits = () => lifecycle(this.peers[0], 'commit', ...endorsers).then(() => true);
        await until(`${chaincode} is committed`, commits, PATIENCE);
        const trial = { chaincode, workload: 'counters', clients: 2, transactions: 4 };
        await until(
            'the peers know each other',
            async () => (await bench({ ...trial, dir: this.clients })).failed === 0,
            PATIENCE,
        );
    }
}
