// Greets a name on the network that `weft up` started: node client.js NAME

const { createPrivateKey } = require('node:crypto');
const { readFileSync } = require('node:fs');
const { join } = require('node:path');
const grpc = require('@grpc/grpc-js');
const { connect, hash, signers } = require('@hyperledger/fabric-gateway');

/** @param {string} name */
async function greet(name) {
    const file = join(process.env.WEFT_DIR ?? '.weft', 'connection.json');
    const network = JSON.parse(readFileSync(file, 'utf8'));
    const org = network.orgs[0];

    const tls = grpc.credentials.createSsl(readFileSync(org.tlsCaCert));
    const client = new grpc.Client(org.peer, tls, {
        'grpc.ssl_target_name_override': org.tlsServerName,
    });
    const gateway = connect({
        client,
        identity: { mspId: org.mspId, credentials: readFileSync(org.user.cert) },
        signer: signers.newPrivateKeySigner(createPrivateKey(readFileSync(org.user.key))),
        hash: hash.sha256,
    });
    try {
        const contract = gateway.getNetwork(network.channel).getContract(network.chaincode);
        // Returns once the transaction is committed.
        await contract.submitTransaction('greet', name);
        // Asks one peer, and writes nothing.
        const count = await contract.evaluateTransaction('count', name);
        console.log(`greetings for ${name}: ${Buffer.from(count)}`);
    } finally {
        gateway.close();
        client.close();
    }
}

greet(process.argv[2] ?? 'world').catch((error) => {
    console.error(error);
    process.exitCode = 1;
});
