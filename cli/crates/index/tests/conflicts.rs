//! Who won a conflict and what its loser read, on seeded histories, against a simple model of the state.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use weft_crypto::Suite;
use weft_index::Position;
use weft_index::read::{KeyFilter, Paging, Space};
use weft_ledger::Version;
use weft_ledger::rwset::TxRwSet;
use weft_protos::kvrwset::range_query_info::ReadsInfo;
use weft_protos::kvrwset::{KvRead, QueryReads, RangeQueryInfo};
use weft_testkit::draft::Draft;
use weft_types::ValidationCode::{self, MvccReadConflict, PhantomReadConflict, Valid};

use crate::ledger::Ledger;

const KEYS: [&str; 4] = ["a", "b", "c", "d"];

/// The version and the value of each key.
type State = BTreeMap<&'static str, (Position, String)>;

/// A transaction that reads one key, or the range from it to `d`, and writes one key.
#[derive(Clone, Debug)]
struct Call {
    read: &'static str,
    is_range: bool,
    /// The state of its simulation.
    saw: State,
    /// The empty value deletes.
    write: (&'static str, String),
}

/// A valid transaction, and the state before it.
struct Step {
    at: Position,
    key: &'static str,
    before: State,
}

impl Call {
    fn view(&self, state: &State) -> Vec<(&'static str, Position)> {
        let is_read = |key: &str| {
            if self.is_range { (self.read.."d").contains(&key) } else { key == self.read }
        };
        state.iter().filter(|(key, _)| is_read(key)).map(|(key, (at, _))| (*key, *at)).collect()
    }

    /// Whether it is valid after `steps`, which have led to `state`. Within its own block, any write of its
    /// key counts.
    fn holds(&self, block: u64, steps: &[Step], state: &State) -> bool {
        let is_touched = steps.iter().any(|step| step.at.block == block && step.key == self.read);
        self.view(state) == self.view(&self.saw) && (self.is_range || !is_touched)
    }

    fn draft(&self, mut draft: Draft) -> Draft {
        let view = self.view(&self.saw);
        if self.is_range {
            let read = |(key, at): (&str, Position)| KvRead {
                key: key.to_owned(),
                version: Some(Version::new(at.block, at.position).to_proto()),
            };
            draft.set.namespace("asset").1.range_queries_info.push(RangeQueryInfo {
                start_key: self.read.to_owned(),
                end_key: "d".to_owned(),
                itr_exhausted: true,
                reads_info: Some(ReadsInfo::RawReads(QueryReads {
                    kv_reads: view.into_iter().map(read).collect(),
                })),
            });
        } else {
            draft.set.read("asset", self.read, view.first().map(|(_, at)| (at.block, at.position)));
        }
        draft.set.write("asset", self.write.0, &self.write.1);
        draft
    }
}

async fn check(seed: u64) -> [usize; 2] {
    let mut random = StdRng::seed_from_u64(seed);
    let mut ledger = Ledger::new().await;
    let mut states = vec![State::new()];
    let mut steps: Vec<Step> = Vec::new();
    let mut losers = Vec::new();
    for block in 1..=40 {
        let mut state = states[block as usize - 1].clone();
        let mut all = Vec::new();
        for position in 0..random.random_range(1..4) {
            let age = [0, 0, 0, 3, 25][random.random_range(0..5)];
            let value =
                if random.random_bool(0.4) { String::new() } else { format!("{block}.{position}") };
            let call = Call {
                read: KEYS[random.random_range(0..3)],
                is_range: random.random_bool(0.4),
                saw: states[(states.len() - 1).saturating_sub(age)].clone(),
                write: (KEYS[random.random_range(0..4)], value),
            };
            let draft = call.draft(ledger.draft());
            let at = Position { block, position };
            let mut code: ValidationCode = Valid;
            if call.holds(block, &steps, &state) {
                let (key, value) = call.write;
                steps.push(Step { at, key, before: state.clone() });
                if value.is_empty() {
                    state.remove(key)
                } else {
                    state.insert(key, (at, value))
                };
            } else {
                code = if call.is_range { PhantomReadConflict } else { MvccReadConflict };
                let last = (0..steps.len())
                    .rfind(|it| call.holds(block, &steps[..*it], &steps[*it].before));
                losers.push((
                    at,
                    call,
                    TxRwSet::parse(draft.set.encode()).unwrap(),
                    steps[last.unwrap()].at,
                ));
            }
            all.push((draft.envelope(), code));
        }
        ledger.append(all);
        states.push(state);
    }
    ledger.catch_up().await;
    let ranges = losers.iter().filter(|(_, call, ..)| call.is_range).count();
    let counts = [losers.len() - ranges, ranges];
    let compare = move |reader: &mut weft_index::Reader<'_>| {
        for (at, call, set, winner) in losers {
            let detail = reader.transaction_detail(&at.to_string(), None)?.unwrap();
            let found = match call.is_range {
                true => reader.winner_of_ranges(Suite::P256Sha256, &set, at)?,
                false => detail.conflict,
            };
            assert_eq!(found.map(|it| it.at), Some(winner), "seed {seed}, {at}: {call:?}");
            let has_read = !call.is_range && call.read == call.write.0;
            let read = call.saw.get(call.read).filter(|_| has_read).map(|(_, value)| value.clone());
            let write = &detail.writes[0];
            let before = write.before.clone().and_then(|it| it.text);
            assert_eq!((before, write.is_before_unknown), (read, !has_read), "seed {seed}, {at}");
        }
        let space = Space { chaincode: "asset".to_owned(), collection: None };
        for (block, state) in (0..).zip(states) {
            let filter = KeyFilter { block: Some(block), ..KeyFilter::default() };
            // In pages of one key, so that deleted keys lie between pages.
            let (mut found, mut paging) = (Vec::new(), Paging::first(1));
            loop {
                let page = reader.keys(&space, &filter, &paging)?;
                found.extend(page.items.into_iter().map(|it| (it.at, it.value.text.unwrap())));
                paging.cursor = page.next;
                if paging.cursor.is_none() {
                    break;
                }
            }
            assert_eq!(
                found,
                Vec::from_iter(state.into_values()),
                "seed {seed}, after block {block}"
            );
        }
        Ok(())
    };
    ledger.read(compare).await;
    counts
}

#[tokio::test]
async fn winners_read_values_and_past_states_are_those_of_the_model() {
    for seed in 0..12 {
        assert!(
            check(seed).await.iter().all(|count| *count > 0),
            "seed {seed} lacks a kind of conflict"
        );
    }
}

#[tokio::test]
async fn a_made_up_version_has_no_winner() {
    let mut ledger = Ledger::new().await;
    ledger.append([(ledger.write("a", "1"), Valid)]);
    let mut draft = ledger.draft();
    draft.set.read("asset", "a", Some((0, 1 << 40)));
    ledger.append([(draft.envelope(), MvccReadConflict)]);
    ledger.catch_up().await;
    let detail = ledger.read(|reader| reader.transaction_detail("2.0", None)).await.unwrap();
    assert!(detail.conflict.is_none());
}
