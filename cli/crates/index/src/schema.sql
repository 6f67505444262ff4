-- Version 1, in PostgreSQL's types. `schema.rs` translates them for SQLite.

CREATE TABLE channels (
    channel TEXT PRIMARY KEY,
    height BIGINT NOT NULL,
    last_hash TEXT,
    config_block BIGINT,
    transactions BIGINT NOT NULL,
    invalid BIGINT NOT NULL
);

CREATE TABLE gaps (
    channel TEXT NOT NULL,
    first_block BIGINT NOT NULL,
    last_block BIGINT NOT NULL,
    PRIMARY KEY (channel, first_block)
);

CREATE TABLE blocks (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    hash TEXT NOT NULL,
    previous_hash TEXT NOT NULL,
    data_hash TEXT NOT NULL,
    time TIMESTAMPTZ NOT NULL,
    transactions BIGINT NOT NULL,
    invalid BIGINT NOT NULL,
    size BIGINT NOT NULL,
    is_config BOOLEAN NOT NULL,
    signatures_verified BOOLEAN NOT NULL,
    PRIMARY KEY (channel, block)
);
CREATE INDEX blocks_by_hash ON blocks (channel, hash);

CREATE TABLE block_signers (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    identity TEXT NOT NULL,
    PRIMARY KEY (channel, block, identity)
);

CREATE TABLE transactions (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    tx_id TEXT NOT NULL,
    type TEXT NOT NULL,
    time TIMESTAMPTZ NOT NULL,
    valid BOOLEAN NOT NULL,
    code TEXT NOT NULL,
    creator TEXT,
    chaincode TEXT,
    chaincode_version TEXT,
    function TEXT,
    arguments JSON,
    response JSON,
    PRIMARY KEY (channel, block, position)
);
CREATE INDEX transactions_by_id ON transactions (channel, tx_id);
CREATE INDEX transactions_by_chaincode ON transactions (channel, chaincode, block, position);
CREATE INDEX transactions_by_creator ON transactions (channel, creator, block, position);
CREATE INDEX invalid_transactions ON transactions (channel, valid, block, position) WHERE valid = FALSE;

CREATE TABLE endorsements (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    identity TEXT NOT NULL,
    PRIMARY KEY (channel, block, position, identity)
);

CREATE TABLE reads (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    number BIGINT NOT NULL,
    chaincode TEXT NOT NULL,
    collection TEXT NOT NULL,
    key TEXT NOT NULL,
    full_key TEXT,
    version_block BIGINT,
    version_position BIGINT,
    PRIMARY KEY (channel, block, position, number)
);

CREATE TABLE range_reads (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    number BIGINT NOT NULL,
    chaincode TEXT NOT NULL,
    start_key TEXT NOT NULL,
    end_key TEXT NOT NULL,
    exhausted BOOLEAN NOT NULL,
    PRIMARY KEY (channel, block, position, number)
);

CREATE TABLE writes (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    number BIGINT NOT NULL,
    time TIMESTAMPTZ NOT NULL,
    valid BOOLEAN NOT NULL,
    chaincode TEXT NOT NULL,
    collection TEXT NOT NULL,
    key TEXT NOT NULL,
    full_key TEXT,
    operation TEXT NOT NULL,
    value_hash TEXT,
    value_json JSON,
    value_text TEXT,
    value_bytes BYTEA,
    PRIMARY KEY (channel, block, position, number)
);
CREATE INDEX writes_by_key ON writes (channel, chaincode, collection, key, block, position);
CREATE INDEX private_writes ON writes (channel, chaincode, collection, block)
    WHERE collection <> '' AND full_key IS NOT NULL;

CREATE TABLE state (
    channel TEXT NOT NULL,
    chaincode TEXT NOT NULL,
    collection TEXT NOT NULL,
    key TEXT NOT NULL,
    full_key TEXT,
    key_parts JSON,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    time TIMESTAMPTZ NOT NULL,
    value_json JSON,
    value_text TEXT,
    value_bytes BYTEA,
    PRIMARY KEY (channel, chaincode, collection, key)
);

CREATE TABLE namespaces (
    channel TEXT NOT NULL,
    chaincode TEXT NOT NULL,
    collection TEXT NOT NULL,
    PRIMARY KEY (channel, chaincode, collection)
);

CREATE TABLE events (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    tx_id TEXT NOT NULL,
    time TIMESTAMPTZ NOT NULL,
    chaincode TEXT NOT NULL,
    name TEXT NOT NULL,
    payload_json JSON,
    payload_text TEXT,
    payload_bytes BYTEA,
    PRIMARY KEY (channel, block, position)
);
CREATE INDEX events_by_chaincode ON events (channel, chaincode, block, position);

CREATE TABLE identities (
    channel TEXT NOT NULL,
    identity TEXT NOT NULL,
    msp_id TEXT NOT NULL,
    name TEXT NOT NULL,
    units JSON NOT NULL,
    serial TEXT,
    not_before TIMESTAMPTZ,
    not_after TIMESTAMPTZ,
    certificate TEXT,
    first_block BIGINT NOT NULL,
    PRIMARY KEY (channel, identity)
);
CREATE INDEX identities_by_name ON identities (channel, name, identity);
CREATE INDEX identities_by_expiry ON identities (channel, not_after);

CREATE TABLE configs (
    channel TEXT NOT NULL,
    block BIGINT NOT NULL,
    sequence BIGINT NOT NULL,
    time TIMESTAMPTZ,
    signers JSON NOT NULL,
    config BYTEA NOT NULL,
    PRIMARY KEY (channel, block)
);

CREATE TABLE approvals (
    channel TEXT NOT NULL,
    chaincode TEXT NOT NULL,
    sequence BIGINT NOT NULL,
    msp_id TEXT NOT NULL,
    version TEXT NOT NULL,
    block BIGINT NOT NULL,
    position BIGINT NOT NULL,
    definition BYTEA NOT NULL,
    PRIMARY KEY (channel, chaincode, sequence, msp_id)
);

CREATE TABLE activity (
    channel TEXT NOT NULL,
    second BIGINT NOT NULL,
    transactions BIGINT NOT NULL,
    invalid BIGINT NOT NULL,
    timed BIGINT NOT NULL,
    latency_ms BIGINT NOT NULL,
    PRIMARY KEY (channel, second)
);

CREATE TABLE console_audit (
    number BIGSERIAL PRIMARY KEY,
    time TIMESTAMPTZ NOT NULL,
    channel TEXT NOT NULL,
    person TEXT NOT NULL,
    action TEXT NOT NULL,
    target TEXT NOT NULL,
    identity TEXT,
    function TEXT,
    arguments JSON NOT NULL,
    tx_id TEXT,
    outcome TEXT NOT NULL,
    block BIGINT,
    idempotency_key TEXT UNIQUE,
    request_hash TEXT,
    envelope BYTEA,
    result BYTEA
);
CREATE INDEX console_audit_by_channel ON console_audit (channel, number);

CREATE TABLE console_webhooks (
    id TEXT PRIMARY KEY,
    channel TEXT NOT NULL,
    person TEXT NOT NULL,
    url TEXT NOT NULL,
    kind TEXT NOT NULL,
    chaincode TEXT,
    event TEXT,
    secret BYTEA NOT NULL,
    next_block BIGINT NOT NULL,
    next_position BIGINT NOT NULL,
    failure TEXT
);
