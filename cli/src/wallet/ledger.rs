//! The coin contract, as a wallet calls it.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::try_join_all;
use serde::de::{DeserializeOwned, IgnoredAny};
use weft_base::Backoff;
use weft_client::{Call, ClientError, Gateway, Submitted};
use weft_coin::answers::Page;
use weft_coin::{Address, Amount, Coin, Encoding as _, Hex, Scope, SignedPayment};
use weft_protos::common::Envelope;
use weft_rpc::clock::now;
use weft_wallet::{Funds, GAP, Line, Wallet, statement};

use super::args::{Place, User};
use crate::answer::{CommandError, patiently};
use crate::call::{Reached, Wanted};

/// The most bytes of entries that are read for one list. Anybody can pay to an address.
const MAX_BYTES: usize = 256 << 20;

pub(super) struct Ledger(Reached);

/// A wallet's addresses, as a ledger knows them.
pub(super) struct Scan {
    /// From the first one to the last one with a history.
    pub(super) known: Vec<Address>,
    /// The first one without.
    pub(super) fresh: Address,
}

impl Ledger {
    pub(super) async fn reach(
        Place { user: User { org, user }, channel, chaincode }: Place,
        reach: impl AsyncFnOnce(&Wanted) -> Result<Reached, CommandError>,
    ) -> Result<Ledger, CommandError> {
        let needs_chaincode = true;
        let wanted = Wanted { org, user, channel, chaincode, needs_chaincode, ..Wanted::default() };
        reach(&wanted).await.map(Ledger)
    }

    /// Asks about a wallet's addresses in order, until [`GAP`] in a row have no history.
    pub(super) async fn scan(&self, wallet: &Wallet) -> Result<Scan, CommandError> {
        let (mut asked, mut end, mut fresh) = (0, 0, None);
        while asked < end + GAP {
            let indexes = asked..end + GAP;
            let ask = async |index| self.page("History", &wallet.address(index), "").await;
            let pages: Vec<(Page<IgnoredAny>, _)> = try_join_all(indexes.clone().map(ask)).await?;
            asked = indexes.end;
            for (index, (page, _)) in indexes.zip(pages) {
                match page.entries.is_empty() {
                    true => fresh = fresh.or(Some(index)),
                    false => end = index + 1,
                }
            }
        }
        let known = (0..end.max(1)).map(|index| wallet.address(index)).collect();
        Ok(Scan { known, fresh: wallet.address(fresh.unwrap_or(end)) })
    }

    pub(super) async fn funds(&self, addresses: Vec<Address>) -> Result<Funds, CommandError> {
        let listed: Vec<Hex<Coin>> = self.list("Unspent", &addresses).await?;
        // A hash lock between two of the addresses is listed for both.
        let coins = BTreeMap::from_iter(listed.into_iter().map(|Hex(coin)| (coin.point, coin)));
        let scope = Scope::new(self.0.channel.as_str(), &self.0.chaincode)?;
        Ok(Funds { scope, addresses, coins: coins.into_values().collect(), now: now() })
    }

    pub(super) async fn statement(&self, of: &[Address]) -> Result<Vec<Line>, CommandError> {
        Ok(statement(of, self.list("History", of).await?))
    }

    /// Mints, and returns the id that the new output is named after.
    pub(super) async fn mint(&self, to: &Address, amount: Amount) -> Result<String, CommandError> {
        self.submit("Mint", vec![to.to_string(), amount.to_string()]).await
    }

    /// Makes a payment, and returns its id. It is not rebuilt after a conflict: the transaction
    /// that won may have brought this very payment, and the recipient would be paid twice.
    pub(super) async fn pay(&self, signed: &SignedPayment) -> Result<String, CommandError> {
        self.submit("Pay", vec![signed.to_hex()]).await
    }

    async fn submit(&self, function: &str, args: Vec<String>) -> Result<String, CommandError> {
        let call = Call::new(&self.0.chaincode, function, args);
        let endorsing = patiently("waiting for the endorsements", endorse(self.0.gateway(), call));
        let (envelope, submitted) = endorsing.await.map_err(|error| self.0.error(error))?;
        self.0.commit(envelope, &submitted.tx_id).await?;
        eprintln!("committed {}", submitted.tx_id);
        Ok(String::from_utf8(submitted.result.to_vec())?)
    }

    async fn list<T: DeserializeOwned>(
        &self,
        function: &str,
        addresses: &[Address],
    ) -> Result<Vec<T>, CommandError> {
        let (mut all, mut read) = (Vec::new(), 0);
        for address in addresses {
            let mut bookmark = String::new();
            loop {
                let (page, bytes) = self.page(function, address, &bookmark).await?;
                let is_last = page.bookmark.is_empty() || page.entries.is_empty();
                all.extend(page.entries);
                bookmark = page.bookmark;
                read += bytes;
                if read > MAX_BYTES {
                    let limit = MAX_BYTES >> 20;
                    return Err(format!("the entries up to {address} exceed {limit} MiB").into());
                } else if is_last {
                    break;
                }
            }
        }
        Ok(all)
    }

    /// A page, and its size in bytes.
    async fn page<T: DeserializeOwned>(
        &self,
        function: &str,
        address: &Address,
        bookmark: &str,
    ) -> Result<(Page<T>, usize), CommandError> {
        let call = Call::new(&self.0.chaincode, function, [&address.to_string(), bookmark]);
        let answer = self.0.gateway().evaluate(call).await.map_err(|error| self.0.error(error))?;
        let other = |error| format!("{} is no coin contract: {error}", self.0.chaincode);
        Ok((serde_json::from_slice(&answer).map_err(other)?, answer.len()))
    }
}

/// Endorses a call. Another organization's endorser may not have the block yet in which an input was
/// made, so a call that the own peer accepts is endorsed again; nothing was ordered until then.
async fn endorse(gateway: Gateway, call: Call) -> Result<(Envelope, Submitted), ClientError> {
    let backoff = Backoff::new(Duration::from_millis(100), Duration::MAX);
    let mut pauses = (0..7).map(|round| backoff.delay(round));
    loop {
        match (gateway.endorse(call.clone()).await, pauses.next()) {
            (Err(_), Some(pause)) => {
                gateway.evaluate(call.clone()).await?;
                tokio::time::sleep(pause).await;
            }
            (endorsed, _) => return endorsed,
        }
    }
}
