// SPDX-License-Identifier: Apache-2.0
// A company that runs only Fabric's programs: its keys by `openssl`, and its part of a config.

import fs from 'node:fs';
import path from 'node:path';
import { dir, mspId, program, tlsCa, work } from '../../lib/fabric.mjs';
import { leafExtensions, newLeaf, newRoot } from '../../lib/openssl.mjs';
import { run } from '../../lib/weft.mjs';

/** The organization of its peer. */
export const MEMBER = 'org3';
/** The organization of its orderer. */
export const ORDERING = 'ordering';

const SIGNATURE_POLICY = 1;

/** Makes an organization's CAs, MSP and administrator, where the other modules expect them. */
export async function createOrganization(org) {
    const file = (name) => path.join(dir, org, name);
    await newRoot(file('ca'), `/O=${org}/CN=ca`);
    await newRoot(file('tlsca'), `/O=${org}/CN=tlsca`);
    fs.cpSync(file('ca/ca.pem'), file('msp/cacerts/ca.pem'));
    fs.cpSync(tlsCa(org), file('msp/tlscacerts/ca.pem'));
    const NodeOUs = { Enable: true };
    for (const role of ['Client', 'Peer', 'Admin', 'Orderer']) {
        NodeOUs[`${role}OUIdentifier`] = { OrganizationalUnitIdentifier: role.toLowerCase() };
    }
    // JSON is YAML.
    fs.writeFileSync(file('msp/config.yaml'), JSON.stringify({ NodeOUs }));
    fs.cpSync(file('msp'), file('users/admin/msp'), { recursive: true });
    await newLeaf(file('ca'), {
        certificate: file('users/admin/msp/signcerts/cert.pem'),
        key: file('users/admin/msp/keystore/key.pem'),
        subject: '/OU=admin/CN=admin',
        extensions: leafExtensions.identity,
    });
    await newLeaf(file('tlsca'), {
        certificate: file('users/admin/tls/client.crt'),
        key: file('users/admin/tls/client.key'),
        subject: '/OU=admin/CN=admin',
        extensions: leafExtensions.tls([]),
    });
}

/** An organization's group of a config, by `configtxgen`. `principals` has further policies. */
async function printOrganization(org, principals, more) {
    const id = mspId(org);
    const all = { Readers: `${id}.member`, Writers: `${id}.member`, Admins: `${id}.admin` };
    const Policies = {};
    for (const [name, principal] of Object.entries({ ...all, ...principals })) {
        Policies[name] = { Type: 'Signature', Rule: `OR('${principal}')` };
    }
    const MSPDir = path.join(dir, org, 'msp');
    const Organizations = [{ Name: id, ID: id, MSPDir, Policies, ...more }];
    fs.writeFileSync(path.join(work, 'configtx.yaml'), JSON.stringify({ Organizations }));
    return JSON.parse(await run(program('configtxgen'), ['-configPath', work, '-printOrg', id]));
}

/** The policy that gives an orderer organization one seat. */
function oneSeat(id) {
    const principal = { msp_identifier: id, role: 'ORDERER' };
    const value = {
        identities: [{ principal, principal_classification: 'ROLE' }],
        rule: { n_out_of: { n: 1, rules: [{ signed_by: 0 }] } },
        version: 0,
    };
    return { mod_policy: 'Admins', policy: { type: SIGNATURE_POLICY, value } };
}

/** The change of a config that admits the company, with a seat for its orderer. */
export async function admission(orderer) {
    const memberId = mspId(MEMBER);
    const orderingId = mspId(ORDERING);
    const member = await printOrganization(MEMBER, { Endorsement: `${memberId}.peer` });
    // A channel of Weft accepts a block by the `BlockValidation` of any orderer organization.
    const principals = { BlockValidation: `${orderingId}.orderer`, WeftOwner: `${memberId}.admin` };
    const endpoints = { OrdererEndpoints: [orderer.address] };
    const ordering = await printOrganization(ORDERING, principals, endpoints);
    return (orderers, application) => {
        application.groups[memberId] = member;
        orderers.groups[orderingId] = ordering;
        orderers.policies[`WeftSeats.${orderingId}`] = oneSeat(orderingId);
    };
}
