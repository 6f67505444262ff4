//! Private data in a simulation.

use std::collections::BTreeMap;

use bytes::Bytes;
use weft_ledger::SimulationError;

use super::private_range::{PrivateRange, hash_version, not_available};
use super::{LedgerState, Query};
use crate::state::{PrivateAccess, QueryId, StateError};

impl PrivateAccess for LedgerState {
    fn get_private(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
    ) -> Result<Option<Bytes>, StateError> {
        match self.simulator.get_private(namespace, collection, key) {
            Err(SimulationError::PrivateMissing { .. }) => {
                Err(self.noted(self.missing(namespace, collection, key)))
            }
            found => {
                let value = found.map_err(self.failed("read a private key"))?;
                Ok(value.map(|value| self.as_read(value)))
            }
        }
    }

    fn get_private_hash(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
    ) -> Result<Option<Bytes>, StateError> {
        let hash = self.simulator.get_private_hash(namespace, collection, key);
        hash.map_err(self.failed("read the hash of a private key"))
    }

    fn put_private(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
        value: Bytes,
    ) -> Result<(), StateError> {
        self.check_write(key, &value)?;
        let done = self.simulator.put_private(namespace, collection, key, value);
        done.map_err(self.failed("write a private key"))
    }

    fn delete_private(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
    ) -> Result<(), StateError> {
        self.check_write(key, &[])?;
        let done = self.simulator.put_private(namespace, collection, key, Bytes::new());
        done.map_err(self.failed("delete a private key"))
    }

    fn purge_private(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
    ) -> Result<(), StateError> {
        let done = self.simulator.purge_private(namespace, collection, key);
        done.map_err(self.failed("purge a private key"))
    }

    fn get_private_metadata(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
    ) -> Result<BTreeMap<String, Bytes>, StateError> {
        let metadata = self.simulator.get_private_metadata(namespace, collection, key);
        metadata.map_err(self.failed("read a private key's metadata"))
    }

    fn put_private_metadata(
        &mut self,
        namespace: &str,
        collection: &str,
        key: &str,
        entries: BTreeMap<String, Bytes>,
    ) -> Result<(), StateError> {
        let done = self.simulator.put_private_metadata(namespace, collection, key, &entries);
        done.map_err(self.failed("write a private key's metadata"))
    }

    fn open_private_range(
        &mut self,
        namespace: &str,
        collection: &str,
        start: &str,
        end: &str,
    ) -> Result<QueryId, StateError> {
        let range = PrivateRange::open(&mut self.simulator, namespace, collection, (start, end));
        let range = range.map_err(|error| self.private_query_failed(error))?;
        self.private_queried = true;
        Ok(self.keep(Query::Private(Box::new(range))))
    }
}

impl LedgerState {
    /// The error for a private value that this peer does not have.
    fn missing(&self, namespace: &str, collection: &str, key: &str) -> StateError {
        let state = self.simulator.state();
        let value = state.get_private(namespace, collection, key);
        let value = value.map_err(|error| StateError::Store {
            step: "read a private key",
            source: error.into(),
        });
        let versions = value.and_then(|value| {
            let hash = hash_version(&self.simulator, namespace, collection, key)?;
            Ok((hash, value.map(|value| value.version)))
        });
        versions.map_or_else(|error| error, |(hash, value)| not_available(hash, value))
    }
}
