//! Weft's own functions of `qscc`, which show people a chaincode's state and indexes.
//! [`weft_protos::inspection`] has their messages.
//!
//! No contract checks these reads. So a collection's values, and numbers that depend on them, go
//! only to identities that its policy admits, whatever its `memberOnlyRead` says.

use std::time::{Duration, Instant};

use bytes::Bytes;
use prost::Message;
use weft_base::report;
use weft_config::Bundle;
use weft_ledger::indexes::{IndexStatus, Keyspace};
use weft_ledger::state::{KvState, StateReader};
use weft_ledger::{Ledger, SearchError, StateSearch, Version};
use weft_msp::Authenticated;
use weft_protos::cause::Cause;
use weft_protos::inspection::{
    self, Explanation, Index, IndexList, IndexQuery, IndexSize, StatePage, StateQuery, StateRow,
};
use weft_protos::names::{EXPLAIN_QUERY, LIST_INDEXES, QUERY_STATE};
use weft_query::{IndexDefinition, Page, QueryError, Row};
use weft_validation::{collection, lifecycle};

use super::reply::{self, Failure};

/// The settings that can end a query early.
const TIME_SETTING: &str = "ledger.queryTimeout";
const ROWS_SETTING: &str = "ledger.totalQueryLimit";
/// Most bytes that the encoding adds to a row.
const ROW_OVERHEAD_BYTES: usize = 16;
/// Longest name that an error repeats, in characters.
const SHOWN_CHARS: usize = 100;

/// Whether `function` is one of this module.
pub(super) fn has_function(function: &str) -> bool {
    [QUERY_STATE, EXPLAIN_QUERY, LIST_INDEXES].contains(&function)
}

/// One call, whose ACL was checked. Its methods block.
pub(super) struct Inspection<'a> {
    pub(super) ledger: &'a Ledger,
    pub(super) bundle: &'a Bundle,
    pub(super) caller: &'a Authenticated,
    pub(super) peer: &'a Authenticated,
    /// Largest answer, bytes.
    pub(super) answer_bytes: usize,
    /// Gives the ledger the indexes of a chaincode's current package.
    pub(super) prepare_indexes: &'a dyn Fn(&str),
}

impl Inspection<'_> {
    pub(super) fn answer(&self, function: &str, argument: Bytes) -> Result<Bytes, Failure> {
        let answer = match function {
            QUERY_STATE => self.page(&decoded(argument)?)?.encode_to_vec(),
            EXPLAIN_QUERY => self.explain(&decoded(argument)?)?.encode_to_vec(),
            _ => self.indexes(&decoded(argument)?)?.encode_to_vec(),
        };
        if answer.len() > self.answer_bytes {
            return Err(format!(
                "the answer of {} bytes is larger than {} bytes; ask for less",
                answer.len(),
                self.answer_bytes
            )
            .into());
        }
        Ok(answer.into())
    }

    fn page(&self, query: &StateQuery) -> Result<StatePage, Failure> {
        let mut results = self.open(query)?;
        let limits = self.ledger.query_limits();
        // The row that uses up the room needs some of its own.
        let bytes = limits.page_bytes.min(self.answer_bytes / 2).max(1);
        let mut room = Room { rows: limits.entries, bytes };
        let mut rows = Vec::new();
        while rows.len() < asked_rows(query) {
            let Some(Row { key, value, .. }) = results.next().map_err(|stop| self.reason(stop))?
            else {
                return Ok(StatePage { rows, bookmark: String::new() });
            };
            room.take(key.len() + value.len()).map_err(|limit| {
                format!("only {} rows fit {limit}; ask for smaller pages", rows.len())
            })?;
            rows.push(StateRow { key, value });
        }
        Ok(StatePage { rows, bookmark: results.search.search().bookmark() })
    }

    fn explain(&self, query: &StateQuery) -> Result<Explanation, Failure> {
        let mut results = self.open(query)?;
        let most_rows = asked_rows(query).min(self.ledger.query_limits().entries);
        let mut matched = 0;
        let stopped_by = loop {
            if matched == most_rows {
                let is_peers_limit = matched == self.ledger.query_limits().entries;
                break if is_peers_limit { ROWS_SETTING } else { "" };
            }
            match results.next() {
                Ok(Some(_)) => matched += 1,
                Ok(None) => break "",
                // The query that needs an explanation most still gets one.
                Err(Stop::Late) => break TIME_SETTING,
                Err(Stop::Failed(reason)) => return Err(reason),
            }
        };
        let search = results.search.costliest();
        let wastes_rows = search.scans() || search.examined() > matched;
        let advice = search.advice().filter(|_| wastes_rows);
        let advice =
            advice.and_then(|file| IndexDefinition::parse(file.as_bytes()).ok().zip(Some(file)));
        let advice = advice.filter(|(advised, _)| {
            search.index().is_none_or(|chosen| !chosen.fields().eq(advised.fields()))
        });
        let keyspace = results.search.keyspace();
        Ok(Explanation {
            index: search.index().map(described),
            scans: search.scans(),
            examined: search.examined() as u64,
            matched: matched as u64,
            stopped_by: stopped_by.to_owned(),
            advice_is_building: advice
                .as_ref()
                .is_some_and(|(advised, _)| self.is_building(keyspace, advised)),
            advice: advice.map(|(_, file)| file).unwrap_or_default(),
        })
    }

    fn indexes(&self, query: &IndexQuery) -> Result<IndexList, String> {
        let state = self.ledger.state();
        let is_of_all = query.chaincode.is_empty();
        if !is_of_all {
            self.check_defined(&state, &query.chaincode)?;
            (self.prepare_indexes)(&query.chaincode);
        }
        // In this order, so that the list is never older than the package.
        let package_id = self.ledger.indexes().package_of(&query.chaincode).unwrap_or_default();
        let mut statuses = self.ledger.indexes().list();
        statuses.retain(|status| is_of_all || status.keyspace.namespace == query.chaincode);
        let shown = |status: IndexStatus| {
            let may_read = self.check_readable(&state, &status.keyspace).is_ok();
            let size = IndexSize { entries: status.entries, bytes: status.bytes };
            inspection::IndexStatus {
                chaincode: status.keyspace.namespace,
                collection: status.keyspace.collection.unwrap_or_default(),
                index: Some(described(&status.definition)),
                size: may_read.then_some(size),
                is_complete: status.keys_read.is_none(),
                keys_read: status.keys_read.unwrap_or_default(),
                is_leftover: status.is_leftover,
                partial_filter: partial_filter(&status.definition).unwrap_or_default(),
            }
        };
        Ok(IndexList { indexes: statuses.into_iter().map(shown).collect(), package_id })
    }

    fn open(&self, query: &StateQuery) -> Result<Results, Failure> {
        let state = self.ledger.state();
        let keyspace = Keyspace::new(&query.chaincode, Some(&query.collection));
        self.check_defined(&state, &query.chaincode)?;
        self.check_readable(&state, &keyspace)?;
        let limits = self.ledger.query_limits();
        let started = Instant::now();
        // The caller ends the page. Without a size, each page would read all matches while their
        // index is being built.
        let page = Page { size: usize::MAX, bookmark: query.bookmark.clone() };
        let search = StateSearch::open(state.clone(), keyspace, &query.query, &page, limits);
        let search = search.map_err(reply::of_search)?;
        Ok(Results { search, state, started, time: limits.rich_time })
    }

    /// This also keeps callers out of `_lifecycle`, which has no definition.
    fn check_defined(&self, state: &KvState, chaincode: &str) -> Result<(), String> {
        let found = lifecycle::definition(state, chaincode).map_err(|error| report(&error))?;
        let channel = self.bundle.channel_id();
        let missing =
            || format!("there is no chaincode {} on channel {channel}", quoted(chaincode));
        found.map(drop).ok_or_else(missing)
    }

    fn check_readable(&self, state: &KvState, keyspace: &Keyspace) -> Result<(), String> {
        let Some(name) = &keyspace.collection else { return Ok(()) };
        let chaincode = &keyspace.namespace;
        let found = collection::find(state, self.bundle, chaincode, name);
        let found = found.map_err(|error| report(&error))?;
        let name = quoted(name);
        let found =
            found.ok_or_else(|| format!("chaincode {chaincode} has no collection {name}"))?;
        if !found.admits(self.bundle.msps(), self.caller) {
            return Err(format!("the policy of collection {name} does not admit the caller"));
        }
        if !found.admits(self.bundle.msps(), self.peer) {
            return Err(format!("this peer does not hold collection {name}; ask a member's peer"));
        }
        Ok(())
    }

    fn is_building(&self, keyspace: &Keyspace, advised: &IndexDefinition) -> bool {
        self.ledger.indexes().list().iter().any(|status| {
            status.keyspace == *keyspace
                && status.keys_read.is_some()
                && status.definition.fields().eq(advised.fields())
        })
    }

    fn reason(&self, stop: Stop) -> Failure {
        match stop {
            Stop::Late => format!(
                "{}: {TIME_SETTING} is {:?}; `weft state explain` names an index that helps",
                QueryError::Late,
                self.ledger.query_limits().rich_time
            )
            .into(),
            Stop::Failed(reason) => reason,
        }
    }
}

fn asked_rows(query: &StateQuery) -> usize {
    usize::try_from(query.limit).ok().filter(|&rows| rows > 0).unwrap_or(usize::MAX)
}

/// What a page may still take.
struct Room {
    rows: usize,
    bytes: usize,
}

impl Room {
    /// Takes a row, or names the limit that is used up.
    fn take(&mut self, bytes: usize) -> Result<(), &'static str> {
        self.rows = self.rows.checked_sub(1).ok_or(ROWS_SETTING)?;
        if self.bytes == 0 {
            return Err("ledger.queryPageBytes and a message");
        }
        self.bytes = self.bytes.saturating_sub(bytes + ROW_OVERHEAD_BYTES);
        Ok(())
    }
}

/// A query in progress, on one snapshot.
struct Results {
    search: StateSearch,
    state: KvState,
    started: Instant,
    time: Duration,
}

/// Why a query ends before its last result.
enum Stop {
    Late,
    Failed(Failure),
}

impl Results {
    /// The next result. As for a contract, a private value must be the one whose hash is on the ledger.
    fn next(&mut self) -> Result<Option<Row<Version>>, Stop> {
        loop {
            let found = self.search.next(&|| self.started.elapsed() > self.time);
            let found = found.map_err(|error| match error {
                SearchError::Query(QueryError::Late) => Stop::Late,
                other => Stop::Failed(reply::of_search(other)),
            })?;
            let Keyspace { namespace, collection } = self.search.keyspace();
            let (Some(row), Some(collection)) = (&found, collection) else { return Ok(found) };
            let key_hash = self.state.suite().hash(row.key.as_bytes());
            let hash = self.state.get_hash(namespace, collection, &key_hash);
            match hash.map_err(|error| Stop::Failed(report(&error).into()))? {
                None => {}
                Some(hash) if hash.version == row.version => return Ok(found),
                Some(_) => {
                    let key = quoted(&row.key);
                    let reason = format!("this peer lacks the current private value of {key}");
                    return Err(Stop::Failed(Failure::new(Cause::Lacking, reason)));
                }
            }
        }
    }
}

fn decoded<M: Message + Default>(argument: Bytes) -> Result<M, String> {
    M::decode(argument).map_err(|error| format!("the argument is malformed: {error}"))
}

fn described(definition: &IndexDefinition) -> Index {
    Index {
        design_document: definition.design().to_owned(),
        name: definition.name().to_owned(),
        fields: definition.fields().map(str::to_owned).collect(),
        is_partial: definition.is_partial(),
    }
}

/// The selector of a partial index, as JSON.
fn partial_filter(definition: &IndexDefinition) -> Option<String> {
    let file: serde_json::Value = serde_json::from_str(definition.text()).ok()?;
    let filter = file.pointer("/index/partial_filter_selector")?;
    definition.is_partial().then(|| filter.to_string())
}

/// A user's text for an error: shortened, with control characters escaped.
fn quoted(text: &str) -> String {
    format!("{:?}", text.chars().take(SHOWN_CHARS).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_beyond_a_limit_is_refused() {
        let row = 4 + ROW_OVERHEAD_BYTES;
        for (rows, bytes, limit) in [(2, 9 * row, "totalQueryLimit"), (9, row + 1, "PageBytes")] {
            let mut room = Room { rows, bytes };
            assert_eq!([room.take(4), room.take(4)], [Ok(()), Ok(())]);
            assert!(room.take(4).unwrap_err().contains(limit));
        }
    }
}
