//! Calls that wait for a transaction to be committed.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::oneshot;
use weft_types::{BlockNumber, ValidationCode};

/// The status of a committed transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommitStatus {
    /// The block it is in.
    pub block: BlockNumber,
    /// Its validation code.
    pub code: ValidationCode,
}

/// Waiting calls by transaction id; a transaction can have several.
#[derive(Debug, Clone)]
pub(crate) struct Waiters {
    shared: Arc<Mutex<Table>>,
    limit: usize,
    next: Arc<AtomicU64>,
}

#[derive(Debug, Default)]
struct Table {
    by_tx: HashMap<String, Vec<Entry>>,
    count: usize,
}

#[derive(Debug)]
struct Entry {
    id: u64,
    status: oneshot::Sender<CommitStatus>,
}

/// The limit of waiting calls is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Full {
    pub(crate) limit: usize,
}

/// A registered call. Dropping it ends the registration.
#[derive(Debug)]
pub(crate) struct Waiter {
    waiters: Waiters,
    tx_id: String,
    id: u64,
    status: oneshot::Receiver<CommitStatus>,
}

impl Waiters {
    /// A table for `limit` calls.
    pub(crate) fn new(limit: usize) -> Self {
        Self { shared: Arc::default(), limit, next: Arc::default() }
    }

    /// Registers a call. Callers must then look into the ledger: commits before the registration are
    /// not reported.
    pub(crate) fn register(&self, tx_id: &str) -> Result<Waiter, Full> {
        let (sender, status) = oneshot::channel();
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        let mut table = self.shared.lock();
        if table.count >= self.limit {
            return Err(Full { limit: self.limit });
        }
        table.count += 1;
        table.by_tx.entry(tx_id.to_owned()).or_default().push(Entry { id, status: sender });
        drop(table);
        Ok(Waiter { waiters: self.clone(), tx_id: tx_id.to_owned(), id, status })
    }

    /// Reports transactions to all calls that wait for them. Of two transactions with one id, the
    /// first in the list counts.
    pub(crate) fn notify<'a>(
        &self,
        block: BlockNumber,
        transactions: impl Iterator<Item = (&'a str, ValidationCode)>,
    ) {
        let mut table = self.shared.lock();
        if table.count == 0 {
            return;
        }
        for (tx_id, code) in transactions {
            for entry in table.by_tx.remove(tx_id).unwrap_or_default() {
                table.count = table.count.saturating_sub(1);
                // The caller may have gone meanwhile.
                let _ = entry.status.send(CommitStatus { block, code });
            }
        }
    }

    /// Ends every wait without an answer: the channel commits nothing any more.
    pub(crate) fn close(&self) {
        *self.shared.lock() = Table::default();
    }

    /// The number of waiting calls.
    pub(crate) fn len(&self) -> usize {
        self.shared.lock().count
    }
}

impl Waiter {
    /// The status; `None` when the channel has stopped.
    pub(crate) async fn status(&mut self) -> Option<CommitStatus> {
        (&mut self.status).await.ok()
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let mut table = self.waiters.shared.lock();
        let Some(list) = table.by_tx.get_mut(&self.tx_id) else { return };
        let before = list.len();
        list.retain(|entry| entry.id != self.id);
        let removed = before - list.len();
        if list.is_empty() {
            table.by_tx.remove(&self.tx_id);
        }
        table.count = table.count.saturating_sub(removed);
    }
}

#[cfg(test)]
mod tests {
    use super::{CommitStatus, ValidationCode, Waiters};

    #[tokio::test]
    async fn reports_to_all_who_wait_for_a_transaction() {
        let waiters = Waiters::new(3);
        let mut first = waiters.register("a").unwrap();
        let mut second = waiters.register("a").unwrap();
        let other = waiters.register("b").unwrap();
        waiters.notify(7, [("a", ValidationCode::Valid)].into_iter());
        let status = CommitStatus { block: 7, code: ValidationCode::Valid };
        assert_eq!(first.status().await, Some(status));
        assert_eq!(second.status().await, Some(status));
        assert_eq!(waiters.len(), 1);
        drop((first, second, other));
        assert_eq!(waiters.len(), 0);
    }

    #[tokio::test]
    async fn refuses_more_calls_than_its_limit() {
        let waiters = Waiters::new(1);
        let waiter = waiters.register("a").unwrap();
        assert_eq!(waiters.register("b").unwrap_err().limit, 1);
        drop(waiter);
        assert!(waiters.register("b").is_ok());
    }

    #[tokio::test]
    async fn ends_without_an_answer_when_closed() {
        let waiters = Waiters::new(1);
        let mut waiter = waiters.register("a").unwrap();
        waiters.close();
        assert_eq!(waiter.status().await, None);
    }
}
