// SPDX-License-Identifier: Apache-2.0
// Administers nodes of weft with Fabric's tools: `discover`, `osnadmin`, and the change from Raft to BFT by `peer channel`
// and `configtxlator`.
//
//     make fabric-tools FABRIC_HOME=FOLDER

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { common } from '@hyperledger/fabric-protos';
import { SIGNATURES, dataHash, headerHash, metadata } from './lib/blocks.mjs';
import { Configuration } from './lib/configuration.mjs';
import { PATIENCE, administer, isVersion3, program, scenario, via, work } from './lib/fabric.mjs';
import { genesis, raft } from './lib/genesis.mjs';
import { commit, leads, query, unique, until } from './lib/network.mjs';
import { Orderer } from './lib/nodes.mjs';
import { joinPeer, startPeer } from './lib/peer.mjs';
import { run } from './lib/weft.mjs';

const CHANNEL = 'admin';

/** The metadata of `ConsensusType` for BFT. */
const BFT = {
    request_batch_max_count: 100,
    request_batch_max_bytes: 10485760,
    request_batch_max_interval: '50ms',
    incoming_message_buffer_size: 200,
    request_pool_size: 400,
    request_forward_timeout: '2s',
    request_complain_timeout: '20s',
    request_auto_remove_timeout: '3m0s',
    view_change_resend_interval: '5s',
    view_change_timeout: '20s',
    leader_heartbeat_timeout: '1m0s',
    leader_heartbeat_count: 10,
    collect_timeout: '1s',
};

const readBlock = (file) => common.Block.deserializeBinary(fs.readFileSync(file));
const hashOf = (block) => headerHash(block.getHeader());
const heightOf = async (orderer) => (await orderer.osnadmin('list')).height;

async function fetchBlock(orderer, id) {
    const file = path.join(work, 'fetched.block');
    await orderer.osnadmin('fetch', '--blockID', `${id}`, '--outputfile', file);
    return readBlock(file);
}

scenario("Fabric's tools for administrators", async (check) => {
    const network = await startPeer(CHANNEL);
    const orderers = [];
    for (const name of ['o1', 'o2', 'o3', 'o4']) {
        orderers.push(await Orderer.create(name, CHANNEL));
        orderers.at(-1).startWeft();
    }
    const [first] = orderers;
    const block = await genesis(CHANNEL, orderers, raft(orderers));
    await Promise.all(orderers.map((orderer) => orderer.join(block)));
    await until('an orderer leads', async () => (await Promise.all(orderers.map((one) => leads(one.metrics, CHANNEL)))).includes(true), PATIENCE);
    await joinPeer(network, block, first);

    const configuration = new Configuration(CHANNEL);
    const contract = network.contract('asset');
    const assets = [];
    const transact = async () => {
        const id = unique('asset');
        const { blockNumber } = await commit(contract, 'CreateAsset', id, 'red', '1', 'ada', '1');
        assets.push(id);
        await until('all orderers have the block', async () => Math.min(...(await Promise.all(orderers.map(heightOf)))) > blockNumber, PATIENCE);
    };
    await transact();

    await check('discover: peers, config, endorsers', async () => {
        const { peer, tlsCaCert, user } = network.org('Org1MSP');
        const options = ['--peerTLSCA', tlsCaCert, '--userKey', user.key, '--userCert', user.cert, '--MSP', 'Org1MSP'];
        const discover = async (...args) => JSON.parse(await run(program('discover'), [...options, ...args, '--server', peer, '--channel', CHANNEL]));
        const found = ({ MSPID, Endpoint, LedgerHeight }) => [MSPID, Endpoint, LedgerHeight];
        const expected = [['Org1MSP', peer, await heightOf(first)]];
        await until('the height is published', async () => (await discover('peers'))[0].LedgerHeight === expected[0][2]);
        const peers = await discover('peers');
        assert.deepEqual(peers.map(found), expected);
        assert.ok(peers[0].Chaincodes.includes('asset'));
        const config = await discover('config');
        assert.deepEqual(Object.keys(config.msps).sort(), ['OrdererMSP', 'Org1MSP']);
        assert.deepEqual(config.orderers.OrdererMSP.endpoint, orderers.map(({ port }) => ({ host: 'localhost', port })));
        const [{ EndorsersByGroups, Layouts }] = await discover('endorsers', '--chaincode', 'asset');
        assert.deepEqual(Object.values(EndorsersByGroups).flat().map(found), expected);
        assert.deepEqual(Layouts.map((one) => Object.values(one.quantities_by_group)), [[1]]);
    });

    // Fabric 2.5 has neither `fetch` and `update`, nor BFT.
    const checkWith3 = (what, body) => isVersion3() && check(what, body);

    await checkWith3('osnadmin: list, fetch, update', async () => {
        const { name, consensusRelation, status } = await first.osnadmin('list');
        assert.deepEqual([name, consensusRelation, status], [CHANNEL, 'consenter', 'active']);
        assert.deepEqual(hashOf(await fetchBlock(first, 'oldest')), hashOf(readBlock(block)));
        const update = await configuration.update(first.address, ({ values }) => (values.BatchTimeout.value.timeout = '50ms'));
        await assert.rejects(first.osnadmin('update', '--config-update-envelope', update), /Status: 400/);
        await administer('ordering', ['channel', 'signconfigtx', '-f', update]);
        await first.osnadmin('update', '--config-update-envelope', update);
        const timeout = async () => (await configuration.read(first.address)).channel_group.groups.Orderer.values.BatchTimeout.value.timeout;
        await until('the update is committed', async () => (await timeout()) === '50ms', PATIENCE);
        await transact();
    });

    await check('osnadmin: remove, join', async () => {
        const last = orderers.at(-1);
        await configuration.remove(first.address, last.address);
        await until('it is a follower', async () => (await last.osnadmin('list')).consensusRelation === 'follower', PATIENCE);
        await last.osnadmin('remove');
        await assert.rejects(last.osnadmin('list'), /Status: 404/);
        await last.join(await configuration.fetch(first.address));
        await configuration.add(first.address, last);
        await until('it is a consenter', async () => (await last.osnadmin('list')).consensusRelation === 'consenter', PATIENCE);
        await configuration.publish(first.address, last);
        await transact();
    });

    await checkWith3('Raft becomes BFT, and no block is lost', async () => {
        const before = await fetchBlock(first, 'newest');
        const consensus = async ({ address }) => (await configuration.read(address)).channel_group.groups.Orderer.values.ConsensusType.value;
        const allHave = (field, value) =>
            until(`all orderers have ${value}`, async () => (await Promise.all(orderers.map(consensus))).every((one) => one[field] === value), PATIENCE);
        const enter = async (state) => {
            await configuration.change(first.address, ({ values }) => (values.ConsensusType.value.state = state));
            await allHave('state', state);
        };
        await enter('STATE_MAINTENANCE');
        const invoke = ['chaincode', 'invoke', '-C', CHANNEL, '-n', 'asset', '-c', '{"Args":["Put","k","v"]}', ...via(first.address)];
        await assert.rejects(administer('org1', invoke, network.org('Org1MSP').peer), /maintenance mode/);
        await configuration.changeToBft(first.address, orderers, BFT);
        await allHave('type', 'BFT');
        await enter('STATE_NORMAL');
        await transact();

        const height = await heightOf(first);
        for (const orderer of orderers) {
            const chain = [await fetchBlock(orderer, 0)];
            while (chain.length < height) {
                const next = await fetchBlock(orderer, chain.length);
                assert.deepEqual(Buffer.from(next.getHeader().getPreviousHash_asU8()), hashOf(chain.at(-1)));
                assert.deepEqual(Buffer.from(next.getHeader().getDataHash_asU8()), dataHash(next));
                chain.push(next);
            }
            assert.deepEqual(hashOf(chain[before.getHeader().getNumber()]), hashOf(before));
            assert.deepEqual(hashOf(chain.at(-1)), hashOf(await fetchBlock(first, 'newest')));
            assert.ok(metadata(chain.at(-1), SIGNATURES).getSignaturesList().length >= 3, 'a quorum signs');
        }
        assert.deepEqual(JSON.parse(await query(contract, 'GetAllAssets')).map(({ ID }) => ID), assets.sort());
    });
});
