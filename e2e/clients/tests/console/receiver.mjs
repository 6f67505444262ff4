// SPDX-License-Identifier: Apache-2.0
// A receiver of webhooks.

import { once } from 'node:events';
import http from 'node:http';

/** It answers with its `status` and `headers`, and keeps its `requests`. */
export async function listen() {
    const receiver = { status: 204, headers: {}, requests: [] };
    const server = http.createServer(async (request, response) => {
        const body = Buffer.concat(await request.toArray()).toString();
        receiver.requests.push({
            url: request.url,
            headers: request.headers,
            body,
            status: receiver.status,
            time: performance.now(),
        });
        response.writeHead(receiver.status, { location: '/elsewhere', ...receiver.headers }).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return Object.assign(receiver, {
        url: `http://127.0.0.1:${server.address().port}`,
        close: () => server.close(),
    });
}
