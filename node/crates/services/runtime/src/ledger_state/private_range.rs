//! Queries over private keys, whose values must match the hashes on the ledger.

use std::collections::VecDeque;

use weft_ledger::state::{StateEntry, StateReader};
use weft_ledger::{SimulationError, Simulator, Version};
use weft_protos::queryresult::Kv;

use crate::state::StateError;

/// Keys of a range that are read in one go.
const CHUNK: usize = 100;

/// An open query of private keys.
pub(super) struct PrivateRange {
    namespace: String,
    collection: String,
    /// Where the next chunk starts; `None` at the end.
    start: Option<String>,
    end: String,
    entries: VecDeque<StateEntry>,
}

impl PrivateRange {
    /// Opens a query from `start` up to but without `end`, and reads its first chunk.
    pub(super) fn open(
        simulator: &mut Simulator,
        namespace: &str,
        collection: &str,
        (start, end): (&str, &str),
    ) -> Result<Self, SimulationError> {
        let mut range = Self {
            namespace: namespace.to_owned(),
            collection: collection.to_owned(),
            start: Some(start.to_owned()),
            end: end.to_owned(),
            entries: VecDeque::new(),
        };
        range.read(simulator)?;
        Ok(range)
    }

    /// The next key with its value. Only values that match the hash on the ledger are returned: values of
    /// deleted keys are skipped, and an outdated value is an error.
    pub(super) fn next(&mut self, simulator: &mut Simulator) -> Result<Option<Kv>, StateError> {
        while let Some((key, found)) = self.entry(simulator)? {
            match hash_version(simulator, &self.namespace, &self.collection, &key)? {
                None => {}
                Some(version) if version == found.version => {
                    let namespace = self.namespace.clone();
                    return Ok(Some(Kv { namespace, key, value: found.value }));
                }
                version => return Err(not_available(version, Some(found.version))),
            }
        }
        Ok(None)
    }

    fn entry(&mut self, simulator: &mut Simulator) -> Result<Option<StateEntry>, StateError> {
        if self.entries.is_empty() {
            self.read(simulator).map_err(store("continue a query of private keys"))?;
        }
        Ok(self.entries.pop_front())
    }

    fn read(&mut self, simulator: &mut Simulator) -> Result<(), SimulationError> {
        let Some(start) = self.start.take() else { return Ok(()) };
        let range = (start.as_str(), self.end.as_str());
        let found = simulator.private_range(&self.namespace, &self.collection, range, CHUNK)?;
        if found.len() >= CHUNK {
            self.start = found.last().map(|(key, _)| format!("{key}\0"));
        }
        self.entries = found.into();
        Ok(())
    }
}

/// The version in which the ledger has a private key's hash; `None` where it does not exist.
pub(super) fn hash_version(
    simulator: &Simulator,
    namespace: &str,
    collection: &str,
    key: &str,
) -> Result<Option<Version>, StateError> {
    let hash = simulator.state().suite().hash(key.as_bytes());
    let found = simulator.state().get_hash(namespace, collection, &hash);
    let found = found.map_err(|error| StateError::Store {
        step: "read the hash of a private key",
        source: error.into(),
    })?;
    Ok(found.map(|found| found.version))
}

/// This peer does not have the value whose hash is on the ledger. The text is Fabric's.
pub(super) fn not_available(hash: Option<Version>, value: Option<Version>) -> StateError {
    let text = |version: Option<Version>| match version {
        Some(Version { block, tx }) => format!("{{BlockNum: {block}, TxNum: {tx}}}"),
        None => "<nil>".to_owned(),
    };
    StateError::Lacking(format!(
        "private data matching public hash version is not available. Public hash version = {}, Private data version = {}",
        text(hash),
        text(value)
    ))
}

fn store(step: &'static str) -> impl FnOnce(SimulationError) -> StateError {
    move |error| StateError::Store { step, source: error.into() }
}
