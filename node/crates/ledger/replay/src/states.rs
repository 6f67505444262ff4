//! The state just before each transaction of a block. A ledger stores only that after a whole block.

use std::collections::{BTreeMap, HashMap};
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use weft_ledger::indexes::Indexes;
use weft_ledger::kv::{Batch, Column, Direction, Entry, KeyRange, KvError, KvRead, Operation};
use weft_ledger::mvcc;
use weft_ledger::rwset::TxRwSet;
use weft_ledger::state::{KvState, StateError, StateReader as _};
use weft_types::{BlockNumber, ValidationCode};

/// The state before a block, and the writes of its valid transactions so far.
pub struct BlockStates {
    number: BlockNumber,
    before: KvState,
    writes: Arc<Writes>,
}

/// For each stored key its values, `None` for a deletion, by the positions of their transactions.
type Writes = HashMap<Column, BTreeMap<Bytes, Vec<(usize, Option<Bytes>)>>>;

/// The store as the transaction at `position` would find it. Histories stay as at the block's start,
/// which is closer to what its endorsers saw. So do indexes, except that they lose outdated entries.
struct View {
    base: Arc<dyn KvRead>,
    writes: Arc<Writes>,
    position: usize,
}

impl BlockStates {
    /// Begins the block `number` on a snapshot of the state before it.
    #[must_use]
    pub fn new(number: BlockNumber, before: KvState) -> Self {
        Self { number, before, writes: Arc::default() }
    }

    /// Adds the writes of the valid transaction at `position`, after those of all earlier ones.
    ///
    /// # Errors
    /// Fails when the state cannot be read.
    pub fn add(
        &mut self,
        position: usize,
        rwset: &TxRwSet,
        indexes: &Indexes,
    ) -> Result<(), StateError> {
        let code = ValidationCode::Valid;
        let transaction = mvcc::Transaction { code, rwset: Some(rwset), in_history: false };
        let validated = mvcc::validate(self.number, &[transaction], &self.before(position))?;
        debug_assert_eq!(validated.codes, [code], "it was valid on this very state");
        let mut batch = Batch::new();
        validated.updates.write_to(&mut batch);
        indexes
            .remove_outdated(self.before(position).reader().as_ref(), &mut batch)
            .map_err(|source| StateError::Store { step: "update the indexes", source })?;
        let writes = Arc::make_mut(&mut self.writes);
        for operation in batch.into_operations() {
            let (column, key, value) = match operation {
                Operation::Put { column, key, value } => (column, key, Some(value)),
                Operation::Delete { column, key } => (column, key, None),
                // Updates are of single keys.
                Operation::DeleteRange { .. } => continue,
            };
            writes.entry(column).or_default().entry(key).or_default().push((position, value));
        }
        Ok(())
    }

    /// The state before the transaction at `position`.
    #[must_use]
    pub fn before(&self, position: usize) -> KvState {
        let base = Arc::clone(self.before.reader());
        let view = View { base, writes: Arc::clone(&self.writes), position };
        KvState::new(self.before.suite(), Arc::new(view))
    }
}

impl View {
    /// The last of a key's values that was written before the position.
    fn visible<'a>(&self, values: &'a [(usize, Option<Bytes>)]) -> Option<&'a Option<Bytes>> {
        let earlier = values.partition_point(|(position, _)| *position < self.position);
        values[..earlier].last().map(|(_, value)| value)
    }

    fn written_in(&self, column: Column, range: &KeyRange) -> Vec<(&Bytes, &Option<Bytes>)> {
        let Some(keys) = self.writes.get(&column).filter(|_| !range.is_empty()) else {
            return Vec::new();
        };
        let start = range.start.as_ref().map_or(Bound::Unbounded, Bound::Included);
        let end = range.end.as_ref().map_or(Bound::Unbounded, Bound::Excluded);
        let inside = keys.range::<Bytes, _>((start, end));
        inside.filter_map(|(key, values)| Some((key, self.visible(values)?))).collect()
    }
}

impl KvRead for View {
    fn get(&self, column: Column, key: &[u8]) -> Result<Option<Bytes>, KvError> {
        let values = self.writes.get(&column).and_then(|keys| keys.get(key));
        match values.and_then(|values| self.visible(values)) {
            Some(value) => Ok(value.clone()),
            None => self.base.get(column, key),
        }
    }

    fn scan(
        &self,
        column: Column,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Entry>, KvError> {
        let written = self.written_in(column, range);
        // Each deletion may hide one stored entry, so the first `limit` that remain are complete.
        let deletions = written.iter().filter(|(_, value)| value.is_none()).count();
        let stored = self.base.scan(column, range, direction, limit.saturating_add(deletions))?;
        let mut entries = BTreeMap::from_iter(stored);
        for (key, value) in written {
            match value {
                Some(value) => entries.insert(key.clone(), value.clone()),
                None => entries.remove(key),
            };
        }
        Ok(match direction {
            Direction::Forward => entries.into_iter().take(limit).collect(),
            Direction::Reverse => entries.into_iter().rev().take(limit).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use weft_crypto::Suite;
    use weft_ledger::indexes::Keyspace;
    use weft_ledger::kv::Durability;
    use weft_ledger::kv::memory::MemoryKv;
    use weft_ledger::rwset::RwSetBuilder;
    use weft_ledger::{Ledger, Simulator};
    use weft_query::IndexDefinition;
    use weft_types::ChannelId;

    use super::*;

    const SUITE: Suite = Suite::P256Sha256;

    /// An empty value deletes its key.
    fn writing(writes: &[(&str, &'static str)]) -> TxRwSet {
        let mut builder = RwSetBuilder::new(SUITE);
        writes.iter().for_each(|(key, value)| builder.write("cc", key, (*value).into()));
        TxRwSet::from_proto(builder.build().public).unwrap()
    }

    fn ledger_with(rwset: &TxRwSet) -> Ledger {
        let channel = ChannelId::new("shop").unwrap();
        let ledger = Ledger::open(Arc::new(MemoryKv::new()), channel).unwrap();
        let code = ValidationCode::Valid;
        let transaction = mvcc::Transaction { code, rwset: Some(rwset), in_history: false };
        let mut batch = Batch::new();
        mvcc::validate(1, &[transaction], &ledger.state()).unwrap().updates.write_to(&mut batch);
        ledger.kv().write(batch, Durability::Buffered).unwrap();
        ledger
    }

    #[test]
    fn an_index_has_no_key_that_the_block_has_deleted() {
        let ledger = ledger_with(&writing(&[("a", r#"{"n":1}"#), ("b", r#"{"n":2}"#)]));
        let file = br#"{"index":{"fields":["n"]},"ddoc":"d","name":"n","type":"json"}"#;
        let index = IndexDefinition::parse(file).unwrap();
        ledger.indexes().define("cc", "p", &[(None, index)]).unwrap();
        while ledger.indexes().build_step().unwrap() {}
        let mut states = BlockStates::new(2, ledger.state());
        states.add(0, &writing(&[("a", "")]), ledger.indexes()).unwrap();
        let mut simulator = Simulator::new(states.before(1), *ledger.query_limits());
        let query = r#"{"selector":{"n":{"$gt":0}},"sort":["n"]}"#;
        let mut search = simulator.open_search(Keyspace::new("cc", None), query, None).unwrap();
        assert_eq!(simulator.next_found(&mut search, &|| false).unwrap().unwrap().key, "b");
    }

    #[test]
    fn a_transaction_sees_the_earlier_ones_of_its_block_and_no_later_one() {
        let ledger = ledger_with(&writing(&[("a", "0"), ("b", "0"), ("c", "0"), ("e", "0")]));
        let mut states = BlockStates::new(2, ledger.state());
        states.add(0, &writing(&[("a", ""), ("b", ""), ("z", "1")]), ledger.indexes()).unwrap();
        states.add(2, &writing(&[("a", "2"), ("d", "2")]), ledger.indexes()).unwrap();
        states.add(3, &writing(&[("a", "3")]), ledger.indexes()).unwrap();
        for (position, first_two, a) in [
            (0, "a0 b0", Some("0")),
            (1, "c0 e0", None),
            (2, "c0 e0", None),
            (3, "a2 c0", Some("2")),
            (4, "a3 c0", Some("3")),
        ] {
            let state = states.before(position);
            let rows = state.range("cc", "", "", 2).unwrap().into_iter();
            let rows = rows.map(|(key, found)| key + std::str::from_utf8(&found.value).unwrap());
            assert_eq!(Vec::from_iter(rows).join(" "), first_two, "before {position}");
            let found = state.get("cc", "a").unwrap().map(|found| found.value);
            assert_eq!(found, a.map(Bytes::from), "before {position}");
        }
        assert_eq!(states.before(4).range("cc", "z", "a", 2).unwrap(), []);
    }
}
