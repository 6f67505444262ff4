//! Whatever is tried, the unspent outputs add up to what was minted.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::support;

use std::collections::BTreeMap;

use crate::support::{certificate, output, payment};
use p256::ecdsa;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use weft_coin::answers::Page;
use weft_coin::{
    Address, Amount, Coin, Encoding, Hex, Input, Key, Lock, Output, Signature, SignedPayment,
};
use weft_contract::testing::MockLedger;
use weft_crypto::{PrivateKey, Timestamp, sha256};

const SECRET: [u8; 32] = [7; 32];

#[derive(Clone, Debug)]
enum Attempt {
    Mint {
        to: Index,
        amount: u64,
    },
    /// Spends outputs that ever existed, in parts that are off by `error` in all.
    Pay {
        inputs: Vec<(Index, bool)>,
        parts: Vec<(Index, bool)>,
        error: i64,
    },
}

fn attempt() -> impl Strategy<Value = Attempt> {
    let amount = prop_oneof![4 => 10..1000u64, 1 => 1 << 51..=Amount::MAX.get()];
    let mint = (any::<Index>(), amount).prop_map(|(to, amount)| Attempt::Mint { to, amount });
    let error = prop_oneof![4 => Just(0), 1 => -2..=2i64];
    let pay = (vec(any::<(Index, bool)>(), 1..3), vec(any::<(Index, bool)>(), 1..4), error);
    let pay = pay.prop_map(|(inputs, parts, error)| Attempt::Pay { inputs, parts, error });
    prop_oneof![1 => mint, 2 => pay]
}

fn key(secret: &PrivateKey) -> Key {
    let point = ecdsa::VerifyingKey::from_sec1_bytes(secret.public_key().bits()).unwrap();
    Key(point.to_sec1_point(true).as_bytes().try_into().unwrap())
}

async fn unspent(ledger: &MockLedger, addresses: &[Address]) -> Vec<Coin> {
    let mut coins = BTreeMap::new();
    for address in addresses {
        let answer = ledger.evaluate("Unspent", &[&address.to_string(), ""]).await.unwrap();
        let page: Page<Hex<Coin>> = serde_json::from_slice(&answer.payload).unwrap();
        coins.extend(page.entries.into_iter().map(|Hex(coin)| (coin.point, coin)));
    }
    coins.into_values().collect()
}

async fn run(attempts: Vec<Attempt>) {
    let secrets = [(); 2].map(|()| PrivateKey::generate().unwrap());
    let keys = secrets.each_ref().map(key);
    let addresses = [keys[0].into(), keys[1].into(), Address::new(2, keys.to_vec()).unwrap()];
    let ledger = support::ledger();
    ledger.set_creator("Org1MSP", certificate("true"));
    let (mut minted, mut live, mut ever) = (0, Vec::<Coin>::new(), Vec::<Coin>::new());
    for attempt in attempts {
        match attempt {
            Attempt::Mint { to, amount } => {
                let args = [to.get(&addresses).to_string(), amount.to_string()];
                let fits = minted + amount <= Amount::MAX.get();
                assert_eq!(ledger.submit("Mint", &[&args[0], &args[1]]).await.is_ok(), fits);
                minted += if fits { amount } else { 0 };
            }
            Attempt::Pay { .. } if ever.is_empty() => {}
            Attempt::Pay { inputs, parts, error } => {
                let inputs = inputs.iter().map(|(which, claims)| {
                    let coin = which.get(&ever).clone();
                    Input {
                        preimage: (*claims && coin.output.owner().is_none()).then_some(SECRET),
                        coin,
                    }
                });
                let mut paid = payment(inputs, Vec::new());
                let sum: u64 = paid.spent().map(|output| output.amount.get()).sum();
                let (all, count) = (sum.saturating_add_signed(error), parts.len() as u64);
                for (place, (to, is_locked)) in (0..).zip(parts) {
                    let Some(part) = Amount::new((all + place) / count) else { continue };
                    let (refund, after) = (addresses[0].clone(), Timestamp::from_seconds(0));
                    let hash = Lock::Hash { hash: sha256(&SECRET), refund, after };
                    let lock = if is_locked { hash } else { Lock::Open };
                    paid.outputs.push(Output { lock, ..output(part.get(), to.get(&addresses)) });
                }
                let is_unspent = paid.inputs.iter().all(|input| live.contains(&input.coin));
                let is_distinct =
                    paid.inputs.len() == 1 || paid.inputs[0].coin != paid.inputs[1].coin;
                let signatures = keys.into_iter().zip(&secrets).map(|(key, secret)| {
                    let der = secret.sign(&paid.encode()).unwrap();
                    (key, Signature(ecdsa::Signature::from_der(&der).unwrap().to_bytes().into()))
                });
                let signed = SignedPayment { signatures: signatures.collect(), payment: paid };
                let made = ledger.submit("Pay", &[&signed.to_hex()]).await;
                assert_eq!(made.is_ok(), error == 0 && is_unspent && is_distinct, "{made:?}");
            }
        }
        live = unspent(&ledger, &addresses).await;
        assert_eq!(live.iter().map(|coin| coin.output.amount.get()).sum::<u64>(), minted);
        assert_eq!(ledger.evaluate("Supply", &[]).await.unwrap().text(), minted.to_string());
        ever.extend(Vec::from_iter(live.iter().filter(|coin| !ever.contains(coin)).cloned()));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn coins_are_made_by_mints_alone_and_never_lost(attempts in vec(attempt(), 1..30)) {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(run(attempts));
    }
}
