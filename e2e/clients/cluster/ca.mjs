// SPDX-License-Identifier: Apache-2.0
// A registrar's work by the unmodified fabric-ca-client, for the tests on a cluster:
// `ca.mjs enroll USER` prints the new user's certificate and key; `ca.mjs revoke USER`.
//
// CA         host:port to dial
// ROOTS      roots of its TLS certificate, PEM
// PASSWORD   of the registrar `admin`

import FabricCAServices from 'fabric-ca-client';
import common from 'fabric-common';

const { CA, ROOTS, PASSWORD } = process.env;
const [verb, enrollmentID] = process.argv.slice(2);
const ca = new FabricCAServices(`https://${CA}`, { trustedRoots: [ROOTS], verify: true });
const own = await ca.enroll({ enrollmentID: 'admin', enrollmentSecret: PASSWORD });
const admin = common.User.createUser('admin', '', 'Org1MSP', own.certificate, own.key.toBytes());
if (verb === 'revoke') {
    await ca.revoke({ enrollmentID }, admin);
} else {
    const enrollmentSecret = await ca.register({ enrollmentID, role: 'client', affiliation: '' }, admin);
    const { certificate, key } = await ca.enroll({ enrollmentID, enrollmentSecret });
    console.log(JSON.stringify({ certificate, privateKey: key.toBytes() }));
}
