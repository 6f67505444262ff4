// SPDX-License-Identifier: Apache-2.0
// Runs applications of fabric-samples, unmodified, against examples/test-network.yaml with a CA server. The ports are
// the samples' own and must be free: 7050 to 7053, 9051, and for the REST servers 3000 and 6379.
//
//     make samples FABRIC_SAMPLES=FOLDER [FABLO_REST=FOLDER] [REDIS_SERVER=PROGRAM] [ONLY='typescript throughput']

import fs from 'node:fs';
import path from 'node:path';
import { abac } from './lib/sample-enrollment.mjs';
import { fablo, restGo, restTypescript } from './lib/sample-servers.mjs';
import { dir, program, samples, testAll, work } from './lib/suite.mjs';
import { here, run } from './lib/weft.mjs';

/** Where the applications look for keys and certificates, from a folder two below `work`. */
const CRYPTO_PATH = path.join(work, 'test-network/organizations/peerOrganizations/org1.example.com');
const cwd = path.join(work, 'test-network/organizations');

/** The last step of the basic applications is an update that the contract refuses. */
const BASIC = [[[], 'Successfully caught the error']];

/** An application that is run with each of these arguments, and what its output then contains. */
const application = (command, needs, runs) => ({ needs, test: () => runAll(command, runs) });
const inGo = (folder, runs) => application([program(folder)], [program(folder)], runs);

function inNode(folder, main) {
    const [script, packages] = [main, 'node_modules'].map((file) => path.join(samples, folder, file));
    return application([process.execPath, script], [script, packages], BASIC);
}

/** `contracts`, programs by name, are deployed beside `basic`, which the network has. */
const APPLICATIONS = {
    typescript: inNode('asset-transfer-basic/application-gateway-typescript', 'dist/app.js'),
    javascript: inNode('asset-transfer-basic/application-gateway-javascript', 'src/app.js'),
    go: inGo('asset-transfer-basic/application-gateway-go', BASIC),
    abac,
    'rest-go': restGo,
    'rest-typescript': restTypescript,
    fablo,
    throughput: {
        contracts: { bigdatacc: program('high-throughput/chaincode-go') },
        ...inGo('high-throughput/application-go', [
            [['update', 'sum', '50', '+'], 'Value of variable sum: 50'],
            // A thousand at once.
            [['manyUpdates', 'sum', '100', '+'], 'Value of variable sum: 100050'],
            [['prune', 'sum'], '1001 rows pruned'],
        ]),
    },
};

/** The manifest of a contract. */
function chaincode([name, command]) {
    const spec = { channelRef: 'mychannel', version: '1.0', command: [command] };
    return `---\n${JSON.stringify({ apiVersion: 'weft.dev/v1alpha1', kind: 'Chaincode', metadata: { name }, spec })}\n`;
}

function manifest(names) {
    const network = fs.readFileSync(path.join(here, '../../examples/test-network.yaml'), 'utf8');
    const ca = '  ca: {server: {hosts: [ca.org1.example.com], affiliations: [org1.department1]}}\n';
    const contracts = names.flatMap((name) => Object.entries(APPLICATIONS[name].contracts ?? {}));
    return [network.replace('  mspId: Org1MSP\n', `$&${ca}`), ...contracts.map(chaincode)].join('');
}

/** Puts the keys and certificates of the network where the applications look for them. */
function link() {
    const links = {
        'users/User1@org1.example.com': 'org1/users/user1',
        'peers/peer0.org1.example.com/tls/ca.crt': 'org1/tlsca/ca.pem',
    };
    for (const [name, target] of Object.entries(links)) {
        const at = path.join(CRYPTO_PATH, name);
        fs.mkdirSync(path.dirname(at), { recursive: true });
        fs.symlinkSync(path.join(dir, target), at);
    }
}

/** Runs an application; throws what was wrong. */
async function runAll(command, runs) {
    for (const [more, expected] of runs) {
        // Programs in Go log to their standard error.
        const args = ['-c', '"$0" "$@" 2>&1; echo "ended with $?"', ...command, ...more];
        const output = await run('/bin/sh', args, { cwd, env: { ...process.env, CRYPTO_PATH }, limit: 300_000 });
        if (!output.includes(expected) || !output.endsWith('ended with 0\n')) {
            throw new Error(`${[...command, ...more].join(' ')} was to print "${expected}":\n${output}`);
        }
    }
}

await testAll(Object.keys(APPLICATIONS), {
    needs: (name) => [...APPLICATIONS[name].needs, ...Object.values(APPLICATIONS[name].contracts ?? {})],
    prepare(names) {
        // The samples know the registrar's secret. A server takes the one that it finds at its first start.
        fs.mkdirSync(path.join(dir, 'org1/ca-server'), { recursive: true });
        fs.writeFileSync(path.join(dir, 'org1/ca-server/password'), 'adminpw', { mode: 0o600 });
        return manifest(names);
    },
    begin: link,
    test: (name) => APPLICATIONS[name].test(cwd),
});
