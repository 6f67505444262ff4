//! A wallet from its words to a signature.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::sync::LazyLock;

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::{Value, json};
use weft_coin::{Address, Amount, Coin, Hex, Lock, OutPoint, Output, Payment, Refusal, Scope};
use weft_crypto::{Timestamp, sha256};
use weft_wallet::{
    Draft, Funds, FundsError, GAP, Keyring, Mnemonic, SealError, SignError, Wallet, WalletError,
};

const NOW: Timestamp = Timestamp::from_seconds(1_700_000_000);

static ANN: LazyLock<Wallet> = LazyLock::new(|| wallet(0, "right"));
static EVE: LazyLock<Wallet> = LazyLock::new(|| wallet(1, "right"));

fn wallet(entropy: u8, passphrase: &str) -> Wallet {
    Wallet::new(&Mnemonic::from_entropy(&[entropy; 16]).unwrap(), passphrase).unwrap()
}

fn open(wallet: &Wallet, passphrase: &str) -> Result<Keyring, WalletError> {
    wallet.open(|| Ok(passphrase.to_owned().into()))
}

fn file(wallet: &Wallet) -> Value {
    serde_json::from_slice(&wallet.to_json().unwrap()).unwrap()
}

fn output(amount: u64, to: &Address) -> Output {
    Output::open(Amount::new(amount).unwrap(), to.clone())
}

fn funds(outputs: Vec<Output>) -> Funds {
    let coin = |(index, output)| Coin { point: OutPoint { payment: sha256(b""), index }, output };
    let (scope, coins) = (Scope::new("gold", "coin").unwrap(), (0..).zip(outputs).map(coin));
    Funds { scope, addresses: vec![ANN.address(0)], coins: coins.collect(), now: NOW }
}

fn draft(spent: Vec<Output>, outputs: Vec<Output>) -> Draft {
    let Funds { scope, coins, .. } = funds(spent);
    let payment = Payment { scope, inputs: coins.into_iter().map(Into::into).collect(), outputs };
    Draft { payment: Hex(payment.into()), addresses: 1 }
}

#[test]
fn the_words_alone_decide_the_addresses() {
    // Of "abandon abandon … about". Wallets in use depend on it.
    assert_eq!(
        ANN.address(1).to_string(),
        "coin1qyqs9hj56zf5ch8awh5n3wvlsvyvy98wx3emzpaqtv6k8mu089eua0v3tmk780"
    );
    assert_eq!(wallet(0, "other").address(1), ANN.address(1));
}

#[test]
fn a_seed_opens_with_its_passphrase_in_its_file_alone() {
    let altered = |place: &str, value: Value| {
        let mut file = file(&ANN);
        *file.pointer_mut(place).unwrap() = value;
        open(&Wallet::from_json(file.to_string().as_bytes())?, "right").map(drop)
    };
    altered("/version", json!(1)).unwrap();
    assert!(matches!(altered("/version", json!(2)), Err(WalletError::Version(_))));
    let newer = Wallet::from_json(br#"{"version": 2, "writtenBy": "9.0.0", "accounts": []}"#);
    assert!(newer.err().unwrap().to_string().contains("use Weft 9.0.0"));
    assert!(matches!(open(&ANN, "wrong"), Err(WalletError::Seal(SealError::Cipher))));
    let of_eve = altered("/account", file(&EVE)["account"].clone());
    assert!(matches!(of_eve, Err(WalletError::Seal(SealError::Cipher))));
    let huge = altered("/seed/argon2id/kibibytes", json!(u32::MAX));
    assert!(matches!(huge, Err(WalletError::Seal(SealError::Cost))));

    assert_eq!(file(&ANN.watch_only()), json!({"version": 1, "account": file(&ANN)["account"]}));
    assert!(matches!(open(&ANN.watch_only(), "right"), Err(WalletError::WatchOnly)));
}

#[test]
fn only_what_stays_with_its_owners_is_shown_as_kept() {
    let (keyring, ann, eve) = (open(&ANN, "right").unwrap(), ANN.address(0), EVE.address(0));
    let either = Address::new(1, [ann.keys(), eve.keys()].concat()).unwrap();
    let keeps = |from: &[&Address], to: &Address, lock| {
        let spent = from.iter().map(|from| output(5, from)).collect();
        let draft = draft(spent, vec![Output { lock, ..output(5 * from.len() as u64, to) }]);
        let shown = keyring.review(&draft).unwrap().to_string();
        assert!(
            shown.contains(&to.to_string()) && shown.contains("keeps") != shown.contains("pays")
        );
        shown.contains("keeps")
    };
    assert!(keeps(&[&ann], &ANN.address(7), Lock::Open));
    assert!(keeps(&[&either], &either, Lock::Open));
    assert!(!keeps(&[&ann], &eve, Lock::Open));
    assert!(!keeps(&[&ann], &either, Lock::Open));
    assert!(!keeps(&[&either, &ann], &either, Lock::Open));
    assert!(!keeps(&[&ann], &ann, Lock::Time(NOW)));
    assert!(!keeps(
        &[&ann],
        &ann,
        Lock::Hash { hash: sha256(b""), refund: eve.clone(), after: NOW }
    ));

    let refusal = |draft| keyring.review(&draft).map(drop).unwrap_err();
    assert_eq!(refusal(draft(vec![output(5, &eve)], vec![output(5, &ann)])), SignError::Foreign);
    let unbalanced = draft(vec![output(5, &ann)], vec![output(4, &eve)]);
    assert_eq!(refusal(unbalanced), SignError::Unsound(Refusal::Unbalanced));
}

#[test]
fn change_is_not_hidden_where_the_wallet_does_not_look() {
    let keyring = open(&ANN, "right").unwrap();
    let shown = |from: &[u32], to| {
        let spent = from.iter().map(|&from| output(5, &ANN.address(from))).collect();
        let draft = draft(spent, vec![output(5 * from.len() as u64, &ANN.address(to))]);
        keyring.review(&draft).unwrap().to_string()
    };
    assert!(shown(&[0], GAP - 1).contains("keeps") && shown(&[40, 30], 30).contains("keeps"));
    // The thief can pay to any of Ann's addresses, so an input there proves nothing.
    for (from, to) in [(&[0][..], GAP), (&[0, 50], 50)] {
        let (shown, warning) = (shown(from, to), format!("address {to} of this wallet"));
        assert!(!shown.contains("keeps") && shown.contains(&warning), "{shown}");
    }

    let (near, far) = (ANN.address(0), ANN.address(30));
    let mut funds = funds(vec![output(2, &near), output(5, &far)]);
    funds.addresses.push(far);
    assert_eq!(funds.pay(output(6, &EVE.address(0)), 0).unwrap().outputs[1], output(1, &near));
}

#[test]
fn a_payment_does_not_drown_in_change() {
    let (ann, eve) = (ANN.address(0), EVE.address(0));
    let outputs = [vec![output(900, &eve)], vec![output(1, &ann); 100]].concat();
    let draft = draft(vec![output(1000, &ann)], outputs);
    let shown = open(&ANN, "right").unwrap().review(&draft).unwrap().to_string();
    assert!(shown.ends_with("it pays 900\n"), "{shown}");
}

#[test]
fn owners_sign_one_after_the_other_with_keys_near_and_far() {
    let both = Address::new(2, [ANN.address(3).keys(), EVE.address(0).keys()].concat()).unwrap();
    let spent = vec![output(5, &both), output(5, &ANN.address(600))];
    let mut draft = Draft { addresses: 601, ..draft(spent, vec![output(10, &both)]) };
    let keyring = open(&ANN, "right").unwrap();
    keyring.sign(&mut draft);
    keyring.sign(&mut draft);
    assert_eq!(draft.payment.0.signatures.len(), 2);
    assert!(matches!(draft.payment.0.check_signatures(), Err(Refusal::Unsigned { found: 1, .. })));
    open(&EVE, "right").unwrap().sign(&mut draft);
    draft.payment.0.verify(&funds(vec![]).scope, NOW).unwrap();
}

#[test]
fn locked_outputs_are_spent_only_in_their_way() {
    let (ann, eve, secret) = (ANN.address(0), EVE.address(0), [7; 32]);
    let later = Timestamp::from_seconds(NOW.seconds() + 1);
    let hash = |refund: &Address, after| Lock::Hash {
        hash: sha256(&secret),
        refund: refund.clone(),
        after,
    };
    let funds = funds(vec![
        Output { lock: Lock::Time(NOW), ..output(1, &ann) },
        Output { lock: Lock::Time(later), ..output(2, &ann) },
        Output { lock: hash(&eve, NOW), ..output(4, &ann) },
        Output { lock: hash(&ann, NOW), ..output(8, &eve) },
        Output { lock: hash(&ann, later), ..output(16, &eve) },
    ]);
    assert_eq!(funds.spendable(), 1);
    assert_eq!(funds.claim(secret).unwrap().outputs, [output(4, &ann)]);
    assert_eq!(funds.claim([8; 32]), Err(FundsError::NoClaim));
    assert_eq!(funds.refund().unwrap().outputs, [output(8, &ann)]);
}

#[test]
fn a_payment_has_at_most_256_inputs() {
    let (funds, eve) = (funds(vec![output(1, &ANN.address(0)); 300]), EVE.address(0));
    assert_eq!(funds.pay(output(256, &eve), 9).unwrap().inputs.len(), 256);
    assert!(matches!(funds.pay(output(257, &eve), 9), Err(FundsError::Scattered(_))));
}

proptest! {
    #[test]
    fn what_is_there_can_be_paid_and_the_rest_returns(
        amounts in vec(1..100u64, 0..8),
        wanted in 1..300u64,
        draw: usize,
    ) {
        let (ann, paid) = (ANN.address(0), output(wanted, &EVE.address(0)));
        let funds = funds(amounts.iter().map(|&amount| output(amount, &ann)).collect());
        let payment = funds.pay(paid.clone(), draw);
        prop_assert_eq!(payment.is_ok(), amounts.iter().sum::<u64>() >= wanted);
        if let Ok(payment) = payment {
            prop_assert!(payment.check().is_ok());
            prop_assert_eq!(&payment.outputs[0], &paid);
            prop_assert!(payment.outputs[1..].iter().all(|change| change.to == ann));
        }
    }
}
