// SPDX-License-Identifier: Apache-2.0
// Makes calls with the compiled client of typescript-fetch in the working directory. main.mjs has the
// protocol.

import { createRequire } from 'node:module';
import path from 'node:path';
import readline from 'node:readline';

const client = createRequire(import.meta.url)(path.resolve('compiled/index.js'));
const api = new client.DefaultApi(
    new client.Configuration({
        basePath: process.env.CONSOLE_URL,
        accessToken: process.env.CONSOLE_TOKEN,
    }),
);

const identifier = (name) => name.toLowerCase().replace(/[^a-z0-9]/g, '');
const among = (names, wanted) => names.find((name) => identifier(name) === identifier(wanted));

async function make({ operation, parameters, times, body, model }) {
    // A property that is no parameter is the body, which has the name of its model, if any.
    const get = (_, property) => {
        const name = among(Object.keys(parameters), property);
        if (!name) {
            return client[among(Object.keys(client), `${property}FromJSON`)]?.(body) ?? body;
        }
        const value = parameters[name] ?? undefined;
        return value && times.includes(name) ? new Date(value) : value;
    };
    const method = among(Object.getOwnPropertyNames(client.DefaultApi.prototype), operation);
    const input = body || Object.keys(parameters).length > 0 ? new Proxy({}, { get }) : undefined;
    try {
        const value = await api[method](input);
        return { status: 200, value: client[`${model}ToJSON`]?.(value) ?? value };
    } catch (error) {
        if (!error.response) {
            throw error;
        }
        const { response } = error;
        return { status: response.status, value: client.ProblemFromJSON(await response.json()) };
    }
}

for await (const line of readline.createInterface({ input: process.stdin })) {
    process.stdout.write(`${JSON.stringify(await make(JSON.parse(line)))}\n`);
}
