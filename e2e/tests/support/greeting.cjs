// A contract that answers every call with the text in greeting.txt. It speaks the chaincode protocol
// itself, because tests have no network from which to install a contract library.

const fs = require('node:fs');
const http2 = require('node:http2');

const REGISTER = 1;
const TRANSACTION = 5;
const COMPLETED = 6;

const greeting = fs.readFileSync('greeting.txt');
console.log(`greeting is ${greeting}`);

function varint(value) {
    return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}

/** A Protobuf message of numbers and bytes, by field number. */
function encode(fields) {
    const encoded = Object.entries(fields).flatMap(([number, value]) =>
        typeof value === 'number'
            ? [Number(number) * 8, ...varint(value)]
            : [Number(number) * 8 + 2, ...varint(value.length), ...value],
    );
    return Buffer.from(encoded);
}

function decode(message) {
    const fields = {};
    let offset = 0;
    const readVarint = () => {
        const byte = message[offset++];
        return byte < 128 ? byte : byte - 128 + 128 * readVarint();
    };
    while (offset < message.length) {
        const tag = readVarint();
        const value = readVarint();
        const length = tag % 8 === 2 ? value : 0;
        fields[tag >> 3] = tag % 8 === 2 ? message.subarray(offset, offset + length) : value;
        offset += length;
    }
    return fields;
}

function connect() {
    const address = process.argv.at(-1);
    const read = (variable) => fs.readFileSync(String(process.env[variable]));
    if (process.env.CORE_PEER_TLS_ENABLED !== 'true') {
        return http2.connect(`http://${address}`);
    }
    return http2.connect(`https://${address}`, {
        ca: read('CORE_PEER_TLS_ROOTCERT_FILE'),
        cert: read('CORE_TLS_CLIENT_CERT_FILE'),
        key: read('CORE_TLS_CLIENT_KEY_FILE'),
    });
}

const stream = connect().request({
    ':method': 'POST',
    ':path': '/protos.ChaincodeSupport/Register',
    'content-type': 'application/grpc',
    te: 'trailers',
});

function send(fields) {
    const message = encode(fields);
    const header = Buffer.alloc(5);
    header.writeUInt32BE(message.length, 1);
    stream.write(Buffer.concat([header, message]));
}

let received = Buffer.alloc(0);
stream.on('data', (chunk) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= 5 && received.length >= 5 + received.readUInt32BE(1)) {
        const end = 5 + received.readUInt32BE(1);
        const { 1: type, 4: transaction, 7: channel = '' } = decode(received.subarray(5, end));
        received = received.subarray(end);
        if (type === TRANSACTION) {
            send({ 1: COMPLETED, 3: encode({ 1: 200, 3: greeting }), 4: transaction, 7: channel });
        }
    }
});
stream.on('close', () => process.exit(1));
send({ 1: REGISTER, 3: encode({ 2: Buffer.from(String(process.env.CORE_CHAINCODE_ID_NAME)) }) });
