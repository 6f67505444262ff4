-- From version 1 to 2. It rewrites no large table.

-- Version 1 did not mark the private values that it never got. Those that have expired lose the mark
-- again when the console next erases.
UPDATE writes SET full_key = '' WHERE valid AND operation = 'put' AND full_key IS NULL
AND (channel, chaincode, collection) IN (
    SELECT channel, chaincode, collection FROM namespaces WHERE collection <> ''
);

-- Which calls each run of about 1,024 transactions has. A filter reads only the runs that can match.
CREATE TABLE call_spans (
    channel TEXT NOT NULL,
    span BIGINT NOT NULL,
    day BIGINT NOT NULL,
    chaincode TEXT NOT NULL,
    function TEXT NOT NULL,
    msp_id TEXT NOT NULL,
    valid BOOLEAN NOT NULL,
    first_block BIGINT NOT NULL,
    last_block BIGINT NOT NULL,
    first_time TIMESTAMPTZ NOT NULL,
    last_time TIMESTAMPTZ NOT NULL,
    PRIMARY KEY (channel, span, day, chaincode, function, msp_id, valid)
);

INSERT INTO call_spans
WITH counted AS (
    SELECT channel, block,
        CAST(sum(transactions) OVER earlier - transactions AS BIGINT) / 1024 AS run,
        block - row_number() OVER earlier AS missing
    FROM blocks WINDOW earlier AS (PARTITION BY channel ORDER BY block)
), spans AS (
    SELECT channel, block, min(block) OVER (PARTITION BY channel, run, missing) AS span FROM counted
)
SELECT t.channel, s.span, day_of(t.time), coalesce(t.chaincode, ''), coalesce(t.function, ''),
    coalesce(i.msp_id, ''), t.valid, min(t.block), max(t.block), min(t.time), max(t.time)
FROM spans s
JOIN transactions t ON t.channel = s.channel AND t.block = s.block
LEFT JOIN identities i ON i.channel = t.channel AND i.identity = t.creator
GROUP BY 1, 2, 3, 4, 5, 6, 7;

ALTER TABLE console_audit ADD COLUMN detail TEXT;
ALTER TABLE console_webhooks ADD COLUMN state TEXT;

CREATE TABLE console_leases (
    name TEXT PRIMARY KEY,
    holder TEXT NOT NULL,
    expires BIGINT NOT NULL,
    failure TEXT
);

CREATE TABLE console_sessions (
    id TEXT PRIMARY KEY,
    person JSON NOT NULL,
    name TEXT NOT NULL,
    csrf TEXT NOT NULL,
    token TEXT,
    started TIMESTAMPTZ NOT NULL
);
