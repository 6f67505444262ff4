// SPDX-License-Identifier: Apache-2.0
// The contracts in Node and Java as source packages, which a peer builds in its sandbox and runs.
// One chaincode has first the one and then the other.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { SHORT_RUN } from '../lib/java.mjs';
import { commit, failure, Network, query, until } from '../lib/network.mjs';
import { longVariant, missingTool, unavailable } from '../lib/skip.mjs';
import { here, logTails, weft } from '../lib/weft.mjs';

const hasJava = fs.existsSync(path.join(process.env.JAVA_CONTRACT ?? '', 'classes'));
const PATIENCE_MS = 120_000;
const skipHang = longVariant('the restart of a source package that hangs');
/** The peer passes these options on to Maven. They make a short life cheap. */
const env = { ...process.env, MAVEN_OPTS: SHORT_RUN.join(' ') };

/** Signatures, and large parts of libraries that the contract never loads, but would pack and scan. */
const LEFT_OUT = [
    'META-INF/*.SF',
    'META-INF/versions/**',
    'META-INF/native/*.dll',
    'META-INF/native/*.jnilib',
    '**/*.proto',
    'com/google/api/**',
    'com/google/apps/**',
    'com/google/cloud/**',
    'io/opentelemetry/proto/**',
    'kotlin/**',
    'okhttp3/**',
    'okio/**',
];

/** Builds `target/chaincode.jar`, as Fabric expects. */
const SHADE_PLUGIN = `
<plugin>
  <artifactId>maven-shade-plugin</artifactId>
  <version>3.6.2</version>
  <executions><execution>
    <phase>package</phase>
    <goals><goal>shade</goal></goals>
    <configuration>
      <finalName>chaincode</finalName>
      <createDependencyReducedPom>false</createDependencyReducedPom>
      <transformers>
        <transformer implementation="org.apache.maven.plugins.shade.resource.ServicesResourceTransformer"/>
        <transformer implementation="org.apache.maven.plugins.shade.resource.ManifestResourceTransformer">
          <mainClass>org.hyperledger.fabric.contract.ContractRouter</mainClass>
        </transformer>
      </transformers>
      <filters><filter>
        <artifact>*:*</artifact>
        <excludes>${LEFT_OUT.map((files) => `<exclude>${files}</exclude>`).join('')}</excludes>
      </filter></filters>
    </configuration>
  </execution></executions>
</plugin>`;

function manifest(source) {
    const peers = { node: { config: skipHang ? {} : { 'chaincode.executeTimeout': '8s' } } };
    const organization = { networkRef: 'net', mspId: 'Org1MSP', users: [{ name: 'u' }], peers };
    const objects = [
        ['LedgerNetwork', 'net', { ordering: { consensus: 'Solo', replicas: 1 } }],
        ['Organization', 'org1', organization],
        ['Channel', 'supply', { networkRef: 'net', organizations: ['org1'] }],
        ['Chaincode', 'asset', { channelRef: 'supply', version: source, source }],
    ];
    const documents = objects.map(([kind, name, spec]) =>
        JSON.stringify({ apiVersion: 'weft.dev/v1alpha1', kind, metadata: { name }, spec }),
    );
    return documents.join('\n---\n');
}

function writeNodeProject(dir) {
    const { dependencies } = JSON.parse(fs.readFileSync(path.join(here, 'package.json'), 'utf8'));
    const project = {
        main: 'index.js',
        scripts: { start: 'fabric-chaincode-node start' },
        dependencies: {
            'fabric-contract-api': dependencies['fabric-contract-api'],
            'fabric-shim': dependencies['fabric-shim'],
        },
    };
    fs.cpSync(path.join(here, 'contracts/node'), dir, { recursive: true });
    fs.copyFileSync(path.join(here, 'package-lock.json'), path.join(dir, 'package-lock.json'));
    fs.writeFileSync(path.join(dir, 'package.json'), JSON.stringify(project));
}

function writeJavaProject(dir) {
    fs.cpSync(path.join(here, 'contracts/java'), dir, { recursive: true });
    const pom = path.join(dir, 'pom.xml');
    const text = fs.readFileSync(pom, 'utf8');
    fs.writeFileSync(pom, text.replace('</plugins>', `${SHADE_PLUGIN}</plugins>`));
}

/** The ids of the processes that run in a build below `dir`. */
function contractProcesses(dir) {
    return fs.readdirSync('/proc').filter((pid) => {
        try {
            const cwd = fs.readlinkSync(`/proc/${pid}/cwd`);
            return cwd.startsWith(dir) && cwd.endsWith('/build/output');
        } catch {
            return false;
        }
    });
}

async function exercise(t, root, dir) {
    const deploy = (source) => {
        const file = path.join(root, 'network.yaml');
        fs.writeFileSync(file, manifest(source));
        return weft(['up', '-f', file, '--dir', dir, '--detach'], { limit: 280_000, env });
    };
    const areGone = (pids) => () => !contractProcesses(dir).some((pid) => pids.includes(pid));
    writeNodeProject(path.join(root, 'node'));
    await deploy('node');
    const network = new Network(dir);
    const contract = network.contract('asset');
    const answers = () =>
        until('an answer', async () => (await query(contract, 'get', 'k')) === 'v', PATIENCE_MS);

    await t.test('node: is built and called', async () => {
        await commit(contract, 'put', 'k', 'v');
        assert.equal(await query(contract, 'get', 'k'), 'v');
    });

    await t.test('node: is restarted when it exits', async () => {
        await failure(query(contract, 'end'));
        await answers();
        const peer = (await network.status()).nodes.find(({ name }) => name === 'peer0.org1');
        const metrics = await (await fetch(peer.metrics)).text();
        assert.match(metrics, /^chaincode_restarts\{.*\} 1$/m);
        assert.match(metrics, /^chaincode_build_duration_count\{.*success="true"\} 1$/m);
    });

    await t.test('node: is restarted when it stops answering', { skip: skipHang }, async () => {
        const before = contractProcesses(dir);
        for (const pid of before) {
            process.kill(Number(pid), 'SIGSTOP');
        }
        await answers();
        assert.ok(areGone(before)());
    });

    await t.test('node: ends with a peer that is killed, and returns with it', async () => {
        const before = contractProcesses(dir);
        assert.notDeepEqual(before, []);
        process.kill(network.pid('peer0.org1'), 'SIGKILL');
        await until('no process is left', areGone(before));
        await answers();
    });

    const skip = !hasJava && missingTool('Java 25 with Maven');
    await t.test('java: is built and called, and the unused contract stops', { skip }, async () => {
        const before = contractProcesses(dir);
        writeJavaProject(path.join(root, 'java'));
        await deploy('java');
        await until('the contract in Node has stopped', areGone(before));
        assert.equal(await query(contract, 'runner'), 'Org1MSP');
        assert.equal(await query(contract, 'get', 'k'), 'v');
    });
}

const NEEDS_LINUX = { skip: os.platform() !== 'linux' && unavailable('it reads /proc') };

test('source packages', NEEDS_LINUX, async (t) => {
    const root = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'weft-source-')));
    const dir = path.join(root, 'network');
    try {
        await exercise(t, root, dir);
    } catch (error) {
        console.error(logTails(dir));
        throw error;
    } finally {
        await weft(['down', '--dir', dir], { limit: 90_000 });
    }
    assert.deepEqual(contractProcesses(dir), []);
    fs.rmSync(root, { recursive: true });
});
