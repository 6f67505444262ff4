//! The time that each sender may spend on the validation of config updates. One of them reads the MSPs
//! of all members, and the channel's thread repeats that work.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;
use tokio::time::Instant;
use weft_rpc::budget::Holder;

/// A sender gets one of this many seconds of one core.
const DIVISOR: u32 = 16;
/// It may use its part of this time at once.
const BURST: Duration = Duration::from_secs(64);

/// The time up to which a sender has used its part.
type UsedUntil = Arc<tokio::sync::Mutex<Instant>>;

/// The allowances on all channels of an orderer. Only members have one, so they are few.
#[derive(Debug, Default)]
pub(crate) struct Allowances(Mutex<HashMap<Holder, UsedUntil>>);

/// A sender's right to one validation. The time until it is dropped counts.
pub(crate) struct Turn {
    used_until: OwnedMutexGuard<Instant>,
    began: Instant,
}

impl Allowances {
    /// Waits for the sender's earlier turns; `None` if it has no time left. It does not wait for more
    /// time, because a gateway's stream has others' envelopes too.
    pub(crate) async fn turn(&self, sender: &Holder) -> Option<Turn> {
        let used_until = self.of(sender).lock_owned().await;
        let began = Instant::now();
        (*used_until <= began + BURST).then(|| Turn { used_until, began })
    }

    fn of(&self, sender: &Holder) -> UsedUntil {
        let unused = || Arc::new(tokio::sync::Mutex::new(Instant::now()));
        Arc::clone(self.0.lock().entry(sender.clone()).or_insert_with(unused))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        *self.used_until = (*self.used_until).max(self.began) + self.began.elapsed() * DIVISOR;
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_flood_of_updates_gets_a_sixteenth_of_the_time_and_takes_none_of_anothers() {
        let allowances = Allowances::default();
        let [flood, other] = ["FloodMSP", "OtherMSP"].map(|id| Holder::Signer(id.into()));
        let validate = async |_| {
            let _turn = allowances.turn(&flood).await?;
            sleep(Duration::from_secs(1)).await;
            Some(())
        };
        let validated = async || join_all((0..100).map(validate)).await.iter().flatten().count();
        assert_eq!(validated().await, 5);
        assert!(allowances.turn(&other).await.is_some());
        sleep(Duration::from_secs(32)).await;
        assert_eq!(validated().await, 2);
    }
}
