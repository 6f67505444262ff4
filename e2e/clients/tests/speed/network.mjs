// SPDX-License-Identifier: Apache-2.0
// An orderer and two peers, of Fabric or of Weft, with the same genesis block, identities, client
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
const CLIENTS = path.join(work, 'clients');
const BENCH_LIMIT_MS = 3_600_000;

/** The contract of each chaincode, and its policy over the two organizations. */
const CHAINCODES = {
    one: { contract: 'node', rule: 'OR' },
    both: { contract: 'node', rule: 'AND' },
    rust: { contract: 'rust', rule: 'OR' },
};

/** An election timeout of 1 s. */
const RAFT = {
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

/** The report of `weft bench` with these flags. */
export async function bench(flags) {
    const given = Object.entries({ 'warm-up': 0, ...flags }).map(
        ([name, value]) => `--${name}=${value}`,
    );
    return JSON.parse(
        await weft(['bench', '--dir', CLIENTS, '-o', 'json', ...given], { limit: BENCH_LIMIT_MS }),
    );
}

export class BenchNetwork {
    peers = [];

    static async create() {
        const network = new BenchNetwork();
        // It provides the CAs and the clients' identities.
        await up(manifest('Solo'));
        const connection = JSON.parse(fs.readFileSync(path.join(dir, 'connection.json')));
        await down();
        network.orderer = await Orderer.create('bench.ordering', CHANNEL);
        for (const org of ORGS) {
            const peer = await Peer.create(`bench.${org}`, CHANNEL, org);
            connection.orgs.find((one) => one.mspId === mspId(org)).peer = peer.address;
            network.peers.push(peer);
        }
        fs.cpSync(dir, CLIENTS, { recursive: true });
        fs.writeFileSync(path.join(CLIENTS, 'connection.json'), JSON.stringify(connection));
        const anchors = Object.fromEntries(network.peers.map((peer) => [peer.org, [peer]]));
        network.genesis = await genesis(
            CHANNEL,
            [network.orderer],
            raft([network.orderer], RAFT),
            anchors,
        );
        network.packages = {
            node: await servicePackage('node'),
            rust: await servicePackage('rust'),
        };
        return network;
    }

    get nodes() {
        return [this.orderer, ...this.peers];
    }

    /** Runs `measure` on nodes of one kind, with empty ledgers and new processes. */
    async running(kind, measure) {
        const { node, rust } = this.packages;
        const server = ['server', '--module-path', path.join(here, 'contracts/node')];
        server.push('--chaincode-id', node.id);
        server.push('--chaincode-address', node.environment.CHAINCODE_SERVER_ADDRESS);
        const contracts = [
            start('node', path.join(here, 'node_modules/.bin/fabric-chaincode-node'), server, {
                CORE_CHAINCODE_LOGGING_LEVEL: 'error',
            }),
            start('rust', path.join(bin, 'asset-contract'), [], rust.environment),
        ];
        for (const one of this.nodes) {
            startNode(one, kind);
        }
        await this.#join();
        await Promise.all(Object.keys(CHAINCODES).map((name) => this.#define(name)));
        await measure();
        await wipe(this.nodes);
        await Promise.all(contracts.map((contract) => stop(contract, 'SIGKILL')));
    }

    async #join() {
        await this.orderer.join(this.genesis);
        await until('the orderer leads', () => leads(this.orderer.metrics, CHANNEL), PATIENCE);
        for (const peer of this.peers) {
            await peer.join(this.genesis);
            for (const { file } of Object.values(this.packages)) {
                await peer.command(['lifecycle', 'chaincode', 'install', file]);
            }
        }
    }

    async #define(chaincode) {
        const { contract, rule } = CHAINCODES[chaincode];
        const policy = `${rule}(${ORGS.map((org) => `'${mspId(org)}.peer'`)})`;
        const definition = ['-C', CHANNEL, '--name', chaincode, '--version=1', '--sequence=1'];
        definition.push('--signature-policy', policy, ...via(this.orderer.address));
        const lifecycle = (peer, ...args) =>
            peer.command(['lifecycle', 'chaincode', ...args, ...definition]);
        const { id } = this.packages[contract];
        await Promise.all(
            this.peers.map((peer) => lifecycle(peer, 'approveformyorg', '--package-id', id)),
        );
        const endorsers = this.peers.flatMap(({ org, address }) => [
            `--peerAddresses=${address}`,
            `--tlsRootCertFiles=${tlsCa(org)}`,
        ]);
        const commits = () => lifecycle(this.peers[0], 'commit', ...endorsers).then(() => true);
        await until(`${chaincode} is committed`, commits, PATIENCE);
        const trial = { chaincode, workload: 'counters', clients: 2, transactions: 4 };
        await until(
            'the peers know each other',
            async () => (await bench(trial)).failed === 0,
            PATIENCE,
        );
    }
}
