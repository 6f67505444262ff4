// SPDX-License-Identifier: Apache-2.0
// The enrollment code of fabric-samples, and its contract that decides by attributes.

import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import path from 'node:path';
import { dir, program, samples, work } from './suite.mjs';
import { connectionProfile } from './weft.mjs';

// fabric-network logs the refusals that the test provokes, and reads this when it is loaded.
process.env.HFC_LOGGING = JSON.stringify({ error: path.join(work, 'fabric-network.log') });
const require = createRequire(import.meta.url);
const FabricCAServices = require('fabric-ca-client');
const { Gateway, Wallets } = require('fabric-network');

const UTILITIES = ['CAUtil.js', 'AppUtil.js'].map((file) => path.join(samples, 'test-application/javascript', file));

/** A wallet with `plain`, and with `maker`, who has the attribute that the contract asks for. */
async function enroll(profile) {
    const [caUtil, appUtil] = UTILITIES.map((file) => require(file));
    FabricCAServices.setConfigSetting('connection-timeout', 60_000);
    const ca = caUtil.buildCAClient(FabricCAServices, profile, 'ca.org1.example.com');
    const wallet = await appUtil.buildWallet(Wallets, path.join(work, 'wallet'));
    await caUtil.enrollAdmin(ca, wallet, 'Org1MSP');
    await caUtil.registerAndEnrollUser(ca, wallet, 'Org1MSP', 'plain', 'org1.department1');
    // They print their errors and throw none.
    assert.deepEqual((await wallet.list()).sort(), ['admin', 'plain']);

    const admin = await wallet.get('admin');
    const registrar = await wallet.getProviderRegistry().getProvider(admin.type).getUserContext(admin, 'admin');
    const maker = { enrollmentID: 'maker', attrs: [{ name: 'abac.creator', value: 'true', ecert: true }] };
    const { certificate, key } = await ca.enroll({ ...maker, enrollmentSecret: await ca.register(maker, registrar) });
    await wallet.put('maker', { ...admin, credentials: { certificate, privateKey: key.toBytes() } });
    return wallet;
}

export const abac = {
    needs: UTILITIES,
    contracts: { abac: program('asset-transfer-abac/chaincode-go') },
    async test() {
        const profile = await connectionProfile(dir, 'org1');
        const wallet = await enroll(profile);
        const submit = async (identity, ...call) => {
            const gateway = new Gateway();
            await gateway.connect(profile, { wallet, identity, discovery: { enabled: true, asLocalhost: true } });
            try {
                return `${await (await gateway.getNetwork('mychannel')).getContract('abac').submitTransaction(...call)}`;
            } finally {
                gateway.disconnect();
            }
        };
        await assert.rejects(submit('plain', 'CreateAsset', 'loom', 'red', '1', '2'), /abac\.creator/);
        await submit('maker', 'CreateAsset', 'loom', 'red', '1', '2');
        assert.match(await submit('plain', 'ReadAsset', 'loom'), /CN=maker/);
        await assert.rejects(submit('plain', 'DeleteAsset', 'loom'), /not authorized/);
        await submit('maker', 'TransferAsset', 'loom', await submit('plain', 'GetSubmittingClientIdentity'));
        await submit('plain', 'DeleteAsset', 'loom');
    },
};
