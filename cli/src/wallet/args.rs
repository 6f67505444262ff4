//! The command line of `weft wallet`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use weft_coin::{Address, Amount, Lock, Output, Payment, Scope};
use weft_crypto::{Digest, Timestamp, random_bytes};
use weft_rpc::clock::now;
use weft_wallet::Funds;

use super::export::ExportArgs;
use super::files::WalletFile;
use crate::answer::CommandError;

/// Arguments of `wallet`.
#[derive(Debug, Args)]
pub struct WalletArgs {
    #[command(flatten)]
    pub(super) file: WalletFile,
    #[command(subcommand)]
    pub(super) step: Step,
}

#[derive(Debug, Subcommand)]
pub(super) enum Step {
    /// Make a wallet, and show its 24 words once. Needs no network.
    New {
        /// Take the words of an earlier wallet, from the terminal or standard input.
        #[arg(long)]
        restore: bool,
    },
    /// Write a copy without keys, which sees everything and can prepare payments.
    Watch {
        /// The copy.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Print the wallet's first address, or one that it shares with others. Needs no network.
    Address {
        /// The address of another owner. May be repeated.
        #[arg(long, value_name = "ADDRESS", requires = "threshold")]
        with: Vec<Address>,
        /// How many of the owners must sign.
        #[arg(long, value_name = "COUNT", default_value_t = 1, hide_default_value = true)]
        threshold: u8,
    },
    /// Print the first address that nothing was paid to.
    Receive(Place),
    /// Show the unspent outputs, and how much can be spent now.
    Balance(Holdings),
    /// Show all payments, the oldest first.
    History(Holdings),
    /// Create coins. It takes a user of the issuer's, and no wallet.
    Mint {
        /// Who gets them.
        #[arg(value_name = "ADDRESS")]
        to: Address,
        /// How many.
        amount: Amount,
        #[command(flatten)]
        place: Place,
    },
    /// Sign a payment, and wait until it is committed.
    Pay(Order),
    /// Write a payment to a file, unsigned. Needs no passphrase.
    Prepare {
        #[command(flatten)]
        order: Order,
        /// The file.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Show a prepared payment, ask, and add this wallet's signatures. Needs no network.
    Sign {
        /// The payment's file.
        #[arg(value_name = "FILE")]
        draft: PathBuf,
        /// Do not ask.
        #[arg(long)]
        yes: bool,
    },
    /// Send a signed payment, and wait until it is committed. Needs no wallet.
    Submit {
        /// The payment's file.
        #[arg(value_name = "FILE")]
        draft: PathBuf,
        #[command(flatten)]
        user: User,
    },
    /// Write a new secret for a hash lock to a file, and print its hash.
    Secret {
        /// The file.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Take the outputs that wait for a secret. This publishes the secret.
    Claim {
        /// The file with the secret.
        #[arg(long, value_name = "FILE")]
        secret: PathBuf,
        #[command(flatten)]
        holdings: Holdings,
        /// Only prepare the payment, in this file.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Take back the outputs whose hash locks have expired.
    Refund {
        #[command(flatten)]
        holdings: Holdings,
        /// Only prepare the payment, in this file.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Write the wallet's X.509 identity for Fabric's SDKs, or the request for its certificate.
    #[command(subcommand)]
    Export(ExportArgs),
}

/// Who talks to the peer. That user owns nothing by it.
#[derive(Debug, Args)]
pub(super) struct User {
    /// Organization to act for, as for `invoke`.
    #[arg(long, value_name = "MSP_ID")]
    pub(super) org: Option<String>,
    /// The organization's user to act as, as for `invoke`.
    #[arg(long, value_name = "NAME")]
    pub(super) user: Option<String>,
}

#[derive(Debug, Args)]
pub(super) struct Place {
    #[command(flatten)]
    pub(super) user: User,
    /// Channel. When absent, that of the contract.
    #[arg(long, value_name = "ID")]
    pub(super) channel: Option<String>,
    /// The coin contract. When absent, the channel's only contract.
    #[arg(long, value_name = "NAME")]
    pub(super) chaincode: Option<String>,
}

#[derive(Debug, Args)]
pub(super) struct Holdings {
    #[command(flatten)]
    pub(super) place: Place,
    /// Take the outputs of this address, such as a shared one, and not the wallet's.
    #[arg(long, value_name = "ADDRESS")]
    pub(super) of: Option<Address>,
}

#[derive(Debug, Args)]
pub(super) struct Order {
    #[command(flatten)]
    pub(super) terms: Terms,
    #[command(flatten)]
    pub(super) holdings: Holdings,
}

#[derive(Debug, Args)]
pub(super) struct Terms {
    /// The recipient.
    #[arg(value_name = "ADDRESS")]
    to: Address,
    /// How much.
    amount: Amount,
    /// The recipient cannot spend it before then: a time of RFC 3339, or from now, such as 48h.
    #[arg(long, value_name = "TIME", value_parser = time, conflicts_with = "hash_lock")]
    not_before: Option<Timestamp>,
    /// The recipient must show the secret of this hash.
    #[arg(long, value_name = "HASH", requires = "refund_after")]
    hash_lock: Option<Digest>,
    /// From when the payer can take it back, if nobody has claimed it.
    #[arg(long, value_name = "TIME", value_parser = time, requires = "hash_lock")]
    refund_after: Option<Timestamp>,
}

impl User {
    pub(super) fn at(self, Scope { channel, chaincode }: &Scope) -> Place {
        let (channel, chaincode) = (Some(channel.to_string()), Some(chaincode.to_string()));
        Place { user: self, channel, chaincode }
    }
}

impl Terms {
    pub(super) fn payment(self, funds: &Funds) -> Result<Payment, CommandError> {
        let lock = match (self.hash_lock.zip(self.refund_after), funds.addresses.first()) {
            (Some((hash, after)), Some(own)) => Lock::Hash { hash, refund: own.clone(), after },
            (Some(_), None) => return Err("there is no address for the refund".into()),
            (None, _) => self.not_before.map_or(Lock::Open, Lock::Time),
        };
        let draw = usize::from_be_bytes(random_bytes()?);
        Ok(funds.pay(Output { amount: self.amount, to: self.to, lock }, draw)?)
    }
}

fn time(text: &str) -> Result<Timestamp, &'static str> {
    let from_now = || weft_base::duration::parse(text).ok().map(|by| now().saturating_add(by));
    let time = Timestamp::from_rfc3339(text).or_else(from_now);
    let time = time.ok_or("it must be like 2031-01-31T12:00:00Z, or like 48h")?;
    Ok(Timestamp::from_seconds(time.seconds()))
}
