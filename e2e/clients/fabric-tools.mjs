// SPDX-License-Identifier: Apache-2.0
// Gives Fabric's own configuration to weft: `weft genesis` is compared with `configtxgen` field by field, and nodes
// start from Fabric's sample orderer.yaml and core.yaml.
//
//     make fabric-tools FABRIC_HOME=FOLDER

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { cryptogen } from './lib/cryptogen.mjs';
import { PATIENCE, dir, isVersion3, program, samples, scenario, start, tlsCa, via, work } from './lib/fabric.mjs';
import { genesis, raft } from './lib/genesis.mjs';
import { until } from './lib/network.mjs';
import { Orderer, Peer } from './lib/nodes.mjs';
import { bin, here, run, weft } from './lib/weft.mjs';

const CHANNEL = 'tools';
const checkout = path.join(here, '../..');
const read = (...parts) => fs.readFileSync(path.join(...parts), 'utf8');

/** Time and chance. */
const EVER_NEW = /\.(timestamp|nonce|tx_id|data_hash)$/;

/** Every value below `value`, by its path. */
function fields(value, at = '') {
    const inner = value && typeof value === 'object' ? Object.entries(value) : [];
    return inner.length ? inner.flatMap(([key, one]) => fields(one, `${at}.${key}`)) : [[at, JSON.stringify(value)]];
}

async function decode(file) {
    await run(program('configtxlator'), ['proto_decode', '--type', 'common.Block', '--input', file, '--output', `${file}.json`]);
    return JSON.parse(read(`${file}.json`));
}

/** Gives a block of configtxgen the differences that docs/reference/cli.md names. */
function withKnownDifferences(block) {
    const channel = block.data.data[0].payload.data.config.channel_group;
    delete channel.values.Consortium;
    const { ConsensusType, BatchSize } = channel.groups.Orderer.values;
    if (ConsensusType.value.type === 'BFT') {
        Object.assign(ConsensusType.value.metadata, {
            request_batch_max_count: `${BatchSize.value.max_message_count}`,
            request_batch_max_bytes: `${BatchSize.value.absolute_max_bytes}`,
            request_max_bytes: `${BatchSize.value.absolute_max_bytes}`,
            leader_rotation: ConsensusType.value.metadata.leader_rotation.replace('UNSPECIFIED', 'OFF'),
        });
    }
    return block;
}

async function compare(folder, profile) {
    const [theirs, ours] = ['theirs.block', 'ours.block'].map((name) => path.join(work, name));
    await run(program('configtxgen'), ['-configPath', folder, '-profile', profile, '-channelID', CHANNEL, '-outputBlock', theirs]);
    await weft(['genesis', '--config-path', folder, '--profile', profile, '--channel', CHANNEL, '--out', ours]);
    const [expected, found] = [withKnownDifferences(await decode(theirs)), await decode(ours)].map((one) => new Map(fields(one)));
    const paths = [...new Set([...expected.keys(), ...found.keys()])].filter((at) => !EVER_NEW.test(at));
    const different = paths.filter((at) => expected.get(at) !== found.get(at));
    assert.deepEqual(different.map((at) => `${at}: ${found.get(at)}, not ${expected.get(at)}`), []);
    console.log(`${profile}: ${paths.length} fields are equal`);
    return ours;
}

/** Runs `weft-node` with Fabric's sample file, and variables as Fabric's node would get them. */
function startFromSample(node, prefix, variables) {
    const all = Object.entries({ ...variables, OPERATIONS_LISTENADDRESS: `127.0.0.1:${node.operations}` });
    const env = Object.fromEntries(all.map(([name, value]) => [`${prefix}_${name}`, value]));
    start(node.name, path.join(bin, 'weft-node'), [node.role], { FABRIC_CFG_PATH: samples, ...env });
}

scenario("Fabric's configuration", async (check) => {
    await cryptogen(CHANNEL, { ordering: ['o0', 'o1', 'o2', 'o3'], org1: ['peer0'] });
    fs.cpSync(path.join(dir, 'ordering/msp'), path.join(work, 'msp'), { recursive: true });
    const tls = (index) => `o${index}.ordering/tls/server.crt`;
    const identity = (index) => `o${index}.ordering/msp/signcerts/o${index}.ordering-cert.pem`;
    const profiles = (what, text, names) =>
        check(what, async () => {
            fs.writeFileSync(path.join(work, 'configtx.yaml'), text);
            for (const name of names) {
                await compare(work, name);
            }
        });

    const [, written] = read(checkout, 'docs/learn/pki-by-hand.md').match(/configtx.yaml <<'EOF'\n(.*?)\nEOF/s);
    await profiles('the profile of docs/learn/pki-by-hand.md', written, ['OneOrg']);

    const merged = read(checkout, 'node/fuzz/corpus/configtx/seed-profiles.yaml');
    // Fabric 2.5 reads no file with a profile for BFT.
    const profilesOf3 = (...all) => isVersion3() && profiles(...all);
    await profilesOf3('anchors and merge keys', merged.replaceAll('tls.pem', tls(0)).replace('cert.pem', identity(0)), ['Solo', 'Raft', 'Bft']);

    let next = 0;
    const sample = read(samples, 'configtx.yaml')
        .replace(/path\/to\/\w+TLSCert(\d)/g, (_, index) => tls(index))
        .replaceAll('/path/to/identity', () => identity(next++))
        .replace(/OrdererOrg\d/g, 'SampleOrg');
    await profiles("Fabric's sample", sample, ['SampleAppChannelEtcdRaft', ...(isVersion3() ? ['SampleAppChannelSmartBft'] : [])]);
    const rotating = sample.replace(/^( +)RequestPoolSize:/m, '$1LeaderRotation: 2\n$1DecisionsPerLeader: 3\n$&');
    await profilesOf3('leaders that rotate', rotating, ['SampleAppChannelSmartBft']);

    await check('the profile of examples/compose, with certificates of openssl', async () => {
        const folder = path.join(work, 'compose');
        ['prepare', 'configtx.yaml'].forEach((file) => fs.cpSync(path.join(checkout, 'examples/compose', file), path.join(folder, file)));
        await run(path.join(folder, 'prepare'), [], { env: { PATH: `${bin}:${process.env.PATH}` } });
        await compare(folder, 'TwoOrgs');
    });

    await check("nodes start from Fabric's sample files, and its tools have them join", async () => {
        const [orderer, peer] = [await Orderer.create('o0.ordering', CHANNEL), await Peer.create('peer0.org1', CHANNEL, 'org1')];
        startFromSample(orderer, 'ORDERER', {
            GENERAL_LISTENPORT: orderer.port,
            GENERAL_LOCALMSPID: 'OrdererMSP',
            GENERAL_BOOTSTRAPMETHOD: 'none',
            GENERAL_LOCALMSPDIR: orderer.file('msp'),
            GENERAL_TLS_ENABLED: true,
            GENERAL_TLS_CERTIFICATE: orderer.file('tls/server.crt'),
            GENERAL_TLS_PRIVATEKEY: orderer.file('tls/server.key'),
            GENERAL_TLS_ROOTCAS: `[${tlsCa('ordering')}]`,
            ADMIN_LISTENADDRESS: `127.0.0.1:${orderer.secondPort}`,
            ADMIN_TLS_CLIENTROOTCAS: `[${tlsCa('ordering')}]`,
            FILELEDGER_LOCATION: orderer.file('data'),
        });
        startFromSample(peer, 'CORE', {
            PEER_ADDRESS: peer.address,
            PEER_GOSSIP_BOOTSTRAP: peer.address,
            PEER_LISTENADDRESS: `127.0.0.1:${peer.port}`,
            PEER_CHAINCODELISTENADDRESS: `127.0.0.1:${peer.secondPort}`,
            PEER_LOCALMSPID: 'Org1MSP',
            PEER_MSPCONFIGPATH: peer.file('msp'),
            PEER_TLS_ENABLED: true,
            PEER_TLS_CERT_FILE: peer.file('tls/server.crt'),
            PEER_TLS_KEY_FILE: peer.file('tls/server.key'),
            PEER_TLS_ROOTCERT_FILE: tlsCa('org1'),
            PEER_FILESYSTEMPATH: peer.file('data'),
        });
        await genesis(CHANNEL, [orderer], raft([orderer]));
        const block = await compare(work, CHANNEL);
        await Promise.all([orderer.join(block), peer.join(block)]);
        const approve = ['lifecycle', 'chaincode', 'approveformyorg', '-C', CHANNEL, '-n', 'asset', '-v', '1', '--sequence', '1'];
        await until('a transaction commits', () => peer.command([...approve, ...via(orderer.address)]).then(() => true), PATIENCE);
        [orderer, peer].forEach(({ log }) => assert.equal(log.match(/without effect/g).length, 1));
    });
});
