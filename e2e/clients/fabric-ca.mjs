// SPDX-License-Identifier: Apache-2.0
// Every command of Fabric's fabric-ca-client against the CA server of a network. With FABRIC_SAMPLES, also the script
// that enrolls all of test-network, against three servers on its ports: 7054, 8054 and 9054.
//
//     make fabric-ca FABRIC_HOME=FOLDER [FABRIC_SAMPLES=FOLDER]

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { aki, attributes, isSignedBy, revoked, serial, subject } from './lib/ca.mjs';
import { dir, object, organization, program, scenario, start, up, work } from './lib/fabric.mjs';
import { Network, commit, newIdentity, until } from './lib/network.mjs';
import { unavailable } from './lib/skip.mjs';
import { bin, run } from './lib/weft.mjs';

const server = { affiliations: ['org1.sales'], nodeHosts: ['*.org1.example', 'localhost'], allowRemoval: true };
const NETWORK = [
    object('LedgerNetwork', 'ca', { ordering: { replicas: 1 } }),
    organization('org1', 'ca', { ca: { server } }),
    object('Channel', 'ca', { networkRef: 'ca', organizations: ['org1'] }),
    object('Chaincode', 'asset', { channelRef: 'ca', version: '1.0', command: ['asset-contract'] }),
];
let network;
let ca;

/** Runs the client in the folder `home`. */
function client(home, line) {
    const options = ['--home', path.join(work, home), '--caname', ca.caName, '--tls.certfiles', ca.tlsCaCert];
    return run(program('fabric-ca-client'), [...line.trim().split(' '), ...options], { cwd: work });
}

const admin = (line) => client('admin', line);
const enroll = (home, account, more = '') => client(home, `enroll -u ${ca.url.replace('//', `//${account}@`)} ${more}`);
const register = async (id, more = '') => `${id}:${(await admin(`register --id.name ${id} ${more}`)).match(/Password: (\S+)/)[1]}`;

/** The only file in a folder. */
function only(folder) {
    const names = fs.readdirSync(path.join(work, folder));
    assert.equal(names.length, 1, `${folder} has ${names}`);
    return fs.readFileSync(path.join(work, folder, names[0]));
}

/**
 * The sorted parts of a subject, with the names that the client requests by default.
 * @param {string[]} parts
 */
const requested = (...parts) => ['C=US', 'ST=North Carolina', 'O=Hyperledger', ...parts].sort();
const certificate = (home) => only(`${home}/msp/signcerts`);
const contract = (home) => network.contract('asset', newIdentity('Org1MSP', certificate(home), only(`${home}/msp/keystore`)));

async function enrollments(check) {
    await check('getcainfo, enroll', async () => {
        await client('stranger', `getcainfo -u ${ca.url}`);
        await enroll('admin', `admin:${fs.readFileSync(ca.password)}`);
        assert.ok(isSignedBy(certificate('admin'), only('stranger/msp/cacerts')));
        await assert.rejects(enroll('stranger', 'admin:guess'), /Authentication failure/);
    });
    await check('register, enroll and reenroll with attributes; the user transacts', async () => {
        const account = await register('ada', '--id.affiliation org1.sales --id.attrs desk=north:ecert,grade=7');
        await enroll('ada', account, '--enrollment.attrs grade,other:opt');
        assert.deepEqual(subject(certificate('ada')), requested('CN=ada', 'OU=client', 'OU=org1', 'OU=sales'));
        assert.deepEqual(attributes(certificate('ada')), { grade: '7' });
        await client('ada', 'reenroll --csr.keyrequest.reusekey');
        assert.equal(attributes(certificate('ada')).desk, 'north');
        await commit(contract('ada'), 'Put', 'by', 'ada');
    });
    await check('a key of P-384, and none of Idemix', async () => {
        const account = await register('wide');
        await enroll('wide', account, '--csr.keyrequest.algo ecdsa --csr.keyrequest.size 384');
        assert.equal(new X509Certificate(certificate('wide')).publicKey.asymmetricKeyDetails.namedCurve, 'secp384r1');
        await commit(contract('wide'), 'Put', 'by', 'wide');
        await client('wide', 'reenroll');
        await assert.rejects(enroll('wide', account, '--enrollment.type idemix'), /Idemix credentials are not supported/);
    });
    await check('the profile tls', async () => {
        const account = await register('far', '--id.type peer --id.secret chosen');
        await enroll('far', account, '--enrollment.profile tls --csr.hosts far.org1.example,localhost');
        assert.equal(new X509Certificate(certificate('far')).subjectAltName, 'DNS:far.org1.example, DNS:localhost');
        assert.ok(isSignedBy(certificate('far'), only('far/msp/tlscacerts')));
    });
    await check('gencsr; the request is enrolled by curl', async () => {
        await client('offline', 'gencsr --csr.cn offline');
        const body = JSON.stringify({ certificate_request: `${only('offline/msp/signcerts')}` });
        const answer = await run('curl', ['-fsS', '--cacert', ca.tlsCaCert, '-u', await register('offline'), '-d', body, `${ca.url}/enroll`]);
        assert.deepEqual(subject(atob(JSON.parse(answer).result.Cert)), requested('CN=offline', 'OU=client'));
    });
}

async function registry(check) {
    await check('identity add, modify, list, remove', async () => {
        await admin('identity add bert --json {"type":"client","affiliation":"org1","secret":"old"}');
        await admin('identity modify bert --type admin --secret new --maxenrollments 2 --attrs desk=south');
        assert.match(await admin('identity list --id bert'), /Type: admin, Affiliation: org1, Max Enrollments: 2.*south/);
        assert.match(await admin('identity list'), /Name: ada,[^]*Name: bert,/);
        await assert.rejects(client('ada', 'identity list'), /not a registrar/);
        await enroll('bert', 'bert:new');
        await admin('identity remove bert');
        await assert.rejects(admin('identity list --id bert'), /does not exist/);
    });
    await check('affiliation add, modify, list, remove', async () => {
        await admin('affiliation add mill.looms --force');
        await admin('identity add cleo --affiliation mill.looms');
        await admin('affiliation modify mill --name works --force');
        assert.match(await admin('affiliation list'), /org1\.sales[^]*works\.looms/);
        assert.deepEqual((await admin('affiliation list --affiliation works')).match(/(?<=: ).*/g), ['works', 'works.looms']);
        assert.match(await admin('affiliation remove works --force'), /cleo/);
        assert.doesNotMatch(await admin('affiliation list'), /works|mill/);
    });
}

async function revocations(check) {
    const listed = (home) => revoked(only('admin/msp/crls')).includes(serial(certificate(home)));
    await check('revoke, gencrl', async () => {
        await admin(`revoke -s ${serial(certificate('wide'))} -a ${aki(certificate('wide'))} -r keycompromise --gencrl`);
        assert.deepEqual(['wide', 'ada'].map(listed), [true, false]);
        await admin('revoke -e ada');
        await assert.rejects(client('ada', 'reenroll --csr.keyrequest.reusekey'), /Authentication failure/);
        await admin('gencrl');
        assert.deepEqual(['wide', 'ada', 'bert', 'far'].map(listed), [true, true, true, false]);
        await admin('gencrl --revokedbefore 2020-01-01T00:00:00Z');
        assert.ok(!listed('ada'));
    });
    await check('certificate list', async () => {
        const count = async (filter) => (await admin(`certificate list --id wide ${filter}`)).split('Serial Number').length - 1;
        const filters = ['--notexpired', '--notrevoked', '--revocation -1d::now', '--expiration 2020-01-01::+1h'];
        assert.deepEqual(await Promise.all(filters.map(count)), [2, 1, 1, 0]);
        await admin(`certificate list --serial ${serial(certificate('far'))} --store stored`);
        assert.equal(serial(only('admin/stored')), serial(certificate('far')));
    });
    await check('after `weft up` the channel refuses the revoked user, and no other', async () => {
        await enroll('dora', await register('dora'));
        network.close();
        await up(NETWORK);
        await commit(contract('dora'), 'Put', 'by', 'dora');
        await assert.rejects(commit(contract('ada'), 'Put', 'by', 'ada'), /revoked|access denied/);
    });
}

/** Starts a server that creates its own root, in the folder and with the registrar that test-network has. */
async function serve(name, folder, port) {
    const file = (base) => path.join(work, 'organizations/fabric-ca', folder, base);
    const own = { name, cert: file('ca-cert.pem'), key: file('key.pem'), bootstrap: { secretFile: file('secret') } };
    const settings = { listen: `127.0.0.1:${port}`, operations: { listen: '127.0.0.1:0' }, dataDir: file('data'), cas: [own] };
    fs.mkdirSync(file(''), { recursive: true });
    fs.writeFileSync(file('secret'), 'adminpw');
    fs.writeFileSync(file('ca.yaml'), JSON.stringify(settings));
    start(name, path.join(bin, 'weft-node'), ['ca', '--config', file('ca.yaml')]);
    ca = { caName: name, url: `https://localhost:${port}`, tlsCaCert: own.cert };
    await until(`${name} answers`, () => client(name, `getcainfo -u ${ca.url}`).then(() => true), 60_000);
}

async function testNetwork(check) {
    await check("test-network's registerEnroll.sh", async () => {
        await serve('ca-org1', 'org1', 7054);
        await serve('ca-org2', 'org2', 8054);
        await serve('ca-orderer', 'ordererOrg', 9054);
        const script = path.resolve(process.env.FABRIC_SAMPLES, 'test-network/organizations/fabric-ca/registerEnroll.sh');
        const options = { cwd: work, env: { ...process.env, PATH: `${program('')}:${process.env.PATH}` }, limit: 300_000 };
        await run('bash', ['-ec', 'infoln() { :; }; . "$0"; createOrg1; createOrg2; createOrderer', script], options);
        const peer = 'organizations/peerOrganizations/org2.example.com/peers/peer0.org2.example.com';
        assert.deepEqual(subject(certificate(peer)), requested('CN=peer0', 'OU=peer'));
        const purpose = ['-purpose', 'sslserver', '-verify_hostname', path.basename(peer)];
        await run('openssl', ['verify', ...purpose, '-CAfile', 'ca.crt', 'server.crt'], { cwd: path.join(work, peer, 'tls') });
    });
    await check('the profile ca', async () => {
        await enroll('below', 'admin:adminpw', '--enrollment.profile ca');
        assert.ok(new X509Certificate(certificate('below')).ca);
    });
}

scenario('fabric-ca-client', async (check) => {
    await up(NETWORK);
    network = new Network(dir);
    [ca] = network.connection.cas;
    await enrollments(check);
    await registry(check);
    await revocations(check);
    if (process.env.FABRIC_SAMPLES) {
        await testNetwork(check);
    } else {
        unavailable("test-network's registerEnroll.sh and the profile ca need FABRIC_SAMPLES");
    }
});
