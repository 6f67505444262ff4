//! The file in a peer's data directory that gives contracts more than one process. `weft up` writes
//! it, and the peer follows it while it runs.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};

use crate::error::{BuildError, failed};

/// Below the data directory.
const FILE: &str = "contract-replicas.json";

/// The processes of one package's contract.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replicas {
    /// How many the peer starts of a package that it has built; one when absent. With 0 it starts
    /// one when a call needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processes: Option<u32>,
    /// Where a service listens, besides the address in its package.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<SocketAddr>,
}

impl Replicas {
    /// One process, which the peer starts only when a call needs it.
    #[must_use]
    pub fn on_demand() -> Self {
        Self { processes: Some(0), addresses: Vec::new() }
    }
}

/// The content of the file, by package id.
pub type ReplicaTable = BTreeMap<String, Replicas>;

/// The file of the peer with this data directory.
#[must_use]
pub fn replicas_file(data_dir: &Path) -> PathBuf {
    data_dir.join(FILE)
}

/// Reads the file; a missing one is empty.
///
/// # Errors
/// Fails when it cannot be read, or is not such a table.
pub fn read_replicas(file: &Path) -> Result<ReplicaTable, BuildError> {
    let json = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(ReplicaTable::new()),
        read => read.map_err(failed("read", file))?,
    };
    serde_json::from_slice(&json).map_err(io::Error::from).map_err(failed("read", file))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_file_is_empty_and_a_misspelt_field_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let file = replicas_file(dir.path());
        assert!(read_replicas(&file).unwrap().is_empty());

        fs::write(&file, r#"{"a:1": {"processes": 3}, "b:1": {"addresses": ["127.0.0.1:9"]}}"#)
            .unwrap();
        let table = read_replicas(&file).unwrap();
        assert_eq!(table["a:1"].processes, Some(3));
        assert_eq!(table["b:1"].addresses, ["127.0.0.1:9".parse().unwrap()]);

        fs::write(&file, r#"{"a:1": {"proceses": 3}}"#).unwrap();
        let error = weft_base::report(&read_replicas(&file).unwrap_err());
        assert!(error.contains("proceses") && error.contains(FILE), "{error}");
    }
}
