//! Every rule, as one story on one ledger. Its calls, refusals and writes are `vectors.json`, which
//! the twin in TypeScript must repeat byte by byte. `WEFT_UPDATE=1` writes the file.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use crate::support;

use std::collections::BTreeMap;

use crate::support::{NOW, certificate, output, payment};
use p256::ecdsa::signature::Signer as _;
use p256::ecdsa::{self, SigningKey};
use serde_json::{Value, json};
use weft_coin::{
    Address, Amount, Coin, Encoding, Input, Key, Lock, Output, Payment, Scope, Signature,
    SignedPayment,
};
use weft_contract::testing::MockLedger;
use weft_crypto::{Timestamp, sha256};

struct Owner {
    secret: SigningKey,
    key: Key,
    address: Address,
}

impl Owner {
    fn new(name: &str) -> Owner {
        let secret = SigningKey::from_slice(&sha256(name.as_bytes())).unwrap();
        let key = Key(secret.verifying_key().to_sec1_point(true).as_bytes().try_into().unwrap());
        Owner { secret, key, address: key.into() }
    }
}

fn signed(payment: &Payment, owners: &[&Owner]) -> SignedPayment {
    let sign = |owner: &&Owner| {
        let signature: ecdsa::Signature = owner.secret.sign(&payment.encode());
        (owner.key, Signature(signature.normalize_s().to_bytes().into()))
    };
    SignedPayment { payment: payment.clone(), signatures: owners.iter().map(sign).collect() }
}

struct Story {
    ledger: MockLedger,
    steps: Vec<Value>,
    creator: (&'static str, &'static str),
    seconds: i64,
    ann: Owner,
    ben: Owner,
    eve: Owner,
}

impl Story {
    async fn call(&mut self, function: &str, args: &[&str]) -> Result<String, String> {
        let (msp_id, issuer) = self.creator;
        self.ledger.set_creator(msp_id, certificate(issuer));
        self.ledger.set_time(self.seconds);
        let mut step =
            json!({"function": function, "args": args, "mspId": msp_id, "issuer": issuer});
        step["seconds"] = self.seconds.into();
        let outcome = self.ledger.submit(function, args).await;
        match &outcome {
            Ok(receipt) => {
                let writes =
                    receipt.writes.iter().map(|(key, to)| (key, to.as_ref().map(hex::encode)));
                step["writes"] = json!(BTreeMap::from_iter(writes));
                (step["txId"], step["result"]) = (json!(receipt.tx_id), json!(receipt.text()));
            }
            Err(error) => step["refusal"] = error.to_string().into(),
        }
        self.steps.push(step);
        outcome.map(|receipt| receipt.text()).map_err(|error| error.to_string())
    }

    async fn refuses(&mut self, function: &str, args: &[&str], reason: &str) {
        let refusal = self.call(function, args).await.expect_err(reason);
        assert!(refusal.contains(reason), "{refusal}, and not: {reason}");
    }

    async fn unpaid(&mut self, signed: SignedPayment, reason: &str) {
        self.refuses("Pay", &[&signed.to_hex()], reason).await;
    }

    async fn pay(&mut self, signed: SignedPayment) -> Vec<Coin> {
        let id = signed.payment.id();
        assert_eq!(self.call("Pay", &[&signed.to_hex()]).await, Ok(id.to_string()));
        signed.payment.coins(id).collect()
    }

    /// Gives Ann an output of 100.
    async fn mint(&mut self) -> Coin {
        let minted = payment(None::<Coin>, vec![output(100, &self.ann.address)]);
        let id = self.call("Mint", &[&self.ann.address.to_string(), "100"]).await.unwrap();
        minted.coins(id.parse().unwrap()).next().unwrap()
    }

    /// Has Ann pay 100 to an address, under a lock.
    async fn locked(&mut self, to: Address, lock: Lock) -> Coin {
        let paid = payment([self.mint().await], vec![Output { lock, ..output(100, &to) }]);
        self.pay(signed(&paid, &[&self.ann])).await.remove(0)
    }

    async fn the_issuer_alone_mints(&mut self) {
        let ann = self.ann.address.to_string();
        // Whoever comes first gains nothing by it.
        self.ledger.set_creator("Org2MSP", certificate("true"));
        self.ledger.init("Init", &["coin", "Org2MSP"]).await.unwrap_err();
        self.call("Currency", &[]).await.unwrap();
        for creator in [("Org2MSP", "true"), ("Org1MSP", "false")] {
            self.creator = creator;
            self.refuses("Mint", &[&ann, "1"], "may mint").await;
        }
        self.creator = ("Org1MSP", "true");
        for amount in ["0", "-1", "+1", "01", "1.0", "1e3", "0x10", "1\n", "", "9007199254740992"] {
            self.refuses("Mint", &[&ann, amount], "an amount is a whole number").await;
        }
        for address in ["", &ann[..ann.len() - 1], &ann.to_uppercase(), "a1lqfn3a"] {
            self.refuses("Mint", &[address, "1"], "failed to read the address").await;
        }
        assert_ne!(self.mint().await, self.mint().await);
        self.refuses("Mint", &[&ann, &(Amount::MAX.get() - 199).to_string()], "exceed").await;
        assert_eq!(self.call("Supply", &[]).await.unwrap(), "200");
    }

    async fn an_output_is_spent_once_and_whole(&mut self) {
        let (one, two) = (self.mint().await, self.mint().await);
        let (ann, ben) = (self.ann.address.clone(), self.ben.address.clone());
        let to_ben = |inputs: &[&Coin], amounts: &[u64]| {
            let outputs = amounts.iter().map(|&amount| output(amount, &ben)).collect();
            payment(inputs.iter().copied().cloned(), outputs)
        };
        let most = Amount::MAX.get();
        let richer = Coin { output: output(most, &ann), ..one.clone() };
        for (wrong, reason) in [
            (to_ben(&[&one], &[101]), "not of the same amount"),
            (to_ben(&[&one], &[99]), "not of the same amount"),
            (to_ben(&[], &[]), "not of the same amount"),
            (to_ben(&[], &[1]), "not of the same amount"),
            (to_ben(&[&richer, &two], &[most, 100]), "not of the same amount"),
            (to_ben(&[&one, &one], &[200]), "is spent twice"),
            (to_ben(&[&richer], &[most]), "never existed"),
        ] {
            self.unpaid(signed(&wrong, &[&self.ann]), reason).await;
        }
        let stolen = Coin { output: output(100, &self.eve.address), ..one.clone() };
        self.unpaid(signed(&to_ben(&[&stolen], &[100]), &[&self.eve]), "never existed").await;

        let paid = payment([one.clone(), two], vec![output(150, &ben), output(50, &ann)]);
        self.pay(signed(&paid, &[&self.ann])).await;
        self.unpaid(signed(&paid, &[&self.ann]), "is already made").await;
        self.unpaid(signed(&to_ben(&[&one], &[100]), &[&self.ann]), "is spent, or").await;
        assert_eq!(self.call("Balance", &[&ben.to_string()]).await.unwrap(), "150");
        self.call("History", &[&ben.to_string(), ""]).await.unwrap();
    }

    async fn a_signature_is_for_one_payment_in_one_place(&mut self) {
        let paid = payment([self.mint().await], vec![output(100, &self.ben.address)]);
        self.unpaid(signed(&paid, &[]), "has 0 of 1 signatures").await;
        self.unpaid(signed(&paid, &[&self.eve]), "has 0 of 1 signatures").await;
        let good = signed(&paid, &[&self.ann]);

        let mut diverted = good.clone();
        diverted.payment.outputs[0].to = self.eve.address.clone();
        self.unpaid(diverted, "signature 0 is not valid").await;
        for (channel, chaincode) in [("other", "coin"), ("mockchannel", "other")] {
            let there = Payment { scope: Scope::new(channel, chaincode).unwrap(), ..paid.clone() };
            let there = signed(&there, &[&self.ann]);
            self.unpaid(there.clone(), "the payment is for").await;
            self.unpaid(SignedPayment { payment: paid.clone(), ..there }, "is not valid").await;
        }

        let (key, low) = good.signatures[0];
        let (r, s) = ecdsa::Signature::from_slice(&low.0).unwrap().split_scalars();
        let high = Signature(ecdsa::Signature::from_scalars(r, -s).unwrap().to_bytes().into());
        let mut no_point = Key([0xff; 33]);
        no_point.0[0] = 2;
        for wrong in [(key, high), (key, Signature([0; 64])), (no_point, low)] {
            let signatures = vec![(key, low), wrong];
            self.unpaid(SignedPayment { signatures, ..good.clone() }, "signature 1 is not").await;
        }
        self.pay(good).await;
    }

    async fn a_payment_has_one_encoding(&mut self) {
        let ben = &self.ben.address.clone();
        let paid = payment([self.mint().await], vec![output(100, ben)]);
        let good = signed(&paid, &[&self.ann]).to_hex();
        let to_ben = |other: String| good.replace(&output(100, ben).to_hex(), &other);
        let (key, amount) = (self.ben.key.to_hex(), "0000000000000064");
        for (wrong, reason) in [
            (format!("{good}0"), "not hexadecimal"),
            (format!("{good}zz"), "not hexadecimal"),
            (format!("{good}00"), "bytes follow the end"),
            (good[..good.len() - 2].to_owned(), "ends early"),
            (good.replacen("2f31", "2f32", 1), "not a payment of this version"),
            (good.replacen("6d6f636b", "1b5b324a", 1), "a name is not"),
            (good.replacen("636f696e0001", "636f696e0101", 1), "a list is too long"),
            (to_ben(format!("00000000000000000101{key}00")), "an amount is zero"),
            (to_ben(format!("00200000000000000101{key}00")), "a number is too large"),
            (to_ben(format!("{amount}0001{key}00")), "a wrong threshold"),
            (to_ben(format!("{amount}0201{key}00")), "a wrong threshold"),
            (to_ben(format!("{amount}0202{key}{key}00")), "wrong keys"),
            (to_ben(format!("{amount}010104{}00", &key[2..])), "not a compressed point"),
            (to_ben(format!("{amount}0101{key}03")), "a tag is unknown"),
        ] {
            self.refuses("Pay", &[&wrong], reason).await;
        }
    }

    async fn two_of_three_owners_sign(&mut self) {
        let cyd = Owner::new("cyd");
        let shared = Address::new(2, vec![self.ann.key, self.ben.key, cyd.key]).unwrap();
        let coin = self.locked(shared.clone(), Lock::Open).await;
        assert_eq!(self.call("Balance", &[&shared.to_string()]).await.unwrap(), "100");
        let paid = payment([coin], vec![output(100, &self.eve.address)]);
        self.unpaid(signed(&paid, &[&cyd, &cyd]), "has 1 of 2 signatures").await;
        self.unpaid(signed(&paid, &[&cyd, &self.eve]), "has 1 of 2 signatures").await;
        self.pay(signed(&paid, &[&cyd, &self.ben])).await;
    }

    async fn a_time_lock_opens_at_its_second(&mut self) {
        let (ben, until) = (self.ben.address.clone(), self.seconds + 60);
        let coin = self.locked(ben.clone(), Lock::Time(Timestamp::from_seconds(until))).await;
        let paid = signed(&payment([coin], vec![output(100, &ben)]), &[&self.ben]);
        self.seconds = until - 1;
        self.unpaid(paid.clone(), "is locked for 1 s more").await;
        self.seconds = until;
        self.pay(paid).await;
    }

    async fn a_hash_lock_is_claimed_or_refunded(&mut self) {
        let (ann, ben, secret) = (self.ann.address.clone(), self.ben.address.clone(), [7; 32]);
        let after = Timestamp::from_seconds(self.seconds + 60);
        let lock = Lock::Hash { hash: sha256(&secret), refund: ann.clone(), after };
        let before = self.call("Balance", &[&ben.to_string()]).await;
        let one = self.locked(ben.clone(), lock.clone()).await;
        let two = self.locked(ben.clone(), lock).await;
        assert_eq!(self.call("Balance", &[&ben.to_string()]).await, before);
        let take = |coin: &Coin, preimage, to| {
            payment([Input { coin: coin.clone(), preimage }], vec![output(100, to)])
        };
        let open = self.mint().await;
        self.unpaid(signed(&take(&open, Some(secret), &ann), &[&self.ann]), "does not open").await;
        self.unpaid(signed(&take(&one, Some([8; 32]), &ben), &[&self.ben]), "does not open").await;
        self.unpaid(signed(&take(&one, Some(secret), &ann), &[&self.ann]), "0 of 1").await;
        self.unpaid(signed(&take(&one, None, &ann), &[&self.ann]), "locked for 60 s").await;
        self.pay(signed(&take(&one, Some(secret), &ben), &[&self.ben])).await;

        self.seconds = after.seconds();
        self.unpaid(signed(&take(&one, None, &ann), &[&self.ann]), "is spent, or").await;
        self.unpaid(signed(&take(&two, None, &ben), &[&self.ben]), "0 of 1").await;
        self.call("Unspent", &[&ben.to_string(), ""]).await.unwrap();
        self.pay(signed(&take(&two, None, &ann), &[&self.ann])).await;
        self.unpaid(signed(&take(&two, Some(secret), &ben), &[&self.ben]), "is spent, or").await;
    }
}

#[tokio::test]
async fn the_rules_hold_and_are_those_of_the_vectors() {
    let [ann, ben, eve] = ["ann", "ben", "eve"].map(Owner::new);
    let (ledger, creator) = (support::ledger(), ("Org1MSP", "true"));
    let mut story = Story { ledger, steps: Vec::new(), creator, seconds: NOW, ann, ben, eve };
    story.the_issuer_alone_mints().await;
    story.an_output_is_spent_once_and_whole().await;
    story.a_signature_is_for_one_payment_in_one_place().await;
    story.a_payment_has_one_encoding().await;
    story.two_of_three_owners_sign().await;
    story.a_time_lock_opens_at_its_second().await;
    story.a_hash_lock_is_claimed_or_refunded().await;

    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/vectors.json");
    if std::env::var_os("WEFT_UPDATE").is_some() {
        let lines = Vec::from_iter(story.steps.iter().map(Value::to_string));
        std::fs::write(path, format!("[\n{}\n]\n", lines.join(",\n"))).unwrap();
    }
    let kept: Vec<Value> = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    assert_eq!(kept.len(), story.steps.len());
    kept.iter().zip(&story.steps).for_each(|(kept, step)| assert_eq!(kept, step));
}
