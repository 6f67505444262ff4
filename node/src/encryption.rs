//! The encryption of a peer's stores. A store is encrypted if its folder has the file [`HEADER`],
//! which it gets when it is created or never.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use weft_encryption::{DataKey, EncryptedKv, Header, HeaderError, Scope};
use weft_files::{PRIVATE, durable};
use weft_keystore::WrappingKeys;
use weft_ledger::kv::Kv;
use weft_settings::EncryptionScope;

/// The file with a store's wrapped data key. It is beside the database, whose files would keep
/// the copy under an earlier key.
pub const HEADER: &str = "DATA-KEY";
/// More than any header has, bytes.
const MAX_HEADER: u64 = 4096;
const TO_CHANGE: &str =
    "a ledger keeps its encryption: restore the setting, or remove the ledger and join again";

/// What the settings ask for; by default, no encryption.
#[derive(Default)]
pub struct Encryption(Option<(Scope, WrappingKeys)>);

/// Why a store cannot be used with the settings and the keys.
pub enum Unusable {
    /// A newer Weft wrote its header.
    Newer(anyhow::Error),
    /// Its header cannot be read, whatever the settings are.
    Damaged(anyhow::Error),
    /// It has another scope or key. A changed bit in the wrapped key looks the same.
    Misfit(anyhow::Error),
}

impl From<Unusable> for io::Error {
    fn from(unusable: Unusable) -> Self {
        let (Unusable::Newer(error) | Unusable::Damaged(error) | Unusable::Misfit(error)) =
            unusable;
        io::Error::other(error)
    }
}

impl Encryption {
    /// Reads the keys.
    pub fn load(settings: &weft_settings::Encryption) -> anyhow::Result<Self> {
        let scope = match settings.scope {
            EncryptionScope::None => return Ok(Self(None)),
            EncryptionScope::PrivateData => Scope::PrivateData,
            EncryptionScope::All => Scope::All,
        };
        let keys = WrappingKeys::open(&settings.key_file).with_context(|| {
            format!("failed to use encryption.keyFile {}", settings.key_file.display())
        })?;
        Ok(Self(Some((scope, keys))))
    }

    /// Gives a new store its data key.
    pub fn begin(&self, folder: &Path) -> anyhow::Result<()> {
        let Some((scope, keys)) = &self.0 else { return Ok(()) };
        write(folder, &DataKey::generate(*scope)?.wrap(keys.current())?)
    }

    /// Checks that the settings and the keys are those of a store.
    pub fn check(&self, folder: &Path) -> Result<(), Unusable> {
        let header = read(folder).map_err(|error| match error.downcast_ref() {
            Some(HeaderError::Format(_)) => Unusable::Newer(error),
            _ => Unusable::Damaged(error),
        })?;
        self.data_key(header).map(drop).map_err(Unusable::Misfit)
    }

    /// The store as the ledger uses it. From now on the current key wraps its data key; the lock of
    /// the open `store` keeps other processes from that file.
    pub fn apply(&self, folder: &Path, store: Arc<dyn Kv>) -> anyhow::Result<Arc<dyn Kv>> {
        let (Some((key, position)), Some((_, keys))) = (self.data_key(read(folder)?)?, &self.0)
        else {
            return Ok(store);
        };
        if position > 0 {
            write(folder, &key.wrap(keys.current())?)?;
            tracing::info!(ledger = %folder.display(), "wrapped the data key with the current key");
        }
        Ok(Arc::new(EncryptedKv::new(store, &key)))
    }

    /// As [`Header::open`]; `None` for a store that is not encrypted, and is not meant to be.
    fn data_key(&self, header: Option<Header>) -> anyhow::Result<Option<(DataKey, usize)>> {
        let (header, (scope, keys)) = match (header, &self.0) {
            (None, None) => return Ok(None),
            (Some(header), Some(wanted)) => (header, wanted),
            (None, Some((scope, _))) => bail!(
                "encryption.scope is {scope}, but it is not encrypted or has lost its file {HEADER}; {TO_CHANGE}"
            ),
            (Some(header), None) => {
                bail!("encryption.scope is none, but its scope is {}; {TO_CHANGE}", header.scope())
            }
        };
        let found = header.scope();
        ensure!(
            found == *scope,
            "encryption.scope is {scope}, but its scope is {found}; {TO_CHANGE}"
        );
        Ok(Some(header.open(keys.all()).context("failed to use encryption.keyFile")?))
    }
}

fn read(folder: &Path) -> anyhow::Result<Option<Header>> {
    let (path, mut stored) = (folder.join(HEADER), Vec::new());
    match File::open(&path).and_then(|file| file.take(MAX_HEADER).read_to_end(&mut stored)) {
        Ok(_) => Ok(Some(Header::from_stored(&stored)?)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("failed to read {}", path.display())),
    }
}

/// A crash leaves the earlier header or this one.
fn write(folder: &Path, header: &Header) -> anyhow::Result<()> {
    let path = folder.join(HEADER);
    durable::replace(&path, &header.to_stored(), PRIVATE)
        .with_context(|| format!("failed to write {}", path.display()))
}
