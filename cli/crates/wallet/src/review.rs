//! A payment in words, for the person who is to sign it.

use std::collections::BTreeMap;
use std::fmt;

use weft_coin::{Address, Input, Key, Lock, Output, Payment};

use crate::derive::GAP;

/// What a payment does to a wallet. It rests on the bytes that are signed and on keys derived from the
/// seed, and on nothing that the payment's maker says beside them.
#[derive(Debug)]
pub struct Review<'a> {
    payment: &'a Payment,
    /// The wallet's keys in the payment, with their indexes.
    own: BTreeMap<Key, u32>,
    /// The last index that a search for the wallet's coins is sure to reach, if it finds any input.
    /// Whoever has the watching wallet could hide the change at a later one, and sell its number.
    reach: u32,
}

impl<'a> Review<'a> {
    pub(crate) fn new(payment: &'a Payment, own: BTreeMap<Key, u32>) -> Review<'a> {
        let index = |input: &Input| own.get(&input.spender().0.sole_key()?).copied();
        let reach = payment.inputs.iter().filter_map(index).min().unwrap_or_default().max(GAP - 1);
        Review { payment, own, reach }
    }

    /// The index of an address that is this wallet's alone.
    fn index(&self, address: &Address) -> Option<u32> {
        self.own.get(&address.sole_key()?).copied()
    }

    /// Whether an output stays with those who have it now. Having one key of an address is not enough:
    /// its other holders may not need it. Nor is an output change if it is locked away.
    fn is_change(&self, Output { to, lock, .. }: &Output) -> bool {
        let mut spenders = self.payment.inputs.iter().map(|input| input.spender().0);
        let returns = spenders.clone().all(|spender| spender == to);
        let stays = self.index(to).is_some_and(|index| index <= self.reach)
            && spenders.all(|spender| self.index(spender).is_some());
        *lock == Lock::Open && (returns || stays)
    }

    fn whose(&self, address: &Address) -> String {
        let (threshold, keys) = (address.threshold(), address.keys());
        match keys.iter().filter(|key| self.own.contains_key(key)).count() {
            0 => String::new(),
            _ if keys.len() == 1 => " (this wallet)".to_owned(),
            own => format!(" (any {threshold} of {} keys, {own} in this wallet)", keys.len()),
        }
    }

    /// As [`whose`](Self::whose), for an address that coins go to.
    fn destination(&self, address: &Address) -> String {
        match self.index(address).filter(|&index| index > self.reach) {
            Some(index) => format!(" (address {index} of this wallet, which may not find it)"),
            None => self.whose(address),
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
            writeln!(f, "  {verb} {amount} {at} {to}{}", self.destination(to))?;
            match lock {
                Lock::Open => {}
                Lock::Time(_) => writeln!(f, "          {lock}")?,
                Lock::Hash { refund, .. } => {
                    writeln!(f, "          {lock}{}", self.destination(refund))?
                }
            }
        }
        // Many lines of change could push a payment off the screen.
        if outputs.len() > 2 {
            let paid = outputs.iter().filter(|output| !self.is_change(output));
            writeln!(
                f,
                "  in all  it pays {}",
                paid.map(|output| output.amount.get()).sum::<u64>()
            )?;
        }
        Ok(())
    }
}
