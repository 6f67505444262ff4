// SPDX-License-Identifier: Apache-2.0
// The beginning and the end of every run with Hyperledger Fabric's own programs. Without them, the import of this
// module ends the process with 1.
//
// FABRIC_HOME  folder with the layout of Fabric's release archive: bin/ and config/
// KEEP         1 keeps ledgers, keys and logs

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { logTails, run, weft } from './weft.mjs';

if (!process.env.FABRIC_HOME) {
    console.error("nothing was tested: set FABRIC_HOME to a folder with bin/ and config/ of Fabric's release archive");
    process.exit(1);
}

/** A program of Fabric. */
export const program = (name) => path.resolve(process.env.FABRIC_HOME, 'bin', name);
/** Whether Fabric's nodes are of version 3. Those of 2.5 know neither BFT nor the capability V3_0. */
export const isVersion3 = () =>
    !fs.existsSync(program('orderer')) || !/Version: v?2\./.test(execFileSync(program('orderer'), ['version'], { encoding: 'utf8' }));
/** Folder of Fabric's sample settings. */
export const samples = path.resolve(process.env.FABRIC_HOME, 'config');
/** Folder of all files of this run. */
export const work = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-fabric-'));
/** Folder of the logs, and of the organizations' CAs and users in the layout of `weft up`. */
export const dir = path.join(work, 'network');
/** Time for a node to have a channel's blocks and to take part, milliseconds. */
export const PATIENCE = 120_000;

const processes = [];
const networks = new Set();

/** The MSP id of an organization of this name. */
export const mspId = (org) => (org === 'ordering' ? 'OrdererMSP' : `O${org.slice(1)}MSP`);
/** The certificate of an organization's TLS CA. */
export const tlsCa = (org) => path.join(dir, org, 'tlsca/ca.pem');
/** The options of Fabric's `peer` command that name an orderer. */
export const via = (orderer) => ['-o', orderer, '--tls', '--cafile', tlsCa('ordering')];

/** Runs Fabric's `peer` command as an organization's administrator; `address` is the peer that it calls, if any. */
export function administer(org, args, address) {
    const env = {
        ...process.env,
        FABRIC_CFG_PATH: samples,
        CORE_PEER_ADDRESS: address,
        CORE_PEER_LOCALMSPID: mspId(org),
        CORE_PEER_MSPCONFIGPATH: path.join(dir, org, 'users/admin/msp'),
        CORE_PEER_TLS_ENABLED: 'true',
        CORE_PEER_TLS_ROOTCERT_FILE: tlsCa(org),
    };
    return run(program('peer'), args, { env });
}

/** An object of a manifest. A Channel gets a capability that Fabric's nodes know. */
export function object(kind, name, spec) {
    const capability = kind === 'Channel' && !isVersion3() ? { initialCapability: 'V2_0' } : {};
    return { apiVersion: 'weft.dev/v1alpha1', kind, metadata: { name }, spec: { ...capability, ...spec } };
}

/** An Organization with one user. */
export const organization = (name, networkRef, more) =>
    object('Organization', name, { networkRef, mspId: mspId(name), users: [{ name: 'user1' }], ...more });

/** Writes objects into a manifest's file. */
export function writeManifest(manifest, objects) {
    fs.writeFileSync(manifest, objects.map((one) => `${JSON.stringify(one)}\n`).join('---\n'));
}

/** Applies a manifest by `weft up`. The network ends with the run. */
export async function up(objects, folder = dir) {
    const manifest = path.join(work, 'network.yaml');
    writeManifest(manifest, objects);
    await upFrom(manifest, folder);
}

/** The same for a manifest in a file. */
export async function upFrom(manifest, folder) {
    networks.add(folder);
    await weft(['up', '-f', manifest, '--dir', folder, '--detach'], { limit: 300_000, show: true });
}

/** Stops a network of `up`. */
export async function down(folder = dir) {
    networks.delete(folder);
    await weft(['down', '--dir', folder], { limit: 90_000 });
}

/** Starts a process with the log `name`. It ends with the run. */
export function start(name, command, args, env) {
    const log = fs.openSync(path.join(dir, `${name}.log`), 'a');
    const child = spawn(command, args, { stdio: ['ignore', log, log], env: { ...process.env, ...env } });
    fs.closeSync(log);
    processes.push(child);
    return child;
}

/** Ends a process of `start`, unless it has ended. */
export async function stop(child, signal) {
    if (child.kill(signal)) {
        await once(child, 'exit');
    }
}

async function takeDown() {
    await Promise.all([...processes.map((one) => stop(one, 'SIGKILL')), ...[...networks].map((one) => down(one))]);
    if (process.env.KEEP === '1') {
        console.error(`ledgers, keys and logs are in ${work}`);
    } else {
        fs.rmSync(work, { recursive: true, force: true });
    }
}

/** Runs `steps(check, context)`. Each `await check(what, body)` is a test; the first failure ends the run, as steps build on each other. */
export function scenario(title, steps) {
    for (const signal of ['SIGINT', 'SIGTERM']) {
        process.once(signal, () => takeDown().finally(() => process.exit(1)));
    }
    test(title, async (context) => {
        const check = async (what, body) => {
            let outcome;
            await context.test(what, () => (outcome = body()));
            return outcome;
        };
        try {
            await steps(check, context);
        } catch (error) {
            new Set([dir, ...networks]).forEach((folder) => console.error(logTails(folder)));
            console.error(error);
            throw error;
        } finally {
            await takeDown();
        }
    });
}
