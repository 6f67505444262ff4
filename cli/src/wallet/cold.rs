//! What the machine with the keys does. Nothing here can reach a network: it has files and a terminal.

use std::io::{IsTerminal as _, stdin};
use std::path::Path;

use weft_coin::{Address, Refusal};
use weft_wallet::{Mnemonic, MnemonicError, Wallet, new_mnemonic};
use zeroize::Zeroizing;

use super::files::{self, WalletFile};
use crate::answer::{CommandError, consents, put, save};

/// Makes the wallet's file, and returns its first address.
pub(super) fn new(file: &WalletFile, restore: bool) -> Result<Address, CommandError> {
    if file.path.exists() {
        return Err(format!("{} exists; name another with --wallet", file.path.display()).into());
    }
    let mnemonic = if restore { told_mnemonic()? } else { new_mnemonic()? };
    let wallet = Wallet::new(&mnemonic, &file.passphrase(true)?)?;
    files::create(&file.path, &wallet.to_json()?)?;
    if !restore {
        eprintln!("Write these words down: they restore the wallet, for you or for a thief.");
        eprintln!("  {mnemonic}");
    }
    Ok(wallet.address(0))
}

fn told_mnemonic() -> Result<Mnemonic, CommandError> {
    let words = match stdin().is_terminal() {
        true => Zeroizing::new(rpassword::prompt_password("the words: ")?),
        false => files::read_all(stdin())?,
    };
    Mnemonic::parse(words.as_str()).map_err(|error| match error {
        MnemonicError::UnknownWord(index) => {
            format!("failed to read the words: word {} is not in the list", index + 1).into()
        }
        other => format!("failed to read the words: {other}").into(),
    })
}

/// Shows the payment of a file, and with consent adds the wallet's signatures to the file.
pub(super) fn sign(file: &WalletFile, path: &Path, yes: bool) -> Result<(), CommandError> {
    let (mut draft, keyring) = (files::draft(path)?, file.open()?);
    put(&keyring.review(&draft)?.to_string())?;
    if !yes && !consents("sign?")? {
        return Err("not signed".into());
    }
    keyring.sign(&mut draft);
    let next = match draft.payment.0.check_signatures() {
        Ok(()) => "next: weft wallet submit".to_owned(),
        Err(Refusal::Unsigned { found, needed, .. }) => {
            format!("{found} of {needed} signatures; next, another owner: weft wallet sign")
        }
        Err(other) => return Err(other.into()),
    };
    save(path, &draft.to_json()?, false)?;
    eprintln!("{next} {}", path.display());
    Ok(())
}
