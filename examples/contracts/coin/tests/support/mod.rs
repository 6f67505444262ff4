//! What the contract's tests share.

use std::time::Duration;

use coin_contract::Currency;
use weft_coin::{Address, Amount, Input, Output, Payment, Scope};
use weft_contract::testing::MockLedger;
use weft_crypto::{
    CaProfile, CertificateAuthority, LeafProfile, LeafUsage, Name, PrivateKey, Timestamp, Validity,
};

pub const NOW: i64 = 1_700_000_000;

pub fn ledger() -> MockLedger {
    let currency = Currency { chaincode: "coin".into(), issuer: "Org1MSP".into() };
    MockLedger::new("coin", coin_contract::contract(currency))
}

/// A certificate that has this value of the issuer's attribute.
pub fn certificate(issuer: &str) -> String {
    let validity = Validity::starting(Timestamp::from_seconds(NOW), Duration::from_secs(60));
    let (key, name) = (PrivateKey::generate().unwrap(), Name::common("somebody"));
    let profile = CaProfile { name: name.clone(), validity, max_path_len: None };
    let ca = CertificateAuthority::new_root(key.clone(), &profile).unwrap();
    let attributes =
        serde_json::json!({"attrs": {coin_contract::ISSUER: issuer}}).to_string().into();
    let leaf = LeafProfile { name, sans: vec![], usage: LeafUsage::Identity, validity, attributes };
    ca.issue(key.public_key(), &leaf).unwrap().pem()
}

pub fn output(amount: u64, to: &Address) -> Output {
    Output::open(Amount::new(amount).unwrap(), to.clone())
}

pub fn payment(inputs: impl IntoIterator<Item: Into<Input>>, outputs: Vec<Output>) -> Payment {
    let scope = Scope::new("mockchannel", "coin").unwrap();
    Payment { scope, inputs: inputs.into_iter().map(Into::into).collect(), outputs }
}
