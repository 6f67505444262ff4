//! Simulated brokers with one [partition](weft_engine::partition), for simulations of nodes of any kind.
//!
//! Appends of one client keep their order, as on a connection. They may be lost, and repeated at any
//! later time, as after a lost acknowledgement.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::net::Network;
use weft_engine::partition::{Fault, Offset, Reply, Request};
use weft_engine::rng::Rng;

/// The brokers' end of links, for [`Cuts`](super::net::Cuts).
pub const BROKERS: u64 = u64::MAX;

/// Time without contact after which a session fails, milliseconds.
const PATIENCE: u64 = 150;
/// The most records that a client gets at once.
const FETCH: usize = 64;

/// The brokers. Tests may change their public fields at any time.
#[derive(Debug, Default)]
pub struct Brokers {
    /// The topic's records, including those below `first`; `None` if there is no topic.
    pub topic: Option<Vec<Bytes>>,
    /// The oldest record that is retained.
    pub first: Offset,
    /// What is wrong with them. They neither serve nor take records meanwhile.
    pub fault: Option<Fault>,
    /// Appends on their way: arrival, client, record.
    appends: Vec<(u64, u64, Bytes)>,
    sessions: BTreeMap<u64, Session>,
}

#[derive(Debug)]
struct Session {
    ticket: u64,
    next: Offset,
    create: bool,
    opened: bool,
    /// The last contact, and the arrival of the last append.
    heard: u64,
    sent: u64,
}

impl Brokers {
    /// Takes a client's request. Returns the ticket of a new session, which has to be
    /// [served](Self::serve) from now on.
    pub fn request(
        &mut self,
        client: u64,
        request: Request,
        now: u64,
        (network, rng): (Network, &mut Rng),
    ) -> Option<u64> {
        match request {
            Request::Open { ticket, from: next, create } => {
                let session =
                    Session { ticket, next, create, opened: false, heard: now, sent: now };
                self.sessions.insert(client, session);
                return Some(ticket);
            }
            Request::Append(record) => {
                let session = self.sessions.get_mut(&client).filter(|_| !network.loses(rng))?;
                session.sent = session.sent.max(now + network.delay(rng));
                for (copy, delay) in (0..).zip(network.copies(rng)) {
                    self.appends.push((session.sent + copy * delay * 10, client, record.clone()));
                }
            }
            Request::Close => drop(self.sessions.remove(&client)),
        }
        None
    }

    /// What has happened in a session by now; `None` if it has ended. `linked` says which clients
    /// reach the brokers.
    pub fn serve(
        &mut self,
        client: u64,
        ticket: u64,
        now: u64,
        linked: impl Fn(u64) -> bool,
    ) -> Option<Vec<Reply>> {
        self.take_appends(now, &linked);
        let session = self.sessions.get_mut(&client).filter(|session| session.ticket == ticket)?;
        let replies = if linked(client) {
            session.heard = now;
            if session.create && !session.opened && self.fault.is_none() {
                self.topic.get_or_insert_default();
            }
            let topic = self.fault.clone().map_or(self.topic.as_deref().ok_or(Fault::Missing), Err);
            topic.and_then(|records| session.read(records, self.first))
        } else if now < session.heard + PATIENCE {
            Ok(Vec::new())
        } else {
            Err(Fault::Unavailable("no broker answers".into()))
        };
        Some(replies.unwrap_or_else(|fault| {
            self.sessions.remove(&client);
            vec![Reply::Failed(fault)]
        }))
    }

    fn take_appends(&mut self, now: u64, linked: impl Fn(u64) -> bool) {
        self.appends.sort_by_key(|(arrival, ..)| *arrival);
        let due = self.appends.partition_point(|(arrival, ..)| *arrival <= now);
        let arrived = self.appends.drain(..due).filter(|(_, client, _)| linked(*client));
        if let Some(records) = self.topic.as_mut().filter(|_| self.fault.is_none()) {
            records.extend(arrived.map(|(.., record)| record));
        }
    }

    /// Inflicts a fault that engines have to survive, or ends one. Retention may delete the records
    /// below `dispensable`. Does nothing, and draws no number, unless there is a topic.
    pub fn trouble(&mut self, dispensable: Offset, rng: &mut Rng) {
        let Some(records) = &mut self.topic else { return };
        let any = records.get(rng.range(0, records.len() as u64) as usize).cloned();
        let any = any.unwrap_or_default();
        self.fault = None;
        match rng.range(0, 12) {
            0 => self.fault = Some(Fault::Unavailable("the partition has no leader".into())),
            1 => self.fault = Some(Fault::Partitions(2)),
            // A new leader: what the old one had not replicated is gone.
            2 => self.appends.retain(|_| rng.range(0, 2) == 0),
            3 => records.push(any),
            4 => records.push(any.slice(..rng.range(0, any.len() as u64) as usize)),
            5 => records.push(rng.draw().to_be_bytes().to_vec().into()),
            6..9 => self.first = self.first.max(dispensable.saturating_sub(rng.range(0, 3))),
            _ => {}
        }
    }
}

impl Session {
    fn read(&mut self, records: &[Bytes], first: Offset) -> Result<Vec<Reply>, Fault> {
        let end = records.len() as Offset;
        if !std::mem::replace(&mut self.opened, true) {
            self.next = self.next.max(first);
            return Ok(vec![Reply::Opened { first, end }]);
        }
        if !(first..=end).contains(&self.next) {
            return Err(Fault::Unavailable("the offset is out of range".into()));
        }
        let values = records[self.next as usize..].iter().take(FETCH).cloned();
        let read = (self.next..).zip(values).map(|(offset, value)| Reply::Record { offset, value });
        let read: Vec<Reply> = read.collect();
        self.next += read.len() as u64;
        Ok(read)
    }
}
