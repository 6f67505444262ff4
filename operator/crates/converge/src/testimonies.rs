//! The nodes' last reports, which all channels share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use weft_plan::verdict::Testimony;

/// How long a report serves all channels of a node, while it says that they work.
pub(crate) const RECENT: Duration = Duration::from_secs(3);

/// An answer with its time. Its lock is held during the request.
type Last = Arc<tokio::sync::Mutex<Option<(Testimony, Instant)>>>;

/// The last answer of each operations port. A clone shares them.
#[derive(Clone, Default)]
pub(crate) struct Testimonies(Arc<Mutex<BTreeMap<String, Last>>>);

impl Testimonies {
    /// A port's answer of at most this `age`, or else that of `ask`. Callers that come meanwhile get the
    /// same answer.
    pub(crate) async fn recent(
        &self,
        operations: &str,
        age: Duration,
        ask: impl Future<Output = Testimony>,
    ) -> Testimony {
        let began = Instant::now();
        let last = Arc::clone(self.0.lock().entry(operations.to_owned()).or_default());
        let mut last = last.lock().await;
        if let Some((known, _)) = last.as_ref().filter(|(_, read)| *read + age > began) {
            return known.clone();
        }
        let found = ask.await;
        *last = Some((found.clone(), Instant::now()));
        found
    }

    /// Forgets the old answers.
    pub(crate) fn prune(&self) {
        self.0.lock().retain(|_, last| {
            let Ok(last) = last.try_lock() else { return true };
            last.as_ref().is_some_and(|(_, read)| read.elapsed() < RECENT)
        });
    }
}
