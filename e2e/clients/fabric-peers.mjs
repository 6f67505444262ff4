// SPDX-License-Identifier: Apache-2.0
// Gives each organization of a weft network a peer of Hyperledger Fabric beside its own, and runs tests in which both
// kinds work together.
//
//     make fabric-peers FABRIC_HOME=FOLDER

import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { gateway as messages, peer } from '@hyperledger/fabric-protos';
import { dir, mspId, object, organization, scenario, up, work } from './lib/fabric.mjs';
import { Network, query, submit, take, text, unique, until } from './lib/network.mjs';
import { Peer } from './lib/nodes.mjs';
import { here } from './lib/weft.mjs';

const ORGS = ['org1', 'org2'];
const CHANNEL = 'mixed';
/** Time for a private value or an approval to be at another peer, milliseconds. */
const SOON = 3000;
/** These reads are submitted too, to compare their validation. */
const REVEALING = { 'gateway.revealingFunctions': 'private/range,private/byColor,private/endorsers' };

/** Two organizations with a peer each, and contracts that use all kinds of state. */
function manifest() {
    const contract = (name, folder, policy, collections) =>
        object('Chaincode', name, {
            channelRef: CHANNEL,
            version: '1.0',
            command: [
                path.join(here, 'node_modules/.bin/fabric-chaincode-node'),
                ...['server', '--module-path', path.join(here, 'contracts', folder)],
            ],
            endorsementPolicy: `${policy}('Org1MSP.peer', 'Org2MSP.peer')`,
            collections,
        });
    return [
        object('LedgerNetwork', CHANNEL, { ordering: { consensus: 'Raft', replicas: 1 } }),
        ...ORGS.map((org) => organization(org, CHANNEL, { peers: { node: { config: REVEALING } } })),
        object('Channel', CHANNEL, { networkRef: CHANNEL, organizations: ORGS }),
        contract('keys', 'node', 'AND'),
        contract('private', 'private', 'OR', [
            { name: 'shared', organizations: ORGS, requiredPeerCount: 1, maxPeerCount: 3 },
            // Its values are sent to no peer, so the others ask for them.
            { name: 'pulled', organizations: ORGS, requiredPeerCount: 0, maxPeerCount: 0 },
        ]),
    ];
}

scenario('peers of weft and of Fabric', async (check) => {
    await up(manifest());
    const theirs = {};
    const network = new Network(dir);
    const ours = Object.fromEntries(ORGS.map((org) => [org, network.org(mspId(org)).peer]));
    for (const org of ORGS) {
        theirs[org] = await Peer.create(`fabric.${org}`, CHANNEL, org);
        theirs[org].startFabric(ours[org]);
        await theirs[org].join(path.join(dir, 'channels', `${CHANNEL}.block`));
        await theirs[org].installFrom(ours[org]);
        network.org(mspId(org)).peers.push(theirs[org].address);
    }
    // Of each organization the weft peer, then Fabric's.
    const everyPeer = ORGS.flatMap((org) => [0, 1].map((index) => ({ mspId: mspId(org), peer: index })));
    const name = (at) => `${at.peer === 0 ? "weft's" : "Fabric's"} peer of ${at.mspId}`;

    /** Returns when all peers have committed a block. */
    async function everywhere({ blockNumber }) {
        for (const at of everyPeer) {
            const events = await network.channel(at).getFilteredBlockEvents({ startBlock: blockNumber });
            await take(events, () => true);
        }
    }

    /** Submits a transaction through a peer; it must be valid. */
    async function commit(contract, at, call, args, value) {
        const transientData = value === undefined ? undefined : { value };
        const done = await submit(network.contract(contract, at), call, { arguments: args, transientData });
        assert.equal(done.code, peer.TxValidationCode.VALID, `${call} has validation code ${done.code}`);
        return done;
    }

    /** All peers endorse a call with the same bytes; then it is committed, if it writes. */
    async function agree(contract, call, args = [], value = undefined) {
        const by = network.identity('Org1MSP');
        const gateway = network.gateway();
        const options = {
            arguments: args,
            transientData: value === undefined ? undefined : { value },
            // Without it a gateway sends transient data only to organizations that keep its values.
            endorsingOrganizations: ORGS.map(mspId),
        };
        const unsigned = gateway.getNetwork(CHANNEL).getContract(contract).newProposal(call, options);
        const signature = await by.signer(unsigned.getDigest());
        const proposal = gateway.newSignedProposal(unsigned.getBytes(), signature);
        const message = messages.ProposedTransaction.deserializeBinary(proposal.getBytes()).getProposal();
        const answers = await Promise.all(everyPeer.map((at) => endorse(network.client(at.mspId, at.peer), message)));
        const described = (answer) => ({
            status: answer.getResponse().getStatus(),
            message: answer.getResponse().getMessage(),
            payload: Buffer.from(answer.getPayload_asU8()).toString('base64'),
        });
        const first = described(answers[0]);
        assert.equal(first.status, 200, first.message);
        for (const [index, answer] of answers.entries()) {
            const differs = `${call}(${args}) at ${name(everyPeer[index])}`;
            assert.deepEqual(described(answer), first, differs);
        }
        const submitted = await (await proposal.endorse()).submit();
        const done = await submitted.getStatus();
        assert.equal(done.code, peer.TxValidationCode.VALID, `${call} has validation code ${done.code}`);
        await everywhere(done);
        return text(submitted.getResult());
    }

    await check('know each other', async () => {
        for (const org of ORGS) {
            const seen = ['lifecycle', 'chaincode', 'querycommitted', '--channelID', CHANNEL];
            for (const address of [ours[org], theirs[org].address]) {
                const knows = async () => (await theirs[org].command(seen, address)).includes('Name: private');
                await until(`${address} has the blocks so far`, knows);
            }
        }
        // A collection whose values another peer must have needs one that is known.
        for (const at of everyPeer) {
            await until(name(at), () => commit('private', at, 'put', ['shared', unique('key')], 'value'), 60_000);
        }
    });

    for (const collection of ['shared', 'pulled', '_implicit_org_Org1MSP', '_implicit_org_Org2MSP']) {
        await check(`have the private values of ${collection} soon`, async () => {
            const owners = everyPeer.filter((at) => !collection.startsWith('_') || collection.endsWith(at.mspId));
            for (let round = 0; round < 5; round += 1) {
                for (const at of owners) {
                    const [key, value] = [unique('key'), unique('value')];
                    await commit('private', at, 'put', [collection, key], value);
                    for (const reader of owners) {
                        const contract = network.contract('private', reader);
                        const read = async () => (await query(contract, 'get', collection, key)) === value;
                        await until(`${key} of ${name(at)} at ${name(reader)}`, read, SOON);
                    }
                }
            }
        });
    }

    await check('have the approvals of their organization soon', async () => {
        const orderer = network.connection.orderers[0];
        const send = ['-o', orderer.address, '--tls', '--cafile', orderer.tlsCaCert, '--channelID', CHANNEL];
        const lifecycle = ['lifecycle', 'chaincode'];
        for (const org of ORGS) {
            const addresses = [ours[org], theirs[org].address];
            for (const [index, address] of addresses.entries()) {
                const definition = ['--name', `later${index}`, '--version', '1', '--sequence', '1'];
                const approve = [...lifecycle, 'approveformyorg', ...send, ...definition];
                await theirs[org].command(approve, address);
                const ask = ['queryapproved', '--channelID', CHANNEL, '--name', `later${index}`];
                for (const reader of addresses) {
                    const seen = () => theirs[org].command([...lifecycle, ...ask], reader);
                    await until(`the approval at ${address} is at ${reader}`, seen, SOON);
                }
            }
        }
    });

    await check('endorse the same writes', async () => {
        // More than a contract gets in one batch, and more than a read-write set lists one by one.
        await agree('keys', 'fill', ['k', '130']);
        await agree('keys', 'put', ['k00003', 'changed']);
        await agree('keys', 'remove', ['k00004']);
        await agree('keys', 'remove', ['never']);
        await agree('keys', 'endorsedBy', ['k00005', 'MEMBER', 'Org1MSP']);
        assert.match(await agree('keys', 'endorsers', ['k00005']), /Org1MSP/);
        await agree('keys', 'put', ['k00005', 'with a policy']);
        await agree('keys', 'remove', ['k00005']);
        for (const id of ['a', 'b', 'c']) {
            await agree('keys', 'index', ['red', id]);
        }
        await agree('keys', 'announce', ['name', 'text']);
        await agree('keys', 'call', ['private', '["touch","k"]']);
    });

    await check('endorse the same reads', async () => {
        assert.equal(await agree('keys', 'count', ['k', 'l']), '128');
        await agree('keys', 'total', ['k', 'l', 'into']);
        await agree('keys', 'total', ['', '', 'into']);
        await agree('keys', 'total', ['x', 'y', 'into']);
        for (const count of ['0', '1', '100', '101', '128', '200']) {
            await agree('keys', 'first', ['k', 'l', count]);
        }
        let bookmark = '';
        for (let page = 0; page < 4; page += 1) {
            ({ bookmark } = JSON.parse(await agree('keys', 'page', ['k', 'l', '40', bookmark])));
        }
        ({ bookmark } = JSON.parse(await agree('keys', 'pageByColor', ['red', '2', ''])));
        await agree('keys', 'pageByColor', ['red', '2', bookmark]);
        assert.equal(await agree('keys', 'byColor', ['red']), '["a","b","c"]');
        assert.equal(JSON.parse(await agree('keys', 'history', ['k00003'])).length, 2);
        assert.equal(JSON.parse(await agree('keys', 'history', ['k00004'])).length, 2);
    });

    await check('endorse the same private reads and writes', async () => {
        for (const key of ['p1', 'p2', 'p3']) {
            await agree('private', 'put', ['shared', key], key);
        }
        await agree('private', 'append', ['shared', 'p1'], 'more');
        await agree('private', 'hash', ['shared', 'p1']);
        await agree('private', 'hash', ['shared', 'never']);
        await agree('private', 'range', ['shared', 'p', 'q']);
        await agree('private', 'index', ['shared', 'red', 'a'], 'value');
        await agree('private', 'byColor', ['shared', 'red']);
        await agree('private', 'endorsedBy', ['shared', 'p2', 'MEMBER', 'Org1MSP']);
        await agree('private', 'endorsers', ['shared', 'p2']);
        await agree('private', 'remove', ['shared', 'p1']);
        await agree('private', 'purge', ['shared', 'p3']);
        await agree('private', 'range', ['shared', 'p', 'q']);
        await agree('private', 'putAll', ['["_implicit_org_Org1MSP","_implicit_org_Org2MSP"]', 'p'], 'value');
    });

    await check('have the same blocks', async () => {
        // With the validation codes and the hash over all changes of the state.
        const newest = [];
        for (const org of ORGS) {
            for (const address of [ours[org], theirs[org].address]) {
                const file = path.join(work, `${address}.block`);
                await theirs[org].command(['channel', 'fetch', 'newest', file, '-c', CHANNEL], address);
                newest.push(fs.readFileSync(file, 'hex'));
            }
        }
        newest.forEach((block, index) => assert.equal(block, newest[0], name(everyPeer[index])));
    });
});

/** Has a peer endorse a signed proposal. */
function endorse(client, proposal) {
    return new Promise((resolve, reject) => {
        client.makeUnaryRequest(
            '/protos.Endorser/ProcessProposal',
            (message) => Buffer.from(message.serializeBinary()),
            (bytes) => peer.ProposalResponse.deserializeBinary(bytes),
            proposal,
            { deadline: Date.now() + 30_000 },
            (error, answer) => (error ? reject(error) : resolve(answer)),
        );
    });
}
