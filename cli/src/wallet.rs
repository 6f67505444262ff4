//! `weft wallet`: keys, addresses and payments for the coin contract.
//!
//! `weft_wallet` decides; the modules here bring it files, a terminal and a peer. Only `ledger` knows
//! the peer, and `cold`, which signs, is not given one.

mod args;
mod cold;
mod export;
mod files;
mod ledger;
mod show;

use std::path::Path;

use weft_coin::{Address, Encoding as _, Hex, Payment};
use weft_crypto::{random_bytes, sha256};
use weft_wallet::{Draft, Funds};

pub use self::args::WalletArgs;
use self::args::{Holdings, Step};
use self::files::WalletFile;
use self::ledger::Ledger;
use crate::answer::{CommandError, Output, put};
use crate::call::{Reached, Wanted};

/// Carries out a command of the wallet. `reach` finds a peer, and the user who brings payments to it.
///
/// # Errors
/// Those of the files, the passphrase, the funds and the contract.
pub async fn run(
    WalletArgs { file, step }: WalletArgs,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let line = |name, value: String| show::value(output, name, &value);
    match step {
        Step::New { restore } => line("address", cold::new(&file, restore)?.to_string()),
        Step::Watch { out } => files::create(&out, &file.read()?.watch_only().to_json()?),
        Step::Address { with, threshold } => {
            line("address", shared(file.read()?.address(0), &with, threshold)?.to_string())
        }
        Step::Secret { out } => {
            let secret = random_bytes::<32>()?;
            files::create(&out, format!("{}\n", secret.to_hex()).as_bytes())?;
            line("hash", sha256(&secret).to_string())
        }
        Step::Sign { draft, yes } => cold::sign(&file, &draft, yes),
        Step::Export(args) => export::export(&file, args),
        Step::Receive(place) => {
            let (wallet, ledger) = (file.read()?, Ledger::reach(place, reach).await?);
            line("address", ledger.scan(&wallet).await?.fresh.to_string())
        }
        Step::Balance(holdings) => {
            put(&show::balance(&funds(&file, holdings, reach).await?.1, output)?)
        }
        Step::History(Holdings { place, of }) => {
            let ledger = Ledger::reach(place, reach).await?;
            put(&show::history(
                &ledger.statement(&addresses(&file, of, &ledger).await?).await?,
                output,
            )?)
        }
        Step::Mint { to, amount, place } => {
            line("payment", Ledger::reach(place, reach).await?.mint(&to, amount).await?)
        }
        Step::Pay(order) => {
            let pay = |funds: &Funds| order.terms.payment(funds);
            spend(&file, order.holdings, pay, None, output, reach).await
        }
        Step::Prepare { order, out } => {
            let pay = |funds: &Funds| order.terms.payment(funds);
            spend(&file, order.holdings, pay, Some(&out), output, reach).await
        }
        Step::Claim { secret, holdings, out } => {
            let secret = files::secret(&secret)?;
            let claim = |funds: &Funds| Ok(funds.claim(secret)?);
            spend(&file, holdings, claim, out.as_deref(), output, reach).await
        }
        Step::Refund { holdings, out } => {
            spend(&file, holdings, |funds| Ok(funds.refund()?), out.as_deref(), output, reach).await
        }
        Step::Submit { draft, user } => {
            let Hex(signed) = files::draft(&draft)?.payment;
            signed.check_signatures()?;
            let ledger = Ledger::reach(user.at(&signed.payment.scope), reach).await?;
            line("payment", ledger.pay(&signed).await?)
        }
    }
}

/// The address that `own` shares with `others`; `own` itself without any.
fn shared(own: Address, others: &[Address], threshold: u8) -> Result<Address, CommandError> {
    let key = |one: &Address| one.sole_key().ok_or(format!("{one} is shared already"));
    let keys = others.iter().chain([&own]).map(key).collect::<Result<_, _>>()?;
    Ok(Address::new(threshold, keys)?)
}

/// The address that was named, or else those of the wallet up to the last one in use.
async fn addresses(
    file: &WalletFile,
    named: Option<Address>,
    ledger: &Ledger,
) -> Result<Vec<Address>, CommandError> {
    match named {
        Some(address) => Ok(vec![address]),
        None => Ok(ledger.scan(&file.read()?).await?.known),
    }
}

async fn funds(
    file: &WalletFile,
    Holdings { place, of }: Holdings,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(Ledger, Funds), CommandError> {
    let ledger = Ledger::reach(place, reach).await?;
    let funds = ledger.funds(addresses(file, of, &ledger).await?).await?;
    Ok((ledger, funds))
}

/// Builds a payment, and writes it to `out` unsigned, or else signs and submits it.
async fn spend(
    file: &WalletFile,
    holdings: Holdings,
    build: impl FnOnce(&Funds) -> Result<Payment, CommandError>,
    out: Option<&Path>,
    output: Output,
    reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
) -> Result<(), CommandError> {
    let (ledger, funds) = funds(file, holdings, reach).await?;
    let addresses = u32::try_from(funds.addresses.len())?;
    let mut draft = Draft { payment: Hex(build(&funds)?.into()), addresses };
    if let Some(out) = out {
        files::create(out, &draft.to_json()?)?;
        eprintln!("next: weft wallet sign {}", out.display());
        return Ok(());
    }
    let keyring = file.open()?;
    eprint!("{}", keyring.review(&draft)?);
    keyring.sign(&mut draft);
    let Hex(signed) = draft.payment;
    let cosign = |error| format!("{error}; prepare the payment for the other owners to sign");
    signed.check_signatures().map_err(cosign)?;
    show::value(output, "payment", &ledger.pay(&signed).await?)
}
