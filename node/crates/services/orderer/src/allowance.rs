//! The CPU time that each sender may spend on the validation of config updates. One of them reads the
//! MSPs of all members, and the channel's thread repeats that work.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use tokio::time::Instant;
use weft_blocking::blocking;
use weft_ordering::msgprocessor::Rejection;
use weft_rpc::budget::Holder;

/// A sender gets one of this many seconds of one core.
const DIVISOR: u32 = 32;
/// It may use its part of this time at once.
const BURST: Duration = Duration::from_secs(256);

/// Whose allowance an update uses. Only members have any, so they are few.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Sender {
    /// An organization's administrators. A user must not be able to prevent its own revocation.
    Administrators(Holder),
    /// Its other identities, or its consenters.
    Others(Holder),
}

/// The time up to which each sender has used its part, on all channels of an orderer.
#[derive(Debug, Default)]
pub(crate) struct Allowances(Mutex<HashMap<Sender, Arc<tokio::sync::Mutex<Instant>>>>);

impl Allowances {
    /// Runs a validation after the sender's earlier ones, if it has time left. It does not wait for more
    /// time, because a gateway's stream has others' envelopes too.
    pub(crate) async fn spend<T>(
        &self,
        sender: Sender,
        validate: impl FnOnce() -> Result<T, Rejection>,
    ) -> Result<T, Rejection> {
        self.spend_timed(sender, || {
            let began = thread_time();
            let result = validate();
            (result, thread_time().saturating_sub(began))
        })
        .await?
    }

    async fn spend_timed<T>(
        &self,
        sender: Sender,
        work: impl FnOnce() -> (T, Duration),
    ) -> Result<T, Rejection> {
        let unused = || Arc::new(tokio::sync::Mutex::new(Instant::now()));
        let account = Arc::clone(self.0.lock().entry(sender).or_insert_with(unused));
        let mut used_until = account.lock().await;
        let now = Instant::now();
        if *used_until >= now + BURST {
            return Err(Rejection::TooManyUpdates);
        }
        let (result, spent) = blocking(work).await;
        *used_until = now.max(*used_until) + spent * DIVISOR;
        Ok(result)
    }
}

/// Unlike the wall clock, this does not count the load that others cause.
fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_flood_of_updates_gets_a_small_part_of_a_core_and_takes_none_of_anothers() {
        let allowances = Allowances::default();
        let validated = async |sender: &Sender| {
            let second =
                |_| allowances.spend_timed(sender.clone(), || ((), Duration::from_secs(1)));
            join_all((0..100).map(second)).await.iter().flatten().count()
        };
        let [flood, other] = ["FloodMSP", "OtherMSP"].map(|id| Holder::Signer(id.into()));
        let users = Sender::Others(flood.clone());
        assert_eq!(validated(&users).await, 8);
        assert_eq!(validated(&Sender::Others(other)).await, 8);
        assert_eq!(validated(&Sender::Administrators(flood)).await, 8);
        sleep(Duration::from_secs(64)).await;
        assert_eq!(validated(&users).await, 2);
    }
}
