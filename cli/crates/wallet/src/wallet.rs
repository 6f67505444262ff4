//! The wallet's file.

use bip39::Mnemonic;
use p256::PublicKey;
use serde::{Deserialize, Serialize};
use weft_base::format::{Format, FormatError, JsonError};
use weft_coin::{Address, Encoding, Hex, Key};
use weft_crypto::{RandomError, random_bytes};
use zeroize::Zeroizing;

use crate::derive::{ExtendedPublicKey, HARDENED, compress};
use crate::keyring::Keyring;
use crate::seal::{SealError, Sealed, Seed};

const FORMAT: Format = Format::new("the wallet", 1);

/// The public key from which the addresses derive, and the sealed seed unless it only watches.
#[derive(Clone)]
pub struct Wallet {
    account: ExtendedPublicKey,
    sealed: Option<Sealed>,
}

/// A wallet that cannot be read or opened.
#[derive(Debug, thiserror::Error)]
pub enum WalletError {
    /// The file has another shape.
    #[error("it is not a wallet")]
    Shape(#[source] serde_json::Error),
    /// A newer Weft wrote the file.
    #[error(transparent)]
    Version(FormatError),
    /// The file's public key is no point of the curve.
    #[error("its public key is damaged")]
    Key,
    /// It has no seed.
    #[error("the wallet only watches: prepare the payment here, and sign it where the keys are")]
    WatchOnly,
    /// The seed does not open.
    #[error("failed to open the wallet")]
    Seal(#[source] SealError),
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    version: u64,
    account: Hex<(Key, [u8; 32])>,
    #[serde(skip_serializing_if = "Option::is_none")]
    seed: Option<Sealed>,
}

/// 24 new words (BIP 39).
///
/// # Errors
/// When the system has no random numbers.
pub fn new_mnemonic() -> Result<Mnemonic, RandomError> {
    let entropy = Zeroizing::new(random_bytes::<32>()?);
    Mnemonic::from_entropy(&*entropy).map_err(|_| RandomError { wanted: entropy.len() })
}

impl Wallet {
    /// The wallet of a mnemonic. The passphrase guards the file alone: the words give the same keys
    /// under any other.
    ///
    /// # Errors
    /// [`SealError`].
    pub fn new(mnemonic: &Mnemonic, passphrase: &str) -> Result<Wallet, SealError> {
        let seed = Seed::new(mnemonic.to_seed(""));
        let watching = Wallet { account: Keyring::new(&seed).account(), sealed: None };
        let sealed = Sealed::new(&seed, passphrase, &watching.public().encode())?;
        Ok(Wallet { sealed: Some(sealed), ..watching })
    }

    /// Reads a wallet's file.
    ///
    /// # Errors
    /// [`WalletError`] says what is wrong with it.
    pub fn from_json(json: &[u8]) -> Result<Wallet, WalletError> {
        FORMAT.check_json(json).map_err(|error| match error {
            JsonError::Format(newer) => WalletError::Version(newer),
            JsonError::Shape(error) => WalletError::Shape(error),
        })?;
        let File { account: Hex((key, chain)), seed, .. } =
            serde_json::from_slice(json).map_err(WalletError::Shape)?;
        let point = PublicKey::from_sec1_bytes(&key.0).map_err(|_| WalletError::Key)?;
        Ok(Wallet { account: ExtendedPublicKey { point, chain }, sealed: seed })
    }

    /// The wallet's file.
    ///
    /// # Errors
    /// Those of `serde_json`.
    pub fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        let (account, seed) = (Hex(self.public()), self.sealed.clone());
        serde_json::to_vec_pretty(&File { version: FORMAT.version(), account, seed })
    }

    /// The same wallet without its seed: it sees everything and signs nothing.
    #[must_use]
    pub fn watch_only(&self) -> Wallet {
        Wallet { account: self.account.clone(), sealed: None }
    }

    /// The address with this index; indexes wrap at 2³¹.
    pub fn address(&self, index: u32) -> Address {
        self.account.child(index % HARDENED).into()
    }

    /// The keys. `passphrase` is asked only if there are any.
    ///
    /// # Errors
    /// Those of `passphrase`, [`WalletError::WatchOnly`], and [`WalletError::Seal`], also when the
    /// file's public key was exchanged.
    pub fn open<E: From<WalletError>>(
        &self,
        passphrase: impl FnOnce() -> Result<Zeroizing<String>, E>,
    ) -> Result<Keyring, E> {
        let sealed = self.sealed.as_ref().ok_or(WalletError::WatchOnly)?;
        let seed = sealed.open(&passphrase()?, &self.public().encode());
        Ok(Keyring::new(&seed.map_err(WalletError::Seal)?))
    }

    fn public(&self) -> (Key, [u8; 32]) {
        (compress(&self.account.point), self.account.chain)
    }
}
