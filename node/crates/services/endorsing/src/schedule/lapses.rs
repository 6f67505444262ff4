//! Clients whose leases lapse while others wait lose the right to claim.

use std::collections::BTreeMap;

use super::entry::{ClientId, LEASE_MS, Millis};

/// Lapses that suspend a client.
const SUSPENDING: u32 = 3;
/// How long a client's last lapse is remembered, and so the length of a suspension.
const MEMORY_MS: Millis = 30_000;
const MAX_CLIENTS: usize = 4096;

#[derive(Debug, Default)]
pub(super) struct Lapses(BTreeMap<ClientId, Record>);

#[derive(Debug)]
struct Record {
    count: u32,
    last: Millis,
}

impl Lapses {
    /// Leases that ran together count once: many programs share an identity, and one may crash.
    pub fn add(&mut self, client: ClientId, now: Millis) {
        self.0.retain(|_, record| now < record.last + MEMORY_MS);
        if self.0.len() >= MAX_CLIENTS {
            self.0.pop_first();
        }
        let record = self.0.entry(client).or_insert(Record { count: 1, last: now });
        if now >= record.last + LEASE_MS {
            *record = Record { count: record.count + 1, last: now };
        }
    }

    pub fn is_suspended(&self, client: ClientId, now: Millis) -> bool {
        let record = self.0.get(&client);
        record.is_some_and(|record| record.count >= SUSPENDING && now < record.last + MEMORY_MS)
    }
}
