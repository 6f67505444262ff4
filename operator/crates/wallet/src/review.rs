//! A payment in words, for the person who is to sign it.

use std::collections::BTreeSet;
use std::fmt;

use weft_coin::{Address, Input, Key, Lock, Output, Payment};

/// What a payment does to a wallet. It rests on the bytes that are signed and on keys derived from the
/// seed, and on nothing that the payment's maker says beside them.
#[derive(Debug)]
pub struct Review<'a> {
    payment: &'a Payment,
    own: BTreeSet<Key>,
}

impl<'a> Review<'a> {
    pub(crate) fn new(payment: &'a Payment, own: BTreeSet<Key>) -> Review<'a> {
        Review { payment, own }
    }

    fn is_own(&self, address: &Address) -> bool {
        address.sole_key().is_some_and(|key| self.own.contains(&key))
    }

    /// Whether an output stays with those who have it now. Having one key of an address is not enough:
    /// its other holders may not need it. Nor is an output change if it is locked away.
    fn is_change(&self, Output { to, lock, .. }: &Output) -> bool {
        let mut spenders = self.payment.inputs.iter().map(|input| input.spender().0);
        let returns = spenders.clone().all(|spender| spender == to);
        let stays = self.is_own(to) && spenders.all(|spender| self.is_own(spender));
        *lock == Lock::Open && (returns || stays)
    }

    fn whose(&self, address: &Address) -> String {
        let (threshold, keys) = (address.threshold(), address.keys());
        match keys.iter().filter(|key| self.own.contains(key)).count() {
            0 => String::new(),
            _ if keys.len() == 1 => " (this wallet)".to_owned(),
            own => format!(" (any {threshold} of {} keys, {own} in this wallet)", keys.len()),
        }
    }
}

impl fmt::Display for Review<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Payment { scope, inputs, outputs } = self.payment;
        writeln!(f, "payment {}\n  in      {scope}", self.payment.id())?;
        for input @ Input { coin, preimage } in inputs {
            let (amount, (from, _)) = (coin.output.amount, input.spender());
            let verb = match (&coin.output.lock, preimage) {
                (Lock::Hash { .. }, Some(_)) => "claims ",
                (Lock::Hash { .. }, None) => "refunds",
                (Lock::Open | Lock::Time(_), _) => "spends ",
            };
            writeln!(f, "  {verb} {amount} of {from}{}", self.whose(from))?;
        }
        for output @ Output { amount, to, lock } in outputs {
            let (verb, at) =
                if self.is_change(output) { ("keeps  ", "at") } else { ("pays   ", "to") };
            writeln!(f, "  {verb} {amount} {at} {to}{}", self.whose(to))?;
            match lock {
                Lock::Open => {}
                Lock::Time(_) => writeln!(f, "          {lock}")?,
                Lock::Hash { refund, .. } => writeln!(f, "          {lock}{}", self.whose(refund))?,
            }
        }
        Ok(())
    }
}
