// The image weft-dev on a Docker engine, as its users run it. e2e/container builds it and runs this.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey } from 'node:crypto';
import fs from 'node:fs';
import http from 'node:http';
import os from 'node:os';
import path from 'node:path';
import { after, afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { connect, hash, signers } from '@hyperledger/fabric-gateway';
import FabricCA from 'fabric-ca-client';
import { Gateway } from 'fabric-network';

const IMAGE = process.env.WEFT_IMAGE;
const EXAMPLE = new URL('../../../examples/container', import.meta.url).pathname;
const CONFINED = ['--cap-drop=ALL', '--security-opt=no-new-privileges', '--read-only'];
const PATIENCE_MS = 600_000;
const run = `weft-test-${process.pid}`;
const work = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-container-'));

const docker = (...words) =>
    execFileSync('docker', words, { encoding: 'utf8', stdio: 'pipe' }).trim();
const attempt = (...words) => spawnSync('docker', words, { encoding: 'utf8' });
const weft = (container, ...words) => docker('exec', container, 'weft', ...words);
const stateOf = (container) => JSON.parse(docker('inspect', container))[0].State;
const logOf = (container) => attempt('logs', container).stderr;

afterEach(() => {
    const own = ['--quiet', `--filter=label=${run}`];
    for (const id of docker('ps', '--all', ...own).match(/\w+/g) ?? []) {
        docker('rm', '--force', '--volumes', id);
    }
    attempt('volume', 'rm', run);
});
after(() => fs.rmSync(work, { recursive: true }));

async function until(container, condition) {
    const deadline = Date.now() + PATIENCE_MS;
    while (!(await condition())) {
        const isAlive = stateOf(container).Running && Date.now() < deadline;
        assert.ok(
            isAlive,
            `${condition}\n${JSON.stringify(stateOf(container))}\n${logOf(container)}`,
        );
        await sleep(500);
    }
}

const untilHealthy = (container) =>
    until(container, () => stateOf(container).Health.Status === 'healthy');

/** Starts a container whose ports the engine chooses, and waits for its health check. */
async function start(...options) {
    const ports = [7070, 7071, 7080].map((port) => `--publish=127.0.0.1::${port}`);
    const container = docker('run', '--detach', `--label=${run}`, ...ports, ...options, IMAGE);
    await untilHealthy(container);
    return container;
}

/** Runs a container that must fail, and returns its messages. */
function refusal(...options) {
    const { status, stderr } = attempt('run', `--label=${run}`, ...options, IMAGE);
    assert.equal(status, 1, stderr);
    return stderr;
}

function profileOf(container, ...words) {
    const address = docker('port', container, '7070');
    return JSON.parse(weft(container, 'dev', 'profile', '--address', address, ...words));
}

/** Commits a transaction with fabric-gateway, and returns its result. */
async function submit({ gateway, identity, tlsIdentity }, ...call) {
    const pems = [gateway.tlsCaCert, tlsIdentity.privateKey, tlsIdentity.certificate];
    const tls = grpc.credentials.createSsl(...pems.map((pem) => Buffer.from(pem)));
    const client = new grpc.Client(gateway.endpoint, tls, {
        'grpc.ssl_target_name_override': gateway.tlsServerName,
    });
    try {
        const { certificate, privateKey } = identity.credentials;
        const network = connect({
            client,
            identity: { mspId: identity.mspId, credentials: Buffer.from(certificate) },
            signer: signers.newPrivateKeySigner(createPrivateKey(privateKey)),
            hash: hash.sha256,
        }).getNetwork(gateway.channel);
        const result = await network.getContract(gateway.chaincode).submitTransaction(...call);
        return Buffer.from(result).toString();
    } finally {
        client.close();
    }
}

/** The same with fabric-network, which calls each endorser and an orderer itself. */
async function submitDirectly(profile, discovery, ...call) {
    const gateway = new Gateway();
    try {
        await gateway.connect(profile, { identity: profile.identity, discovery });
        const network = await gateway.getNetwork(profile.gateway.channel);
        await network.getContract(profile.gateway.chaincode).submitTransaction(...call);
    } finally {
        gateway.disconnect();
    }
}

/** The status with which the console answers a request of its API. */
function askConsole(container, headers) {
    const url = `http://${docker('port', container, '7080')}/api/v1/channels`;
    return new Promise((resolve, reject) => {
        const onAnswer = (answer) => resolve(answer.resume().statusCode);
        http.get(url, { headers, agent: false }, onAnswer).on('error', reject);
    });
}

const create = (id) => ['CreateAsset', id, 'red', '1', 'ada', '5'];

function copyOfExample(name) {
    const directory = path.join(work, name);
    fs.cpSync(EXAMPLE, directory, { recursive: true });
    execFileSync('chmod', ['-R', 'a+rX', directory]);
    return directory;
}

function edit(file, from, to) {
    const text = fs.readFileSync(file, 'utf8');
    assert.ok(text.includes(from));
    fs.writeFileSync(file, text.replace(from, to));
}

test('clients commit through the mapped port, with and without discovery', async () => {
    const container = await start(...CONFINED);
    await submit(profileOf(container), ...create('first'));
    await submit(profileOf(container, 'org2'), ...create('second'));
    const profile = profileOf(container);
    await submitDirectly(profile, { enabled: false }, ...create('static'));
    process.env.grpc_proxy = `http://${profile.gateway.endpoint}`;
    try {
        await submitDirectly(profile, { enabled: true }, ...create('discovered'));
    } finally {
        delete process.env.grpc_proxy;
    }
    for (const id of ['first', 'second', 'static', 'discovered']) {
        assert.equal(JSON.parse(weft(container, 'query', 'ReadAsset', id)).ID, id);
    }
    assert.match(weft(container, 'replay'), /4 equal, 0 different/);
});

test('the published ports need keys or a token, which differ for each volume', async () => {
    const container = await start('--env=WEFT_DEV_HOSTS=ledger');
    const token = weft(container, 'dev', 'token');
    const authorization = `Bearer ${token}`;
    assert.equal(await askConsole(container, {}), 401);
    assert.equal(await askConsole(container, { authorization }), 200);
    assert.equal(await askConsole(container, { authorization, host: 'ledger:7080' }), 200);
    assert.equal(await askConsole(container, { authorization, host: 'other:7080' }), 403);
    const { stdout, stderr } = attempt('logs', container);
    assert.ok(!(stdout + stderr).includes(token));

    const sockets = docker('exec', container, 'cat', '/proc/net/tcp', '/proc/net/tcp6');
    const listeners = [...sockets.matchAll(/: (\w+):(\w+) 0+:0000 0A/g)];
    const open = listeners.filter(([, host]) => host !== '0100007F');
    assert.deepEqual(open.map(([, , port]) => Number.parseInt(port, 16)).sort(), [7070, 7080]);

    const other = await start();
    assert.equal(await askConsole(other, { authorization }), 401);
    const foreign = { ...profileOf(container), identity: profileOf(other).identity };
    await assert.rejects(submit(foreign, ...create('foreign')), ({ details }) =>
        /access denied/.test(details[0].message),
    );
});

test('the health check follows the nodes, and orphans are reaped', async () => {
    const container = await start();
    const shell = (script) => attempt('exec', container, 'sh', '-c', script);
    const health = () => attempt('exec', container, 'weft', 'dev', 'health');
    const record = JSON.parse(shell('cat "$WEFT_DIR/state.json"').stdout);
    const orderer = record.processes.orderer0.pid;
    shell(`kill -STOP ${orderer}`);
    const { status, stderr } = health();
    assert.equal(status, 1);
    assert.match(stderr, /orderer0/);
    shell(`kill -KILL ${orderer}`);
    await until(container, () => health().status === 0);
    await submit(profileOf(container), ...create('later'));

    const orphan = Number(shell('sleep 1 >/dev/null 2>&1 & echo $!').stdout);
    await until(container, () => shell(`test -e /proc/${orphan}`).status === 1);
});

test('a volume outlasts a restart, a new container and a kill', async () => {
    const volume = `--volume=${run}:/var/lib/weft`;
    const first = await start(volume, '--hostname=first');
    const { identity } = profileOf(first);
    const token = weft(first, 'dev', 'token');
    // An asset can change hands only if it is there, and the result is its former owner.
    const transfer = (container, owner) =>
        submit({ ...profileOf(container), identity }, 'TransferAsset', 'kept', owner);
    await submit(profileOf(first), ...create('kept'));
    assert.match(refusal(volume), /another container runs the network/);

    // A node would wait for this client longer than the engine waits for the container.
    const { gateway } = profileOf(first);
    const tls = grpc.credentials.createSsl(Buffer.from(gateway.tlsCaCert));
    const idle = new grpc.Client(gateway.endpoint, tls, {
        'grpc.ssl_target_name_override': gateway.tlsServerName,
    });
    await promisify(idle.waitForReady.bind(idle))(Date.now() + PATIENCE_MS);
    docker('stop', first);
    idle.close();
    assert.equal(stateOf(first).ExitCode, 0, logOf(first));
    docker('start', first);
    await untilHealthy(first);
    assert.equal(await transfer(first, 'bob'), 'ada');

    docker('kill', first);
    assert.match(refusal(volume, '--user=4321:4321'), /user 4321 may not write in/);
    const second = await start(volume, '--hostname=second');
    assert.equal(await transfer(second, 'eve'), 'bob');
    assert.equal(await askConsole(second, { authorization: `Bearer ${token}` }), 200);
});

test('a checkpoint is restored in a running container', async () => {
    const container = await start();
    const profile = profileOf(container);
    weft(container, 'checkpoint', 'save', 'empty');
    await submit(profile, ...create('once'));
    weft(container, 'checkpoint', 'restore', 'empty');
    await submit(profile, ...create('once'));
    await until(container, () => attempt('exec', container, 'weft', 'dev', 'health').status === 0);
});

test('a mounted manifest runs, with fixed ports, client certificates and a CA server', async () => {
    const project = path.join(work, 'manifest');
    fs.mkdirSync(project, { mode: 0o755 });
    const manifest = path.join(project, 'network.yaml');
    const mount = `--volume=${project}:/project:ro`;
    fs.writeFileSync(manifest, 'apiVersion: weft.dev/v1alpha1\nkind: Chanel\n');
    fs.chmodSync(manifest, 0o644);
    assert.match(refusal(mount), /Chanel/);

    fs.writeFileSync(manifest, fs.readFileSync(path.join(EXAMPLE, '../basic.yaml')));
    const node = '{config: {listen: "0.0.0.0:7051", tls.clientAuth: required}}';
    edit(
        manifest,
        'mspId: Org2MSP',
        `mspId: Org2MSP\n  ca: {server: {}}\n  peers: {node: ${node}}`,
    );
    const container = await start(mount, ...CONFINED);
    const caAddress = docker('port', container, '7071');
    const profile = profileOf(container, 'org2', '--ca-address', caAddress);
    assert.equal(Object.keys(profile.orderers).length, 3);
    await submit(profile, ...create('mutual'));

    const [{ url, caName, tlsCACerts }] = Object.values(profile.certificateAuthorities);
    const ca = new FabricCA(url, { trustedRoots: tlsCACerts.pem, verify: true }, caName);
    const password = '/var/lib/weft/network/org2/ca-server/password';
    const enrollmentSecret = docker('exec', container, 'cat', password);
    const { certificate } = await ca.enroll({ enrollmentID: 'admin', enrollmentSecret });
    assert.match(certificate, /BEGIN CERTIFICATE/);
});

test("another user's private contract runs as that user, and its edits are followed", async () => {
    const project = path.join(copyOfExample('private'), 'contract');
    const isRoot = process.getuid() === 0;
    const owner = isRoot ? '4321:4321' : `${process.getuid()}:${process.getgid()}`;
    execFileSync('chown', ['-R', owner, project]);
    execFileSync('chmod', ['-R', 'go=', project]);
    const mount = `--volume=${project}:/project:ro`;
    assert.ok(refusal(mount).includes(`--user ${owner}`));

    const container = await start(mount, `--user=${owner}`, ...CONFINED);
    const profile = profileOf(container);
    assert.equal(await submit(profile, 'increment', 'a'), '1');

    const source = path.join(project, 'contract.js');
    edit(source, 'name)) + 1;', 'name)) + ;');
    await until(container, () => /SyntaxError/.test(logOf(container)));
    assert.equal(await submit(profile, 'increment', 'a'), '2');
    edit(source, 'name)) + ;', 'name)) + 10;');
    const query = () => attempt('exec', container, 'weft', 'query', 'increment', 'b');
    await until(container, () => query().stdout.trim() === '10');
    assert.equal(await submit(profile, 'increment', 'a'), '12');
});

test('the Compose example runs', async () => {
    const [program, ...first] = process.env.COMPOSE ? [process.env.COMPOSE] : ['docker', 'compose'];
    const options = {
        cwd: copyOfExample('compose'),
        env: { ...process.env, COMPOSE_PROJECT_NAME: run, WEFT_PORT: '0', WEFT_CONSOLE_PORT: '0' },
        encoding: 'utf8',
        stdio: 'pipe',
    };
    const compose = (...words) => execFileSync(program, [...first, ...words], options).trim();
    try {
        compose('up', '--wait');
        assert.match(compose('exec', '-T', 'weft', 'weft', 'invoke', 'increment', 'a'), /^1$/m);
        const address = compose('port', 'weft', '7070');
        const profile = compose(
            'exec',
            '-T',
            'weft',
            'weft',
            'dev',
            'profile',
            '--address',
            address,
        );
        assert.equal(await submit(JSON.parse(profile), 'increment', 'a'), '2');
    } finally {
        compose('down', '--volumes');
    }
});
