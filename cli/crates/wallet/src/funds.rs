//! Unspent outputs, and the payments that can be made of them.

use std::cmp::Reverse;

use weft_coin::{Address, Amount, Coin, Input, Lock, MAX_ITEMS, Output, Payment, Preimage, Scope};
use weft_crypto::{Timestamp, sha256};

/// What some addresses have in one currency at one time.
#[derive(Clone, Debug)]
pub struct Funds {
    /// The currency.
    pub scope: Scope,
    /// The addresses; those of a wallet by their indexes.
    pub addresses: Vec<Address>,
    /// The outputs that one of them may come to spend, each once.
    pub coins: Vec<Coin>,
    /// The time by which locks are checked.
    pub now: Timestamp,
}

/// A payment that the funds do not allow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FundsError {
    /// There is too little.
    #[error("failed to pay {wanted}: only {spendable} can be spent")]
    Insufficient {
        /// The payment's amount.
        wanted: Amount,
        /// The sum of the outputs that can be spent now.
        spendable: u64,
    },
    /// It is there, in too many pieces.
    #[error("failed to pay {0}: it takes more than {MAX_ITEMS} outputs; pay in parts")]
    Scattered(Amount),
    /// No hash lock opens to the secret.
    #[error("no output waits for this secret")]
    NoClaim,
    /// No hash lock has expired.
    #[error("no output is due for a refund")]
    NoRefund,
}

impl Funds {
    /// Whether an output can be spent now, by signatures alone, and by nobody else.
    pub fn is_spendable(&self, coin: &Coin) -> bool {
        coin.output.owner().is_some() && self.can_spend(&coin.clone().into())
    }

    /// The sum of those.
    pub fn spendable(&self) -> u64 {
        let coins = self.coins.iter().filter(|coin| self.is_spendable(coin));
        coins.fold(0, |sum, coin| sum.saturating_add(coin.output.amount.get()))
    }

    fn can_spend(&self, input: &Input) -> bool {
        let (spender, until) = input.spender();
        self.addresses.contains(spender) && until.is_none_or(|until| until <= self.now)
    }

    /// Where change goes: of the inputs' addresses the earliest, for which a signer can vouch.
    fn home(&self, inputs: &[Input]) -> Option<&Address> {
        self.addresses.iter().find(|&own| inputs.iter().any(|input| input.spender().0 == own))
    }

    /// A payment of `output`. The change returns to the address of an input.
    ///
    /// Of the outputs that suffice alone, `draw` picks one: payers who share a wallet and pass random
    /// numbers seldom pick the same. Without such an output, the largest ones are taken.
    ///
    /// # Errors
    /// [`FundsError::Insufficient`], [`FundsError::Scattered`].
    pub fn pay(&self, output: Output, draw: usize) -> Result<Payment, FundsError> {
        let wanted = output.amount;
        let mut coins = Vec::from_iter(self.coins.iter().filter(|coin| self.is_spendable(coin)));
        coins.sort_by_key(|coin| Reverse(coin.output.amount));
        let sufficient = coins.partition_point(|coin| coin.output.amount >= wanted);
        let (mut inputs, mut sum) = (Vec::<Input>::new(), 0);
        for coin in coins.into_iter().skip(draw.checked_rem(sufficient).unwrap_or_default()) {
            if sum < wanted.get() {
                sum += coin.output.amount.get();
                inputs.push(coin.clone().into());
            }
        }
        let (Some(home), Some(rest)) = (self.home(&inputs), sum.checked_sub(wanted.get())) else {
            return Err(FundsError::Insufficient { wanted, spendable: sum });
        };
        if inputs.len() > MAX_ITEMS {
            return Err(FundsError::Scattered(wanted));
        }
        let change = Amount::new(rest).map(|rest| Output::open(rest, home.clone()));
        let outputs = std::iter::once(output).chain(change).collect();
        Ok(Payment { scope: self.scope.clone(), inputs, outputs })
    }

    /// A payment that takes the outputs which wait for this secret, and so publishes it.
    ///
    /// # Errors
    /// [`FundsError::NoClaim`].
    pub fn claim(&self, secret: Preimage) -> Result<Payment, FundsError> {
        self.unlock(Some(secret)).ok_or(FundsError::NoClaim)
    }

    /// A payment that takes back the outputs whose hash locks have expired.
    ///
    /// # Errors
    /// [`FundsError::NoRefund`].
    pub fn refund(&self) -> Result<Payment, FundsError> {
        self.unlock(None).ok_or(FundsError::NoRefund)
    }

    fn unlock(&self, preimage: Option<Preimage>) -> Option<Payment> {
        let fits = |coin: &&Coin| match coin.output.lock {
            Lock::Hash { hash, .. } => preimage.is_none_or(|secret| sha256(&secret) == hash),
            Lock::Open | Lock::Time(_) => false,
        };
        let inputs = self.coins.iter().filter(fits).cloned().map(|coin| Input { coin, preimage });
        let mut inputs = Vec::from_iter(inputs.filter(|input| self.can_spend(input)));
        // Anybody can add small outputs under the same hash; they must not crowd out the real one.
        inputs.sort_by_key(|input| Reverse(input.coin.output.amount));
        inputs.truncate(MAX_ITEMS);
        let sum = Amount::sum(inputs.iter().map(|input| input.coin.output.amount))?;
        let outputs = vec![Output::open(sum, self.home(&inputs)?.clone())];
        Some(Payment { scope: self.scope.clone(), inputs, outputs })
    }
}
