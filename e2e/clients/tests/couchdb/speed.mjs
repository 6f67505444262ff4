// SPDX-License-Identifier: Apache-2.0
// Measures a Fabric peer on CouchDB and a Weft peer in turn, each with an orderer of its own kind
// and the same contract process. Use release builds and a quiet machine with Linux.
//
//     make fabric-query-speed FABRIC_HOME=DIRECTORY [DOCUMENTS=200000] [FACTOR=10] [ROUNDS=3] \
//         [SECONDS=10]
//
// A second Weft peer has FACTOR times the documents. The documents are loaded once. Rounds of
// queries come first, because writes add documents. Last, the large peer builds indexes.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mspId, PATIENCE, scenario, stop } from '../../lib/fabric.mjs';
import { cpu, printTable, wipe } from '../../lib/measure.mjs';
import { commit, Network, query, until } from '../../lib/network.mjs';
import { Orderer, Peer, servicePackage } from '../../lib/nodes.mjs';
import { weft } from '../../lib/weft.mjs';
import {
    CHANNEL,
    createChannel,
    createOrganizations,
    define,
    INDEXES,
    index,
    serveWithContractApi,
    serveWithShim,
    startContract,
    writeConnection,
} from './channel.mjs';
import { startCouchDb } from './server.mjs';
import { nativeSigning } from './signer.mjs';

const SIZES = process.argv.slice(2).map(Number);
const [DOCUMENTS = 200_000, FACTOR = 10, ROUNDS = 3, SECONDS = 10] = SIZES;
const PAGE_ROWS = 100;
const TURNS_PER_ROUND = 10;
/** The same for every target, so that a cold first page weighs the same for all. */
const PAGES_PER_TURN = 20;
const DOCUMENTS_PER_TRANSACTION = 1000;
const LOADERS = 8;
/** Fabric's gateway takes 500 calls at a time. */
const MAX_IN_FLIGHT = 450;
const TIMEOUT_S = 600;
/** Processes are idle when they use less than a tenth of a core for this long. */
const IDLE_MS = 1000;
const MEMORY_SAMPLE_MS = 10;
/** RocksDB's tables, and CouchDB's databases and indexes. */
const STATE_FILE = /\.(sst|couch|view)$/;

const LARGE = `Weft, ${FACTOR} times the documents`;
const RANGE = 'Weft, a key range';
const PLAIN = 'Weft without indexes';

const started = performance.now();

function log(message) {
    console.log(`${((performance.now() - started) / 1000).toFixed(0).padStart(5)} s  ${message}`);
}

/** Waits for background work, such as indexing and compaction, to end. */
async function settle({ contract, stores }) {
    // CouchDB updates an index some seconds after a write, unless a query needs it sooner.
    for (const { index: definition } of Object.values(INDEXES)) {
        const conditions = definition.fields.map((field) => [field, { $gte: null }]);
        const selector = Object.fromEntries(conditions);
        await query(contract, 'page', JSON.stringify({ selector }), '1', '');
    }
    await waitUntilIdle({ stores });
}

async function waitUntilIdle({ stores }) {
    const isIdle = async () => {
        const before = cpu(stores);
        await sleep(IDLE_MS);
        return cpu(stores) - before < IDLE_MS / 10;
    };
    await until('the peer and its database are idle', isIdle, TIMEOUT_S * 1000);
}

/** Reads the state's files, because a machine may drop an idle peer's files from its cache. */
async function warmFileCache({ stateDirectory }) {
    const names = fs.readdirSync(stateDirectory, { recursive: true });
    for (const name of names.filter((one) => STATE_FILE.test(one))) {
        await fs.promises.readFile(path.join(stateDirectory, name)).catch((error) => {
            // A compaction may have removed the file.
            if (error.code !== 'ENOENT') {
                throw error;
            }
        });
    }
}

/** Runs `action`. Returns its duration, and the peer's resident memory before it and at its peak. */
async function watch({ peer }, action) {
    const residentMiB = () => {
        const status = fs.readFileSync(`/proc/${peer.process.pid}/status`, 'utf8');
        return Number(status.match(/^VmRSS:\s+(\d+)/m)[1]) / 1024;
    };
    const before = residentMiB();
    let peak = before;
    const sample = () => {
        peak = Math.max(peak, residentMiB());
    };
    const sampler = setInterval(sample, MEMORY_SAMPLE_MS);
    const begin = performance.now();
    await action().finally(() => clearInterval(sampler));
    const ms = performance.now() - begin;
    sample();
    return { ms, before, peak };
}

/** Starts an orderer and a peer: Fabric's if there is a CouchDB, and otherwise Weft's. */
async function startNetwork(name, couchDb) {
    const orderer = await Orderer.create(`${name}.ordering`, CHANNEL);
    const peer = await Peer.create(`${name}.org1`, CHANNEL, 'org1');
    if (couchDb) {
        orderer.startFabric();
        peer.startFabric(peer.address, [], {
            ...couchDb.peerEnvironment,
            // The first query may wait for CouchDB's indexing, and a scan takes long.
            CORE_CHAINCODE_EXECUTETIMEOUT: `${TIMEOUT_S}s`,
            CORE_PEER_GATEWAY_ENDORSEMENTTIMEOUT: `${TIMEOUT_S}s`,
            CORE_LEDGER_STATE_COUCHDBCONFIG_REQUESTTIMEOUT: `${TIMEOUT_S}s`,
        });
    } else {
        orderer.startWeft();
        peer.startWeft(peer.address);
    }
    await createChannel(orderer, [peer]);
    const clients = writeConnection([peer]);
    const patient = () => ({ deadline: Date.now() + TIMEOUT_S * 1000 });
    const network = new Network(clients);
    const channel = network.channel({
        ...nativeSigning(network.org(mspId('org1'))),
        evaluateOptions: patient,
        endorseOptions: patient,
        commitStatusOptions: patient,
    });
    const stores = couchDb ? [peer, couchDb] : [peer];
    const stateDirectory = couchDb ? couchDb.data : peer.file('data');
    return { name, orderer, peer, clients, channel, stores, stateDirectory };
}

/** Defines a chaincode and loads its documents. */
async function deploy(network, chaincode, contractPackage, documents = DOCUMENTS) {
    await define(network.orderer, [network.peer], chaincode, contractPackage);
    const contract = network.channel.getContract(chaincode);
    await until('the contract answers', () => query(contract, 'get', '', 'key'), PATIENCE);
    const target = { ...network, chaincode, contract, documents: 0 };
    await load(target, documents);
    return target;
}

/** Adds documents until there are `total`. */
async function load(target, total) {
    const loader = async () => {
        while (target.documents < total) {
            const first = target.documents;
            const count = Math.min(DOCUMENTS_PER_TRANSACTION, total - first);
            target.documents += count;
            await commit(target.contract, 'fill', '', `${first}`, `${count}`);
        }
    };
    await Promise.all(Array.from({ length: LOADERS }, loader));
    await settle(target);
    log(`${target.name} has ${total} documents in the chaincode ${target.chaincode}`);
}

/** The call for a page of an index, whose keys are scattered. */
function indexPage(seed) {
    // The lower half of the sizes, so that every page is full.
    const selector = { size: { $gte: seed >>> 1 } };
    return ['page', JSON.stringify({ selector })];
}

/** The call for a page of adjacent keys. Its time is what a page takes without a query. */
function rangePage(seed) {
    const first = seed % (DOCUMENTS - PAGE_ROWS);
    return ['rangePage', `doc${String(first).padStart(8, '0')}`, 'end'];
}

/** The times of pages in one turn of a target. Each page begins elsewhere. */
async function timePages({ contract, documents, pageAt = indexPage }, turn) {
    const times = [];
    while (times.length < PAGES_PER_TURN) {
        const seed = createHash('sha256').update(`${documents} ${turn} ${times.length}`).digest();
        const call = pageAt(seed.readUInt32BE());
        const begin = performance.now();
        const page = await query(contract, ...call, `${PAGE_ROWS}`, '');
        times.push(performance.now() - begin);
        assert.equal(JSON.parse(page).rows.length, PAGE_ROWS);
    }
    return times;
}

/** Each target's median time of a page. Turns are short, because a shared machine's speed drifts. */
async function measurePages(targets, round) {
    const all = Object.entries(targets).map(([name, target]) => ({ name, target, times: [] }));
    for (const { target } of all) {
        await warmFileCache(target);
    }
    for (let turn = 0; turn < TURNS_PER_ROUND; turn += 1) {
        for (const { target, times } of all) {
            times.push(...(await timePages(target, `${round}.${turn}`)));
        }
    }
    const median = (times) => times.sort((a, b) => a - b)[times.length >> 1];
    return all.map(({ name, times }) => ({ name, ms: median(times) }));
}

/** A query for the last document, by a field without an index. */
function measureScan(target) {
    const scan = JSON.stringify({ selector: { serial: target.documents - 1 } });
    return watch(target, async () => {
        assert.equal(JSON.parse(await query(target.contract, 'query', '', scan)).rows.length, 1);
    });
}

async function bench({ clients, chaincode }, transactions) {
    const args = ['bench', '--dir', clients, '--chaincode', chaincode, '--function', 'create'];
    args.push('--clients', `${Math.min(MAX_IN_FLIGHT, Math.ceil(transactions / 2))}`);
    args.push('--transactions', `${transactions}`, '--warm-up', '0', '-o', 'json');
    const report = JSON.parse(await weft(args, { limit: TIMEOUT_S * 1000 }));
    assert.equal(report.failed, 0, report.firstFailure);
    return report;
}

/** A fixed count of writes, so that the CPU time, with the background work, is exactly theirs. */
async function measureWrites(target, transactions) {
    const before = cpu(target.stores);
    const { throughput } = await bench(target, transactions);
    await settle(target);
    return { throughput, cpuMs: (cpu(target.stores) - before) / transactions };
}

/** Upgrades to a package with one more index. The time includes the install and the definition. */
async function measureBuild(target, round) {
    const name = `new${round}`;
    const fields = ['size', 'owner'];
    const upgrade = await servicePackage(name, {
        ...INDEXES,
        [`indexes/${name}.json`]: index(name, fields),
    });
    const list = [
        'index',
        'list',
        '--dir',
        target.clients,
        '--chaincode',
        target.chaincode,
        '-o',
        'json',
    ];
    const isBuilt = async () => {
        await sleep(250);
        const status = JSON.parse(await weft(list)).find((one) => one.index.name === name);
        return status?.ready && status.entries >= target.documents;
    };
    const report = await watch(target, async () => {
        await define(target.orderer, [target.peer], target.chaincode, upgrade, {
            sequence: round + 1,
        });
        await until(`the index ${name} is built`, isBuilt, TIMEOUT_S * 1000);
    });
    await waitUntilIdle(target);
    return report;
}

/** Measures the targets in turn. Returns the reports of each. */
async function inRounds(title, targets, measure) {
    const reports = Object.fromEntries(Object.keys(targets).map((name) => [name, []]));
    for (let round = 1; round <= ROUNDS; round += 1) {
        for (const [name, target] of Object.entries(targets)) {
            await warmFileCache(target);
            const report = await measure(target, round);
            reports[name].push(report);
            const figures = Object.entries(report).map(
                ([field, value]) => `${field} ${value.toFixed(2)}`,
            );
            log(`${title}, round ${round}, ${name}: ${figures.join(', ')}`);
        }
    }
    return reports;
}

/** Measures pages with the program that `serve` starts in the place of the contract's process. */
async function measurePagesWith(serve, contractPackage, targets) {
    await stop(contractPackage.process, 'SIGKILL');
    contractPackage.process = serve(contractPackage);
    for (const target of Object.values(targets)) {
        const page = () => query(target.contract, ...indexPage(0), '1', '');
        await until('the contract answers', page, PATIENCE);
        await settle(target);
    }
    // A round that does not count, to warm up the contract and the caches.
    await measurePages(targets, 0);
    const reports = Object.fromEntries(Object.keys(targets).map((name) => [name, []]));
    for (let round = 1; round <= ROUNDS; round += 1) {
        for (const { name, ms } of await measurePages(targets, round)) {
            reports[name].push({ ms });
            log(`pages, round ${round}, ${name}: ms ${ms.toFixed(2)}`);
        }
    }
    return reports;
}

function printMemory(title, reports) {
    const column = (field) => reports.map((report) => ({ mebibytes: report[field] }));
    printTable(title, { before: column('before'), peak: column('peak') }, 'mebibytes', 0, 'before');
}

scenario('queries and indexes of Fabric on CouchDB and of Weft', async () => {
    assert.ok(
        SIZES.every((size) => Number.isInteger(size) && size > 0),
        'sizes are whole numbers above 0',
    );
    assert.ok(DOCUMENTS >= 4 * PAGE_ROWS, `full pages need ${4 * PAGE_ROWS} documents`);
    await createOrganizations(['org1']);
    const couchDb = await startCouchDb();
    const indexed = await startContract('indexed', INDEXES);
    const Fabric = await deploy(await startNetwork('fabric', couchDb), 'indexed', indexed);
    const Weft = await deploy(await startNetwork('weft'), 'indexed', indexed);
    const large = await deploy(await startNetwork('large'), 'indexed', indexed, FACTOR * DOCUMENTS);
    const readers = { Fabric, Weft, [LARGE]: large };
    const pagers = { ...readers, [RANGE]: { ...Weft, pageAt: rangePage } };
    const shimPages = await measurePagesWith(serveWithShim, indexed, pagers);
    const apiPages = await measurePagesWith(serveWithContractApi, indexed, pagers);
    const scans = await inRounds('scan', readers, measureScan);

    const plain = await deploy(Weft, 'plain', await startContract('plain', {}));
    const writers = { Fabric, Weft, [PLAIN]: plain };
    const counts = new Map();
    for (const target of Object.values(writers)) {
        const { throughput } = await bench(
            target,
            Math.min(Math.ceil(DOCUMENTS / 4), 4 * MAX_IN_FLIGHT),
        );
        counts.set(target, Math.ceil(throughput * SECONDS));
        await settle(target);
    }
    // Equal counts, so that the fixed costs of a round weigh the same with and without indexes.
    counts.set(plain, counts.get(Weft));
    const writes = await inRounds('writes', writers, (target) =>
        measureWrites(target, counts.get(target)),
    );
    await wipe([Fabric.orderer, Fabric.peer]);
    couchDb.process.kill('SIGKILL');

    const builds = await inRounds('index build', { [LARGE]: large }, measureBuild);

    console.log(`\n${DOCUMENTS} documents of 500 bytes, 3 indexes, ${ROUNDS} rounds`);
    printTable(`page of ${PAGE_ROWS} rows on the shim, p50, ms`, shimPages, 'ms', 1, 'Weft');
    printTable('the same on the contract API', apiPages, 'ms', 1, 'Weft');
    printTable('scan, ms', scans, 'ms', 0, 'Weft');
    printTable('committed writes a second', writes, 'throughput', 0);
    printTable('CPU of peer and database a write, ms', writes, 'cpuMs', 3, PLAIN);
    printTable('install and index build, ms', builds, 'ms', 0, LARGE);
    printMemory("Weft's memory in a scan, MiB", scans.Weft);
    printMemory(`the same, ${FACTOR} times the documents`, scans[LARGE]);
    printMemory("Weft's memory in an index build, MiB", builds[LARGE]);
});
