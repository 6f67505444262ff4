//! One request at a time works on an idempotency key that has no transaction yet. Otherwise a retry
//! could be told that nothing was done, while the first request is still being endorsed.

use std::sync::Arc;
use std::time::{Duration, Instant};

use weft_index::IndexError;

use super::parameters::Answer;
use crate::app::App;
use crate::problem::{Kind, Problem};

const PATIENCE: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// A request's turn at a key.
pub(super) struct Turn {
    app: Arc<App>,
    key: String,
}

impl Turn {
    /// Waits until no other request has the key, at this replica or at another.
    pub(super) async fn take(app: &Arc<App>, key: &str) -> Answer<Self> {
        let deadline = Instant::now() + PATIENCE;
        while !app.busy_keys.lock().insert(key.to_owned()) {
            pause(deadline).await?;
        }
        let turn = Self { app: app.clone(), key: key.to_owned() };
        while !turn.claim().await.map_err(|error| Problem::from(error).unknown())? {
            pause(deadline).await?;
        }
        Ok(turn)
    }

    async fn claim(&self) -> Result<bool, IndexError> {
        if !self.app.index.is_shared() {
            return Ok(true);
        }
        let replica = self.app.replica.clone();
        let key = self.key.clone();
        self.app.index.record(move |records| records.claim_key(&replica, &key)).await
    }

    pub(super) async fn end(self) {
        if self.app.index.is_shared() {
            let replica = self.app.replica.clone();
            let key = self.key.clone();
            // A claim that stays expires.
            let _ = self.app.index.record(move |records| records.free_key(&replica, &key)).await;
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.app.busy_keys.lock().remove(&self.key);
    }
}

async fn pause(deadline: Instant) -> Answer<()> {
    if Instant::now() > deadline {
        let detail = "another request with this Idempotency-Key is still under way; repeat it";
        return Err(Problem::new(Kind::Pending, detail).unknown());
    }
    tokio::time::sleep(POLL_INTERVAL).await;
    Ok(())
}
