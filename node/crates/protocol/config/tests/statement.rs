//! Statements on a channel's board: only what an administrator of a member has signed counts.

use std::time::Duration;

use prost::Message as _;
use weft_config::Bundle;
use weft_config::statement::{
    LIFETIME, MAX_BYTES, MAX_CHAINCODES, MAX_SIGNATURES, MAX_TOPIC_BYTES, MAX_VOTES, Statement,
    StatementError,
};
use weft_msp::NodeRole;
use weft_protos::board::{self, SignedStatement, Vote};
use weft_testkit::board::{body, padded, signed};
use weft_testkit::clock::{EXPIRED, NOW};
use weft_testkit::{Network, Org};
use weft_types::Signer;

fn network() -> (Network, Bundle) {
    let network = Network::new(2, 1);
    let bundle = network.bundle("supply");
    (network, bundle)
}

fn refusal(statement: SignedStatement, bundle: &Bundle) -> StatementError {
    Statement::verify(statement, bundle, NOW).unwrap_err()
}

#[test]
fn administrators_of_members_and_of_orderer_organizations_make_statements() {
    let (network, bundle) = network();
    for org in [network.org(2), &network.orderer_org] {
        let made = Statement::sign(&org.msp_id, body("asset", 7, NOW), &org.admin).unwrap();
        let verified = Statement::verify(made.signed().clone(), &bundle, NOW).unwrap();
        assert_eq!(verified, made);
        let author = org.msp_id.to_string();
        assert_eq!(verified.known(), board::Known { author, topic: "asset".to_owned(), serial: 7 });
    }
}

#[test]
fn nobody_else_speaks_for_a_member() {
    let (mut network, _) = network();
    let revoked = network.org(1).identity("revoked", NodeRole::Admin);
    network.orgs[0].revoke(std::slice::from_ref(revoked.certificate()));
    let bundle = network.bundle("supply");
    let org = network.org(1);
    let expired = org.identity_valid("expired", NodeRole::Admin, EXPIRED);
    let namesake = Org::new("Org1MSP").admin;
    for signer in [&org.client, &org.peer, &network.org(2).admin, &namesake, &expired, &revoked] {
        let statement = Statement::sign(&org.msp_id, body("", 1, NOW), signer).unwrap();
        let error = refusal(statement.signed().clone(), &bundle);
        assert!(matches!(error, StatementError::Signature { .. }), "{error}");
    }
    let outsider = signed(&Org::new("Org9MSP"), body("", 1, NOW));
    assert!(matches!(refusal(outsider, &bundle), StatementError::NotAMember));
}

#[test]
fn a_signature_counts_for_its_own_statement_only() {
    let (network, bundle) = network();
    let org = network.org(1);
    let old = signed(org, body("", 1, NOW));
    let new = signed(org, body("", 2, NOW));
    let replayed = SignedStatement { statement: new.statement.clone(), ..old };
    assert!(matches!(refusal(replayed, &bundle), StatementError::Signature { .. }));
    // An administrator may be made to sign the same bytes as something else.
    let signature = org.admin.sign(&new.statement).unwrap();
    let unlabelled = SignedStatement { signature, ..new.clone() };
    assert!(matches!(refusal(unlabelled, &bundle), StatementError::Signature { .. }));
    assert!(matches!(refusal(new, &network.bundle("other")), StatementError::Channel));
}

#[test]
fn a_statement_counts_for_a_limited_time() {
    let (network, bundle) = network();
    let until = |seconds: i64| {
        let statement = board::Statement { expires: seconds, ..body("", 1, NOW) };
        Statement::verify(signed(network.org(1), statement), &bundle, NOW).map(drop)
    };
    until(NOW.seconds() + 1).unwrap();
    until(NOW.saturating_add(LIFETIME + Duration::from_secs(3600)).seconds()).unwrap();
    for seconds in [i64::MIN, NOW.seconds(), NOW.saturating_add(LIFETIME * 2).seconds(), i64::MAX] {
        assert!(matches!(until(seconds), Err(StatementError::Expired)), "{seconds}");
    }
}

#[test]
fn a_statement_has_limits() {
    let (network, bundle) = network();
    let with_votes = |votes| board::Statement { votes, ..body("", 1, NOW) };
    let signatures = vec![Default::default(); MAX_SIGNATURES + 1];
    let too_large = [
        (padded(body("", 1, NOW), MAX_BYTES), MAX_BYTES),
        (with_votes(vec![Vote::default(); MAX_VOTES + 1]), MAX_VOTES),
        (with_votes(vec![Vote { signatures, ..Vote::default() }]), MAX_SIGNATURES),
        (body(&"t".repeat(MAX_TOPIC_BYTES + 1), 1, NOW), MAX_TOPIC_BYTES),
    ];
    for (statement, expected) in too_large {
        let error = refusal(signed(network.org(1), statement), &bundle);
        let is_expected =
            matches!(error, StatementError::TooLarge { limit, .. } if limit == expected);
        assert!(is_expected, "{error}");
    }
    // Each empty vote has two bytes, and takes hundreds in memory.
    let inflating = with_votes(vec![Vote::default()]).encode_to_vec().repeat(20_000);
    for bytes in [inflating, vec![0xff; 3]] {
        let unsigned = SignedStatement { statement: bytes.into(), ..Default::default() };
        assert!(matches!(refusal(unsigned, &bundle), StatementError::Decode(_)));
    }
}

#[test]
fn statements_on_chaincodes_leave_room_for_the_one_on_the_config() {
    let org = Org::new("Org1MSP");
    let on = |topic| Statement::sign(&org.msp_id, body(topic, 1, NOW), &org.admin).unwrap();
    let full = [("", MAX_BYTES), ("coin", MAX_BYTES)];
    on("").check_room(full.into_iter()).unwrap();
    on("coin").check_room(full.into_iter()).unwrap();
    on("asset").check_room(full.into_iter()).unwrap_err();
    on("asset").check_room(std::iter::repeat_n(("coin", 1), MAX_CHAINCODES - 1)).unwrap();
    on("asset").check_room(std::iter::repeat_n(("coin", 1), MAX_CHAINCODES)).unwrap_err();
}
