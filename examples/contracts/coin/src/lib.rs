//! Coins as unspent outputs. [`weft_coin`] has the rules; this contract keeps the state.
//!
//! | Key | Value |
//! | --- | --- |
//! | `supply` | all coins, in decimal; of mints alone |
//! | `unspent~ADDRESS~PAYMENT~INDEX` | a [`Coin`], under each address that may spend it |
//! | `payment~PAYMENT` | a [`Payment`] |
//! | `history~ADDRESS~MILLIS~PAYMENT` | the transaction's id |
//!
//! A payment writes only keys that hold its own id or that of an input, and reads no range. So two
//! payments conflict only if they spend the same output. Balances are sums over the index.
//!
//! The twin in `typescript/` writes the same bytes; `tests/vectors.json` holds both to that.

use std::fmt::Display;
use std::str::FromStr;

use serde::Serialize;
use weft_coin::answers::{Page, Record};
use weft_coin::{
    Address, Amount, Coin, Encoding, Hex, Input, Output, Payment, Refusal, Scope, SignedPayment,
};
use weft_contract::{Context, Contract, ContractError, Function, Functions, Json};
use weft_crypto::{Digest, Timestamp, sha256};

const SUPPLY: &str = "supply";
const UNSPENT: &str = "unspent";
const PAYMENT: &str = "payment";
const HISTORY: &str = "history";

/// The attribute that the issuer's CA sets to `true` in the certificates of those who may mint.
pub const ISSUER: &str = "coin.issuer";

/// Entries of a page of `Unspent`.
const COINS_A_PAGE: u32 = 200;
/// Entries of a page of `History`: a payment can have 300 kB.
const RECORDS_A_PAGE: u32 = 20;

/// What each organization tells its own process of the contract, so that the endorsement policy
/// decides it. A first call would not do: any member of the channel can be the first to make one.
#[derive(Clone, Debug, Serialize)]
pub struct Currency {
    /// The name under which the contract is defined. Payments are signed for it.
    pub chaincode: String,
    /// The MSP id of the organization that mints.
    pub issuer: String,
}

impl Currency {
    fn scope(&self, ctx: &Context) -> Result<Scope, ContractError> {
        Scope::new(ctx.channel_id(), &self.chaincode).map_err(invalid)
    }
}

/// The contract: its functions by name.
#[must_use]
pub fn contract(currency: Currency) -> impl Contract {
    let [to_mint, to_pay] = [currency.clone(), currency.clone()];
    Functions::new()
        .with(
            Function::new("Mint", move |ctx, to, amount| mint(ctx, to_mint.clone(), to, amount))
                .parameters(["to", "amount"]),
        )
        .with(
            Function::new("Pay", move |ctx, signed| pay(ctx, to_pay.clone(), signed))
                .parameters(["signedPayment"]),
        )
        .with(
            Function::new("Currency", move |_: Context| {
                std::future::ready(Ok(Json(currency.clone())))
            })
            .read_only(),
        )
        .with(Function::new("Supply", supply).read_only())
        .with(Function::new("Balance", balance).parameters(["address"]).read_only())
        .with(Function::new("Unspent", unspent).parameters(["address", "bookmark"]).read_only())
        .with(Function::new("History", history).parameters(["address", "bookmark"]).read_only())
}

/// Creates coins, and returns the id that their output is named after.
async fn mint(
    ctx: Context,
    currency: Currency,
    to: String,
    amount: String,
) -> Result<String, ContractError> {
    let (scope, issuer) = (currency.scope(&ctx)?, currency.issuer);
    let creator = ctx.creator()?;
    if creator.msp_id() != issuer || creator.attribute(ISSUER)?.as_deref() != Some("true") {
        let rule = format!("only users of {issuer} with the attribute {ISSUER}=true may mint");
        return Err(ContractError::forbidden(rule));
    }
    let to = parse(&to)?;
    let output = Output::open(parse(&amount)?, to);
    let all = Amount::new(supply(ctx.clone()).await? + output.amount.get());
    let all = all.ok_or_else(|| invalid(format!("the supply would exceed {}", Amount::MAX)))?;
    ctx.put_state(SUPPLY, all.to_string()).await?;
    // Two mints can be equal, so it is their transactions that name them.
    let id = sha256(format!("mint {}", ctx.tx_id()).as_bytes());
    record(&ctx, id, &Payment { scope, inputs: Vec::new(), outputs: vec![output] }).await
}

/// Makes a [`SignedPayment`], given in hexadecimal, and returns its id. Any client of the channel may
/// bring it: what counts is the owners' signatures.
async fn pay(ctx: Context, currency: Currency, signed: String) -> Result<String, ContractError> {
    let scope = currency.scope(&ctx)?;
    let signed = SignedPayment::from_hex(&signed).map_err(invalid)?;
    signed.verify(&scope, Timestamp::from_seconds(ctx.timestamp()?.seconds)).map_err(invalid)?;
    let (payment, id) = (&signed.payment, signed.payment.id());
    if ctx.get_state(&payment_key(&id.to_string())?).await?.is_some() {
        return Err(ContractError::conflict(Refusal::Made(id).to_string()));
    }
    for Input { coin, .. } in &payment.inputs {
        let known = ctx.get_state(&unspent_key(&coin.output.to, coin)?).await?;
        if known.is_none_or(|known| known != coin.encode()) {
            return Err(ContractError::conflict(Refusal::Spent(coin.point).to_string()));
        }
        for party in coin.output.parties() {
            ctx.delete_state(&unspent_key(party, coin)?).await?;
        }
    }
    record(&ctx, id, payment).await
}

/// Writes a payment, its outputs, and its line in the history of everybody concerned.
async fn record(ctx: &Context, id: Digest, payment: &Payment) -> Result<String, ContractError> {
    for coin in payment.coins(id) {
        for party in coin.output.parties() {
            ctx.put_state(&unspent_key(party, &coin)?, coin.encode()).await?;
        }
    }
    let (id, millis) = (id.to_string(), format!("{:015}", ctx.timestamp()?.millis()));
    for party in payment.parties() {
        let key = Context::composite_key(HISTORY, &[&party.digest().to_string(), &millis, &id])?;
        ctx.put_state(&key, ctx.tx_id().to_owned()).await?;
    }
    ctx.put_state(&payment_key(&id)?, payment.encode()).await?;
    Ok(id)
}

/// All coins that were minted.
async fn supply(ctx: Context) -> Result<u64, ContractError> {
    Ok(ctx.get_json(SUPPLY).await?.unwrap_or_default())
}

/// The sum of the outputs that belong to an address; those with a hash lock belong to nobody yet.
async fn balance(ctx: Context, address: String) -> Result<u64, ContractError> {
    let (mut sum, mut bookmark) = (0, String::new());
    loop {
        let Json(page) = unspent(ctx.clone(), address.clone(), bookmark).await?;
        let owned = page.entries.iter().filter(|Hex(coin)| coin.output.owner().is_some());
        sum += owned.map(|Hex(coin)| coin.output.amount.get()).sum::<u64>();
        bookmark = page.bookmark;
        if bookmark.is_empty() {
            return Ok(sum);
        }
    }
}

/// The outputs that an address may come to spend. The first page has an empty bookmark.
async fn unspent(
    ctx: Context,
    address: String,
    bookmark: String,
) -> Result<Json<Page<Hex<Coin>>>, ContractError> {
    let owner = parse::<Address>(&address)?.digest().to_string();
    let page = ctx.partial_composite_page(UNSPENT, &[&owner], COINS_A_PAGE, &bookmark).await?;
    let entries = page.entries.iter().map(|entry| stored(&entry.value));
    Ok(Json(Page { entries: entries.collect::<Result<_, _>>()?, bookmark: page.bookmark }))
}

/// The payments from and to an address, by their time stamps.
async fn history(
    ctx: Context,
    address: String,
    bookmark: String,
) -> Result<Json<Page<Record>>, ContractError> {
    let owner = parse::<Address>(&address)?.digest().to_string();
    let page = ctx.partial_composite_page(HISTORY, &[&owner], RECORDS_A_PAGE, &bookmark).await?;
    let mut entries = Vec::new();
    for entry in page.entries {
        let (_, parts) = Context::split_composite_key(&entry.key)?;
        let [_, millis, id] = parts.as_slice() else { return Err("the history is damaged".into()) };
        entries.push(Record {
            id: Hex(parse(id)?),
            tx_id: String::from_utf8_lossy(&entry.value).into_owned(),
            millis: parse(millis)?,
            payment: stored(&ctx.get_state(&payment_key(id)?).await?.unwrap_or_default())?,
        });
    }
    Ok(Json(Page { entries, bookmark: page.bookmark }))
}

fn unspent_key(party: &Address, Coin { point, .. }: &Coin) -> Result<String, ContractError> {
    let (party, payment) = (party.digest().to_string(), point.payment.to_string());
    Context::composite_key(UNSPENT, &[&party, &payment, &point.index.to_string()])
}

fn payment_key(id: &str) -> Result<String, ContractError> {
    Context::composite_key(PAYMENT, &[id])
}

fn stored<T: Encoding>(value: &[u8]) -> Result<Hex<T>, ContractError> {
    T::decode(value).map(Hex).map_err(|error| format!("the state is damaged: {error}").into())
}

fn parse<T: FromStr<Err: Display>>(text: &str) -> Result<T, ContractError> {
    text.parse().map_err(invalid)
}

fn invalid(error: impl Display) -> ContractError {
    ContractError::invalid(error.to_string())
}
