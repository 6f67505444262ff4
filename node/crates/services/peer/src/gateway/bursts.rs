//! Verifies the signatures of calls that arrive in a burst together, which costs less.
//!
//! Nothing is decided here: each call then verifies its signature as usual, and finds a valid one
//! remembered. A call that arrives alone does not wait.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::task::yield_now;
use tokio::time::Instant;
use weft_msp::{SignedBy, remember_valid};

/// A call that follows another one so closely belongs to a burst.
const MAX_GAP: Duration = Duration::from_micros(200);
/// More signatures together would save little, and occupy a worker for too long.
const MAX_SIGNATURES: usize = 64;
/// Above this size, hashing a message costs more than its signature.
const MAX_MESSAGE_BYTES: usize = 32 * 1024;

/// The signatures of the present burst.
pub(super) struct Bursts<T = SignedBy>(Mutex<State<T>>);

struct State<T> {
    last_call: Option<Instant>,
    open: Arc<Group<T>>,
}

/// Signatures that the first of their calls to resume verifies.
struct Group<T> {
    signatures: Mutex<Vec<T>>,
    verified: OnceCell<()>,
}

impl<T> Group<T> {
    fn new() -> Arc<Self> {
        Arc::new(Self { signatures: Mutex::default(), verified: OnceCell::new() })
    }
}

impl Bursts {
    /// In a burst, lets the other ready tasks run and verifies their signatures with this one.
    pub(super) async fn verify_ahead(&self, signed: impl FnOnce() -> Option<SignedBy>) {
        let if_small = || signed().filter(|signed| signed.message.len() <= MAX_MESSAGE_BYTES);
        self.gather(if_small, remember_valid).await;
    }
}

impl<T> Bursts<T> {
    pub(super) fn new() -> Self {
        Self(Mutex::new(State { last_call: None, open: Group::new() }))
    }

    async fn gather(&self, signature: impl FnOnce() -> Option<T>, verify: impl FnOnce(&[T])) {
        let signature = self.is_in_burst().then(signature).flatten();
        let Some(group) = signature.map(|signature| self.join(signature)) else { return };
        yield_now().await;
        group.verified.get_or_init(|| async { verify(&self.close(&group)) }).await;
    }

    fn is_in_burst(&self) -> bool {
        let now = Instant::now();
        self.0.lock().last_call.replace(now).is_some_and(|last| now - last < MAX_GAP)
    }

    fn join(&self, signature: T) -> Arc<Group<T>> {
        let mut state = self.0.lock();
        let group = Arc::clone(&state.open);
        let mut signatures = group.signatures.lock();
        signatures.push(signature);
        if signatures.len() == MAX_SIGNATURES {
            state.open = Group::new();
        }
        drop(signatures);
        group
    }

    /// Takes a group's signatures. Later calls join another group.
    fn close(&self, group: &Arc<Group<T>>) -> Vec<T> {
        let mut state = self.0.lock();
        if Arc::ptr_eq(&state.open, group) {
            state.open = Group::new();
        }
        std::mem::take(&mut group.signatures.lock())
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use futures::future::join_all;

    use super::*;

    /// Makes calls at one time, and returns the groups that they verify.
    async fn groups_of(bursts: &Bursts<usize>, calls: std::ops::Range<usize>) -> Vec<Vec<usize>> {
        let groups = Mutex::new(Vec::new());
        let verify = |group: &[usize]| groups.lock().push(group.to_vec());
        join_all(calls.map(|call| bursts.gather(move || Some(call), verify))).await;
        groups.into_inner()
    }

    #[tokio::test(start_paused = true)]
    async fn calls_after_the_first_share_bounded_groups() {
        let bursts = Bursts::new();
        assert_eq!(groups_of(&bursts, 0..4).await, [[1, 2, 3]]);
        let mut groups = groups_of(&bursts, 0..70).await;
        groups.sort();
        assert_eq!(groups, [Vec::from_iter(0..MAX_SIGNATURES), Vec::from_iter(MAX_SIGNATURES..70)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_comes_alone_does_not_wait() {
        let bursts = Bursts::new();
        for _ in 0..3 {
            assert_eq!(groups_of(&bursts, 0..1).now_or_never(), Some(Vec::new()));
            tokio::time::advance(MAX_GAP).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_cancelled_call_holds_up_no_other() {
        let bursts = Bursts::new();
        assert_eq!(groups_of(&bursts, 0..2).now_or_never(), None);
        assert_eq!(groups_of(&bursts, 2..4).await, [[1, 2, 3]]);
    }
}
