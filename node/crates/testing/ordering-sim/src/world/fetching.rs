//! Blocks from other orderers.

use weft_config::Bundle;
use weft_protos::common::Block;

use super::{What, World};
use crate::fixture;
use crate::host::Fetch;
use crate::record::Violation;
use weft_ordering::chain::{Input, Ticket};
use weft_ordering::pull::{Ahead, ChainEnd, Next, Pull, Source};

/// Blocks per step.
const AT_ONCE: usize = 4;

impl World {
    /// The height of another orderer, if it can be reached.
    pub(super) fn height_at(&self, host: u64, source: &Source) -> Option<u64> {
        let other = self.at(&source.address)?;
        let up = self.cuts.are_linked(host, other) && !self.hosts[other as usize].paused;
        let running = self.hosts[other as usize].running.as_ref().filter(|_| up)?;
        Some(running.store.height())
    }

    fn block_at(&self, source: &Source, number: u64) -> Option<Block> {
        let other = self.at(&source.address)?;
        let running = self.hosts[other as usize].running.as_ref()?;
        running.store.block(number).ok().flatten()
    }

    pub(super) fn fetch(&mut self, host: u64, ticket: Ticket) {
        let Some(running) = &mut self.host(host).running else { return };
        let Some(mut fetch) = running.fetch.take_if(|fetch| fetch.ticket == ticket) else { return };
        let delay = self.fetch_step(host, &mut fetch);
        let life = self.host(host).life;
        let Some(running) = &mut self.host(host).running else { return };
        match delay {
            Some(delay) => {
                running.fetch = Some(fetch);
                self.calendar.after(delay, What::Fetch { host, life, ticket });
            }
            None => running.inbox.push_back(Input::PullEnded(ticket)),
        }
        self.work(host);
    }

    /// One step of fetching blocks; returns the time until the next one.
    fn fetch_step(&mut self, host: u64, fetch: &mut Fetch) -> Option<u64> {
        let now = self.now();
        let settings = fixture::settings(&self.host(host).node).cluster.replication;
        let limit = match fetch.pull.until() {
            Some(_) => settings.pull_timeout,
            None => settings.refresh_interval,
        };
        let Some((source, silent)) = fetch.asked.clone() else {
            return match fetch.pull.next_step() {
                Next::Done => None,
                Next::Forked(fork) => {
                    self.fail(Violation::Stopped { host, error: fork.to_string() });
                    None
                }
                Next::Rest { .. } => Some(settings.retry_interval.as_millis() as u64),
                Next::Ask(source) => {
                    fetch.asked = Some((source, now + limit.as_millis() as u64));
                    Some(self.rng.range(1, self.fetch_ms + 1))
                }
            };
        };
        let more = self.height_at(host, &source).is_some_and(|height| height > fetch.pull.height());
        if !fetch.pull.wants_more() || (!more && silent <= now) {
            fetch.asked = None;
            return Some(1);
        }
        if !more {
            return Some(40);
        }
        fetch.asked = Some((source.clone(), now + limit.as_millis() as u64));
        for _ in 0..AT_ONCE {
            let wanted = fetch.pull.wants_more();
            let Some(block) = self.block_at(&source, fetch.pull.height()).filter(|_| wanted) else {
                break;
            };
            match fetch.pull.take(block) {
                Ok(pulled) => {
                    if let Some(running) = &mut self.host(host).running {
                        running.inbox.push_back(Input::Pulled(fetch.ticket, pulled));
                    }
                }
                Err(error) => {
                    self.fail(Violation::Stopped { host, error: error.to_string() });
                    fetch.asked = None;
                    break;
                }
            }
        }
        Some(self.rng.range(1, self.fetch_ms + 1))
    }

    pub(super) fn look_ahead(&self, host: u64, from: ChainEnd, trusted: &Bundle) -> Option<Ahead> {
        let own = self.hosts[host as usize].node.endpoint.to_string();
        let mut sources = weft_ordering::pull::sources(&own, trusted);
        sources.retain(|source| self.height_at(host, source).is_some());
        let height = sources.iter().filter_map(|source| self.height_at(host, source)).max()?;
        let mut bundle = from.bundle.clone().unwrap_or_else(|| trusted.clone());
        let mut pull = Pull::new(fixture::channel(), own, from, Some(height), trusted.clone());
        let mut last = None;
        while pull.wants_more() {
            // As a real orderer does, it asks the next source for a block that does not verify.
            let number = pull.height();
            let mut copies = sources.iter().filter_map(|source| self.block_at(source, number));
            let Some(pulled) = copies.find_map(|block| pull.take(block).ok()) else { break };
            bundle = pulled.next.unwrap_or(bundle);
            last = Some(pulled.block);
        }
        last.map(|newest| Ahead { newest, bundle })
    }
}
