// SPDX-License-Identifier: Apache-2.0
// The console with a TLS certificate of its own, as OpenSSL sees it.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '../lib/network.mjs';
import { smallNetwork, Workplace } from './console/harness.mjs';

const workplace = new Workplace();
after(() => workplace.close());
const tls = { cert: workplace.file('tls.crt'), key: workplace.file('tls.key') };

async function openssl(line, input) {
    const options = { cwd: workplace.root, timeout: 30_000 };
    const result = promisify(execFile)('openssl', line.split(' '), options);
    result.child.stdin.end(input);
    return (await result).stdout;
}

const issue = (name, key) =>
    openssl(`req -x509 -nodes -newkey ${key} -subj /CN=${name} -keyout tls.key -out tls.crt`);

await workplace.up(smallNetwork());
await issue('first', 'ec -pkeyopt ec_paramgen_curve:P-256');
const running = await workplace.start([], { tls });
const { protocol, host } = new URL(running.url);

/** The handshake and the response of one request. */
const visit = () =>
    openssl(
        `s_client -msg -ign_eof -connect ${host}`,
        `GET /api/v1/channels HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n` +
            `Authorization: Bearer ${running.token}\r\n\r\n`,
    );

test('it serves HTTPS and asks for no client certificate', async () => {
    const transcript = await visit();
    assert.equal(protocol, 'https:');
    assert.match(transcript, /subject=CN ?= ?first/);
    assert.match(transcript, /HTTP\/1.1 200/);
    assert.match(transcript, /ServerHello/);
    // A browser would make its user choose one.
    assert.doesNotMatch(transcript, /CertificateRequest/);
});

test('it serves a renewed certificate without a restart, also one with an RSA key', async () => {
    await issue('second', 'rsa:2048');
    await until('it is served', async () => /subject=CN ?= ?second/.test(await visit()), 60_000);
    assert.match(await visit(), /HTTP\/1.1 200/);
});
