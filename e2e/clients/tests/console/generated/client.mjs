// SPDX-License-Identifier: Apache-2.0
// A generated client in its driver, and a relay that sees what it sends and gets.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import readline from 'node:readline';

const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)$/;

/** A value without what languages write differently: absent or empty fields, and the form of times. */
function essence(value) {
    if (typeof value === 'string' && TIME.test(value)) {
        return new Date(value).toISOString();
    }
    if (Array.isArray(value)) {
        return value.map(essence);
    }
    if (typeof value !== 'object' || value === null) {
        return value;
    }
    const isEmpty = (one) => typeof one === 'object' && Object.keys(one ?? {}).length === 0;
    const fields = Object.entries(value).map(([name, one]) => [name, essence(one)]);
    return Object.fromEntries(fields.filter(([, one]) => !isEmpty(one)));
}

const operationsOf = (document) =>
    Object.entries(document.paths).flatMap(([route, methods]) =>
        Object.entries(methods).map(([method, one]) => ({ route, method, parameters: [], ...one })),
    );

export class Client {
    /** The operations that have succeeded. */
    succeeded = new Set();
    #errors = '';
    #seen;

    constructor(api, document) {
        this.api = api;
        this.operations = operationsOf(document);
    }

    async start([program, ...args], cwd) {
        this.relay = http.createServer((request, response) =>
            this.#pass(request, response).catch((error) => response.destroy(error)),
        );
        await once(this.relay.listen(0, '127.0.0.1'), 'listening');
        const env = {
            ...process.env,
            CONSOLE_URL: `http://127.0.0.1:${this.relay.address().port}`,
            CONSOLE_TOKEN: this.api.token,
        };
        this.driver = spawn(program, args, { cwd, env });
        this.driver.stderr.on('data', (data) => {
            this.#errors += data;
        });
        this.exited = once(this.driver, 'close');
        this.lines = readline.createInterface(this.driver.stdout)[Symbol.asyncIterator]();
    }

    async stop() {
        this.driver.kill('SIGKILL');
        await this.exited;
        this.relay.close();
    }

    async #pass(request, response) {
        const sent = Buffer.concat(await request.toArray());
        const url = new URL(request.url, this.api.url);
        const { method, headers } = request;
        const options = { method, headers: { ...headers, host: url.host }, timeout: 60_000 };
        const outgoing = http.request(url, options).end(sent);
        outgoing.on('timeout', () => outgoing.destroy());
        const [answer] = await once(outgoing, 'response');
        const received = Buffer.concat(await answer.toArray());
        const isJson = answer.headers['content-type'].includes('json');
        this.#seen = {
            url,
            headers,
            body: sent.length > 0 ? JSON.parse(sent) : null,
            value: isJson ? JSON.parse(received) : received.toString(),
        };
        response.writeHead(answer.statusCode, answer.headers).end(received);
    }

    /**
     * Makes a call, and checks that the client sent all that was given and decoded all that came.
     * Gives the answer as the console sent it.
     */
    async call(id, given = {}, { body = null, status = 200 } = {}) {
        const operation = this.operations.find((one) => one.operationId === id);
        const names = (is) => operation.parameters.filter(is).map((one) => one.name);
        const isTime = ({ schema }) =>
            schema.format === 'date-time' || schema.$ref?.endsWith('/Time');
        const [success] = Object.values(operation.responses[200].content);
        const all = { channel: this.api.channel, ...given };
        const call = {
            operation: id,
            parameters: Object.fromEntries(names(Boolean).map((name) => [name, all[name] ?? null])),
            inPath: names((one) => one.in === 'path'),
            times: names(isTime),
            body,
            model: success.schema.$ref?.split('/').at(-1),
        };
        this.#seen = undefined;
        this.driver.stdin.write(`${JSON.stringify(call)}\n`);
        const line = await this.lines.next();
        if (line.done) {
            await this.exited;
            assert.fail(`${id}: ${this.#errors}\nThe answer: ${JSON.stringify(this.#seen?.value)}`);
        }
        const decoded = JSON.parse(line.value);
        const seen = this.#seen;
        assert.equal(decoded.status, status, `${id}: ${JSON.stringify(seen.value)}`);
        const route = operation.route.replace(/{(\w+)}/g, (_, name) => all[name]);
        assert.equal(decodeURIComponent(seen.url.pathname), decodeURIComponent(route));
        for (const name of Object.keys(given).filter((one) => !call.inPath.includes(one))) {
            const sent = seen.url.searchParams.get(name) ?? seen.headers[name.toLowerCase()];
            assert.deepEqual([id, name, essence(sent)], [id, name, essence(`${given[name]}`)]);
        }
        // A client may state the default.
        const whole = (stated) => essence({ init: false, ...stated });
        assert.deepEqual([id, whole(seen.body)], [id, whole(body)]);
        assert.deepEqual([id, essence(decoded.value)], [id, essence(seen.value)]);
        if (status === 200) {
            this.succeeded.add(id);
        }
        return seen.value;
    }
}
