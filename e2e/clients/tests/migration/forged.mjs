// SPDX-License-Identifier: Apache-2.0
// Transactions that an orderer takes and a peer finds invalid, each in another way.

import { createHash } from 'node:crypto';
import { common, gateway, ledger, peer } from '@hyperledger/fabric-protos';

const GARBAGE = Buffer.from([0xff, 0xff, 0xff]);

/** Changes of the parts of a good transaction, by what they do. */
export const FORGERIES = {
    'another id': ({ channelHeader }) => channelHeader.setTxId('0'.repeat(64)),
    'an epoch': ({ channelHeader }) => channelHeader.setEpoch(1),
    'a type that peers do not commit': ({ channelHeader }) => channelHeader.setType(0),
    'an unreadable extension': ({ channelHeader }) => channelHeader.setExtension$(GARBAGE),
    'no chaincode in its header': ({ channelHeader }) => channelHeader.setExtension$(Buffer.of()),
    'no action': ({ transaction }) => transaction.clearActionsList(),
    'two actions': ({ transaction, action }) => transaction.addActions(action),
    'the hash of another proposal': ({ response }) => response.setProposalHash(GARBAGE),
    'no endorsement': ({ endorsed }) => endorsed.clearEndorsementsList(),
    'no chaincode in its result': ({ result }) => result.clearChaincodeId(),
    'another chaincode in its result': ({ result }) => result.getChaincodeId().setName('other'),
    'no version': ({ result }) => result.getChaincodeId().setVersion(''),
    'another version': ({ result }) => result.getChaincodeId().setVersion('9'),
    'unreadable events': ({ result }) => result.setEvents(GARBAGE),
    'unreadable results': ({ result }) => result.setResults(GARBAGE),
    'a namespace twice': ({ result }) => writeAlsoTo(result),
    'a write to an unknown chaincode': ({ result }) => writeAlsoTo(result, 'unknown'),
    'a write to the lifecycle': ({ result }) => writeAlsoTo(result, '_lifecycle'),
    'a write to the older lifecycle': ({ result }) => writeAlsoTo(result, 'lscc'),
    'a write to a system chaincode': ({ result }) => writeAlsoTo(result, 'qscc'),
    'a write to no namespace': ({ result }) => writeAlsoTo(result, ''),
    'an event of another chaincode': ({ result }) => {
        const event = new peer.ChaincodeEvent();
        event.setChaincodeId('other');
        result.setEvents(event.serializeBinary());
    },
    'no header of its action': ({ action }) => action.setHeader(Buffer.of()),
    'a refusal as its result': ({ result }) => result.getResponse().setStatus(500),
};

function writeAlsoTo(result, namespace) {
    const all = ledger.rwset.TxReadWriteSet.deserializeBinary(result.getResults_asU8());
    const own = all.getNsRwsetList().at(-1).clone();
    own.setNamespace(namespace ?? own.getNamespace());
    all.addNsRwset(own);
    result.setResults(all.serializeBinary());
}

async function sign({ signer }, ...parts) {
    return signer(createHash('sha256').update(Buffer.concat(parts)).digest());
}

/** The signed envelope of a prepared transaction after `change`. Its one endorser signs again. */
export async function forge(preparedBytes, change, client, endorser) {
    const envelope = gateway.PreparedTransaction.deserializeBinary(preparedBytes).getEnvelope();
    const payload = common.Payload.deserializeBinary(envelope.getPayload_asU8());
    const header = payload.getHeader();
    const channelHeader = common.ChannelHeader.deserializeBinary(header.getChannelHeader_asU8());
    const transaction = peer.Transaction.deserializeBinary(payload.getData_asU8());
    const [action] = transaction.getActionsList();
    const actionPayload = peer.ChaincodeActionPayload.deserializeBinary(action.getPayload_asU8());
    const endorsed = actionPayload.getAction();
    const responseBytes = endorsed.getProposalResponsePayload_asU8();
    const response = peer.ProposalResponsePayload.deserializeBinary(responseBytes);
    const result = peer.ChaincodeAction.deserializeBinary(response.getExtension_asU8());
    const hash = response.getProposalHash_asB64();

    change({ channelHeader, transaction, action, endorsed, response, result });
    header.setChannelHeader(channelHeader.serializeBinary());
    if (response.getProposalHash_asB64() === hash) {
        // Otherwise every change of the header would be found by this hash alone.
        const proposal = actionPayload.getChaincodeProposalPayload_asU8();
        const parts = [header.getChannelHeader_asU8(), action.getHeader_asU8(), proposal];
        response.setProposalHash(createHash('sha256').update(Buffer.concat(parts)).digest());
    }
    response.setExtension$(result.serializeBinary());
    endorsed.setProposalResponsePayload(response.serializeBinary());
    for (const endorsement of endorsed.getEndorsementsList()) {
        const signed = [response.serializeBinary(), endorsement.getEndorser_asU8()];
        endorsement.setSignature(await sign(endorser, ...signed));
    }
    action.setPayload(actionPayload.serializeBinary());
    payload.setData(transaction.serializeBinary());
    envelope.setPayload(payload.serializeBinary());
    envelope.setSignature(await sign(client, envelope.getPayload_asU8()));
    return envelope;
}

/** Has a gateway pass an envelope to the orderers as it is. */
export function submitEnvelope(client, channel, envelope) {
    const request = new gateway.SubmitRequest();
    request.setChannelId(channel);
    request.setPreparedTransaction(envelope);
    return new Promise((resolve, reject) => {
        client.makeUnaryRequest(
            '/gateway.Gateway/Submit',
            (message) => Buffer.from(message.serializeBinary()),
            (bytes) => bytes,
            request,
            { deadline: Date.now() + 30_000 },
            (error) => (error ? reject(error) : resolve()),
        );
    });
}
