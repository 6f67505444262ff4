//! The envelopes in flight: each from when a client sends it until a block has it.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::mpsc;
use weft_client::ClientError;
use weft_model::text::report;
use weft_protos::common::{Block, Envelope};
use weft_protos::ext::decode;
use weft_types::block;

/// Room for one envelope of a client. It is passed back with the time from which it was free.
pub type Slots = mpsc::UnboundedSender<Instant>;

/// Names an envelope of a run. It stands last in the envelope's content, and so last in its payload:
/// the blocks' reader finds it there without decoding the headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    /// Distinguishes this run's envelopes from all others.
    pub run: u64,
    /// The position among the run's envelopes.
    pub number: u64,
}

impl Mark {
    /// Length, in bytes.
    pub const LEN: usize = 16;

    /// The mark as it stands in the content.
    pub fn to_bytes(self) -> [u8; Mark::LEN] {
        ((u128::from(self.run) << 64) | u128::from(self.number)).to_be_bytes()
    }

    fn of(envelope: &Envelope) -> Option<Mark> {
        let both = u128::from_be_bytes(*envelope.payload.last_chunk()?);
        let [run, number] = [both >> 64, both & u128::from(u64::MAX)].map(u64::try_from);
        Some(Mark { run: run.ok()?, number: number.ok()? })
    }
}

/// All envelopes of a run, shared by its clients and the reader of its blocks.
pub struct Flights {
    run: u64,
    state: Mutex<State>,
}

struct State {
    /// Envelopes sent so far.
    sent: u64,
    /// Envelopes to send in all.
    limit: u64,
    open: HashMap<u64, Flight>,
    counts: Counts,
}

struct Flight {
    since: Instant,
    slots: Slots,
}

/// What happened on the way to the orderers.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    /// Envelopes that an orderer refused for the moment.
    pub refused: u64,
    /// Envelopes sent again: refused ones, and those behind them on the same stream.
    pub retried: u64,
    /// The first reason for that.
    pub first_failure: Option<String>,
    /// Time in which the clients' slots were empty although there was an envelope to send.
    pub empty: Duration,
}

impl Flights {
    /// No envelope yet, of `limit` that will be sent.
    pub fn new(run: u64, limit: u64) -> Flights {
        let state = State { sent: 0, limit, open: HashMap::new(), counts: Counts::default() };
        Flights { run, state: Mutex::new(state) }
    }

    /// Takes off with the next envelope, in a slot that was free since `freed`; `None` when no more
    /// are to be sent.
    pub fn open(&self, slots: &Slots, freed: Instant) -> Option<u64> {
        let mut state = self.state();
        if state.sent >= state.limit {
            return None;
        }
        let (number, since) = (state.sent, Instant::now());
        state.sent += 1;
        state.counts.empty += since.saturating_duration_since(freed);
        state.open.insert(number, Flight { since, slots: slots.clone() });
        Some(number)
    }

    /// Ends the flights of the envelopes in a block, and returns their latencies. An envelope that was
    /// ordered twice, as after a stream that broke, counts once.
    pub fn land(&self, block: &Block) -> Vec<Duration> {
        let now = Instant::now();
        let envelopes = block::transactions(block).iter();
        let marks = envelopes.filter_map(|raw| Mark::of(&decode("envelope", raw.clone()).ok()?));
        let marks: Vec<_> = marks.filter(|mark| mark.run == self.run).collect();
        let mut state = self.state();
        let landed = marks.iter().filter_map(|mark| state.open.remove(&mark.number));
        let latency = |flight: Flight| {
            // The client may have ended.
            let _ = flight.slots.send(now);
            now.saturating_duration_since(flight.since)
        };
        landed.map(latency).collect()
    }

    /// Sends no more envelopes.
    pub fn close(&self) {
        let mut state = self.state();
        state.limit = state.sent;
    }

    /// Whether an envelope is still in flight.
    pub fn has(&self, number: u64) -> bool {
        self.state().open.contains_key(&number)
    }

    /// Envelopes sent so far.
    pub fn sent(&self) -> u64 {
        self.state().sent
    }

    /// Envelopes in flight.
    pub fn in_flight(&self) -> u64 {
        self.state().open.len() as u64
    }

    /// Whether every envelope was sent and is in a block.
    pub fn are_over(&self) -> bool {
        let state = self.state();
        state.sent == state.limit && state.open.is_empty()
    }

    /// Notes that a stream ended with this error, and will be replaced.
    pub fn failed(&self, error: &ClientError) {
        let mut state = self.state();
        state.counts.refused += u64::from(matches!(error, ClientError::Broadcast { .. }));
        state.counts.first_failure.get_or_insert_with(|| report(error));
    }

    /// Notes that envelopes are sent again.
    pub fn retried(&self, count: usize) {
        self.state().counts.retried += count as u64;
    }

    /// What happened so far.
    pub fn counts(&self) -> Counts {
        self.state().counts.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;
    use weft_crypto::Suite;

    use super::*;

    fn block_of(marks: &[(u64, u64)]) -> Block {
        let envelope = |(run, number): &(u64, u64)| {
            let mark = Mark { run: *run, number: *number }.to_bytes();
            let payload = [b"headers".as_slice(), &mark].concat().into();
            Envelope { payload, signature: b"s".as_slice().into() }.encode_to_vec().into()
        };
        block::new(Suite::P256Sha256, 1, bytes::Bytes::new(), marks.iter().map(envelope).collect())
    }

    #[test]
    fn an_envelope_counts_once_and_frees_its_slot() {
        let flights = Flights::new(7, 3);
        let (slots, mut free) = mpsc::unbounded_channel();
        let numbers: Vec<_> = (0..4).map(|_| flights.open(&slots, Instant::now())).collect();
        assert_eq!(numbers, [Some(0), Some(1), Some(2), None]);
        assert_eq!(flights.land(&block_of(&[(7, 0), (8, 1), (7, 0), (7, 2), (7, 9)])).len(), 2);
        assert!(free.try_recv().is_ok() && free.try_recv().is_ok() && free.try_recv().is_err());
        assert!(flights.has(1) && !flights.has(0) && !flights.are_over());
        assert_eq!(flights.land(&block_of(&[(7, 1), (7, 2)])).len(), 1);
        assert!(flights.are_over());
    }
}
