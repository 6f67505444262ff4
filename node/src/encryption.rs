//! The encryption of a peer's stores. A store is encrypted if its folder has the file [`HEADER`],
//! which it gets when it is created or never.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use weft_crypto::Suite;
use weft_encryption::{DataKey, EncryptedKv, Header, HeaderError, Scope};
use weft_files::{PRIVATE, durable};
use weft_keystore::WrappingKeys;
use weft_ledger::kv::Kv;
use weft_settings::{EncryptionScope, PeerSettings};

/// The file with a store's wrapped data key. It is beside the database, whose files would keep
/// the copy under an earlier key.
pub const HEADER: &str = "DATA-KEY";
/// More than any header has, bytes.
const MAX_HEADER: u64 = 4096;
const TO_CHANGE: &str =
    "a ledger keeps its encryption: restore the setting, or remove the ledger and join again";

/// What the settings ask for; by default, no encryption.
#[derive(Default)]
pub struct Encryption(Option<Wanted>);

struct Wanted {
    /// For new stores. An existing store keeps its own.
    suite: Suite,
    scope: Scope,
    keys: WrappingKeys,
}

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
    /// Reads the keys of a peer, whose new stores get the suite of its certificate.
    pub fn load(peer: &PeerSettings) -> anyhow::Result<Self> {
        Self::with_suite(&peer.encryption, || {
            Ok(weft_msp_folder::load_node_certificate(&peer.msp.dir)?.public_key().suite())
        })
    }

    /// Reads the keys. `suite` is called only if the settings ask for encryption.
    pub fn with_suite(
        settings: &weft_settings::Encryption,
        suite: impl FnOnce() -> anyhow::Result<Suite>,
    ) -> anyhow::Result<Self> {
        let scope = match settings.scope {
            EncryptionScope::None => return Ok(Self(None)),
            EncryptionScope::PrivateData => Scope::PrivateData,
            EncryptionScope::All => Scope::All,
        };
        let keys = WrappingKeys::open(&settings.key_file).with_context(|| {
            format!("failed to use encryption.keyFile {}", settings.key_file.display())
        })?;
        Ok(Self(Some(Wanted { suite: suite()?, scope, keys })))
    }

    /// Gives a new store its data key.
    pub fn begin(&self, folder: &Path) -> anyhow::Result<()> {
        let Some(Wanted { suite, scope, keys }) = &self.0 else { return Ok(()) };
        write(folder, &DataKey::generate(*suite, *scope)?.wrap(keys.current())?)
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
        let (Some((key, position)), Some(Wanted { keys, .. })) =
            (self.data_key(read(folder)?)?, &self.0)
        else {
            return Ok(store);
        };
        if position > 0 {
            write(folder, &key.wrap(keys.current())?)?;
            tracing::info!(ledger = %folder.display(), "wrapped the data key with the current key");
        }
        Ok(Arc::new(EncryptedKv::new(store, &key)))
    }

    /// Whether a store is encrypted with SM4, although a new one would get AES.
    pub fn has_earlier_cipher(&self, folder: &Path) -> bool {
        let wanted = self.0.as_ref().map(|wanted| wanted.suite);
        let found = read(folder).ok().flatten().map(|header| header.suite());
        (wanted, found) == (Some(Suite::P256Sha256), Some(Suite::Sm2Sm3))
    }

    /// As [`Header::open`]; `None` for a store that is not encrypted, and is not meant to be.
    fn data_key(&self, header: Option<Header>) -> anyhow::Result<Option<(DataKey, usize)>> {
        let (header, Wanted { scope, keys, .. }) = match (header, &self.0) {
            (None, None) => return Ok(None),
            (Some(header), Some(wanted)) => (header, wanted),
            (None, Some(Wanted { scope, .. })) => bail!(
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
