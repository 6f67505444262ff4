// SPDX-License-Identifier: Apache-2.0
// Config updates by nothing but Fabric's tools.

import fs from 'node:fs';
import path from 'node:path';
import { administer, mspId, program, via, work } from './fabric.mjs';
import { run } from './weft.mjs';

const SIGNATURE_POLICY = 1;

/** Changes the channel's configuration as administrators of Fabric do. */
export class Configuration {
    #files = 0;

    constructor(channel) {
        this.channel = channel;
    }

    #file(name) {
        this.#files += 1;
        return path.join(work, `${this.#files}-${name}`);
    }

    /** Runs Fabric's `peer channel` as the administrator of `org`. */
    #peer(org, orderer, ...args) {
        return administer(org, ['channel', ...args, '-c', this.channel, ...via(orderer)]);
    }

    /** The newest config block, in a file. */
    async fetch(orderer) {
        const file = this.#file('config.block');
        await this.#peer('ordering', orderer, 'fetch', 'config', file);
        return file;
    }

    async #translate(command, type, input, ...args) {
        const output = this.#file(type);
        const files = input ? ['--input', input] : [];
        await run(program('configtxlator'), [command, ...(type ? ['--type', type] : []), ...files, '--output', output, ...args]);
        return output;
    }

    async #encode(type, value) {
        const input = this.#file('json');
        fs.writeFileSync(input, JSON.stringify(value));
        return this.#translate('proto_encode', type, input);
    }

    /** The newest configuration. */
    async read(orderer) {
        const block = await this.#translate('proto_decode', 'common.Block', await this.fetch(orderer));
        return JSON.parse(fs.readFileSync(block, 'utf8')).data.data[0].payload.data.config;
    }

    /** Applies `change` to the group of the orderers or of another organization, by an update that `orderer` takes. */
    async change(orderer, change, org = 'ordering') {
        await this.#peer(org, orderer, 'update', '-f', await this.update(orderer, change, org));
    }

    /** The unsigned update for such a change, in a file. `change` also gets the application's group. */
    async update(orderer, change, org = 'ordering') {
        const config = await this.read(orderer);
        const original = await this.#encode('common.Config', config);
        const { Orderer, Application } = config.channel_group.groups;
        change(org === 'ordering' ? Orderer : Application.groups[mspId(org)], Application);
        const updated = await this.#encode('common.Config', config);
        const difference = ['--channel_id', this.channel, '--original', original, '--updated', updated];
        const update = await this.#translate('compute_update', '', undefined, ...difference);
        const decoded = await this.#translate('proto_decode', 'common.ConfigUpdate', update);
        return this.#encode('common.Envelope', {
            payload: {
                header: { channel_header: { channel_id: this.channel, type: 2 } },
                data: { config_update: JSON.parse(fs.readFileSync(decoded, 'utf8')) },
            },
        });
    }

    /** Makes a peer the only anchor peer of its organization. */
    anchor(orderer, { org, port }) {
        return this.change(orderer, ({ values }) => (values.AnchorPeers.value.anchor_peers = [{ host: 'localhost', port }]), org);
    }

    /** Adds a consenter. */
    add(orderer, { consenter }) {
        return this.change(orderer, ({ values }) => values.ConsensusType.value.metadata.consenters.push(consenter));
    }

    /** Adds an orderer's address, so that peers use it. */
    publish(orderer, { address }) {
        return this.change(orderer, ({ groups }) => Object.values(groups)[0].values.Endpoints.value.addresses.push(address));
    }

    /** Removes a consenter and its address. */
    remove(orderer, address) {
        return this.change(orderer, ({ groups, values }) => {
            const { metadata } = values.ConsensusType.value;
            metadata.consenters = metadata.consenters.filter(({ host, port }) => `${host}:${port}` !== address);
            const endpoints = Object.values(groups)[0].values.Endpoints.value;
            endpoints.addresses = endpoints.addresses.filter((one) => one !== address);
        });
    }

    /** Makes a Raft channel in maintenance a BFT channel of these orderers. Their ids count from 1. */
    changeToBft(orderer, orderers, metadata) {
        return this.change(orderer, (group) => {
            Object.assign(group.values.ConsensusType.value, { type: 'BFT', metadata });
            const consenters = orderers.map(({ bftConsenter }, index) => ({ id: index + 1, ...bftConsenter }));
            group.values.Orderers = { mod_policy: 'Admins', value: { consenter_mapping: consenters } };
            group.policies.BlockValidation.policy.type = SIGNATURE_POLICY;
            requireQuorum(group);
        });
    }

    /** Adds a consenter of a BFT channel and its address. */
    addBft(orderer, { address, bftConsenter }, id) {
        return this.change(orderer, (group) => {
            group.values.Orderers.value.consenter_mapping.push({ id, ...bftConsenter });
            Object.values(group.groups)[0].values.Endpoints.value.addresses.push(address);
            requireQuorum(group);
        });
    }

    /** Removes a consenter of a BFT channel and its address. */
    removeBft(orderer, address) {
        return this.change(orderer, (group) => {
            const orderers = group.values.Orderers.value;
            orderers.consenter_mapping = orderers.consenter_mapping.filter(({ host, port }) => `${host}:${port}` !== address);
            const endpoints = Object.values(group.groups)[0].values.Endpoints.value;
            endpoints.addresses = endpoints.addresses.filter((one) => one !== address);
            requireQuorum(group);
        });
    }
}

/** Has blocks signed by a quorum of the consenters, as BFT channels must. */
function requireQuorum({ policies, values }) {
    const consenters = values.Orderers.value.consenter_mapping;
    const faulty = Math.floor((consenters.length - 1) / 3);
    policies.BlockValidation.policy.value = {
        identities: consenters.map(({ msp_id: mspid, identity: id_bytes }) => ({
            principal: { id_bytes, mspid },
            principal_classification: 'IDENTITY',
        })),
        rule: {
            n_out_of: {
                n: Math.ceil((consenters.length + faulty + 1) / 2),
                rules: consenters.map((_, index) => ({ signed_by: index })),
            },
        },
        version: 0,
    };
}
