//! Chaincode packages: a gzipped tar of `metadata.json` (type and label) and `code.tar.gz` (Fabric:
//! core/chaincode/persistence/chaincode_package.go). In a package of a contract that runs as a
//! service the code is a `connection.json` with the service's address.

mod archive;
mod connection;
mod error;
mod id;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use weft_crypto::Suite;

pub use connection::{Connection, ConnectionError, ConnectionTls};
pub use error::PackageError;
pub use id::{Label, LabelError, PackageId, PackageIdError};

/// The type of packages of contracts that run as a service.
pub const SERVICE_TYPE: &str = "ccaas";

/// Name of the metadata in a package.
const METADATA: &str = "metadata.json";
/// Name of the code in a package.
const CODE: &str = "code.tar.gz";
/// Name of the connection settings in the code.
const CONNECTION: &str = "connection.json";
/// Largest metadata or connection settings, bytes.
const MAX_JSON_BYTES: u64 = 1024 * 1024;
/// Largest code once the package is decompressed, bytes.
const MAX_CODE_BYTES: u64 = 512 * 1024 * 1024;

/// `metadata.json`, in the order of fields that Fabric writes.
#[derive(Debug, Serialize, Deserialize)]
struct Metadata {
    #[serde(default)]
    path: String,
    #[serde(rename = "type", default)]
    kind: String,
    #[serde(default)]
    label: String,
}

/// The direction of the connection between a peer and the contract of a package. Each package has
/// exactly one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    /// The contract is a service, which the peer dials.
    Dialled(Connection),
    /// The contract dials the peer and registers: the package is of another type, or its
    /// `connection.json` has no address.
    Registers,
}

/// A parsed chaincode package.
#[derive(Debug, Clone)]
pub struct Package {
    id: PackageId,
    kind: String,
    code: Bytes,
}

impl Package {
    /// Reads a package for a peer whose key is of `suite`.
    ///
    /// # Errors
    /// Fails on anything but a gzipped tar of files, among them valid metadata and code.
    pub fn parse(suite: Suite, bytes: &[u8]) -> Result<Self, PackageError> {
        const WHAT: &str = "the package";
        let mut files = archive::read(
            WHAT,
            bytes,
            &[(METADATA, MAX_JSON_BYTES), (CODE, MAX_CODE_BYTES)],
            archive::OtherEntries::MustBeFiles,
        )?;
        let missing = |file| PackageError::Missing { file, archive: WHAT };
        let code = files.remove(CODE).ok_or(missing(CODE))?;
        let metadata = files.remove(METADATA).ok_or(missing(METADATA))?;
        let metadata: Metadata = serde_json::from_slice(&metadata)
            .map_err(|source| PackageError::Json { file: METADATA, source })?;
        let label = Label::new(metadata.label)?;
        Ok(Self { id: PackageId::of(suite, &label, bytes), kind: metadata.kind, code: code.into() })
    }

    /// Builds a package of a contract that runs as a service. Equal input gives equal bytes and so
    /// the same package id.
    ///
    /// # Errors
    /// Fails when the archive cannot be written, which memory does not cause.
    pub fn build(label: &Label, connection: &Connection) -> Result<Bytes, PackageError> {
        let json = |file, result: Result<Vec<u8>, _>| {
            result.map_err(|source| PackageError::Json { file, source })
        };
        let connection = json(CONNECTION, serde_json::to_vec_pretty(connection))?;
        let code = archive::write("code", &[(CONNECTION, &connection)])?;
        let metadata = Metadata {
            path: String::new(),
            kind: SERVICE_TYPE.to_owned(),
            label: label.as_str().to_owned(),
        };
        let metadata = json(METADATA, serde_json::to_vec(&metadata))?;
        Ok(archive::write("the package", &[(METADATA, &metadata), (CODE, &code)])?.into())
    }

    /// The package's id: its label and the hash of its bytes.
    #[must_use]
    pub fn id(&self) -> &PackageId {
        &self.id
    }

    /// Its type, such as `ccaas`, `golang` or `node`, as written.
    #[must_use]
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// Whether its contract runs as a service. Others are started outside of the peer and register
    /// with it.
    #[must_use]
    pub fn is_service(&self) -> bool {
        self.kind.eq_ignore_ascii_case(SERVICE_TYPE)
    }

    /// The direction of the connection to its contract.
    ///
    /// # Errors
    /// Fails when `connection.json` is missing or invalid.
    pub fn reach(&self) -> Result<Reach, PackageError> {
        const WHAT: &str = "the package's code";
        if !self.is_service() {
            return Ok(Reach::Registers);
        }
        let mut files = archive::read(
            WHAT,
            &self.code,
            &[(CONNECTION, MAX_JSON_BYTES)],
            archive::OtherEntries::Ignored,
        )?;
        let json = files
            .remove(CONNECTION)
            .ok_or(PackageError::Missing { file: CONNECTION, archive: WHAT })?;
        let connection: Connection = serde_json::from_slice(&json)
            .map_err(|source| PackageError::Json { file: CONNECTION, source })?;
        connection.validate().map_err(PackageError::Connection)?;
        Ok(match connection.address.is_empty() {
            true => Reach::Registers,
            false => Reach::Dialled(connection),
        })
    }
}
