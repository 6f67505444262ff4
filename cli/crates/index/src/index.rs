//! An open index: one connection that writes, and a few that read.

use crate::error::IndexError;
use crate::pool::Pool;
use crate::read::{LastConfig, Reader};
use crate::records::Records;
use crate::sql::{Cell, Connection, Location, Purpose};
use crate::write::{self, Batch, private};
use crate::{erasure, schema};

const READERS: usize = 4;

/// An open index. Clones share it.
#[derive(Clone)]
pub struct Index {
    readers: Pool,
    writer: Pool,
    is_shared: bool,
    last_config: LastConfig,
}

impl Index {
    /// Opens an index, and creates or migrates its tables.
    ///
    /// # Errors
    /// When the database cannot be reached, or has a newer schema.
    pub async fn open(location: Location) -> Result<Self, IndexError> {
        let is_shared = !matches!(location, Location::Sqlite(_));
        let readers = Pool::new(location.clone(), Purpose::Read, READERS)?;
        let writer = Pool::new(location, Purpose::Write, 1)?;
        writer.run(schema::migrate).await?;
        Ok(Self { readers, writer, is_shared, last_config: LastConfig::default() })
    }

    /// Whether other consoles may use the same database.
    pub fn is_shared(&self) -> bool {
        self.is_shared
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
        let last_config = self.last_config.clone();
        let read = move |connection: &mut Connection| {
            let mut reader = Reader::new(connection, &channel);
            reader.last_config = last_config;
            work(&mut reader)
        };
        self.readers.run(read).await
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

    /// Deletes all that came from a channel's ledger, so that another one can be indexed. The audit
    /// log stays, and the channel's webhooks begin again with the first block.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn forget(&self, channel: &str) -> Result<(), IndexError> {
        let channel = channel.to_owned();
        self.write(move |connection| write::forget(connection, &channel)).await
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
        let names = [channel, chaincode, collection].map(Cell::name);
        self.write(move |connection| private::erase(connection, &names, before_block)).await
    }

    /// Starts to store a collection. The values that were written before count as absent.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn begin_collection(
        &self,
        channel: &str,
        (chaincode, collection): (&str, &str),
    ) -> Result<(), IndexError> {
        let names = [channel, chaincode, collection].map(Cell::name);
        self.write(move |connection| private::begin(connection, &names)).await
    }

    /// Stops storing a collection, and clears its private keys and values. [`Index::erase_purged`] then
    /// removes them from the files.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn end_collection(
        &self,
        channel: &str,
        (chaincode, collection): (&str, &str),
    ) -> Result<(), IndexError> {
        let names = [channel, chaincode, collection].map(Cell::name);
        self.write(move |connection| {
            private::end(connection, &names)?;
            erasure::demand(connection, names[0].clone())
        })
        .await
    }

    /// Removes the values that a channel's indexed blocks have purged from the database's files.
    /// Returns whether there were any. In that case the tables were written anew, and other writes
    /// have waited.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn erase_purged(&self, channel: &str) -> Result<bool, IndexError> {
        let channel = channel.to_owned();
        self.writer.run(move |connection| erasure::erase(connection, &channel)).await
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

    /// Moves SQLite's log into its file, so that the file alone can be copied after a shutdown.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn flush(&self) -> Result<(), IndexError> {
        let flush = |connection: &mut Connection| match connection.is_sqlite() {
            true => connection.script("PRAGMA wal_checkpoint(TRUNCATE)"),
            false => Ok(()),
        };
        self.writer.run(flush).await
    }

    /// Waits until all other clones are dropped and every connection is closed.
    pub async fn close(self) {
        self.readers.close().await;
        self.writer.close().await;
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, IndexError> {
        self.writer.run(|connection| connection.transaction(work)).await
    }
}
