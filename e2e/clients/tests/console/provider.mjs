// SPDX-License-Identifier: Apache-2.0
// An OpenID Connect provider that answers as hosted ones document, and a client with cookies.

import crypto from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';

const encode = (part) => Buffer.from(JSON.stringify(part)).toString('base64url');

/**
 * Logs everybody in at once. Its `behaviour` has:
 * - `idToken(scopes)`, `accessToken`, `userInfo`: the claims in each
 * - `busy`: how many requests of UserInfo get a 429
 * - `refusedScope`: one that it lists and refuses
 */
export async function hostedProvider() {
    const { publicKey, privateKey } = crypto.generateKeyPairSync('rsa', { modulusLength: 2048 });
    const server = http.createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const issuer = `http://127.0.0.1:${server.address().port}`;
    const provider = { issuer, behaviour: {}, close: () => server.close() };
    const sign = (claims) => {
        const all = { iss: issuer, sub: '7', exp: Math.floor(Date.now() / 1000) + 600, ...claims };
        const signed = `${encode({ alg: 'RS256' })}.${encode(all)}`;
        const signature = crypto.sign('sha256', Buffer.from(signed), privateKey);
        return `${signed}.${signature.toString('base64url')}`;
    };
    let asked;
    const scopes = () => asked.get('scope').split(' ');
    server.on('request', (request, response) => {
        const { pathname, searchParams } = new URL(request.url, issuer);
        const { behaviour } = provider;
        const json = (value) => response.end(JSON.stringify(value));
        if (pathname === '/authorize') {
            asked = searchParams;
            const isRefused = scopes().includes(behaviour.refusedScope);
            const answer = isRefused ? 'error=invalid_scope' : 'code=1';
            const location = `${asked.get('redirect_uri')}?${answer}&state=${asked.get('state')}`;
            response.writeHead(302, { location }).end();
        } else if (pathname === '/token') {
            const claims = behaviour.idToken(scopes());
            json({
                id_token: sign({ aud: 'console', nonce: asked.get('nonce'), ...claims }),
                access_token: behaviour.accessToken ? sign(behaviour.accessToken) : 'opaque',
            });
        } else if (pathname === '/userinfo' && behaviour.busy > 0) {
            behaviour.busy -= 1;
            response.writeHead(429, { 'retry-after': '0' }).end();
        } else if (pathname === '/userinfo') {
            json({ sub: '7', ...behaviour.userInfo });
        } else if (pathname === '/keys') {
            json({ keys: [publicKey.export({ format: 'jwk' })] });
        } else {
            json({
                issuer,
                authorization_endpoint: `${issuer}/authorize`,
                token_endpoint: `${issuer}/token`,
                userinfo_endpoint: `${issuer}/userinfo`,
                jwks_uri: `${issuer}/keys`,
                scopes_supported: ['openid', 'email', 'profile', 'groups'],
            });
        }
    });
    return provider;
}

/** Keeps cookies as a browser does for one host, whatever the port. */
export class Visitor {
    cookies = new Map();

    async fetch(url, options = {}) {
        const cookie = [...this.cookies].map((pair) => pair.join('=')).join('; ');
        const response = await fetch(url, { redirect: 'manual', headers: { cookie }, ...options });
        for (const line of response.headers.getSetCookie()) {
            this.cookies.set(...line.split(';')[0].split('='));
        }
        return response;
    }

    /** Follows the redirects of a login, and gives the console's last answer. */
    async logIn(url) {
        let response = await this.fetch(`${url}/login/oidc?back=/healthz`);
        while (response.headers.get('location')?.startsWith('http')) {
            response = await this.fetch(response.headers.get('location'));
        }
        return response;
    }

    /** The names of the channels that it may read, or the status of the refusal. */
    async channels(url) {
        const response = await this.fetch(`${url}/api/v1/channels`);
        const { items } = await response.json();
        return items?.map((channel) => channel.name) ?? response.status;
    }
}
