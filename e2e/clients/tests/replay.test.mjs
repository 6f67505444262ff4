// SPDX-License-Identifier: Apache-2.0
// `weft replay` with a contract on fabric-contract-api: unchanged, changed, and in a debugger.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { commit, Network, submit, unique, until } from '../lib/network.mjs';
import { bin, here, logTails, weft } from '../lib/weft.mjs';

const CONTRACT = path.join(here, 'contracts/replayed');
const SERVER = [path.join(here, 'node_modules/.bin/fabric-chaincode-node'), 'server'];
const PATIENCE_MS = 120_000;

function writeProject(root) {
    const prices = {
        command: SERVER,
        workingDir: CONTRACT,
        collections: [{ name: 'deals', organizations: ['org1'] }],
    };
    // Otherwise the second of two calls on one key would wait for the first, and not conflict.
    const peers = { node: { config: { 'gateway.hotKeyWait': '0s' } } };
    const objects = [
        ['LedgerNetwork', 'net', { ordering: { consensus: 'Solo', replicas: 1 } }],
        [
            'Organization',
            'org1',
            { networkRef: 'net', mspId: 'Org1MSP', users: [{ name: 'u' }], peers },
        ],
        ['Channel', 'shop', { networkRef: 'net', organizations: ['org1'] }],
        ['Chaincode', 'prices', { channelRef: 'shop', version: '1', ...prices }],
        ['Chaincode', 'greeter', { channelRef: 'shop', version: '1', source: 'greeter' }],
    ];
    const documents = objects.map(([kind, name, spec]) =>
        JSON.stringify({ apiVersion: 'weft.dev/v1alpha1', kind, metadata: { name }, spec }),
    );
    fs.writeFileSync(path.join(root, 'network.yaml'), documents.join('\n---\n'));
    const greeter = path.join(root, 'greeter');
    fs.cpSync(path.join(here, '../tests/support/greeting.cjs'), path.join(greeter, 'index.js'));
    fs.writeFileSync(path.join(greeter, 'greeting.txt'), 'hello');
    fs.writeFileSync(path.join(greeter, 'package.json'), '{"scripts": {"start": "node index.js"}}');
}

/** Submits notes until two share a block. Returns their number, the second one and the first's text. */
async function noteTogether(network) {
    const contract = network.contract('prices');
    const texts = new Map();
    const shared = await until(
        'two notes share a block',
        async () => {
            const burst = Array.from({ length: 8 }, async () => {
                const text = unique('note');
                const transaction = await contract
                    .newProposal('note', { arguments: [text] })
                    .endorse();
                texts.set(transaction.getTransactionId(), text);
                return transaction;
            });
            const commits = (await Promise.all(burst)).map(async (one) =>
                (await one.submit()).getStatus(),
            );
            const blocks = (await Promise.all(commits)).map(({ blockNumber }) => blockNumber);
            return blocks.find((number, at) => blocks.indexOf(number) !== at);
        },
        PATIENCE_MS,
    );
    const block = await weft(['block', `${shared}`, '-o', 'json', '--dir', network.dir]);
    const [first, second] = JSON.parse(block).transactions;
    return { count: texts.size, id: second.id, previous: texts.get(first.id) };
}

async function makeHistory(network) {
    const contract = network.contract('prices');
    await commit(contract, 'price', 'cup', '1000');
    const vase = await commit(contract, 'price', 'vase', '10');
    await commit(contract, 'price', 'lamp', '200');
    await commit(contract, 'hide', 'secret');
    for (const name of ['stamp', 'greet', 'total', 'peek']) {
        await commit(contract, name);
    }
    await submit(contract, 'seal', { transientData: { code: '4711' } });
    const notes = await noteTogether(network);
    const raises = await Promise.all([1, 2].map(() => contract.newProposal('raise').endorse()));
    for (const transaction of raises) {
        await (await transaction.submit()).getStatus();
    }
    const { blockNumber } = await commit(contract, 'raise');
    return { vase, notes, conflict: raises[1].getTransactionId(), newest: blockNumber };
}

function start(root, args, change) {
    const child = spawn(path.join(bin, 'weft'), ['replay', ...args], {
        cwd: root,
        env: { ...process.env, WEFT_DIR: path.join(root, '.weft'), CHANGE: change ?? '' },
        timeout: PATIENCE_MS,
    });
    const run = { child, output: '', errors: '' };
    child.stdout.on('data', (data) => {
        run.output += data;
    });
    child.stderr.on('data', (data) => {
        run.errors += data;
    });
    run.ended = once(child, 'close').then(([code]) => ({ ...run, code }));
    return run;
}

/** For each function its numbers of equal, different and other transactions, and why. */
function summary({ functions }) {
    const line = ({ name, equal, different, notReplayed, reasons }) => [
        name,
        [equal, different, notReplayed, ...reasons.map(({ reason }) => reason)].join(' '),
    ];
    return Object.fromEntries(functions.map(line));
}

async function exercise(t, root, network) {
    const { vase, notes, conflict, newest } = await makeHistory(network);
    const prices = (args) => [CONTRACT, '--chaincode', 'prices', ...args];
    const replay = (args, change) => start(root, [...prices(args), '--', ...SERVER], change).ended;
    const report = async (args, change) => {
        const { code, output, errors } = await replay(['-o', 'json', ...args], change);
        assert.notEqual(output, '', errors);
        return { code, ...JSON.parse(output) };
    };
    const named = (found, name) => found.functions.find((one) => one.name === name);

    await t.test('the same code is equal, and what it lacks is counted apart', async () => {
        const found = await report([]);
        assert.deepEqual(summary(found), {
            price: '3 0 0',
            stamp: '1 0 0',
            hide: '1 0 0',
            greet: '0 0 1 otherContract',
            total: '1 0 0',
            note: `${notes.count} 0 0`,
            peek: '0 0 1 private',
            seal: '0 0 1 transient',
            raise: '2 0 0',
        });
        assert.deepEqual([found.code, found.verdict, found.invalid], [0, 'partial', 1]);
        assert.equal(found.lastBlock, Number(newest));
    });

    await t.test('another contract runs beside it, and --strict wants all', async () => {
        const found = await report(['--with', 'greeter=greeter', '--skip', 'seal', '--strict']);
        const { greet, seal } = summary(found);
        assert.deepEqual([greet, seal, found.code], ['1 0 0', '0 0 1 skipped', 1]);
    });

    await t.test(
        "the manifest's source is built, and a caller that it lacks is named",
        async () => {
            const { code, output, errors } = await start(root, ['--chaincode', 'greeter']).ended;
            assert.match(
                output,
                /greet of prices is not replayed in 1 transaction\n.*--with/,
                errors,
            );
            assert.match(errors, /no transaction could be replayed faithfully/);
            assert.equal(code, 1);
        },
    );

    await t.test('a change of rounding shows by function and key', async () => {
        const { code, output } = await replay([], 'rounding');
        const shown = `key "vase": 1 transaction
    ledger  {"gross":11}
    replay  {"gross":10}
    first   ${vase.transactionId} (block ${vase.blockNumber}, version 1)`;
        assert.ok(output.includes(shown), output);
        assert.match(output, /price differs in 1 transaction\n {2}event's payload/);
        assert.doesNotMatch(output, /Two runs differ/);
        assert.equal(code, 1);
    });

    await t.test('a clock is named', async () => {
        const found = await report([], 'clock');
        const { different, isNondeterministic } = named(found, 'stamp');
        assert.deepEqual([found.different, different, isNondeterministic], [1, 1, true]);
    });

    await t.test('a transaction sees the one before it in its block', async () => {
        const found = await report(['--tx', notes.id], 'previous');
        assert.deepEqual(summary(found), { note: '0 1 0' });
        assert.deepEqual(named(found, 'note').differences[0].replayed, { text: notes.previous });
    });

    await t.test('a crash is the failure of its transaction alone', async () => {
        const found = await report(['--blocks', `..${vase.blockNumber + 1n}`], 'crash');
        const [{ part, replayed, first }] = named(found, 'price').differences;
        assert.deepEqual([found.different, part, first.txId], [1, 'failure', vase.transactionId]);
        assert.match(replayed.text, /crashed: .*no vases/);
        assert.equal(summary(found).price, '2 1 0');
    });

    await t.test('a kept ledger serves later and earlier blocks', async () => {
        for (const block of [vase.blockNumber, newest, vase.blockNumber]) {
            const found = await report(['--scratch', 'kept', '--blocks', `${block}`]);
            assert.deepEqual([found.code, found.equal], [0, 1]);
        }
    });

    await t.test('a contract that the user starts replays one transaction', async () => {
        const waiting = start(root, prices(['--tx', vase.transactionId, '--debug']));
        const file = () => waiting.errors.match(/^(.*contract\.env)\n/m)?.[1];
        const options = [`--env-file=${await until('it waits', file, PATIENCE_MS)}`, ...SERVER];
        const debugged = spawn(process.execPath, options, { cwd: CONTRACT, stdio: 'ignore' });
        const { code, output } = await waiting.ended;
        debugged.kill('SIGKILL');
        assert.match(output, /^1 equal, 0 different, 0 not replayed$/m);
        assert.deepEqual([code, fs.existsSync(file())], [0, false]);
    });

    await t.test('what cannot be replayed is an error with its cause', async () => {
        const exits = [process.execPath, '-e', 'throw new Error("no start")'];
        for (const [args, expected] of [
            [[...prices(['--tx', conflict]), '--', ...SERVER], /the transaction is invalid/],
            [prices(['--tx', 'abc']), /failed to find the transaction "abc".*whole id/],
            [prices(['--blocks', '9999']), /there is no block 9999: the newest is/],
            [[...prices([]), '--', ...exits], /does not start: .*no start/],
            [['.', '--chaincode', 'prices'], /no go.mod, package.json.*\n.*after `--`/],
        ]) {
            const { code, errors } = await start(root, args).ended;
            assert.match(errors, expected);
            assert.equal(code, 1);
        }
    });

    await t.test('a program gets a report also of blocks without a call', async () => {
        const args = [...prices(['--blocks', '1..1', '-o', 'json']), '--', ...SERVER];
        const { code, output } = await start(root, args).ended;
        assert.deepEqual([code, JSON.parse(output).verdict], [1, 'incomplete']);
    });

    await t.test('the network is as it was', async () => {
        const { blockNumber } = await commit(network.contract('prices'), 'raise');
        assert.equal(blockNumber, newest + 1n);
    });
}

test('weft replay', async (t) => {
    const root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'weft-replayed-')));
    const dir = path.join(root, '.weft');
    try {
        writeProject(root);
        await weft(['up', '--detach', '--dir', dir], { cwd: root, limit: 2 * PATIENCE_MS });
        await exercise(t, root, new Network(dir));
    } catch (error) {
        console.error(logTails(dir));
        throw error;
    } finally {
        await weft(['down', '--dir', dir]);
        fs.rmSync(root, { recursive: true, force: true });
    }
});
