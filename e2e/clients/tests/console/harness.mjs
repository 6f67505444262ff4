// SPDX-License-Identifier: Apache-2.0
// A network of the tests' own, and `weft console` on it.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { until } from '../../lib/network.mjs';
import { bin, here, weft } from '../../lib/weft.mjs';

export const CHANNEL = 'supply';

export const object = (kind, name, spec) => ({
    apiVersion: 'weft.dev/v1alpha1',
    kind,
    metadata: { name },
    spec,
});

export const organization = (name, more) =>
    object('Organization', name, {
        networkRef: 'demo',
        mspId: `O${name.slice(1)}MSP`,
        users: [{ name: 'ada' }],
        ...more,
    });

/** The sample contract in Rust, with two collections. */
export const asset = (more) =>
    object('Chaincode', 'asset', {
        channelRef: CHANNEL,
        version: '1.0',
        command: ['asset-contract'],
        endorsementPolicy: "OR('Org1MSP.peer')",
        collections: [
            { name: 'prices', organizations: ['org1'] },
            { name: 'notes', organizations: ['org1'] },
            { name: 'quotes', organizations: ['org1'], blockToLive: 2 },
        ],
        ...more,
    });

/** A contract on fabric-contract-api. */
export const nodeContract = () =>
    object('Chaincode', 'nodejs', {
        channelRef: CHANNEL,
        version: '1.0',
        command: [
            path.join(here, 'node_modules/.bin/fabric-chaincode-node'),
            'server',
            '--module-path',
            path.join(here, 'contracts/node'),
        ],
    });

/** One orderer, one organization and the channel. */
export const smallNetwork = (peers = {}, users = ['ada']) => [
    object('LedgerNetwork', 'demo', { ordering: { replicas: 1 } }),
    organization('org1', { peers, users: users.map((name) => ({ name })) }),
    object('Channel', CHANNEL, { networkRef: 'demo', organizations: ['org1'] }),
];

/** A directory with a network in it, and the consoles that a test starts. */
export class Workplace {
    #consoles = [];

    constructor(root = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-console-'))) {
        this.root = root;
        this.dir = path.join(root, 'network');
    }

    file(name, content) {
        const file = path.join(this.root, name);
        if (content !== undefined) {
            fs.mkdirSync(path.dirname(file), { recursive: true });
            fs.writeFileSync(file, content);
        }
        return file;
    }

    async up(objects) {
        const manifest = this.file(
            'network.yaml',
            objects.map((one) => `${JSON.stringify(one)}\n`).join('---\n'),
        );
        await this.weft('up', '-f', manifest, '--detach');
    }

    weft(command, ...args) {
        return weft([command, '--dir', this.dir, ...args], {
            limit: command === 'bench' ? 3_600_000 : 180_000,
        });
    }

    /** Starts a console with further arguments, and with a settings file of `settings`. */
    async start(args = [], settings = {}, programs = bin) {
        const limits = { requestsPerSecond: 10_000 };
        const file = this.file(
            `settings-${this.#consoles.length}.json`,
            JSON.stringify({ listen: '127.0.0.1:0', limits, ...settings }),
        );
        const started = new Console(['--dir', this.dir, '--settings', file, ...args], programs);
        this.#consoles.push(started);
        await started.ready();
        return started;
    }

    async close() {
        await this.stop();
        fs.rmSync(this.root, { recursive: true, force: true });
    }

    stopConsoles() {
        return Promise.all(this.#consoles.map((one) => one.stop('SIGKILL')));
    }

    async stop() {
        await this.stopConsoles();
        if (fs.existsSync(path.join(this.dir, 'state.json'))) {
            await this.weft('down');
        }
    }
}

/** A running `weft console`, and a client of its API. */
export class Console {
    log = '';
    channel = CHANNEL;

    constructor(args, programs = bin) {
        this.process = spawn(path.join(programs, 'weft'), ['console', '-o', 'json', ...args]);
        this.process.stderr.on('data', (data) => {
            this.log += data;
        });
        this.exited = once(this.process, 'close');
    }

    async ready() {
        const [printed] = await Promise.race([once(this.process.stdout, 'data'), this.exited]);
        assert.ok(Buffer.isBuffer(printed), `the console did not start: ${this.log}`);
        Object.assign(this, JSON.parse(printed));
    }

    async stop(signal = 'SIGTERM') {
        this.process.kill(signal);
        return (await this.exited)[0];
    }

    /** The same console for the holder of another token. */
    as(token) {
        return Object.assign(Object.create(this), { token });
    }

    /** Any request, with the token. An object as `body` is sent as JSON. */
    fetch(route, { headers, body, ...options } = {}) {
        return fetch(this.url + route, {
            redirect: 'manual',
            method: body === undefined ? 'GET' : 'POST',
            body: typeof body === 'object' ? JSON.stringify(body) : body,
            headers: {
                authorization: `Bearer ${this.token}`,
                'content-type': 'application/json',
                ...headers,
            },
            ...options,
        });
    }

    /** A request on the channel's API; gives its status, its text, and that as JSON. */
    async request(route, query = {}, options = {}) {
        const response = await this.fetch(
            `/api/v1/channels/${this.channel}${route}?${new URLSearchParams(query)}`,
            options,
        );
        const text = await response.text();
        return {
            status: response.status,
            type: response.headers.get('content-type'),
            text,
            body: JSON.parse(text),
        };
    }

    async get(route, query, options) {
        const { status, text, body } = await this.request(route, query, options);
        assert.equal(status, 200, `${route}: ${text}`);
        return body;
    }

    /** All items of a list. */
    async all(route, query = {}) {
        const items = [];
        for (let cursor = {}; cursor;) {
            const page = await this.get(route, { ...query, ...cursor });
            items.push(...page.items);
            cursor = page.next && { cursor: page.next };
        }
        return items;
    }

    /** Submits a transaction of the sample contract, and waits until the index has it. */
    async submit(name, args = [], more = {}) {
        const receipt = await this.get(
            '/contracts/asset/submit',
            {},
            { body: { function: name, arguments: args, ...more } },
        );
        await this.reaches(receipt.block + 1);
        return receipt;
    }

    reaches(height, patience = 60_000) {
        return until(
            `the index has ${height} blocks`,
            async () => (await this.get('')).height >= height,
            patience,
        );
    }

    /** The first `count` events of a stream. */
    async events(route, count, headers) {
        const response = await this.fetch(`/api/v1/channels/${this.channel}/streams/${route}`, {
            headers,
            signal: AbortSignal.timeout(20_000),
        });
        assert.equal(response.headers.get('content-type'), 'text/event-stream');
        let text = '';
        for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
            text += chunk;
            const events = [...text.matchAll(/^event: (.*)\nid: (.*)\ndata: (.*)\n\n/gm)];
            if (events.length >= count) {
                return events
                    .slice(0, count)
                    .map(([, event, id, data]) => ({ event, id, data: JSON.parse(data) }));
            }
        }
        return assert.fail(`the stream ended: ${text}`);
    }
}

export async function freePort() {
    const server = net.createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address();
    await new Promise((resolve) => server.close(resolve));
    return port;
}

/** Endorses two calls before either is committed, and gives the ids of the winner and the loser. */
export async function race(contract, ...calls) {
    const endorsed = [];
    for (const [name, ...args] of calls) {
        endorsed.push(await contract.newProposal(name, { arguments: args }).endorse());
    }
    let height = 0;
    for (const transaction of endorsed) {
        height = Number((await (await transaction.submit()).getStatus()).blockNumber) + 1;
    }
    const [winner, loser] = endorsed.map((transaction) => transaction.getTransactionId());
    return { winner, loser, height };
}
