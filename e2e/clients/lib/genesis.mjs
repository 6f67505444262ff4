// SPDX-License-Identifier: Apache-2.0
// Genesis blocks by Fabric's `configtxgen`.

import fs from 'node:fs';
import path from 'node:path';
import { dir, isVersion3, mspId, program, work } from './fabric.mjs';
import { run } from './weft.mjs';

const signed = (Rule) => ({ Type: 'Signature', Rule });
const implicit = (Rule) => ({ Type: 'ImplicitMeta', Rule });
const group = { Readers: implicit('ANY Readers'), Writers: implicit('ANY Writers'), Admins: implicit('MAJORITY Admins') };

function organization(org, more) {
    const id = mspId(org);
    const Policies = {
        Readers: signed(`OR('${id}.member')`),
        Writers: signed(`OR('${id}.member')`),
        Admins: signed(`OR('${id}.admin')`),
        Endorsement: signed(`OR('${id}.peer')`),
    };
    return { Name: id, ID: id, MSPDir: path.join(dir, org, 'msp'), Policies, ...more };
}

const endpoint = ({ port }) => ({ Host: 'localhost', Port: port });

function consenter(orderer) {
    const certificate = orderer.file('tls/server.crt');
    return { ...endpoint(orderer), ClientTLSCert: certificate, ServerTLSCert: certificate };
}

/** The ordering of a Raft channel. */
export function raft(orderers, Options) {
    return { OrdererType: 'etcdraft', EtcdRaft: { Consenters: orderers.map(consenter), Options } };
}

/** The BFT options of Fabric's sample configuration. */
export const SAMPLE_BFT = {
    RequestBatchMaxInterval: '200ms',
    RequestForwardTimeout: '5s',
    RequestComplainTimeout: '20s',
    RequestAutoRemoveTimeout: '3m',
    ViewChangeResendInterval: '5s',
    ViewChangeTimeout: '20s',
    LeaderHeartbeatTimeout: '1m',
    LeaderHeartbeatCount: 10,
    CollectTimeout: '1s',
    IncomingMessageBufferSize: 200,
    RequestPoolSize: 100_000,
};

/** The ordering of a BFT channel. The consenters' ids count from 1. */
export function bft(orderers, SmartBFT) {
    const identity = (one) => ({ MSPID: mspId(one.org), Identity: one.file('msp/signcerts/cert.pem') });
    const ConsenterMapping = orderers.map((one, index) => ({ ID: index + 1, ...consenter(one), ...identity(one) }));
    return { OrdererType: 'BFT', SmartBFT, ConsenterMapping };
}

/** A genesis block, in a file. `members` has the anchor peers of each organization. */
export async function genesis(channel, orderers, ordering, members = { org1: [] }) {
    const majority = implicit('MAJORITY Endorsement');
    const profile = {
        Policies: group,
        Capabilities: isVersion3() ? { V3_0: true } : { V2_0: true },
        Orderer: {
            BatchTimeout: '100ms',
            BatchSize: { MaxMessageCount: 500, AbsoluteMaxBytes: '10 MB', PreferredMaxBytes: '2 MB' },
            Organizations: [organization('ordering', { OrdererEndpoints: orderers.map(({ address }) => address) })],
            Policies: { ...group, BlockValidation: implicit('ANY Writers') },
            Capabilities: { V2_0: true },
            ...ordering,
        },
        Application: {
            Organizations: Object.entries(members).map(([org, peers]) => organization(org, { AnchorPeers: peers.map(endpoint) })),
            Policies: { ...group, LifecycleEndorsement: majority, Endorsement: majority },
            Capabilities: { V2_5: true },
        },
    };
    // JSON is YAML.
    fs.writeFileSync(path.join(work, 'configtx.yaml'), JSON.stringify({ Profiles: { [channel]: profile } }));
    const block = path.join(work, 'genesis.block');
    await run(program('configtxgen'), ['-configPath', work, '-profile', channel, '-channelID', channel, '-outputBlock', block]);
    return block;
}
