//! When a payment may be made. The order of the checks is part of the rules: every implementation
//! gives the same refusal.

use std::collections::BTreeSet;

use weft_crypto::{Digest, Timestamp, sha256};

use crate::amount::Amount;
use crate::encoding::Encoding;
use crate::output::{Lock, OutPoint};
use crate::payment::{Input, Payment, Scope, SignedPayment};

/// Why a payment is not made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// It was signed for another currency.
    #[error("the payment is for {0}")]
    Elsewhere(Scope),
    /// It names an output twice.
    #[error("output {0} is spent twice")]
    Twice(OutPoint),
    /// It shows a secret that is not that of the output's hash lock.
    #[error("the secret does not open output {0}")]
    Preimage(OutPoint),
    /// It has no inputs, or would create or destroy coins.
    #[error("inputs and outputs are not of the same amount")]
    Unbalanced,
    /// The signature at this place of the list is wrong.
    #[error("signature {0} is not valid")]
    Signature(usize),
    /// Too few of an input's owners have signed.
    #[error("output {point} has {found} of {needed} signatures")]
    Unsigned {
        /// The input.
        point: OutPoint,
        /// Its owners who have signed.
        found: usize,
        /// Its threshold.
        needed: usize,
    },
    /// An input's time has not come.
    #[error("output {point} is locked for {seconds} s more")]
    Locked {
        /// The input.
        point: OutPoint,
        /// From the transaction's time to the lock's.
        seconds: i64,
    },
    /// The ledger has this very payment.
    #[error("payment {0} is already made")]
    Made(Digest),
    /// The ledger has no such unspent output.
    #[error("output {0} is spent, or never existed")]
    Spent(OutPoint),
}

impl Payment {
    /// Checks what holds whoever signs and whenever, and returns the amount that moves.
    ///
    /// # Errors
    /// [`Refusal::Twice`], [`Refusal::Preimage`], [`Refusal::Unbalanced`].
    pub fn check(&self) -> Result<Amount, Refusal> {
        let mut seen = BTreeSet::new();
        for Input { coin, preimage } in &self.inputs {
            if !seen.insert(coin.point) {
                return Err(Refusal::Twice(coin.point));
            }
            match (&coin.output.lock, preimage) {
                (_, None) => {}
                (Lock::Hash { hash, .. }, Some(preimage)) if sha256(preimage) == *hash => {}
                (_, Some(_)) => return Err(Refusal::Preimage(coin.point)),
            }
        }
        let spent = Amount::sum(self.spent().map(|output| output.amount));
        let created = Amount::sum(self.outputs.iter().map(|output| output.amount));
        spent.filter(|_| spent == created).ok_or(Refusal::Unbalanced)
    }
}

impl SignedPayment {
    /// Checks all but that the inputs are unspent, for a transaction of `scope` with the time `now`.
    ///
    /// # Errors
    /// The first [`Refusal`], in the order of its variants.
    pub fn verify(&self, scope: &Scope, now: Timestamp) -> Result<(), Refusal> {
        if self.payment.scope != *scope {
            return Err(Refusal::Elsewhere(self.payment.scope.clone()));
        }
        self.payment.check()?;
        self.check_signatures()?;
        self.payment.inputs.iter().try_for_each(|input| match input.spender() {
            (_, Some(until)) if now < until => Err(Refusal::Locked {
                point: input.coin.point,
                seconds: until.seconds().saturating_sub(now.seconds()),
            }),
            _ => Ok(()),
        })
    }

    /// Checks that every signature is valid, and that every input has enough of them.
    ///
    /// # Errors
    /// [`Refusal::Signature`], [`Refusal::Unsigned`].
    pub fn check_signatures(&self) -> Result<(), Refusal> {
        let (message, mut signers) = (self.payment.encode(), BTreeSet::new());
        for (place, (key, signature)) in self.signatures.iter().enumerate() {
            if !key.verifies(&message, signature) {
                return Err(Refusal::Signature(place));
            }
            signers.insert(key);
        }
        for input in &self.payment.inputs {
            let (owner, _) = input.spender();
            let found = owner.keys().iter().filter(|key| signers.contains(key)).count();
            let (point, needed) = (input.coin.point, owner.threshold());
            if found < needed {
                return Err(Refusal::Unsigned { point, found, needed });
            }
        }
        Ok(())
    }
}
