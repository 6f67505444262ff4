//! A wallet for the coins of [`weft_coin`]: keys from a mnemonic, sealed with a passphrase, and
//! payments with them.
//!
//! A [`Wallet`] is what its file holds. It never changes: which addresses are in use is read from the
//! ledger, so the mnemonic is the whole backup. Without the passphrase it gives addresses, which is
//! enough for [`Funds`] to build a payment. With it, it gives a [`Keyring`], which shows a payment as
//! a [`Review`] and signs it.
//!
//! | Path (BIP 44, with the coin type of test networks) | Key |
//! | --- | --- |
//! | `m/44'/1'/0'/0/i` | of address `i` |
//! | `m/44'/1'/1'` | of an X.509 identity; the only one that is ever exported |

mod derive;
mod funds;
mod keyring;
mod review;
mod seal;
mod statement;
mod wallet;

pub use bip39::{Error as MnemonicError, Mnemonic};
pub use derive::GAP;
pub use funds::{Funds, FundsError};
pub use keyring::{Draft, Keyring, SignError};
pub use review::Review;
pub use seal::SealError;
pub use statement::{Line, statement};
pub use wallet::{Wallet, WalletError, new_mnemonic};
