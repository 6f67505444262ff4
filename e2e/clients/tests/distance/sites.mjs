// SPDX-License-Identifier: Apache-2.0
// Nodes that are far apart. Each announces the port of a relay, and listens on another one, which
// only its own clients use. So every connection between two nodes crosses the relay once.

import { once } from 'node:events';
import net from 'node:net';
import path from 'node:path';
import { start, stop } from '../../lib/fabric.mjs';
import { bft, genesis, raft, SAMPLE_BFT } from '../../lib/genesis.mjs';
import { until } from '../../lib/network.mjs';
import { freePorts, Orderer, servicePackage } from '../../lib/nodes.mjs';
import { here } from '../../lib/weft.mjs';
import { anchors, BenchNetwork, CHANNEL, createMembers, RAFT } from '../speed/network.mjs';

/**
 * @typedef {object} Layout
 * @property {'Raft' | 'BFT'} consensus
 * @property {'sample' | 'manifest'} timing That of Fabric's sample, or a manifest's default.
 * @property {boolean} hasPeers
 * @property {import('./relay.mjs').Line} [line] Without it, nodes connect directly.
 * @property {string[]} [mixes] The kinds that its nodes have in turn, instead of one kind.
 */

/** The chaincode on the contract in Node, which needs one endorsement. */
export const CHAINCODE = 'one';
const ORDERER_COUNTS = { Raft: 3, BFT: 4 };

const MANIFEST_BFT = {
    ...SAMPLE_BFT,
    RequestForwardTimeout: '2s',
    RequestComplainTimeout: '10s',
    ViewChangeResendInterval: '2s',
    ViewChangeTimeout: '10s',
    LeaderHeartbeatTimeout: '5s',
};

/** @type {Record<Layout['consensus'], Record<Layout['timing'], (all: Orderer[]) => object>>} */
const ORDERINGS = {
    Raft: {
        sample: (orderers) => raft(orderers, { ...RAFT, TickInterval: '500ms' }),
        manifest: (orderers) => raft(orderers, RAFT),
    },
    BFT: {
        sample: (orderers) => bft(orderers, SAMPLE_BFT),
        manifest: (orderers) => ({
            ...bft(orderers, MANIFEST_BFT),
            Capabilities: { V2_0: true, WEFT_BFT: true },
        }),
    },
};

/** @param {number} port */
async function accepts(port) {
    const socket = net.connect(port, '127.0.0.1');
    await once(socket, 'connect');
    socket.destroy();
    return true;
}

/** The identities and ports from which each layout's network is formed. */
export class Sites {
    /**
     * @param {string | undefined} name
     * @param {Orderer[]} orderers
     * @param {import('../../lib/nodes.mjs').Peer[]} peers
     * @param {object} contract
     * @param {number[]} sparePorts One for each node.
     */
    constructor(name, orderers, peers, contract, sparePorts) {
        this.name = name;
        this.orderers = orderers;
        this.peers = peers;
        this.contract = contract;
        this.sparePorts = sparePorts;
    }

    /** @param {string} [name] For sites whose network runs beside another. */
    static async create(name) {
        const peers = await createMembers(name);
        const orderers = [];
        for (let id = 1; id <= ORDERER_COUNTS.BFT; id += 1) {
            orderers.push(await Orderer.create(`${name ?? CHANNEL}${id}.ordering`, CHANNEL));
        }
        const contract = await servicePackage(name ?? 'node');
        return new Sites(
            name,
            orderers,
            peers,
            contract,
            await freePorts(orderers.length + peers.length),
        );
    }

    /**
     * Runs `measure` on a new network. The delay is there from the start, because nodes may size
     * their windows when they connect.
     * @param {Layout} layout
     * @param {string} kind
     * @param {(network: BenchNetwork) => Promise<void>} measure
     */
    async running(layout, kind, measure) {
        const nodes = [...this.orderers, ...this.peers];
        for (const [index, node] of nodes.entries()) {
            node.port = layout.line ? this.sparePorts[index] : node.listenPort;
        }
        const network = await this.#form(layout);
        const run = () => network.running(layout.mixes ?? kind, () => measure(network));
        if (!layout.line) {
            return run();
        }
        const routes = nodes.map((node) => ({ from: node.port, to: node.listenPort }));
        const program = path.join(here, 'tests/distance/relay.mjs');
        const settings = JSON.stringify({ line: layout.line, routes });
        const relay = start('relay', process.execPath, [program, settings], {});
        try {
            await until('the relay listens', () => accepts(routes[routes.length - 1].from));
            await run();
        } finally {
            await stop(relay, 'SIGKILL');
        }
    }

    /** @param {Layout} layout */
    async #form({ consensus, timing, hasPeers }) {
        const orderers = this.orderers.slice(0, ORDERER_COUNTS[consensus]);
        const ordering = { ...ORDERINGS[consensus][timing](orderers), BatchTimeout: '200ms' };
        // Without peers only clients use the endpoints, and they are beside the orderers.
        const endpoints = orderers.map((orderer) => ({
            address: hasPeers ? orderer.address : orderer.directAddress,
        }));
        return new BenchNetwork({
            name: this.name,
            orderers,
            peers: hasPeers ? this.peers : [],
            genesis: await genesis(CHANNEL, endpoints, ordering, anchors(this.peers)),
            packages: hasPeers ? { node: this.contract } : {},
            chaincodes: hasPeers ? [CHAINCODE] : [],
            elects: consensus === 'Raft',
        });
    }
}
