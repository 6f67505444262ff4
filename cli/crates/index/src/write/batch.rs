//! The rows of some blocks of one channel, until they are committed together.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use bytes::Bytes;
use prost::Message as _;
use weft_config::Bundle;

use super::identity;
use super::spans::CallSpans;
use crate::chain::Chain;
use crate::data::{Position, Time};
use crate::sql::Cell;

/// The period of a row of `activity`.
pub(crate) const ACTIVITY_SECONDS: i64 = 5;

/// The tables that only grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Table {
    Gaps,
    Blocks,
    BlockSigners,
    Transactions,
    Endorsements,
    Reads,
    RangeReads,
    Writes,
    Events,
    Identities,
    Configs,
}

/// A chaincode, a collection and a key, in their stored form.
pub(super) type StateKey = [String; 3];

/// Transactions of some period.
#[derive(Clone, Copy, Default)]
pub(super) struct Counts {
    pub transactions: u64,
    pub invalid: u64,
    /// Those whose latency is known, and the sum of it.
    pub timed: u64,
    pub latency_ms: u64,
}

/// The rows of some blocks of one channel.
pub struct Batch {
    pub(super) channel: String,
    /// The height that it continues.
    pub(super) from: u64,
    pub(super) height: u64,
    pub(super) last_hash: Option<String>,
    pub(super) config_block: Option<u64>,
    /// Whether `config_block` changes with it.
    pub(super) changes_config: bool,
    /// Whether its blocks are those of a gap.
    pub(super) is_backfill: bool,
    pub(super) rows: BTreeMap<Table, Vec<Vec<Cell>>>,
    /// The last row of each key; `None` deletes it.
    pub(super) state: BTreeMap<StateKey, Option<Vec<Cell>>>,
    pub(super) namespaces: BTreeSet<[String; 2]>,
    pub(super) purges: Vec<(StateKey, Position)>,
    /// The last approval by chaincode, sequence and organization.
    pub(super) approvals: BTreeMap<(String, i64, String), Vec<Cell>>,
    pub(super) activity: BTreeMap<i64, Counts>,
    pub(super) spans: CallSpans,
    /// The id and the stored MSP id of each serialized identity.
    identities: HashMap<Vec<u8>, [String; 2]>,
    bytes: usize,
}

impl Batch {
    /// An empty batch that continues `chain`.
    pub fn new(channel: &str, chain: &Chain) -> Self {
        Self {
            channel: channel.to_owned(),
            from: chain.height,
            height: chain.height,
            last_hash: chain.last_hash.as_ref().map(hex::encode),
            config_block: None,
            changes_config: false,
            is_backfill: false,
            rows: BTreeMap::new(),
            state: BTreeMap::new(),
            namespaces: BTreeSet::new(),
            purges: Vec::new(),
            approvals: BTreeMap::new(),
            activity: BTreeMap::new(),
            spans: CallSpans::default(),
            identities: HashMap::new(),
            bytes: 0,
        }
    }

    /// An empty batch for blocks of a gap, from the height of `chain` on. The caller must know that
    /// they lead to the block after the gap.
    pub fn backfill(channel: &str, chain: &Chain) -> Self {
        Self { is_backfill: true, ..Self::new(channel, chain) }
    }

    /// A batch that records a gap: no peer has the blocks from `chain` up to `first_block`. `config`
    /// is the config in force there with the number of its block, if it is known.
    pub fn gap(
        channel: &str,
        chain: &Chain,
        first_block: u64,
        config: Option<(u64, Bundle)>,
    ) -> Self {
        let mut batch = Self::new(channel, chain);
        batch.push(Table::Gaps, [chain.height.into(), first_block.saturating_sub(1).into()]);
        batch.height = first_block;
        batch.last_hash = None;
        batch.changes_config = true;
        if let Some((block, bundle)) = config {
            batch.push_config(block, &bundle, None, &[]);
        }
        batch
    }

    /// The height after it.
    pub fn height(&self) -> u64 {
        self.height
    }

    /// Whether it has no block.
    pub fn is_empty(&self) -> bool {
        self.height == self.from
    }

    /// Its size in memory, roughly.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// A row of this channel.
    pub(super) fn row(&mut self, cells: impl IntoIterator<Item = Cell>) -> Vec<Cell> {
        let row: Vec<Cell> = std::iter::once(self.channel.as_str().into()).chain(cells).collect();
        self.bytes += row.iter().map(Cell::size).sum::<usize>();
        row
    }

    pub(super) fn push(&mut self, table: Table, cells: impl IntoIterator<Item = Cell>) {
        let row = self.row(cells);
        self.rows.entry(table).or_default().push(row);
    }

    /// Adds a row that starts with the place of its transaction.
    pub(super) fn push_at(
        &mut self,
        table: Table,
        at: Position,
        cells: impl IntoIterator<Item = Cell>,
    ) {
        self.push(table, [at.block.into(), at.position.into()].into_iter().chain(cells));
    }

    pub(super) fn push_config(
        &mut self,
        block: u64,
        bundle: &Bundle,
        time: Option<Time>,
        signers: &[String],
    ) {
        let signers = serde_json::json!(signers).to_string();
        let config = bundle.config().encode_to_vec();
        let sequence = bundle.sequence();
        self.push(
            Table::Configs,
            [block.into(), sequence.into(), time.into(), signers.into(), config.into()],
        );
        self.config_block = Some(block);
        self.changes_config = true;
    }

    /// The id of a serialized identity, which gets a row.
    pub(super) fn identity(&mut self, serialized: &Bytes) -> String {
        let [id, _] = self.member(serialized);
        id
    }

    /// As [`Batch::identity`], with the stored MSP id.
    pub(super) fn member(&mut self, serialized: &Bytes) -> [String; 2] {
        if let Some(known) = self.identities.get(serialized.as_ref()) {
            return known.clone();
        }
        let id = identity::identity_id(serialized);
        let columns = identity::columns(&id, serialized, self.height);
        let known = [id, text_of(&columns[1])];
        self.push(Table::Identities, columns);
        // A copy, because the bytes keep their whole block in memory.
        self.identities.insert(serialized.to_vec(), known.clone());
        known
    }
}

/// The text of a cell; empty for `NULL`.
pub(super) fn text_of(cell: &Cell) -> String {
    match cell {
        Cell::Text(text) => text.clone(),
        _ => String::new(),
    }
}
