//! The wallet's files, and the secrets that it is told.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use clap::Args;
use weft_base::format::JsonError;
use weft_coin::{Encoding as _, Preimage};
use weft_files::durable;
use weft_model::text::report;
use weft_wallet::{Draft, Keyring, Wallet};
use zeroize::Zeroizing;

use crate::answer::CommandError;

/// The variable that may hold the passphrase. No argument does: every user can list those.
const PASSPHRASE: &str = "WEFT_PASSPHRASE";

/// More than the largest payment takes.
const MAX_BYTES: usize = 1024 * 1024;

#[derive(Debug, Args)]
pub(super) struct WalletFile {
    /// The wallet.
    #[arg(short = 'w', long = "wallet", id = "wallet", global = true, value_name = "FILE")]
    #[arg(default_value = "wallet.json", env = "WEFT_WALLET")]
    pub(super) path: PathBuf,
    /// A file whose first line is the passphrase. When absent, WEFT_PASSPHRASE, or else the terminal.
    #[arg(long, global = true, value_name = "FILE", env = "WEFT_PASSPHRASE_FILE")]
    passphrase_file: Option<PathBuf>,
}

impl WalletFile {
    pub(super) fn read(&self) -> Result<Wallet, CommandError> {
        Wallet::from_json(text(&self.path)?.as_bytes()).map_err(|error| unread(&self.path, &error))
    }

    pub(super) fn open(&self) -> Result<Keyring, CommandError> {
        self.read()?.open(|| self.passphrase(false))
    }

    /// The passphrase. A new one is typed twice.
    pub(super) fn passphrase(&self, is_new: bool) -> Result<Zeroizing<String>, CommandError> {
        if let Some(path) = &self.passphrase_file {
            return Ok(text(path)?.lines().next().unwrap_or_default().to_owned().into());
        }
        if let Ok(passphrase) = std::env::var(PASSPHRASE) {
            return Ok(passphrase.into());
        }
        let ask = |prompt: &str| {
            let other = |_| format!("no terminal to ask at: set --passphrase-file or {PASSPHRASE}");
            rpassword::prompt_password(prompt).map(Zeroizing::new).map_err(other)
        };
        let passphrase = ask(&format!("passphrase of {}: ", self.path.display()))?;
        if is_new && ask("once more: ")? != passphrase {
            return Err("the passphrases differ".into());
        }
        Ok(passphrase)
    }
}

pub(super) fn draft(path: &Path) -> Result<Draft, CommandError> {
    Draft::from_json(text(path)?.as_bytes()).map_err(|error| {
        if let JsonError::Format(newer) = &error {
            return unread(path, newer);
        }
        // The text comes from another machine, and errors quote it.
        let reason = error.to_string();
        format!("{} is not a prepared payment: {}", path.display(), reason.escape_debug()).into()
    })
}

pub(super) fn secret(path: &Path) -> Result<Preimage, CommandError> {
    let other = |_| format!("{} is not a secret of 64 hexadecimal digits", path.display());
    Ok(Preimage::from_hex(text(path)?.trim()).map_err(other)?)
}

pub(super) fn text(path: &Path) -> Result<Zeroizing<String>, CommandError> {
    File::open(path).and_then(read_all).map_err(|error| unread(path, &error))
}

/// A text of bounded length, in memory that is never moved: no copy of a secret stays behind.
pub(super) fn read_all(source: impl io::Read) -> io::Result<Zeroizing<String>> {
    let mut text = Zeroizing::new(String::with_capacity(MAX_BYTES + 1));
    match source.take(MAX_BYTES as u64).read_to_string(&mut text)? {
        MAX_BYTES => Err(io::ErrorKind::FileTooLarge.into()),
        _ => Ok(text),
    }
}

fn unread(path: &Path, error: &(dyn std::error::Error + 'static)) -> CommandError {
    format!("failed to read {}: {}", path.display(), report(error)).into()
}

/// Makes a file of mode 0600 that is whole or absent, and never takes the place of another.
pub(super) fn create(path: &Path, contents: &[u8]) -> Result<(), CommandError> {
    let write = || {
        let path = std::path::absolute(path)?;
        let folder = path.parent().ok_or(io::ErrorKind::IsADirectory)?;
        weft_ops::private::make_folder(folder)?;
        durable::create(&path, contents)
    };
    write().map_err(|error| format!("failed to create {}: {error}", path.display()).into())
}
