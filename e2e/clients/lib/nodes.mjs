// SPDX-License-Identifier: Apache-2.0
// Orderers and peers that are started by hand: each is a process of Fabric or of `weft-node`.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { PATIENCE, administer, dir, mspId, program, samples, start, stop, tlsCa, work } from './fabric.mjs';
import { until } from './network.mjs';
import { leafExtensions, newLeaf } from './openssl.mjs';
import { bin, run } from './weft.mjs';

const LOGGING = process.env.FABRIC_LOGGING_SPEC ?? 'info:grpc=error';

/** Nothing listens on a port until its node starts, so the system may offer it again. */
const takenPorts = new Set();

/** Free ports of this machine, which no earlier call has returned. */
export async function freePorts(count) {
    const servers = Array.from({ length: count }, () => net.createServer().listen(0, '127.0.0.1'));
    await Promise.all(servers.map((server) => new Promise((resolve) => server.once('listening', resolve))));
    const ports = servers.map((server) => server.address().port);
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
    if (ports.some((port) => takenPorts.has(port))) {
        return freePorts(count);
    }
    ports.forEach((port) => takenPorts.add(port));
    return ports;
}

/** The file and the id of a package for a contract that is a service, and the environment in which it serves.
 * `indexes` has index definitions by their paths below META-INF/statedb/couchdb. */
export async function servicePackage(label, indexes = {}) {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const file = path.join(work, `${label}.tar.gz`);
    fs.writeFileSync(path.join(work, 'connection.json'), JSON.stringify({ address, dial_timeout: '10s', tls_required: false }));
    fs.writeFileSync(path.join(work, 'metadata.json'), JSON.stringify({ type: 'ccaas', label }));
    const indexFiles = Object.entries(indexes).map(([name, definition]) => {
        const indexFile = path.join('META-INF/statedb/couchdb', name);
        fs.mkdirSync(path.dirname(path.join(work, indexFile)), { recursive: true });
        fs.writeFileSync(path.join(work, indexFile), JSON.stringify(definition));
        return indexFile;
    });
    await run('tar', ['-czf', 'code.tar.gz', 'connection.json', ...indexFiles], { cwd: work });
    await run('tar', ['-czf', file, 'metadata.json', 'code.tar.gz'], { cwd: work });
    const id = `${label}:${createHash('sha256').update(fs.readFileSync(file)).digest('hex')}`;
    return { file, id, environment: { CHAINCODE_ID: id, CHAINCODE_SERVER_ADDRESS: address } };
}

/** An identity, its addresses, and the process that runs under them. */
class Node {
    /** A node of `org`. Unless its folder exists, the organization's CAs issue an identity for it. */
    static async create(name, channel, org = 'ordering') {
        // The second port is for an orderer's administrators, or for a peer's contracts.
        const [port, secondPort, operations] = await freePorts(3);
        const folder = path.join(work, name);
        const node = Object.assign(new this(), { name, channel, org, folder, port, listenPort: port, secondPort, operations });
        const issue = (ca, extensions, certificate, key) =>
            newLeaf(path.join(dir, org, ca), {
                certificate: node.file(certificate),
                key: node.file(key),
                subject: `/OU=${node.role}/CN=${name}`,
                extensions,
            });
        if (!fs.existsSync(folder)) {
            fs.cpSync(path.join(dir, org, 'msp'), node.file('msp'), { recursive: true });
            await issue('ca', leafExtensions.identity, 'msp/signcerts/cert.pem', 'msp/keystore/key.pem');
            await issue('tlsca', leafExtensions.tls(['DNS:localhost', 'IP:127.0.0.1']), 'tls/server.crt', 'tls/server.key');
        }
        return node;
    }

    get address() {
        return `localhost:${this.port}`;
    }

    /** Where it listens. This differs from `address` when a relay stands in front of it. */
    get directAddress() {
        return `localhost:${this.listenPort}`;
    }

    get metrics() {
        return `http://127.0.0.1:${this.operations}/metrics`;
    }

    get log() {
        return fs.readFileSync(path.join(dir, `${this.name}.log`), 'utf8');
    }

    file(name) {
        return path.join(this.folder, name);
    }

    /** Runs `weft-node`, whose data folder is not Fabric's. */
    startWeft(settings) {
        const config = {
            msp: { id: mspId(this.org), dir: this.file('msp') },
            listen: `127.0.0.1:${this.listenPort}`,
            externalAddress: this.address,
            tls: { cert: this.file('tls/server.crt'), key: this.file('tls/server.key'), rootCas: [tlsCa(this.org)] },
            operations: { listen: `127.0.0.1:${this.operations}` },
            dataDir: this.file('data'),
            ...settings,
        };
        fs.writeFileSync(this.file('node.yaml'), JSON.stringify(config));
        this.process = start(this.name, path.join(this.folderOfWeft ?? bin, 'weft-node'), [this.role, '--config', this.file('node.yaml')]);
    }

    stop(signal = 'SIGTERM') {
        return stop(this.process, signal);
    }
}

export class Orderer extends Node {
    role = 'orderer';

    /** What the configuration of a Raft channel says of it. */
    get consenter() {
        const certificate = fs.readFileSync(this.file('tls/server.crt')).toString('base64');
        return { host: 'localhost', port: this.port, client_tls_cert: certificate, server_tls_cert: certificate };
    }

    /** What the configuration of a BFT channel says of it, besides its id. */
    get bftConsenter() {
        const identity = fs.readFileSync(this.file('msp/signcerts/cert.pem')).toString('base64');
        return { ...this.consenter, msp_id: 'OrdererMSP', identity };
    }

    startFabric(env) {
        const roots = `[${tlsCa(this.org)}]`;
        this.process = start(this.name, program('orderer'), [], {
            FABRIC_CFG_PATH: samples,
            FABRIC_LOGGING_SPEC: LOGGING,
            ORDERER_GENERAL_LISTENADDRESS: '127.0.0.1',
            ORDERER_GENERAL_LISTENPORT: `${this.listenPort}`,
            ORDERER_GENERAL_LOCALMSPID: 'OrdererMSP',
            ORDERER_GENERAL_LOCALMSPDIR: this.file('msp'),
            ORDERER_GENERAL_BOOTSTRAPMETHOD: 'none',
            ORDERER_GENERAL_TLS_ENABLED: 'true',
            ORDERER_GENERAL_TLS_CERTIFICATE: this.file('tls/server.crt'),
            ORDERER_GENERAL_TLS_PRIVATEKEY: this.file('tls/server.key'),
            ORDERER_GENERAL_TLS_ROOTCAS: roots,
            ORDERER_GENERAL_CLUSTER_CLIENTCERTIFICATE: this.file('tls/server.crt'),
            ORDERER_GENERAL_CLUSTER_CLIENTPRIVATEKEY: this.file('tls/server.key'),
            ORDERER_GENERAL_CLUSTER_ROOTCAS: roots,
            ORDERER_CHANNELPARTICIPATION_ENABLED: 'true',
            ORDERER_ADMIN_LISTENADDRESS: `127.0.0.1:${this.secondPort}`,
            ORDERER_ADMIN_TLS_ENABLED: 'true',
            ORDERER_ADMIN_TLS_CERTIFICATE: this.file('tls/server.crt'),
            ORDERER_ADMIN_TLS_PRIVATEKEY: this.file('tls/server.key'),
            ORDERER_ADMIN_TLS_CLIENTAUTHREQUIRED: 'true',
            ORDERER_ADMIN_TLS_CLIENTROOTCAS: roots,
            ORDERER_FILELEDGER_LOCATION: this.file('ledger'),
            ORDERER_CONSENSUS_WALDIR: this.file('wal'),
            ORDERER_CONSENSUS_SNAPDIR: this.file('snapshots'),
            ORDERER_OPERATIONS_LISTENADDRESS: `127.0.0.1:${this.operations}`,
            ORDERER_METRICS_PROVIDER: 'prometheus',
            ...env,
        });
    }

    startWeft(settings) {
        super.startWeft({ participation: { listen: `127.0.0.1:${this.secondPort}`, rootCas: [tlsCa(this.org)] }, ...settings });
    }

    /** A command of Fabric's `osnadmin` for the channel. */
    async osnadmin(command, ...args) {
        const admin = path.join(dir, this.org, 'users/admin/tls');
        const tls = ['--ca-file', tlsCa(this.org)];
        tls.push('--client-cert', path.join(admin, 'client.crt'), '--client-key', path.join(admin, 'client.key'));
        const to = ['-o', `localhost:${this.secondPort}`, '--channelID', this.channel];
        const answer = await run(program('osnadmin'), ['channel', command, ...to, ...tls, ...args]);
        assert.match(answer, /^Status: 20/, answer);
        return JSON.parse(answer.match(/\{.*/s)?.[0] ?? '{}');
    }

    async join(block) {
        await until(`${this.name} runs`, () => this.osnadmin('join', '--config-block', block), PATIENCE);
    }

    /** Waits until it is a consenter and has a block that is yet to come. */
    async catchesUp(load) {
        const active = async () => {
            const { newest } = load;
            await load.goesOn(2);
            const { status, consensusRelation, height } = await this.osnadmin('list');
            return status === 'active' && consensusRelation === 'consenter' && height > newest + 1n;
        };
        await until(`${this.name} is up to date`, active, PATIENCE);
    }
}

export class Peer extends Node {
    role = 'peer';

    /** `bootstrap` is a peer of its organization. `overrides` has `{ from, to }` for orderers that are gone. */
    startFabric(bootstrap, overrides = [], env = {}) {
        writeBuilder(this.file('builder'));
        const addresses = JSON.stringify(overrides.map((one) => ({ ...one, caCertsFile: tlsCa('ordering') })));
        const config = fs
            .readFileSync(path.join(samples, 'core.yaml'), 'utf8')
            .replace('/opt/hyperledger/ccaas_builder', this.file('builder'))
            .replace(/^ +addressOverrides:/m, `$& ${addresses}`);
        fs.writeFileSync(this.file('core.yaml'), config);
        this.process = start(this.name, program('peer'), ['node', 'start'], {
            FABRIC_CFG_PATH: this.folder,
            FABRIC_LOGGING_SPEC: LOGGING,
            CORE_PEER_ID: this.name,
            CORE_PEER_ADDRESS: this.address,
            CORE_PEER_LISTENADDRESS: `127.0.0.1:${this.listenPort}`,
            CORE_PEER_CHAINCODELISTENADDRESS: `127.0.0.1:${this.secondPort}`,
            CORE_PEER_LOCALMSPID: mspId(this.org),
            CORE_PEER_MSPCONFIGPATH: this.file('msp'),
            CORE_PEER_TLS_ENABLED: 'true',
            CORE_PEER_TLS_ROOTCERT_FILE: tlsCa(this.org),
            CORE_PEER_TLS_CERT_FILE: this.file('tls/server.crt'),
            CORE_PEER_TLS_KEY_FILE: this.file('tls/server.key'),
            CORE_PEER_FILESYSTEMPATH: this.file('ledger'),
            CORE_PEER_GOSSIP_BOOTSTRAP: bootstrap,
            CORE_PEER_GOSSIP_ENDPOINT: this.address,
            CORE_PEER_GOSSIP_EXTERNALENDPOINT: this.address,
            CORE_LEDGER_SNAPSHOTS_ROOTDIR: this.file('snapshots'),
            CORE_OPERATIONS_LISTENADDRESS: `127.0.0.1:${this.operations}`,
            CORE_VM_ENDPOINT: '',
            ...env,
        });
    }

    startWeft(bootstrap, settings = {}) {
        super.startWeft({ chaincode: { listen: '' }, knownPeers: [{ address: bootstrap, mspId: mspId(this.org) }], ...settings });
    }

    /** Runs a command of Fabric's `peer` as the organization's administrator, at this or another peer. */
    command(args, address = this.directAddress) {
        return administer(this.org, args, address);
    }

    async join(genesis) {
        await until(`${this.name} runs`, () => this.command(['channel', 'list']), PATIENCE);
        await this.command(['channel', 'join', '-b', genesis]);
    }

    /** Installs the packages that another peer of the organization has. */
    async installFrom(other) {
        const lifecycle = ['lifecycle', 'chaincode'];
        const list = [...lifecycle, 'queryinstalled', '--output', 'json'];
        const { installed_chaincodes: installed } = JSON.parse(await this.command(list, other));
        for (const { package_id: id } of installed) {
            const fetch = ['getinstalledpackage', '--package-id', id, '--output-directory', this.folder];
            await this.command([...lifecycle, ...fetch], other);
            await this.command([...lifecycle, 'install', this.file(`${id}.tar.gz`)]);
        }
    }
}

/** What Fabric's peer runs for packages of contracts that are services. */
function writeBuilder(folder) {
    const steps = {
        detect: 'grep -q \'"ccaas"\' "$2/metadata.json"',
        build: 'cp -R "$1/." "$3/"',
        release: 'mkdir -p "$2/chaincode/server" && cp "$1/connection.json" "$2/chaincode/server/" &&\n' +
            'if [ -d "$1/META-INF" ]; then cp -R "$1/META-INF/." "$2/"; fi',
    };
    fs.mkdirSync(path.join(folder, 'bin'), { recursive: true });
    for (const [name, step] of Object.entries(steps)) {
        fs.writeFileSync(path.join(folder, 'bin', name), `#!/bin/sh\n${step}\n`, { mode: 0o755 });
    }
}
