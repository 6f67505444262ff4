// SPDX-License-Identifier: Apache-2.0
// A network in which things have happened that people ask about.

import crypto from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import protos from '@hyperledger/fabric-protos';
import { Network, until } from '../../lib/network.mjs';
import { weft } from '../../lib/weft.mjs';
import { asset, CHANNEL, object, organization, race } from './harness.mjs';

const { common, msp } = protos;

export const MARKUP = '"><img src=x onerror=alert(1)></code><script>alert(2)</script>{{ 7*7 }}';

const shipment = (number, product, kilograms, city, note) => ({
    lot: `L-2026-0${number}`,
    product,
    kilograms,
    status: note ? 'held at customs' : 'in transit',
    destination: { city, country: 'DE' },
    note,
});

const SHIPMENTS = {
    'SH-1001': shipment(41, 'Arabica beans, washed', 19200, 'Hamburg'),
    'SH-1002': shipment(41, 'Arabica beans, natural', 8640.5, 'Bremerhaven'),
    'SH-1003': shipment(
        57,
        'Cocoa butter',
        2400,
        'Köln',
        'The phytosanitary certificate names another container than the bill of lading does.',
    ),
};

const manifest = (orderers, batch) => [
    object('LedgerNetwork', 'demo', { ordering: { replicas: orderers } }),
    organization('org1', { users: [{ name: 'ada' }, { name: 'eve' }] }),
    organization('org2', {
        certificates: { duration: '960h', renewBefore: '240h' },
        users: [{ name: 'bert' }],
    }),
    object('Channel', CHANNEL, { networkRef: 'demo', organizations: ['org1', 'org2'], batch }),
    asset({
        endorsementPolicy: "OR('Org1MSP.peer', 'Org2MSP.peer')",
        indexes: [{ name: 'byOwner', fields: ['Owner'] }],
    }),
    object('Chaincode', 'customs', {
        channelRef: CHANNEL,
        version: '2.4',
        command: ['asset-contract'],
        endorsementPolicy: "AND('Org1MSP.peer', 'Org2MSP.peer')",
        initRequired: true,
        collections: [{ name: 'duties', organizations: ['org1', 'org2'] }],
    }),
];

/** Plays the story, and gives a console on it with the ids of its transactions. */
export async function tell(workplace, { orderers, receiver }) {
    await workplace.up(manifest(orderers));
    await workplace.up(manifest(orderers, { maxMessageCount: 123 }));
    const network = new Network(workplace.dir);
    const tokens = { owner: crypto.randomUUID().repeat(2), clerk: crypto.randomUUID().repeat(2) };
    const running = await workplace.start(['--collection', 'asset/prices'], {
        pendingUpdates: 'pending',
        webhooks: { allow: [receiver] },
        tokens: Object.fromEntries(
            Object.entries(tokens).map(([name, token]) => [name, workplace.file(name, token)]),
        ),
        roles: [
            {
                name: 'owner',
                tokens: ['owner'],
                channels: [CHANNEL],
                collections: ['asset/prices'],
                allow: ['Query', 'Submit', 'Audit', 'Webhooks'],
                identity: 'ada',
            },
            {
                name: 'clerk',
                tokens: ['clerk'],
                channels: [CHANNEL],
                allow: ['Query', 'Submit'],
                contracts: ['asset/ReadAsset', 'asset/TransferAsset'],
                identity: 'ada',
            },
        ],
    });
    const api = running.as(tokens.owner);
    await until('the console knows the channel', () => api.get(''));
    await api.submit('InitLedger');
    await Promise.all(
        Object.entries(SHIPMENTS).map(([id, one]) => api.submit('Put', [id, JSON.stringify(one)])),
    );
    const byEve = ['--chaincode', 'asset', '--org', 'org1', '--user', 'eve'];
    await workplace.weft('invoke', ...byEve, 'CreateAsset', 'asset7', 'teal', '8', 'eve', '950');
    await api.submit('PutPrivate', ['prices', 'asset1'], {
        transient: { value: '{"price": 320}' },
    });
    await api.submit('CreateAsset', [MARKUP, MARKUP, '1', MARKUP, '1']);
    await api.submit('TransferAsset', ['asset1', 'ada']);
    const atOrg2 = network.contract('asset', { mspId: 'Org2MSP' });
    const conflict = await race(
        atOrg2,
        ['TransferAsset', 'asset1', 'bert'],
        ['TransferAsset', 'asset1', 'cleo'],
    );
    await approveAlone(workplace, network);
    workplace.file(
        'pending/any-endorser',
        await signAlone(network, (await api.get('/config')).tree),
    );
    await api.reaches(conflict.height + 1);
    return { api, clerk: running.as(tokens.clerk), network, ...conflict };
}

export function revokeEve(workplace) {
    return weft(['identity', 'revoke', '--dir', workplace.dir, 'org1', 'eve']);
}

/** Sends a call of `customs` that only Org1 has endorsed, and gives its id. */
export async function endorseAlone(network, api) {
    const proposal = network.contract('customs').newProposal('TransferAsset', {
        arguments: ['asset2', 'ada'],
        endorsingOrganizations: ['Org1MSP'],
    });
    const status = await (await (await proposal.endorse()).submit()).getStatus();
    await api.reaches(Number(status.blockNumber) + 1);
    return status.transactionId;
}

/** Ends the processes of `customs`. The supervisor, which would start them again, is paused. */
export async function stopCustoms(workplace, network, context) {
    const { supervisor } = await network.status();
    const state = JSON.parse(fs.readFileSync(path.join(workplace.dir, 'state.json'), 'utf8'));
    process.kill(supervisor.pid, 'SIGSTOP');
    context.after(() => process.kill(supervisor.pid, 'SIGCONT'));
    for (const [name, { pid }] of Object.entries(state.processes)) {
        if (name.includes('customs')) {
            process.kill(pid, 'SIGKILL');
        }
    }
}

/** Cuts the peer of org2 off from all other nodes. It still answers, and gets no blocks. */
export async function cutOff(workplace, context) {
    const nowhere = net.createServer((socket) => socket.destroy());
    await once(nowhere.listen(0, '127.0.0.1'), 'listening');
    context.after(() => nowhere.close());
    const addressOverrides = JSON.stringify([
        { from: 'localhost', to: `127.0.0.1:${nowhere.address().port}` },
    ]);
    const pid = new Network(workplace.dir).pid('peer0.org2');
    const args = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
    const file = args.find((arg) => arg.endsWith('node.yaml'));
    const settings = fs.readFileSync(file, 'utf8');
    fs.writeFileSync(file, settings.replace(/(?<=^addressOverrides: )\[\]$/m, addressOverrides));
    // The network's supervisor starts it again.
    process.kill(pid, 'SIGKILL');
}

/** Org1 approves a contract that Org2 knows nothing of. */
function approveAlone(workplace, network) {
    const org = network.org('Org1MSP');
    const env = {
        ...process.env,
        CORE_PEER_ADDRESS: org.peer,
        CORE_PEER_LOCALMSPID: 'Org1MSP',
        CORE_PEER_MSPCONFIGPATH: path.join(workplace.dir, 'org1/users/admin/msp'),
        CORE_PEER_TLS_ROOTCERT_FILE: org.tlsCaCert,
    };
    return weft(['chaincode', 'define', 'invoices', '2.1'], { env, cwd: workplace.root });
}

/** An update that needs both members, with the signature of Org1's administrator. */
async function signAlone(network, tree) {
    const application = tree.groups.Application;
    const [readSet, writeSet] = [0, 1].map(() => {
        const channel = new common.ConfigGroup().setVersion(tree.version);
        channel
            .getGroupsMap()
            .set('Application', new common.ConfigGroup().setVersion(application.version));
        return channel;
    });
    const any = new common.ImplicitMetaPolicy().setSubPolicy('Endorsement').serializeBinary();
    const policy = new common.ConfigPolicy()
        .setVersion(application.policies.Endorsement.version + 1)
        .setModPolicy('Admins')
        .setPolicy(
            new common.Policy().setType(common.Policy.PolicyType.IMPLICIT_META).setValue(any),
        );
    writeSet.getGroupsMap().get('Application').getPoliciesMap().set('Endorsement', policy);
    const update = new common.ConfigUpdate()
        .setChannelId(CHANNEL)
        .setReadSet(readSet)
        .setWriteSet(writeSet)
        .serializeBinary();
    const { identity, signer } = network.identity('Org1MSP', 'admin');
    const creator = new msp.SerializedIdentity()
        .setMspid(identity.mspId)
        .setIdBytes(identity.credentials)
        .serializeBinary();
    const header = new common.SignatureHeader()
        .setCreator(creator)
        .setNonce(crypto.randomBytes(24))
        .serializeBinary();
    const signed = await signer(crypto.createHash('sha256').update(header).update(update).digest());
    const signature = new common.ConfigSignature().setSignatureHeader(header).setSignature(signed);
    return new common.ConfigUpdateEnvelope()
        .setConfigUpdate(update)
        .setSignaturesList([signature])
        .serializeBinary();
}
