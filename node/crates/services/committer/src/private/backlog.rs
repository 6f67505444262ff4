//! How much of one organization's pushed values may wait in a channel's transient store. Its peers can
//! push values of transactions that nobody submits, and the disk is that of all channels.
//!
//! Commits and expiry report nothing here. The sum only grows, and is counted again at the limit.

use std::time::{Duration, Instant};

use weft_ledger::Ledger;
use weft_ledger::kv::column::TRANSIENT;
use weft_ledger::kv::{Direction, Entries, KvError};
use weft_types::MspId;

use super::expiry::{CHUNK, pending_ranges};
use super::transient::sender_of;

/// The most bytes of one organization.
const MAX_BYTES: usize = 512 << 20;
/// What a record counts beside its values. It bounds their number.
const RECORD_BYTES: usize = 1024;
/// A count reads all records, so one that has made little room is not repeated sooner.
const RECOUNT_PAUSE: Duration = Duration::from_secs(60);

/// The waiting values of one organization on one channel.
#[derive(Debug)]
pub struct Backlog {
    limit: usize,
    /// The last count with all that was admitted since; `None` before the first.
    bytes: Option<usize>,
    no_count_before: Option<Instant>,
}

impl Default for Backlog {
    fn default() -> Self {
        Self { limit: MAX_BYTES, bytes: None, no_count_before: None }
    }
}

impl Backlog {
    /// Whether the sender has room for values of this size, which then count.
    ///
    /// # Errors
    /// Fails when the store cannot be read.
    pub fn admits(
        &mut self,
        ledger: &Ledger,
        sender: &MspId,
        size: usize,
        now: Instant,
    ) -> Result<bool, KvError> {
        let is_paused = self.no_count_before.is_some_and(|until| now < until);
        let bytes = match self.bytes {
            Some(bytes) if bytes < self.limit || is_paused => bytes,
            _ => {
                let counted = count(ledger, sender)?;
                self.no_count_before = (counted > self.limit / 2).then(|| now + RECOUNT_PAUSE);
                counted
            }
        };
        let has_room = bytes < self.limit;
        self.bytes = Some(if has_room { bytes + size + RECORD_BYTES } else { bytes });
        Ok(has_room)
    }
}

fn count(ledger: &Ledger, sender: &MspId) -> Result<usize, KvError> {
    let store = ledger.kv().as_ref();
    let read = |range| Entries::new(store, TRANSIENT, range, Direction::Forward, CHUNK);
    let mut bytes = 0;
    for record in pending_ranges().into_iter().flat_map(read) {
        let (key, value) = record?;
        if sender_of(&key) == sender.as_str() {
            bytes += value.len() + RECORD_BYTES;
        }
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use weft_ledger::kv::memory::MemoryKv;
    use weft_ledger::kv::{Batch, Durability};
    use weft_types::ChannelId;

    use super::super::transient::{TxCollection, keep_pushed, records};
    use super::*;

    #[test]
    fn a_sender_at_its_limit_waits_for_commits_and_hinders_no_other() {
        let channel = ChannelId::new("supply").unwrap();
        let ledger = Ledger::open(Arc::new(MemoryKv::new()), channel).unwrap();
        let fresh = || Backlog { limit: 3 * RECORD_BYTES, ..Backlog::default() };
        let push = |backlog: &mut Backlog, sender: &str, tx_id: &str, now| {
            let sender = MspId::new(sender).unwrap();
            let is_admitted = backlog.admits(&ledger, &sender, 5, now).unwrap();
            if is_admitted {
                let of = TxCollection { tx_id, namespace: "cc", collection: "a" };
                keep_pushed(&ledger, of, &"value".into(), &sender).unwrap();
            }
            is_admitted
        };
        let start = Instant::now();
        let mut flood = fresh();
        let admitted = ["1", "2", "3", "4"].map(|tx_id| push(&mut flood, "Flood", tx_id, start));
        assert_eq!(admitted, [true, true, true, false]);
        assert!(!push(&mut fresh(), "Flood", "4", start), "a restart makes no room");
        assert!(push(&mut fresh(), "Other", "4", start));

        let mut committed = Batch::new();
        committed.delete(TRANSIENT, records(&ledger, "1").next().unwrap().unwrap().key);
        ledger.kv().write(committed, Durability::Buffered).unwrap();
        assert!(!push(&mut flood, "Flood", "5", start), "a refusal costs no count");
        assert!(push(&mut flood, "Flood", "5", start + RECOUNT_PAUSE));
    }
}
