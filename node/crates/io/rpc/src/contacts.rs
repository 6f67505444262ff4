//! What the orderers last said of their channels, and since when the others have been silent.
//!
//! A [`Prober`](crate::probe::Prober) asks each orderer every few seconds, with one call for all
//! channels. [`Contacts::refresh`] has it ask at once, so that a report has live evidence.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tonic::Code;
use weft_base::Backoff;
use weft_protos::link::routing_client::RoutingClient;
use weft_protos::link::{Nothing, Standings};
use weft_types::Timestamp;

use crate::clock;
use crate::connect::{ChannelPool, Endpoint, explain};

const INTERVAL: Duration = Duration::from_secs(5);
const RETRY: Backoff = Backoff::new(Duration::from_millis(500), INTERVAL);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// The shortest time between two calls to an orderer, however often a report is requested.
const MIN_PAUSE: Duration = Duration::from_millis(100);
/// An answer that takes longer no longer vouches for the one before it.
const PATIENCE: Duration = Duration::from_secs(3);
/// How long a refresh waits for an orderer that was silent before.
const PATIENCE_WITH_SILENT: Duration = Duration::from_millis(300);
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// An orderer chooses the text of its errors.
const MAX_ERROR_CHARS: usize = 300;

/// The answers of orderers, by address. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Contacts {
    all: watch::Sender<BTreeMap<String, Contact>>,
    /// Notified of each request for fresh answers.
    wanted: watch::Sender<()>,
}

/// An orderer's last answer.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Answer {
    /// There is no recent one yet.
    #[default]
    Awaited,
    /// Its account of the channels of which the caller is a member.
    Standings(Arc<Standings>),
    /// It has no such call, or cannot identify the caller.
    Bare,
    /// It does not answer.
    Silent {
        /// The time of the first attempt that failed.
        since: Timestamp,
        /// The error of the last attempt.
        error: String,
    },
}

#[derive(Debug, Default)]
struct Contact {
    answer: Answer,
    /// When the call began that has given it.
    asked: Option<Instant>,
}

impl Contacts {
    /// The last answer of the orderer at this address.
    #[must_use]
    pub fn answer(&self, address: &str) -> Answer {
        self.all.borrow().get(address).map(|contact| contact.answer.clone()).unwrap_or_default()
    }

    /// Has every orderer asked again, and waits a few seconds at most for the answers.
    pub async fn refresh(&self) {
        let began = Instant::now();
        self.wanted.send_replace(());
        let is_fresh = |contact: &Contact| contact.asked.is_some_and(|at| at + MIN_PAUSE >= began);
        let is_done = |contact: &Contact| {
            is_fresh(contact) || matches!(contact.answer, Answer::Silent { .. })
        };
        let mut changes = self.all.subscribe();
        let all_fresh = changes.wait_for(|all| all.values().all(is_fresh));
        if timeout(PATIENCE_WITH_SILENT, all_fresh).await.is_err() {
            let _ = timeout(PATIENCE, changes.wait_for(|all| all.values().all(is_done))).await;
        }
    }

    /// Resolves at the next request for fresh answers.
    pub async fn wanted(&self) {
        let _ = self.wanted.subscribe().changed().await;
    }

    pub(crate) fn add(&self, address: &str) {
        self.all.send_modify(|all| _ = all.entry(address.to_owned()).or_default());
    }

    pub(crate) fn forget(&self, address: &str) {
        self.all.send_modify(|all| _ = all.remove(address));
    }

    /// Asks an orderer that was [added](Self::add), until it is dropped.
    pub(crate) async fn follow(&self, pool: &ChannelPool, endpoint: &Endpoint) {
        self.follow_by(&endpoint.address, || ask(pool, endpoint)).await;
    }

    async fn follow_by<F>(&self, address: &str, ask: impl Fn() -> F)
    where
        F: Future<Output = Result<Answer, String>>,
    {
        let mut wanted = self.wanted.subscribe();
        let mut failures: u32 = 0;
        loop {
            wanted.mark_unchanged();
            let asked = Instant::now();
            let result = self.await_answer(address, ask()).await;
            failures = if result.is_ok() { 0 } else { failures.saturating_add(1) };
            self.update(address, |contact| {
                let since = match contact.answer {
                    Answer::Silent { since, .. } => since,
                    _ => clock::now(),
                };
                contact.answer = result.unwrap_or_else(|error| Answer::Silent { since, error });
                contact.asked = Some(asked);
            });
            sleep(MIN_PAUSE).await;
            let pause = failures.checked_sub(1).map_or(INTERVAL, |earlier| RETRY.delay(earlier));
            let _ = timeout(pause, wanted.changed()).await;
        }
    }

    /// Awaits a call. While it is overdue, the answer before it does not count.
    async fn await_answer(
        &self,
        address: &str,
        call: impl Future<Output = Result<Answer, String>>,
    ) -> Result<Answer, String> {
        let mut call = std::pin::pin!(call);
        if let Ok(result) = timeout(PATIENCE, &mut call).await {
            return result;
        }
        self.update(address, |contact| {
            if !matches!(contact.answer, Answer::Silent { .. }) {
                contact.answer = Answer::Awaited;
            }
        });
        let late = timeout(CALL_TIMEOUT.saturating_sub(PATIENCE), call).await;
        late.unwrap_or_else(|_| Err(format!("no answer in {} s", CALL_TIMEOUT.as_secs())))
    }

    fn update(&self, address: &str, change: impl FnOnce(&mut Contact)) {
        self.all.send_modify(|all| _ = all.get_mut(address).map(change));
    }
}

async fn ask(pool: &ChannelPool, endpoint: &Endpoint) -> Result<Answer, String> {
    let transport = pool.get(endpoint).map_err(|error| weft_base::report(&error))?;
    let mut client = RoutingClient::new(transport).max_decoding_message_size(MAX_ANSWER_BYTES);
    match client.survey(Nothing {}).await {
        Ok(answer) => Ok(Answer::Standings(Arc::new(answer.into_inner()))),
        Err(status) if matches!(status.code(), Code::Unimplemented | Code::PermissionDenied) => {
            Ok(Answer::Bare)
        }
        Err(status) => Err(explain(&status).chars().take(MAX_ERROR_CHARS).collect()),
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    use super::*;

    const ADDRESS: &str = "orderer0:7050";

    #[derive(Default)]
    struct Orderer {
        is_frozen: AtomicBool,
        calls: AtomicUsize,
    }

    fn followed() -> (Contacts, Arc<Orderer>) {
        let contacts = Contacts::default();
        let orderer = Arc::new(Orderer::default());
        contacts.add(ADDRESS);
        let following = contacts.clone();
        let asked = Arc::clone(&orderer);
        tokio::spawn(async move {
            let ask = || async {
                asked.calls.fetch_add(1, Ordering::Relaxed);
                if asked.is_frozen.load(Ordering::Relaxed) {
                    pending::<()>().await;
                }
                Ok(Answer::Bare)
            };
            following.follow_by(ADDRESS, ask).await;
        });
        (contacts, orderer)
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_from_before_a_freeze_does_not_outlast_a_refresh() {
        let (contacts, orderer) = followed();
        contacts.refresh().await;
        assert_eq!(contacts.answer(ADDRESS), Answer::Bare);

        sleep(Duration::from_secs(1)).await;
        orderer.is_frozen.store(true, Ordering::Relaxed);
        contacts.refresh().await;
        assert_eq!(contacts.answer(ADDRESS), Answer::Awaited);

        sleep(CALL_TIMEOUT).await;
        assert!(matches!(contacts.answer(ADDRESS), Answer::Silent { .. }));
        let began = Instant::now();
        contacts.refresh().await;
        assert!(began.elapsed() <= PATIENCE_WITH_SILENT);
    }

    #[tokio::test(start_paused = true)]
    async fn requests_for_reports_cannot_flood_an_orderer() {
        let (contacts, orderer) = followed();
        let began = Instant::now();
        while began.elapsed() < Duration::from_secs(1) {
            contacts.refresh().await;
            sleep(Duration::from_millis(1)).await;
        }
        assert!((5..=12).contains(&orderer.calls.load(Ordering::Relaxed)));
    }
}
