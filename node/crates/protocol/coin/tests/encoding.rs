//! One encoding for each value, and no panic on any bytes. The rules are tested with the contract.
#![allow(clippy::unwrap_used, missing_docs)]

use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::sample::Index;
use weft_coin::{
    Address, Amount, Coin, Encoding, Input, Key, Lock, MAX_KEYS, OutPoint, Output, Payment, Scope,
    Signature, SignedPayment,
};
use weft_crypto::{Digest, Timestamp, sha256};

fn key() -> impl Strategy<Value = Key> {
    any::<[u8; 33]>().prop_map(|mut point| {
        point[0] = 2 + point[0] % 2;
        Key(point)
    })
}

fn address() -> impl Strategy<Value = Address> {
    (btree_set(key(), 1..=MAX_KEYS), any::<Index>()).prop_map(|(keys, threshold)| {
        Address::new(1 + threshold.index(keys.len()) as u8, Vec::from_iter(keys)).unwrap()
    })
}

fn digest() -> impl Strategy<Value = Digest> {
    any::<u8>().prop_map(|byte| sha256(&[byte]))
}

fn output() -> impl Strategy<Value = Output> {
    let time = || (0..1i64 << 53).prop_map(Timestamp::from_seconds);
    let hash = (digest(), address(), time());
    let hash = hash.prop_map(|(hash, refund, after)| Lock::Hash { hash, refund, after });
    let lock = prop_oneof![Just(Lock::Open), time().prop_map(Lock::Time), hash];
    (1..=Amount::MAX.get(), address(), lock).prop_map(|(amount, to, lock)| Output {
        amount: Amount::new(amount).unwrap(),
        to,
        lock,
    })
}

fn signed() -> impl Strategy<Value = SignedPayment> {
    let input = (digest(), any::<(u16, Option<[u8; 32]>)>(), output());
    let input = input.prop_map(|(payment, (index, preimage), output)| Input {
        coin: Coin { point: OutPoint { payment, index }, output },
        preimage,
    });
    let signatures = vec((key(), any::<[u8; 64]>().prop_map(Signature)), 0..2);
    (vec(input, 0..3), vec(output(), 0..3), signatures).prop_map(|(inputs, outputs, signatures)| {
        let scope = Scope::new("gold", "coin").unwrap();
        SignedPayment { payment: Payment { scope, inputs, outputs }, signatures }
    })
}

proptest! {
    #[test]
    fn damaged_bytes_are_refused_or_are_the_encoding_of_another_payment(
        signed in signed(),
        changes in vec(any::<(Index, u8)>(), 16),
    ) {
        let bytes = signed.encode();
        prop_assert_eq!(SignedPayment::decode(&bytes), Ok(signed));
        for (place, byte) in changes {
            let (place, mut damaged) = (place.index(bytes.len()), bytes.clone());
            prop_assert!(SignedPayment::decode(&bytes[..place]).is_err());
            damaged[place] = byte;
            if let Ok(other) = SignedPayment::decode(&damaged) {
                let _ = other.payment.check();
                prop_assert_eq!(other.encode(), damaged);
            }
        }
    }

    #[test]
    fn a_mistyped_address_is_none(address in address(), place: Index, typed in "[a-z0-9]") {
        let mut text = address.to_string();
        prop_assert_eq!(text.parse(), Ok(address));
        let place = place.index(text.len());
        let is_same = text[place..=place] == typed;
        text.replace_range(place..=place, &typed);
        prop_assert_eq!(text.parse::<Address>().is_ok(), is_same);
    }
}
