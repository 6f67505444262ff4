//! A channel's blocks, and an index of them.

use std::collections::BTreeMap;

use rusqlite::types::Value;
use weft_index::{Arrival, Batch, Chain, Index, IndexError, Location, Reader, Time};
use weft_protos::common::{Block, Envelope};
use weft_testkit::draft::{CHANNEL, Draft};
use weft_testkit::{Network, tx};
use weft_types::block::metadata;
use weft_types::{TxFilter, ValidationCode};

const TO_VERSION_1: &str = "DROP TABLE call_spans; DROP TABLE console_leases;
    DROP TABLE console_sessions; ALTER TABLE console_audit DROP COLUMN detail;
    ALTER TABLE console_webhooks DROP COLUMN state; UPDATE schema_version SET version = 1;
    UPDATE writes SET full_key = NULL WHERE full_key = ''";

pub struct Ledger {
    pub network: Network,
    pub blocks: Vec<Block>,
    pub index: Index,
    /// The collections whose values are stored. No value comes with a block.
    pub collections: Vec<String>,
    /// When blocks are indexed. No block is dated later.
    pub now: Time,
    directory: tempfile::TempDir,
}

impl Ledger {
    pub async fn new() -> Self {
        let network = Network::new(1, 1);
        let directory = tempfile::tempdir().unwrap();
        let index = Index::open(Location::Sqlite(directory.path().join("index.db"))).await.unwrap();
        let blocks = vec![network.genesis(CHANNEL)];
        Self { blocks, network, index, collections: Vec::new(), now: Time::default(), directory }
    }

    pub fn draft(&self) -> Draft {
        Draft::new(self.network.org(1).client.clone())
    }

    /// A transaction that writes one key; the empty value deletes it.
    pub fn write(&self, key: &str, value: &str) -> Envelope {
        let mut draft = self.draft();
        draft.set.write("asset", key, value);
        draft.envelope()
    }

    pub fn append(&mut self, transactions: impl IntoIterator<Item = (Envelope, ValidationCode)>) {
        let (envelopes, codes): (Vec<_>, Vec<_>) = transactions.into_iter().unzip();
        let orderer = &self.network.orderers[0].identity;
        let mut block = tx::next_block(self.blocks.last().unwrap(), 0, &envelopes, orderer);
        metadata::set_filter(&mut block, TxFilter::from_codes(&codes));
        self.blocks.push(block);
    }

    /// The blocks that `chain` lacks.
    pub fn batch(&self, mut chain: Chain) -> Batch {
        let mut batch = Batch::new(CHANNEL, &chain);
        let private = BTreeMap::new();
        let arrival = Arrival {
            now: self.now,
            is_live: false,
            private: &private,
            collections: &self.collections,
        };
        for block in &self.blocks[chain.height as usize..] {
            batch.add(&chain.advance(block.clone()).unwrap(), &arrival);
        }
        batch
    }

    /// The result of any query, each row as text.
    pub fn rows(&self, sql: &str) -> Vec<String> {
        let connection =
            rusqlite::Connection::open(self.directory.path().join("index.db")).unwrap();
        let mut statement = connection.prepare(sql).unwrap();
        let columns = statement.column_count();
        let text = |value| match value {
            Value::Text(text) => text,
            Value::Integer(number) => number.to_string(),
            other => format!("{other:?}"),
        };
        let rows = statement.query_map((), |row| {
            let cells: Vec<_> = (0..columns).map(|column| text(row.get_unwrap(column))).collect();
            Ok(cells.join(" | "))
        });
        rows.unwrap().map(Result::unwrap).collect()
    }

    /// The same ledger, with an index that is migrated from what version 1 would have stored.
    pub async fn migrated(self) -> Self {
        let path = self.directory.path().join("index.db");
        rusqlite::Connection::open(&path).unwrap().execute_batch(TO_VERSION_1).unwrap();
        Self { index: Index::open(Location::Sqlite(path)).await.unwrap(), ..self }
    }

    pub async fn catch_up(&self) {
        self.index.commit(self.batch(self.read(|reader| reader.chain()).await)).await.unwrap();
    }

    pub async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Reader<'_>) -> Result<T, IndexError> + Send + 'static,
    ) -> T {
        self.index.read(CHANNEL, work).await.unwrap()
    }
}
