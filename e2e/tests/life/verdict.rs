//! The faults that a life can show, and the waits that end in one.

use std::fmt;
use std::time::Duration;

use anyhow::Context;
use tokio::time::{Instant, sleep, timeout};

/// The longest wait for what passes by itself. The slowest are a change of BFT's leader, and a
/// follower that leaves its leader: about 16 s each.
pub const PATIENCE: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// `docs/internals/testing.md` explains each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    LostWrite,
    LostHistory,
    WrongAnswer,
    WrongOrder,
    PrivateUnreported,
    PrivateStuck,
    ArchiveUnreported,
    ReadFailed,
    CommitFailed,
    EndorsementsDiffer,
    ProofFailed,
    ReadyEarly,
    NeverReady,
    CommandFailed,
    RestoreFailed,
    Stalled,
}

#[derive(Clone, Debug)]
pub struct Verdict {
    pub kind: Kind,
    /// Mostly a node.
    pub subject: String,
    pub detail: String,
}

impl Verdict {
    pub fn new(kind: Kind, subject: &str, detail: impl fmt::Display) -> Verdict {
        // The alternate form has an error's causes.
        Verdict { kind, subject: subject.to_owned(), detail: format!("{detail:#}") }
    }
}

impl fmt::Display for Verdict {
    /// One line, which begins with the kind.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}: {}", self.kind, self.subject, self.detail.replace('\n', "; "))
    }
}

/// Repeats an attempt until it succeeds. The verdict has its last error.
pub async fn until<T, F: Future<Output = anyhow::Result<T>>>(
    kind: Kind,
    subject: &str,
    mut attempt: impl FnMut() -> F,
) -> Result<T, Verdict> {
    let began = Instant::now();
    loop {
        match within(PATIENCE, attempt()).await {
            Ok(found) => return Ok(found),
            Err(error) if began.elapsed() > PATIENCE => {
                return Err(Verdict::new(kind, subject, error));
            }
            Err(_) => sleep(POLL_INTERVAL).await,
        }
    }
}

pub async fn within<T>(
    limit: Duration,
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    timeout(limit, Box::pin(work)).await.with_context(|| format!("no answer in {limit:?}"))?
}
