// SPDX-License-Identifier: Apache-2.0
// The unmodified fabric-gateway client, and the example network of each consensus type. Where the type survives it, an
// orderer is killed.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { Network, commit, leads, query, until } from '../lib/network.mjs';
import { longVariant, missingTool } from '../lib/skip.mjs';
import { here, logTails, run, weft } from '../lib/weft.mjs';

const BROKERS = path.join(here, '../../examples/kafka/brokers');
const hasJava = () => run('mvn', ['--version']).then(() => true, () => false);

const EXAMPLES = [
    { consensus: 'Solo', file: 'solo-network.yaml' },
    { consensus: 'Raft', file: 'basic.yaml', victim: leader },
    { consensus: 'BFT', file: 'bft-network.yaml', victim: leader },
    // Each block has another leader; none has more stake than this one.
    { consensus: 'ProofOfStake', file: 'stake-network.yaml', victim: () => 'orderer0' },
    { consensus: 'Paxos', file: 'paxos.yaml', victim: leader },
    // No orderer leads.
    { consensus: 'ProofOfWork', file: 'work.yaml', victim: () => 'orderer0', isLong: true },
    { consensus: 'Kafka', file: 'kafka.yaml', victim: () => 'orderer0', brokers: true },
];

/** The name of the orderer that leads the channel, if there is one. */
async function leader(network) {
    for (const { name, metrics } of (await network.status()).nodes) {
        if (await leads(metrics, network.connection.channel)) {
            return name;
        }
    }
    return undefined;
}

async function exercise(network, victim) {
    const contract = network.contract('asset');
    await commit(contract, 'Put', 'before', 'one');

    const killed = [];
    if (victim) {
        // The supervisor would start the orderer again.
        process.kill((await network.status()).supervisor.pid, 'SIGKILL');
        killed.push(await until('an orderer leads', () => victim(network)));
        process.kill(network.pid(killed[0]), 'SIGKILL');
    }
    const stopped = async () => (await network.status()).nodes.filter(({ state }) => state !== 'running').map(({ name }) => name);
    const onlyKilled = () => until(`all nodes run but [${killed}]`, async () => `${await stopped()}` === `${killed}`);
    await onlyKilled();

    await commit(contract, 'Put', 'after', 'two');
    const other = network.contract('asset', { mspId: 'Org2MSP' });
    await until('the other organization has it', async () => (await query(other, 'Get', 'after')) === 'two');
    assert.equal(await query(other, 'Get', 'before'), 'one');
    await onlyKilled();
}

/** The first of `count` free ports in a row, below those of outgoing connections. */
async function freeRange(count) {
    const isFree = (port) => new Promise((resolve) => {
        const server = net.createServer().once('error', () => resolve(false));
        server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
    });
    return until('some ports are free', async () => {
        const first = 10_000 + Math.floor(Math.random() * 20_000);
        const free = await Promise.all(Array.from({ length: count }, (_, index) => isFree(first + index)));
        return free.every(Boolean) && first;
    });
}

/** Starts three brokers in `dir`, and writes the manifest with their addresses there. */
async function withBrokers(manifest, dir) {
    const port = await freeRange(6);
    const addresses = await run(BROKERS, ['start', dir, '--port', `${port}`], { limit: 300_000 });
    const own = path.join(dir, 'kafka.yaml');
    fs.writeFileSync(own, fs.readFileSync(manifest, 'utf8').replace(/brokers: \[.*\]/, `brokers: [${addresses.trim()}]`));
    return own;
}

// Three brokers are slow to start, and `releases::kafka` of the Rust tests always runs orderers on them.
const skipsKafka = longVariant('fabric-gateway on Kafka') || (!(await hasJava()) && missingTool('Java 25 with Maven'));

for (const { consensus, file, victim, brokers, isLong } of EXAMPLES) {
    const skip = (brokers && skipsKafka) || (isLong && longVariant(`fabric-gateway on ${consensus}`));
    test(`${consensus} orders transactions${victim ? ', also when an orderer is killed' : ''}`, { skip }, async (t) => {
        let manifest = path.join(here, '../../examples', file);
        assert.match(fs.readFileSync(manifest, 'utf8'), new RegExp(`^ +consensus: ${consensus}$`, 'm'));
        if (brokers) {
            const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-brokers-'));
            t.after(async () => {
                await run(BROKERS, ['stop', folder]);
                fs.rmSync(folder, { recursive: true, force: true });
            });
            manifest = await withBrokers(manifest, folder);
        }
        const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-consensus-'));
        try {
            await weft(['up', '-f', manifest, '--dir', dir, '--detach'], { limit: 120_000 });
            await exercise(new Network(dir), victim);
        } catch (error) {
            error.message += `\n${logTails(dir)}`;
            throw error;
        } finally {
            await weft(['down', '--dir', dir, '--delete'], { limit: 60_000 });
            fs.rmSync(dir, { recursive: true, force: true });
        }
    });
}
