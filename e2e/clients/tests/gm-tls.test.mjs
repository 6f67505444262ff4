// SPDX-License-Identifier: Apache-2.0
// GM TLS (RFC 8998) against another implementation. BouncyCastle relays between `weft` and a peer: it is the
// server of our client and the client of our server, and all four ends show certificates.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import crypto from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import readline from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import tls from 'node:tls';
import { SHORT_RUN, classPaths } from '../lib/java.mjs';
import { missingTool } from '../lib/skip.mjs';
import { here, logTails, weft } from '../lib/weft.mjs';

const built = process.env.JAVA_GM ?? '';
const needsJava = { skip: !fs.existsSync(path.join(built, 'classes')) && missingTool('Java 25 with Maven') };

describe('GM TLS', () => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'weft-gm-tls-'));
    const ofPeer = (file) => path.join(dir, 'org1/nodes/peer0.org1', file);
    let org, host, port, relay, relayed;

    before(async () => {
        await weft(['up', '-f', path.join(here, 'gm/tls.yaml'), '--dir', dir, '--detach'], { limit: 120_000 }).catch((error) => {
            throw new Error(`${error.message}\n${logTails(dir)}`);
        });
        [org] = JSON.parse(fs.readFileSync(path.join(dir, 'connection.json'), 'utf8')).orgs;
        [host, port] = org.peer.split(':');
        if (!needsJava.skip) {
            const files = [org.tlsCaCert, ofPeer('tls/server.crt'), ofPeer('tls/server.key'), org.admin.tlsCert, org.admin.tlsKey];
            const java = [...SHORT_RUN, ...classPaths(built)];
            relay = spawn('java', [...java, 'Relay', host, port, ...files], { stdio: ['pipe', 'pipe', 'inherit'] });
            [relayed] = await once(readline.createInterface(relay.stdout), 'line');
        }
    });

    after(async () => {
        relay?.stdin.end();
        await weft(['down', '--dir', dir]);
        fs.rmSync(dir, { recursive: true, force: true });
    });

    /** Runs `weft` with the relay as its peer. */
    function call(command, args, { anonymous = false } = {}) {
        const shown = { CORE_PEER_TLS_CLIENTCERT_FILE: org.admin.tlsCert, CORE_PEER_TLS_CLIENTKEY_FILE: org.admin.tlsKey };
        const env = {
            CORE_PEER_ADDRESS: `127.0.0.1:${relayed}`,
            CORE_PEER_TLS_ROOTCERT_FILE: org.tlsCaCert,
            CORE_PEER_LOCALMSPID: org.mspId,
            CORE_PEER_MSPCONFIGPATH: path.join(org.admin.cert, '../..'),
            ...(anonymous ? {} : shown),
        };
        return weft([command, '--dir', path.join(dir, 'none'), '--channel', 'supply', '--chaincode', 'asset', ...args], { env });
    }

    test('a value of many records passes BouncyCastle both ways', needsJava, async () => {
        const value = crypto.randomBytes(50_000).toString('hex');
        await call('invoke', ['Put', 'large', value]);
        assert.equal(await call('query', ['Get', 'large']), value);
    });

    test('BouncyCastle refuses our client without a certificate', needsJava, async () => {
        await assert.rejects(call('query', ['Get', 'large'], { anonymous: true }), /it requires a client certificate/);
    });

    for (const maxVersion of ['TLSv1.2', 'TLSv1.3']) {
        test(`a client of standard ${maxVersion} is refused`, async () => {
            const socket = tls.connect({ host, port, maxVersion, rejectUnauthorized: false });
            await assert.rejects(once(socket, 'secureConnect'), /alert (handshake failure|protocol version)/);
        });
    }

    test("the peer's log names the cause and the remedy", { timeout: 60_000 }, async ({ signal }) => {
        const sentence = /does not offer GM TLS \(RFC 8998\).*use a client with RFC 8998/;
        while (!sentence.test(fs.readFileSync(ofPeer('node.log'), 'utf8'))) {
            await setTimeout(100, null, { signal });
        }
    });
});
