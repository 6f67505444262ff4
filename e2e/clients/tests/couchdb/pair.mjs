// SPDX-License-Identifier: Apache-2.0
// Sends one proposal to a Fabric peer and a Weft peer, and compares their responses.

import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { ledger, gateway as messages, peer } from '@hyperledger/fabric-protos';
import { take, text } from '../../lib/network.mjs';
import { CHANNEL } from './channel.mjs';

const DEADLINE_MS = 60_000;

/** Fabric's peer belongs to Org1MSP and Weft's to Org2MSP. */
const MSP_IDS = ['Org1MSP', 'Org2MSP'];

export class Pair {
    #differences = [];
    /** The number of proposals compared so far. */
    compared = 0;

    constructor(network, chaincode) {
        this.signer = network.identity(MSP_IDS[0]).signer;
        this.gateway = network.gateway();
        this.contract = this.gateway.getNetwork(CHANNEL).getContract(chaincode);
        this.clients = MSP_IDS.map((mspId) => network.client(mspId));
        this.channels = MSP_IDS.map((mspId) => network.channel({ mspId }));
    }

    /** Both peers must endorse a call with the same bytes. Returns Fabric's result and Weft's. */
    async agree(name, ...args) {
        const [fabric, weft] = await this.#endorse(await this.#propose(name, args));
        assert.equal(
            fabric.status,
            200,
            `Fabric refuses ${describe(name, args)}: ${fabric.message}`,
        );
        if (!isDeepStrictEqual(fabric, weft)) {
            this.#record(name, args, firstDifference(fabric, weft));
        }
        return [fabric.result, weft.result];
    }

    /** Both peers must refuse a call. Their messages may differ. */
    async refuse(name, ...args) {
        const [fabric, weft] = await this.#endorse(await this.#propose(name, args));
        assert.notEqual(fabric.status, 200, `Fabric endorses ${describe(name, args)}`);
        if (weft.status !== fabric.status) {
            this.#record(name, args, firstDifference(fabric, weft));
        }
    }

    /** Submits a call that needs both endorsements. Both peers must commit it as valid. */
    async commit(name, ...args) {
        const proposal = await this.#propose(name, args);
        const submitted = await (await proposal.endorse()).submit();
        const { blockNumber: startBlock, transactionId } = await submitted.getStatus();
        for (const channel of this.channels) {
            const [block] = await take(
                await channel.getFilteredBlockEvents({ startBlock }),
                () => true,
            );
            const transactions = block.getFilteredTransactionsList();
            const committed = transactions.find((one) => one.getTxid() === transactionId);
            assert.equal(committed.getTxValidationCode(), peer.TxValidationCode.VALID);
        }
    }

    /** Returns the differences since the last call. */
    takeDifferences() {
        return this.#differences.splice(0);
    }

    #record(name, args, difference) {
        this.#differences.push(`${describe(name, args)}\n${difference}`);
    }

    async #propose(name, args) {
        const options = { arguments: args.map(toArgument), endorsingOrganizations: MSP_IDS };
        const unsigned = this.contract.newProposal(name, options);
        const signature = await this.signer(unsigned.getDigest());
        return this.gateway.newSignedProposal(unsigned.getBytes(), signature);
    }

    async #endorse(proposal) {
        const proposed = messages.ProposedTransaction.deserializeBinary(proposal.getBytes());
        const calls = this.clients.map((client) => processProposal(client, proposed.getProposal()));
        this.compared += 1;
        return (await Promise.all(calls)).map(openResponse);
    }
}

function toArgument(value) {
    return typeof value === 'string' ? value : JSON.stringify(value);
}

function describe(name, args) {
    return `${name}(${args.map((value) => JSON.stringify(value)).join(', ')})`;
}

function processProposal(client, proposal) {
    return new Promise((resolve, reject) => {
        client.makeUnaryRequest(
            '/protos.Endorser/ProcessProposal',
            (message) => Buffer.from(message.serializeBinary()),
            (bytes) => peer.ProposalResponse.deserializeBinary(bytes),
            proposal,
            { deadline: Date.now() + DEADLINE_MS },
            (error, response) => (error ? reject(error) : resolve(response)),
        );
    });
}

/** `payload` has the bytes that the peer signed. */
function openResponse(response) {
    const { status, message } = response.getResponse().toObject();
    const result = text(response.getResponse().getPayload_asU8());
    return {
        status,
        message,
        result: status === 200 && result ? JSON.parse(result) : undefined,
        payload: Buffer.from(response.getPayload_asU8()),
    };
}

/** The parts of a response, from the most readable to the least. */
function listParts({ status, message, result, payload }) {
    const extension = peer.ProposalResponsePayload.deserializeBinary(payload).getExtension_asU8();
    const results = peer.ChaincodeAction.deserializeBinary(extension).getResults_asU8();
    const namespaces = ledger.rwset.TxReadWriteSet.deserializeBinary(results).getNsRwsetList();
    const sets = namespaces.map((one) =>
        ledger.rwset.kvrwset.KVRWSet.deserializeBinary(one.getRwset_asU8()).toObject(),
    );
    return {
        status: [[status, message]],
        rows: result?.rows ?? [],
        bookmark: [[result?.bookmark, result?.fetched]],
        reads: sets.flatMap((set) => set.readsList),
        ranges: sets.flatMap((set) => set.rangeQueriesInfoList),
        payload: [payload.toString('base64')],
    };
}

function firstDifference(...responses) {
    const [fabric, weft] = responses.map(listParts);
    const part = Object.keys(fabric).find((name) => !isDeepStrictEqual(fabric[name], weft[name]));
    let position = 0;
    while (isDeepStrictEqual(fabric[part][position], weft[part][position])) {
        position += 1;
    }
    const show = (all) =>
        `${part}[${position}] of ${all.length} is ${JSON.stringify(all[position])}`;
    return `  Fabric: ${show(fabric[part])}\n  Weft:   ${show(weft[part])}`;
}
