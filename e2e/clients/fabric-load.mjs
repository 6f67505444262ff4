// SPDX-License-Identifier: Apache-2.0
// Measures an orderer and two peers of Hyperledger Fabric and of weft in turn: the same genesis block, identities,
// client and contract in Node, and empty ledgers each time. Use release builds and a quiet machine with Linux.
//
//     make fabric-load FABRIC_HOME=FOLDER [ROUNDS=3] [SECONDS=10] [WEFT_BEFORE=FOLDER]
//
// WEFT_BEFORE has the `weft-node` of another build, which takes its turn too.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { PATIENCE, administer, dir, mspId, object, organization, scenario, start, stop, tlsCa, up, down, via, work } from './lib/fabric.mjs';
import { genesis, raft } from './lib/genesis.mjs';
import { cpu, printTable, wipe } from './lib/measure.mjs';
import { leads, until } from './lib/network.mjs';
import { Orderer, Peer, servicePackage } from './lib/nodes.mjs';
import { here, weft } from './lib/weft.mjs';

const [ROUNDS = 3, SECONDS = 10] = process.argv.slice(2, 4).map(Number);
const CHANNEL = 'bench';
const ORGS = ['org1', 'org2'];
/** Each is the name of a chaincode, and its policy over the two organizations. */
const POLICIES = { one: 'OR', both: 'AND' };
/** Fabric's gateways take 500 each. */
const IN_FLIGHT = 900;
/** An election timeout of 1 s. */
const RAFT = { TickInterval: '100ms', ElectionTick: 10, HeartbeatTick: 1, MaxInflightBlocks: 5, SnapshotIntervalSize: '16 MB' };

/** It provides the CAs and the clients' identities. */
const MANIFEST = [
    object('LedgerNetwork', CHANNEL, { ordering: { consensus: 'Solo', replicas: 1 } }),
    ...ORGS.map((org) => organization(org, CHANNEL)),
    object('Channel', CHANNEL, { networkRef: CHANNEL, organizations: ORGS }),
];

const startWeft = (folder) => (node) => Object.assign(node, { folderOfWeft: folder }).startWeft(node instanceof Peer ? node.address : {});
const KINDS = {
    Fabric: (node) => node.startFabric(node instanceof Peer ? node.address : {}),
    ...(process.env.WEFT_BEFORE && { before: startWeft(process.env.WEFT_BEFORE) }),
    weft: startWeft(undefined),
};

/** Has the nodes join the channel, and defines the chaincodes there. */
async function define(orderer, peers, block, contract) {
    const lifecycle = ({ org, address }, ...args) => administer(org, ['lifecycle', 'chaincode', ...args], address);
    await orderer.join(block);
    await until('the orderer leads', () => leads(orderer.metrics, CHANNEL), PATIENCE);
    await Promise.all(peers.map((peer) => until(`${peer.name} runs`, () => peer.command(['channel', 'list']), PATIENCE)));
    for (const peer of peers) {
        await peer.join(block);
        await lifecycle(peer, 'install', contract.file);
    }
    const endorsers = peers.flatMap(({ org, address }) => ['--peerAddresses', address, '--tlsRootCertFiles', tlsCa(org)]);
    for (const [name, rule] of Object.entries(POLICIES)) {
        const policy = `${rule}(${ORGS.map((org) => `'${mspId(org)}.peer'`)})`;
        const definition = ['-C', CHANNEL, '--name', name, '--version', '1', '--sequence', '1', '--signature-policy', policy];
        definition.push(...via(orderer.address));
        await Promise.all(peers.map((peer) => lifecycle(peer, 'approveformyorg', '--package-id', contract.id, ...definition)));
        await until(`${name} is committed`, () => lifecycle(peers[0], 'commit', ...definition, ...endorsers).then(() => true), PATIENCE);
    }
}

/** One chaincode under load. */
async function measure(nodes, contract, clients, chaincode) {
    const command = ['bench', '--dir', clients, '--chaincode', chaincode, '--function', 'put', '--warm-up', '0', '-o', 'json'];
    const bench = async (inFlight, count) =>
        JSON.parse(await weft([...command, '--clients', `${inFlight}`, '--transactions', `${count}`], { limit: 600_000 }));
    const succeeds = async () => assert.equal((await bench(2, 4)).firstFailure, null) ?? true;
    await until('the peers know each other', succeeds, PATIENCE);
    const warm = await bench(IN_FLIGHT, 2 * IN_FLIGHT);
    // A count instead of a time, and no warm-up: the CPU time then belongs to exactly the transactions of the report.
    const before = [cpu(nodes), cpu([contract])];
    const report = await bench(IN_FLIGHT, Math.max(3 * IN_FLIGHT, Math.round(warm.throughput * SECONDS)));
    assert.equal(report.failed, 0, report.firstFailure);
    const [nodesCpu, contractCpu] = [cpu(nodes) - before[0], cpu([contract]) - before[1]].map((all) => all / report.transactions);
    return { ...report, nodesCpu, othersCpu: contractCpu + report.allCpuPerTransaction, p50: report.total.p50 };
}

scenario('networks of Fabric and of weft under load', async () => {
    await up(MANIFEST);
    const connection = JSON.parse(fs.readFileSync(path.join(dir, 'connection.json')));
    await down();
    const orderer = await Orderer.create('bench.ordering', CHANNEL);
    const peers = [];
    for (const org of ORGS) {
        peers.push(await Peer.create(`bench.${org}`, CHANNEL, org));
        connection.orgs.find((one) => one.mspId === mspId(org)).peer = peers.at(-1).address;
    }
    const clients = path.join(work, 'clients');
    fs.mkdirSync(clients);
    fs.writeFileSync(path.join(clients, 'connection.json'), JSON.stringify(connection));
    const anchors = Object.fromEntries(peers.map((peer) => [peer.org, [peer]]));
    const block = await genesis(CHANNEL, [orderer], raft([orderer], RAFT), anchors);
    const contract = await servicePackage('keys');
    const server = ['server', '--module-path', path.join(here, 'contracts/node')];
    server.push('--chaincode-id', contract.id, '--chaincode-address', contract.environment.CHAINCODE_SERVER_ADDRESS);

    const nodes = [orderer, ...peers];
    const reports = Object.fromEntries(Object.keys(POLICIES).map((name) => [name, {}]));
    for (let round = 1; round <= ROUNDS; round += 1) {
        for (const [kind, startNode] of Object.entries(KINDS)) {
            const environment = { CORE_CHAINCODE_LOGGING_LEVEL: 'error' };
            contract.process = start('keys', path.join(here, 'node_modules/.bin/fabric-chaincode-node'), server, environment);
            nodes.forEach(startNode);
            await define(orderer, peers, block, contract);
            for (const name of Object.keys(POLICIES)) {
                const report = await measure(nodes, contract, clients, name);
                (reports[name][kind] ??= []).push(report);
                console.log(`round ${round}, ${kind}, ${name}: ${report.transactions} transactions in ${report.seconds.toFixed(1)} s`);
            }
            await wipe(nodes);
            await stop(contract.process, 'SIGKILL');
        }
    }
    for (const [name, kinds] of Object.entries(reports)) {
        printTable(`${name}: tx/s`, kinds, 'throughput', 0);
        printTable(`${name}: nodes' CPU, ms`, kinds, 'nodesCpu', 2);
        printTable(`${name}: contract's and client's CPU, ms`, kinds, 'othersCpu', 2);
        printTable(`${name}: p50, ms`, kinds, 'p50', 0);
    }
});
