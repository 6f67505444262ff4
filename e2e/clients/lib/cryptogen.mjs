// SPDX-License-Identifier: Apache-2.0
// Organizations by Fabric's `cryptogen`.

import fs from 'node:fs';
import path from 'node:path';
import { dir, mspId, program, tlsCa, work } from './fabric.mjs';
import { run } from './weft.mjs';

/**
 * Makes organizations with the nodes that `hosts` lists for each. The files go where the other modules expect those of
 * `weft up`, and a node's into its folder `HOST.ORGANIZATION`.
 */
export async function cryptogen(channel, hosts) {
    const members = Object.keys(hosts).filter((org) => org !== 'ordering');
    const spec = (org) => ({
        Name: org,
        Domain: org,
        EnableNodeOUs: true,
        Specs: hosts[org].map((Hostname) => ({ Hostname, SANS: ['localhost', '127.0.0.1'] })),
        Users: { Count: 1 },
    });
    const [config, output] = [path.join(work, 'crypto-config.yaml'), path.join(work, 'crypto-config')];
    fs.writeFileSync(config, JSON.stringify({ OrdererOrgs: [spec('ordering')], PeerOrgs: members.map(spec) }));
    await run(program('cryptogen'), ['generate', '--config', config, '--output', output]);

    for (const org of Object.keys(hosts)) {
        const role = members.includes(org) ? 'peer' : 'orderer';
        const copy = (from, ...to) => fs.cpSync(path.join(output, `${role}Organizations`, org, from), path.join(...to), { recursive: true });
        for (const ca of ['ca', 'tlsca']) {
            copy(`${ca}/${ca}.${org}-cert.pem`, dir, org, ca, 'ca.pem');
            copy(`${ca}/priv_sk`, dir, org, ca, 'key.pem');
        }
        copy('msp', dir, org, 'msp');
        copy(`users/Admin@${org}`, dir, org, 'users/admin');
        copy(`${role}s`, work);
    }
    const orgs = members.map((org) => {
        const msp = path.join(output, 'peerOrganizations', org, `users/User1@${org}/msp`);
        const user = { cert: path.join(msp, `signcerts/User1@${org}-cert.pem`), key: path.join(msp, 'keystore/priv_sk') };
        return { mspId: mspId(org), tlsCaCert: tlsCa(org), user, peers: [] };
    });
    fs.writeFileSync(path.join(dir, 'connection.json'), JSON.stringify({ channel, orgs }));
}
