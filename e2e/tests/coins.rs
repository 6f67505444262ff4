//! Coins on a network of processes: the page about them, and many payments at once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::shell;

use std::collections::BTreeMap;
use std::fs;
use std::time::Instant;

use futures::future::join_all;
use futures::{StreamExt as _, stream};
use serde_json::Value;
use weft_client::{Call, Gateway};
use weft_coin::{Address, Amount, Coin, Encoding as _, Hex, Output, Payment, Scope};
use weft_e2e::LocalNetwork;
use weft_e2e::cluster::tools::checkout;
use weft_e2e::page::steps;
use weft_types::{ChannelId, ValidationCode};
use weft_wallet::{Draft, Keyring, Wallet, WalletError, new_mnemonic};

const SECTIONS: [&str; 8] = [
    "A network and two wallets",
    "Mint and pay",
    "Keys without a network",
    "Several owners",
    "Time locks",
    "An atomic swap",
    "An identity for the SDKs",
    "Restore",
];

#[test]
fn every_command_of_the_page_does_what_it_says() {
    let steps = SECTIONS.iter().flat_map(|section| steps("docs/learn/coins.md", section).unwrap());
    let before =
        format!("ln -s {}/examples .; trap 'weft down || true' EXIT", checkout().display());
    shell::follow(tempfile::tempdir().unwrap().path(), &before, &Vec::from_iter(steps));
}

fn output(amount: u64, to: &Address) -> Output {
    Output::open(Amount::new(amount).unwrap(), to.clone())
}

fn payment(input: Option<&Coin>, outputs: Vec<Output>) -> Payment {
    let inputs = input.cloned().map(Into::into).into_iter().collect();
    Payment { scope: Scope::new("gold", "coin").unwrap(), inputs, outputs }
}

fn call(keyring: &Keyring, payment: &Payment) -> Call {
    let mut draft = Draft { payment: Hex(payment.clone().into()), addresses: 1 };
    keyring.sign(&mut draft);
    Call::new("coin", "Pay", [draft.payment.0.to_hex()])
}

/// Endorses all calls on the same state before any is ordered, which is as concurrent as can be.
async fn at_once(gateways: &[Gateway], calls: Vec<Call>) -> Vec<ValidationCode> {
    let endorse = async |(call, gateway): (Call, &Gateway)| gateway.endorse(call).await.unwrap();
    let endorsed = stream::iter(calls.into_iter().zip(gateways.iter().cycle()));
    let endorsed: Vec<_> = endorsed.map(endorse).buffered(16).collect().await;
    let commits = endorsed.into_iter().zip(gateways.iter().cycle());
    join_all(commits.map(async |((envelope, submitted), gateway)| {
        gateway.send(envelope, &submitted.tx_id).await.unwrap();
        // The next calls are endorsed by every peer.
        let codes = join_all(gateways.iter().map(|one| one.commit_status(&submitted.tx_id))).await;
        let codes = Vec::from_iter(codes.into_iter().map(|status| status.unwrap().0));
        assert!(codes.iter().all(|code| *code == codes[0]));
        codes[0]
    }))
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn payments_of_one_wallet_conflict_only_where_they_spend_the_same_output() {
    let manifest = fs::read_to_string(checkout().join("examples/coin.yaml")).unwrap();
    let network = LocalNetwork::start(&manifest).await.unwrap();
    let gold = ChannelId::new("gold").unwrap();
    let gateways = [0, 1].map(|org| network.gateway_of(org, &gold).unwrap());
    let ask = |command: &str| -> Value {
        let words = format!("-o json wallet {command} --channel gold");
        let said = network.weft(&Vec::from_iter(words.split(' '))).unwrap();
        assert!(said.status.success(), "{}", String::from_utf8_lossy(&said.stderr));
        serde_json::from_slice(&said.stdout).unwrap()
    };
    let [wallet, other] = [(); 2].map(|()| Wallet::new(&new_mnemonic().unwrap(), "x").unwrap());
    let keyring = wallet.open::<WalletError>(|| Ok("x".to_owned().into())).unwrap();
    let (payer, shop, thief) = (wallet.address(0), other.address(0), other.address(1));

    let mut coins = Vec::new();
    for _ in 0..2 {
        let id = ask(&format!("mint {payer} 2500 --user issuer"))["payment"].clone();
        let minted = payment(None, vec![output(2500, &payer)]);
        let minted = minted.coins(id.as_str().unwrap().parse().unwrap()).next();
        network.settled().await.unwrap();
        let split = payment(minted.as_ref(), vec![output(10, &payer); 250]);
        assert_eq!(at_once(&gateways, vec![call(&keyring, &split)]).await, [ValidationCode::Valid]);
        coins.extend(split.coins(split.id()));
    }

    // All have the same payer, recipient and address for the change. Ten outputs are spent twice.
    let pay =
        |coin, to| call(&keyring, &payment(Some(coin), vec![output(3, to), output(7, &payer)]));
    let spent_twice = coins.iter().step_by(50);
    let (spent, calls): (Vec<_>, Vec<_>) =
        (coins.iter().map(|coin| (coin.point, pay(coin, &shop))))
            .chain(spent_twice.map(|coin| (coin.point, pay(coin, &thief))))
            .unzip();
    let begun = Instant::now();
    let codes = at_once(&gateways, calls).await;
    println!("{} payments in {:.1?}", codes.len(), begun.elapsed());
    let mut by_output = BTreeMap::<_, Vec<_>>::new();
    spent
        .iter()
        .zip(codes)
        .for_each(|(point, code)| by_output.entry(point).or_default().push(code));
    assert_eq!(by_output.len(), 500);
    for (point, mut codes) in by_output {
        codes.sort();
        let expected = [ValidationCode::Valid, ValidationCode::MvccReadConflict];
        assert_eq!(codes, expected[..codes.len()], "{point}");
    }

    // Each of these answers has several pages.
    let spendable = |of| ask(&format!("balance --of {of}"))["spendable"].as_u64().unwrap();
    assert_eq!((spendable(&payer), spendable(&shop) + spendable(&thief)), (3500, 1500));
    let balance = Call::new("coin", "Balance", [payer.to_string()]);
    assert_eq!(gateways[1].evaluate(balance).await.unwrap(), "3500");
    assert_eq!(ask(&format!("history --of {payer}")).as_array().unwrap().len(), 504);
}
