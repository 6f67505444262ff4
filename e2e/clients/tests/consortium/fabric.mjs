// SPDX-License-Identifier: Apache-2.0
// Two companies on `weft up` share a Raft channel with a third on Fabric's peer, orderer and CLI.
//
//     make fabric-consortium FABRIC_HOME=DIRECTORY

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { common } from '@hyperledger/fabric-protos';
import { COMMIT_HASH, filter, headerHash, metadata } from '../../lib/blocks.mjs';
import { Configuration } from '../../lib/configuration.mjs';
import {
    administer,
    down,
    mspId,
    object,
    PATIENCE,
    program,
    samples,
    scenario,
    tlsCa,
    upFrom,
    via,
    work,
    writeManifest,
} from '../../lib/fabric.mjs';
import { commit, Network, query, unique, until } from '../../lib/network.mjs';
import { Orderer, Peer } from '../../lib/nodes.mjs';
import { run, weft } from '../../lib/weft.mjs';
import { admission, createOrganization, MEMBER, ORDERING } from './member.mjs';

const CHANNEL = 'supply';
/** A resource whose ACL a proposal changes. */
const RESOURCE = 'qscc/GetBlockByTxID';
/** The time within which a revocation is promised to be in force at every member. */
const REVOCATION_LIMIT_MS = 30_000;

/** A company on `weft up`. */
class Company {
    constructor(name, title) {
        this.name = name;
        this.mspId = `${title}MSP`;
        this.ordererMspId = `${title}OrdererMSP`;
        this.dir = path.join(work, name);
        this.manifest = path.join(work, `${name}.yaml`);
    }

    /** Its Organization and its Chaincode. */
    get objects() {
        const users = [{ name: 'user1' }, { name: 'eve' }];
        const contract = { channelRef: CHANNEL, version: '1.0', command: ['asset-contract'] };
        return [
            object('Organization', this.name, { networkRef: 'ledger', mspId: this.mspId, users }),
            object('Chaincode', 'asset', contract),
        ];
    }

    async up() {
        await upFrom(this.manifest, this.dir);
        this.network = new Network(this.dir);
    }

    /** Its peer's address and TLS CA. */
    get peer() {
        const { peer, tlsCaCert } = this.network.org(this.mspId);
        return { address: peer, tlsCaCert };
    }

    get contract() {
        return this.network.contract('asset', { mspId: this.mspId });
    }

    /** The MSP directory of one of its users. */
    msp(user) {
        return path.join(this.dir, this.name, 'users', user, 'msp');
    }

    weft(...args) {
        return weft([...args, '--dir', this.dir], { limit: PATIENCE });
    }

    async weftJson(...args) {
        return JSON.parse(await this.weft(...args, '-o', 'json'));
    }

    /** Runs Fabric's `peer` command as its administrator or another user, at its peer or another. */
    fabricCli(args, msp = this.msp('admin'), peer = this.peer) {
        const env = {
            ...process.env,
            FABRIC_CFG_PATH: samples,
            CORE_PEER_ADDRESS: peer.address,
            CORE_PEER_LOCALMSPID: this.mspId,
            CORE_PEER_MSPCONFIGPATH: msp,
            CORE_PEER_TLS_ENABLED: 'true',
            CORE_PEER_TLS_ROOTCERT_FILE: peer.tlsCaCert,
        };
        return run(program('peer'), args, { env });
    }
}

/** The config as a company's peer has it: the member on Fabric cannot read it before it is admitted. */
class PeerConfiguration extends Configuration {
    constructor(company) {
        super(CHANNEL);
        this.company = company;
    }

    async fetch() {
        const file = path.join(work, 'config.block');
        await this.company.fabricCli(fetchBlock('config', file));
        return file;
    }

    /** Waits until the groups below the channel's are as `isWanted` wants them. */
    until(what, isWanted) {
        const has = async () => isWanted((await this.read()).channel_group.groups);
        return until(what, has, PATIENCE);
    }
}

function fetchBlock(which, file) {
    return ['channel', 'fetch', which, file, '-c', CHANNEL];
}

function signUpdate(file) {
    return ['channel', 'signconfigtx', '-f', file];
}

function consenters({ Orderer: orderers }) {
    return orderers.values.ConsensusType.value.metadata.consenters;
}

/** Writes the founder's manifest, which never learns of the other members. */
function writeFounder(company, acls) {
    const ordering = { consensus: 'Raft', shared: true, replicas: 1, mspId: company.ordererMspId };
    writeManifest(company.manifest, [
        object('LedgerNetwork', 'ledger', { ordering }),
        object('Channel', CHANNEL, {
            networkRef: 'ledger',
            organizations: [company.name],
            standingConsent: 'Consenters',
            acls,
        }),
        ...company.objects,
    ]);
}

async function join(founder, newcomer) {
    const invitation = path.join(work, 'invitation');
    const answer = path.join(work, 'answer');
    const own = path.join(work, 'own.yaml');
    writeManifest(own, newcomer.objects);
    await founder.weft('member', 'invite', '--out', invitation);
    const files = ['-f', own, '--out', newcomer.manifest, '--answer', answer];
    await newcomer.weft('member', 'join', invitation, ...files);
    await newcomer.up();
    await founder.weft('member', 'admit', answer);
}

/** Commits a new key through a company, and returns it. */
async function put(company) {
    const key = unique('key');
    const contract = company.contract;
    await until(`a commit at ${company.name}`, () => commit(contract, 'Put', key, key), PATIENCE);
    return key;
}

/** What all peers must agree on in their newest block. Its signatures are of any one orderer. */
async function newestBlock(command) {
    const file = path.join(work, 'newest.block');
    await command(fetchBlock('newest', file));
    const block = common.Block.deserializeBinary(fs.readFileSync(file));
    const hex = (bytes) => Buffer.from(bytes).toString('hex');
    return {
        hash: hex(headerHash(block.getHeader())),
        codes: hex(filter(block)),
        commitHash: hex(metadata(block, COMMIT_HASH).getValue_asU8()),
    };
}

scenario('two companies on Weft and one on Fabric', async (check) => {
    await createOrganization(MEMBER);
    await createOrganization(ORDERING);
    const orderer = await Orderer.create('fabric-orderer', CHANNEL, ORDERING);
    const peer = await Peer.create('fabric-peer', CHANNEL, MEMBER);
    const farm = new Company('farm', 'Farm');
    const mill = new Company('mill', 'Mill');
    const configuration = new PeerConfiguration(farm);

    const ordererIs = (relation) => {
        const has = async () => {
            const { consensusRelation, status } = await orderer.osnadmin('list');
            return consensusRelation === relation && status === 'active';
        };
        return until(`Fabric's orderer is a ${relation}`, has, PATIENCE);
    };

    await check('the companies on Weft found the channel', async () => {
        writeFounder(farm);
        await farm.up();
        await join(farm, mill);
        await configuration.until('two consenters', (groups) => consenters(groups).length === 2);
        await mill.up();
        await put(mill);
    });

    await check("an update by Fabric's tools admits the member, with a seat", async () => {
        const file = await configuration.update(undefined, await admission(orderer));
        // The newcomer's own signature counts for nothing yet.
        await administer(MEMBER, signUpdate(file));
        const { id, state } = await farm.weftJson('proposal', 'import', file);
        assert.equal(state, 'waiting');
        await farm.weft('proposal', 'approve', id);
        await mill.weft('proposal', 'approve', id);
        const isAdmitted = ({ Application }) => mspId(MEMBER) in Application.groups;
        await configuration.until('the admission', isAdmitted);
        const { orderers } = await farm.weftJson('member', 'list');
        const listed = orderers.find((found) => found.mspId === mspId(ORDERING));
        assert.deepEqual([listed.company, listed.seats], [[mspId(MEMBER)], 1]);
    });

    await check('its orderer becomes a consenter', async () => {
        orderer.startFabric();
        await orderer.join(await configuration.fetch());
        await ordererIs('follower');
        const file = await configuration.update(undefined, (orderers) => {
            consenters({ Orderer: orderers }).push(orderer.consenter);
        });
        await administer(ORDERING, signUpdate(file));
        const { id, state } = await farm.weftJson('proposal', 'import', file);
        assert.equal(state, 'waiting', 'an import is no approval');
        await farm.weft('proposal', 'approve', id);
        await configuration.until('three consenters', (groups) => consenters(groups).length === 3);
        await ordererIs('consenter');
        await put(farm);
    });

    await check('its peer joins, and its CLI transacts through its orderer', async () => {
        peer.startFabric(peer.address);
        await peer.join(path.join(farm.dir, 'channels', `${CHANNEL}.block`));
        const key = unique('key');
        const call = JSON.stringify({ Args: ['Put', key, key] });
        const invoke = ['chaincode', 'invoke', '-C', CHANNEL, '-n', 'asset', '-c', call];
        for (const { address, tlsCaCert } of [farm.peer, mill.peer]) {
            invoke.push('--peerAddresses', address, '--tlsRootCertFiles', tlsCaCert);
        }
        invoke.push('--waitForEvent', ...via(orderer.address));
        await until('a commit', () => peer.command(invoke).then(() => true), PATIENCE);
        assert.equal(await query(mill.contract, 'Get', key), key);
    });

    await check('its signature completes the proposal of a company on Weft', async () => {
        const policy = '/Channel/Application/Writers';
        writeFounder(farm, { [RESOURCE]: policy });
        await farm.up();
        const proposed = async () => {
            const { proposals } = await farm.weftJson('proposal', 'list');
            return proposals.find(({ changes }) => changes.join().includes(RESOURCE));
        };
        const { id, awaited } = await until('the proposal', proposed, PATIENCE);
        assert.deepEqual(awaited, [mill.mspId, mspId(MEMBER)]);
        const file = path.join(work, 'update.pb');
        await farm.weft('proposal', 'export', id, '--out', file);
        await administer(MEMBER, signUpdate(file));
        await farm.weft('proposal', 'import', file);
        const hasAcl = ({ Application }) =>
            Application.values.ACLs?.value.acls[RESOURCE]?.policy_ref === policy;
        await configuration.until('the ACL', hasAcl);
    });

    await check('a revocation of a company on Weft is in force at its peer', async () => {
        // The revocation removes the user's files.
        const eve = path.join(work, 'eve');
        fs.cpSync(mill.msp('eve'), eve, { recursive: true, dereference: true });
        const at = { address: peer.address, tlsCaCert: tlsCa(MEMBER) };
        const read = () => mill.fabricCli(fetchBlock('newest', `${eve}.block`), eve, at);
        await until('an answer to the user', () => read().then(() => true), PATIENCE);
        const isRefused = () =>
            read().then(
                () => false,
                ({ message }) => message.includes('FORBIDDEN'),
            );
        await Promise.all([
            mill.weft('identity', 'revoke', mill.name, 'eve'),
            until('a refusal of the user', isRefused, REVOCATION_LIMIT_MS),
        ]);
    });

    await check('all three peers commit the same blocks', async () => {
        const key = await put(farm);
        const agree = async () => {
            assert.equal(await query(mill.contract, 'Get', key), key);
            const theirs = await newestBlock((args) => peer.command(args));
            for (const company of [farm, mill]) {
                assert.deepEqual(await newestBlock((args) => company.fabricCli(args)), theirs);
            }
            return theirs;
        };
        const { codes, commitHash } = await until('the same newest block', agree, PATIENCE);
        assert.equal(codes, '00');
        assert.notEqual(commitHash, '');
    });

    await check('its orderer completes the quorum while a company on Weft is down', async () => {
        await down(mill.dir);
        const value = { anchor_peers: [{ host: 'localhost', port: peer.port }] };
        const announce = ({ values }) => {
            values.AnchorPeers = { mod_policy: 'Admins', value };
        };
        // An update is lost while the orderers elect a leader.
        const isAnnounced = async () => {
            const { Application } = (await configuration.read()).channel_group.groups;
            if ('AnchorPeers' in Application.groups[mspId(MEMBER)].values) {
                return true;
            }
            await configuration.change(orderer.address, announce, MEMBER);
            return false;
        };
        await until("the member's anchor peer", isAnnounced, PATIENCE);
    });
});
