//! An open index: one connection that writes, and a few that read.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::error::IndexError;
use crate::read::Reader;
use crate::records::Records;
use crate::schema;
use crate::sql::{Connection, Location, Purpose};
use crate::write::{self, Batch};

const READERS: usize = 4;

/// An open index. Clones share it.
#[derive(Clone)]
pub struct Index {
    readers: Arc<Pool>,
    writer: Arc<Pool>,
}

impl Index {
    /// Opens an index, and creates or migrates its tables.
    ///
    /// # Errors
    /// When the database cannot be reached, or has a newer schema.
    pub async fn open(location: Location) -> Result<Self, IndexError> {
        let readers = Pool::new(location.clone(), Purpose::Read, READERS);
        let writer = Pool::new(location, Purpose::Write, 1);
        writer.run(schema::migrate).await?;
        Ok(Self { readers, writer })
    }

    /// Runs queries on one channel. They see no private value unless [`Reader::showing`] allows it.
    ///
    /// # Errors
    /// Those of `work`.
    pub async fn read<T: Send + 'static>(
        &self,
        channel: &str,
        work: impl FnOnce(&mut Reader<'_>) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        let channel = channel.to_owned();
        self.readers.run(move |connection| work(&mut Reader::new(connection, &channel))).await
    }

    /// The channels that have a checkpoint.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn channels(&self) -> Result<Vec<String>, IndexError> {
        self.readers.run(crate::read::channels).await
    }

    /// Writes a batch and its checkpoint, or nothing.
    ///
    /// # Errors
    /// When the database fails, or the batch does not continue the stored checkpoint.
    pub async fn commit(&self, batch: Batch) -> Result<(), IndexError> {
        self.write(move |connection| write::commit(connection, batch)).await
    }

    /// Erases the private keys and values of a collection that were written before a block.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn erase_private(
        &self,
        channel: &str,
        (chaincode, collection): (&str, &str),
        before_block: u64,
    ) -> Result<(), IndexError> {
        let names = [channel, chaincode, collection].map(str::to_owned);
        self.write(move |connection| write::erase(connection, &names, before_block)).await
    }

    /// Changes the console's own records, in one transaction.
    ///
    /// # Errors
    /// Those of `work`.
    pub async fn record<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Records<'_>) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        self.write(move |connection| work(&mut Records::new(connection))).await
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        self.writer.run(|connection| connection.transaction(work)).await
    }
}

/// Connections that are opened on demand, and again after the server has closed them.
struct Pool {
    location: Location,
    purpose: Purpose,
    permits: Arc<Semaphore>,
    idle: Mutex<Vec<Connection>>,
}

impl Pool {
    fn new(location: Location, purpose: Purpose, size: usize) -> Arc<Self> {
        let permits = Arc::new(Semaphore::new(size));
        Arc::new(Self { location, purpose, permits, idle: Mutex::default() })
    }

    async fn run<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&mut Connection) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        // The thread keeps the permit: it goes on when its caller is cancelled.
        let permit = self.permits.clone().acquire_owned().await;
        let pool = self.clone();
        let on_thread = move || {
            let idle = pool.idle.lock().pop().filter(|connection| !connection.is_closed());
            let open = || Connection::open(&pool.location, pool.purpose);
            let mut connection = idle.map_or_else(open, Ok)?;
            let done = work(&mut connection);
            pool.idle.lock().push(connection);
            drop(permit);
            done
        };
        tokio::task::spawn_blocking(on_thread).await.map_err(IndexError::Interrupted)?
    }
}
