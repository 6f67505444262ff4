// SPDX-License-Identifier: Apache-2.0
// Every call of the unmodified CA clients for Node and Java, against the CA server of org1.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import https from 'node:https';
import path from 'node:path';
import { test } from 'node:test';
import FabricCAServices from 'fabric-ca-client';
import { Wallets } from 'fabric-network';
import { aki, attributes, isSignedBy, revoked, serial, subject } from '../lib/ca.mjs';
import { SHORT_RUN, classPaths } from '../lib/java.mjs';
import { Network, commit, failure, newIdentity, query, unique } from '../lib/network.mjs';
import { missingTool } from '../lib/skip.mjs';
import { connectionProfile, run } from '../lib/weft.mjs';

/** The codes of Fabric CA's errors. */
const [UNAUTHENTICATED, NOT_FOUND, FORBIDDEN, REGISTERED, MALFORMED, COMMON_NAME] = [20, 63, 71, 74, 5, 77];

const network = new Network();
const [server] = network.connection.cas;
const profile = await connectionProfile(network.dir, 'org1');
const { url, caName, tlsCACerts } = profile.certificateAuthorities[profile.organizations.Org1MSP.certificateAuthorities[0]];
// By default it waits for 3 s.
FabricCAServices.setConfigSetting('connection-timeout', 60_000);
// It leaks a listener with each request on a connection, and does not retry when an idle one is closed.
https.globalAgent = new https.Agent({ keepAlive: false });
const ca = new FabricCAServices(url, { trustedRoots: tlsCACerts.pem, verify: true }, caName);
const provider = (await Wallets.newInMemoryWallet()).getProviderRegistry().getProvider('X.509');

/** An enrollment, with the `user` who signs requests by it. */
async function enroll(request) {
    const enrolled = await ca.enroll(request);
    const credentials = { certificate: enrolled.certificate, privateKey: enrolled.key.toBytes() };
    const user = await provider.getUserContext({ type: 'X.509', mspId: 'Org1MSP', credentials }, request.enrollmentID);
    return { ...enrolled, user, id: request.enrollmentID };
}

const { user: admin } = await enroll({ enrollmentID: 'admin', enrollmentSecret: fs.readFileSync(server.password, 'utf8') });

/** Registers somebody new; gives id and secret. */
async function register(fields, registrar = admin) {
    const enrollmentID = unique('user');
    return { enrollmentID, enrollmentSecret: await ca.register({ enrollmentID, affiliation: 'org1.sales', ...fields }, registrar) };
}

async function refused(code, call) {
    const error = await failure(call);
    assert.equal(error.errors?.[0].code, code, error.message);
}

const listed = (list) => revoked(Buffer.from(list, 'base64'));
const ATTRS = [{ name: 'desk', value: '农业', ecert: true }, { name: 'grade', value: '7' }];

test("getCaInfo gives the root of the organization's users", async () => {
    const info = await ca.getCaInfo(admin);
    assert.equal(info.caName, 'ca-org1');
    assert.ok(isSignedBy(network.identity('Org1MSP').identity.credentials, info.caChain));
});

test('an enrolled user transacts, and a contract reads the attributes', async () => {
    const { certificate, key, id } = await enroll(await register({ attrs: ATTRS }));
    assert.deepEqual(subject(certificate), [`CN=${id}`, 'OU=client', 'OU=org1', 'OU=sales']);
    const channel = network.channel(newIdentity('Org1MSP', Buffer.from(certificate), key.toBytes()));
    await commit(channel.getContract('pair'), 'Put', id, 'enrolled');
    const read = (name) => query(channel.getContract('nodejs'), 'attribute', name);
    assert.deepEqual(await Promise.all(['desk', 'grade', 'hf.EnrollmentID'].map(read)), ['农业', '', id]);
    // As at Fabric CA, the shortest unit comes first.
    const caller = JSON.parse(await query(channel.getContract('nodejs'), 'whoami'));
    assert.equal(caller.id.split('::')[1], `/OU=org1/OU=sales/OU=client/CN=${id}`);
});

test('enroll takes the right secret, for its own name, as often as was registered', async () => {
    const account = await register({ enrollmentSecret: 'a:b c' });
    await refused(REGISTERED, ca.register(account, admin));
    await refused(UNAUTHENTICATED, ca.enroll({ ...account, enrollmentSecret: 'a' }));
    await refused(COMMON_NAME, ca.enroll({ ...account, subject: 'CN=admin' }));
    await ca.enroll({ ...account, enrollmentSecret: 'a:b c' });
    await refused(UNAUTHENTICATED, ca.enroll(account));
});

test('enroll and reenroll state the attributes that are asked for', async () => {
    const account = await register({ attrs: ATTRS });
    await refused(NOT_FOUND, ca.enroll({ ...account, attr_reqs: [{ name: 'other' }] }));
    const first = await enroll({ ...account, attr_reqs: [{ name: 'grade' }, { name: 'other', optional: true }] });
    assert.deepEqual(attributes(first.certificate), { grade: '7' });
    const second = await ca.reenroll(first.user, [{ name: 'desk' }]);
    assert.deepEqual(attributes(second.certificate), { desk: '农业' });
    assert.deepEqual(subject(second.certificate), subject(first.certificate));
});

test('a peer enrolls for TLS with a request of its own', async () => {
    const account = await register({ role: 'peer' });
    const request = ['req', '-new', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', `/CN=${account.enrollmentID}`];
    const at = async (host) => {
        const more = ['-keyout', path.join(network.dir, 'enrolled.key'), '-addext', `subjectAltName=DNS:${host}`];
        return ca.enroll({ ...account, profile: 'tls', csr: await run('openssl', [...request, ...more]) });
    };
    await refused(FORBIDDEN, at('far.org2.example'));
    const { certificate } = await at('far.org1.example');
    assert.equal(new X509Certificate(certificate).subjectAltName, 'DNS:far.org1.example');
    assert.ok(isSignedBy(certificate, tlsCACerts.pem));
});

test('a registrar registers its own types within its own affiliation', async () => {
    const { user } = await enroll(await register({ attrs: [{ name: 'hf.Registrar.Roles', value: 'client' }] }));
    await register({}, user);
    for (const beyond of [{ role: 'admin' }, { affiliation: 'org1' }, { attrs: ATTRS }]) {
        await refused(FORBIDDEN, register(beyond, user));
    }
});

test('revoke, generateCRL and getCertificates agree', async () => {
    const account = await register({ maxEnrollments: -1 });
    const [first, second] = [await enroll(account), await enroll(account)];
    const [one, two] = [serial(first.certificate), serial(second.certificate)];
    const number = { serial: one, aki: aki(first.certificate) };
    const { result } = await ca.revoke({ ...number, reason: 'keyCompromise', gencrl: true }, admin);
    const ours = (list) => [one, two].filter((it) => listed(list).includes(it));
    assert.deepEqual(ours(result.CRL), [one]);
    await refused(UNAUTHENTICATED, ca.reenroll(first.user));

    for (const [filter, expected] of [
        [{ notexpired: true, ca: caName }, [one, two].sort()],
        [number, [one]],
        [{ notrevoked: true }, [two]],
        [{ revoked_start: '-1d', revoked_end: '+1h' }, [one]],
        [{ expired_start: '2020-01-01', expired_end: new Date().toISOString() }, []],
    ]) {
        const found = await ca.newCertificateService().getCertificates({ id: first.id, ...filter }, admin);
        assert.deepEqual(found.result.certs.map(({ PEM }) => serial(PEM)).sort(), expected);
    }

    await ca.revoke({ enrollmentID: first.id }, admin);
    await refused(UNAUTHENTICATED, ca.enroll(account));
    const [past, future] = [new Date('2020'), new Date('2200')];
    const always = { revokedAfter: past, revokedBefore: future, expireAfter: past, expireBefore: future };
    assert.deepEqual(ours(await ca.generateCRL(always, admin)), [one, two]);
    for (const never of [{ revokedAfter: future }, { revokedBefore: past }, { expireAfter: future }, { expireBefore: past }]) {
        assert.deepEqual(listed(await ca.generateCRL(never, admin)), []);
    }
});

test('identities are created, read, updated and deleted', async () => {
    const [identities, id] = [ca.newIdentityService(), `${unique('ada')}@org1.example`];
    const old = await identities.create({ enrollmentID: id, affiliation: 'org1', attrs: ATTRS }, admin);
    const attrs = [{ name: 'desk', value: '' }];
    await identities.update(id, { type: 'peer', affiliation: 'org1.sales', maxEnrollments: 3, enrollmentSecret: 'new', attrs }, admin);
    const { result } = await identities.getOne(id, admin);
    assert.deepEqual([result.type, result.affiliation, result.max_enrollments], ['peer', 'org1.sales', 3]);
    assert.deepEqual(result.attrs.map(({ name }) => name).filter((name) => !name.startsWith('hf.')), ['grade']);
    assert.ok((await identities.getAll(admin)).result.identities.some((one) => one.id === id));
    await refused(UNAUTHENTICATED, ca.enroll({ enrollmentID: id, enrollmentSecret: old }));
    const { user } = await enroll({ enrollmentID: id, enrollmentSecret: 'new' });
    await refused(FORBIDDEN, identities.getAll(user));

    await identities.delete(id, admin);
    await refused(NOT_FOUND, identities.getOne(id, admin));
    await refused(UNAUTHENTICATED, ca.reenroll(user));
});

test('affiliations are created, read, renamed and deleted, with their members by force', async () => {
    const [affiliations, old, name] = [ca.newAffiliationService(), unique('old'), unique('new')];
    await refused(MALFORMED, affiliations.create({ name: `${old}.team` }, admin));
    await affiliations.create({ name: `${old}.team`, force: true }, admin);
    const account = await register({ affiliation: `${old}.team` });
    await refused(MALFORMED, affiliations.update(old, { name }, admin));
    await affiliations.update(old, { name, force: true }, admin);
    const [team] = (await affiliations.getOne(name, admin)).result.affiliations;
    assert.deepEqual([team.name, team.identities[0].id], [`${name}.team`, account.enrollmentID]);
    const all = (await affiliations.getAll(admin)).result.affiliations.map((one) => one.name);
    assert.deepEqual([old, name].filter((one) => all.includes(one)), [name]);

    await refused(MALFORMED, affiliations.delete({ name }, admin));
    await affiliations.delete({ name, force: true }, admin);
    await refused(NOT_FOUND, affiliations.getOne(name, admin));
    await refused(UNAUTHENTICATED, ca.enroll(account));
});

const java = process.env.JAVA_ENROLLMENT ?? '';
const skip = !fs.existsSync(path.join(java, 'classes')) && missingTool('Java 25 with Maven');

test("Java's client makes every call, and its user transacts", { skip }, async () => {
    const options = ['-ea', ...SHORT_RUN, ...classPaths(java)];
    const args = [caName, url, server.tlsCaCert, server.password, unique('java')];
    const output = await run('java', [...options, 'EveryCall', ...args], { limit: 240_000 });
    // Before them the client logs refused requests.
    const [certificate, key] = output.match(/^-----BEGIN[^]*?-----END.*\n/gm);
    const contract = network.contract('nodejs', newIdentity('Org1MSP', Buffer.from(certificate), key));
    assert.equal((await commit(contract, 'attribute', 'desk')).result, 'north');
});
