//! Plans of a company whose channel has other owners.

use std::sync::Arc;

use weft_api::ProposalStatus;
use weft_model::sharing::Decision;
use weft_testkit::OrdererNode;
use weft_testkit::clock::NOW;

use super::*;
use crate::consortium::definitions::{Course, id_of, review};
use crate::consortium::fixture::{
    Company, Consortium, Fields, chaincode_of, committed, network_of,
};
use crate::consortium::review::Review;
use crate::preview::Effect;

const CONSENT: &str = "standingConsent: Consenters";

/// The facts of the first company, which has run `before` on a channel with the default contract.
fn facts(consortium: &Consortium, before: &Manifest, after: &Manifest) -> NetworkFacts {
    let Consortium { companies, bundle } = consortium;
    let own = &companies[0];
    let record = Review::of(bundle, &own.desired(before), &own.admins(), None, NOW).unwrap().record;
    let definition = committed(&own.manifest(Fields::default(), &[]));
    let reviewed =
        review(&chaincode_of(before), Some(&definition), None, (true, &[]), NOW).unwrap();
    let config = KnownConfig {
        current: bundle.clone(),
        desired: own.desired(after),
        admins: own.admins().map(|admin| Arc::new(admin.clone())).into(),
        record: Some(record),
    };
    let ledger = Ledger {
        config: Config::Known(Box::new(config)),
        definitions: [("asset".to_owned(), Definition::Committed(Box::new(definition)))].into(),
        records: [("asset".to_owned(), reviewed.record)].into(),
        is_recorded: true,
        proposals: Vec::new(),
    };
    let mut facts = NetworkFacts::new(Some(network_of(before)), network_of(after), NOW);
    facts.ledgers.insert(bundle.channel_id().clone(), ledger);
    facts
}

fn config_of(facts: &mut NetworkFacts) -> &mut KnownConfig {
    match &mut facts.ledgers.values_mut().next().unwrap().config {
        Config::Known(config) => config,
        _ => panic!("the config is known"),
    }
}

/// The lines about the ledger, without those of programs and fields.
fn steps(before: &Manifest, after: &Manifest, facts: NetworkFacts) -> Vec<(Effect, String)> {
    let plan = compare(before, after, Place::Machine, &[facts]);
    let starts = ["config update", "approve", "warning", "create", "join"];
    let steps = plan.entries.into_iter().filter(|entry| {
        entry.effect != Effect::Changes || starts.iter().any(|start| entry.text.starts_with(*start))
    });
    steps.map(|entry| (entry.effect, entry.text)).collect()
}

/// The steps from one manifest of the first of three companies to another.
fn planned(consortium: &Consortium, was: Fields<'_>, wanted: Fields<'_>) -> Vec<(Effect, String)> {
    let [before, after] =
        [was, wanted].map(|fields| consortium.companies[0].manifest(fields, &[2, 3]));
    steps(&before, &after, facts(consortium, &before, &after))
}

#[track_caller]
fn assert_steps(found: &[(Effect, String)], expected: &[(Effect, &str)]) {
    let matches = |((effect, text), (wanted, part)): (&(Effect, String), &(Effect, &str))| {
        effect == wanted && text.contains(*part)
    };
    assert!(found.len() == expected.len() && found.iter().zip(expected).all(matches), "{found:#?}");
}

#[test]
fn an_edit_is_proposed_and_a_manifest_that_lags_is_behind() {
    let usual = Fields::default();
    let consortium = Consortium::new(usual, &[1, 1, 1]);
    assert_steps(&planned(&consortium, usual, usual), &[]);

    let channel = format!("{CONSENT}, policies: {{endorsement: ANY Endorsement}}");
    let edited = Fields { channel: &channel, chaincode: "version: '2', image: asset", ..usual };
    let update = "config update: set the policy Endorsement to ANY Endorsement; proposed here, needs \
                  signatures of 1 of Org2MSP, Org3MSP";
    let upgrade =
        "approve version 2 as sequence 2; proposed here, needs approvals of 1 of Org2MSP, Org3MSP";
    assert_steps(
        &planned(&consortium, usual, edited),
        &[
            (Effect::Proposed, update),
            (Effect::Changes, "Org1MSP or Org2MSP or Org3MSP can endorse alone"),
            (Effect::Proposed, upgrade),
        ],
    );
    assert_steps(
        &planned(&consortium, edited, edited),
        &[
            (Effect::Behind, "set spec.policies.endorsement: \"MAJORITY Endorsement\""),
            (Effect::Behind, "set spec.version: \"1\""),
            (Effect::Behind, "run the code of that version"),
        ],
    );
    assert_steps(&planned(&consortium, edited, usual), &[]);
}

#[test]
fn an_edit_that_others_have_made_too_is_the_deciding_one() {
    let usual = Fields::default();
    let consortium = Consortium::new(usual, &[1, 1, 1]);
    let own = &consortium.companies[0];
    let channel = format!("{CONSENT}, policies: {{endorsement: ANY Endorsement}}");
    let edited = Fields { channel: &channel, chaincode: "version: '2', image: asset", ..usual };
    let [before, after] = [usual, edited].map(|fields| own.manifest(fields, &[2, 3]));
    let mut facts = facts(&consortium, &before, &after);

    let KnownConfig { current, desired, record, .. } = config_of(&mut facts);
    let wishes = Review::of(current, desired, &own.admins(), record.as_ref(), NOW).unwrap().wishes;
    let first = committed(&before);
    let upgrade = review(&chaincode_of(&after), Some(&first), None, (false, &[]), NOW).unwrap();
    let Course::Propose(upgrade) = upgrade.course else { panic!("{upgrade:?}") };
    for id in [wishes[0].change.id().clone(), id_of(&upgrade)] {
        let signed = vec!["Org3MSP".to_owned()];
        let open = ProposalStatus { id: id.to_string(), signed, ..ProposalStatus::default() };
        facts.ledgers.values_mut().next().unwrap().proposals.push(open);
    }
    assert_steps(
        &steps(&before, &after, facts),
        &[
            (Effect::Changes, "ANY Endorsement; signed here, which completes proposal"),
            (Effect::Changes, "can endorse alone"),
            (Effect::Changes, "approve and commit version 2 as sequence 2"),
            // The other member has approved it by id, and lacks its code.
            (Effect::Changes, "warning: afterwards chaincode asset lacks endorsers"),
        ],
    );
}

#[test]
fn an_edit_of_a_setting_that_lags_is_named_as_one_that_proposes_nothing() {
    let usual = Fields::default();
    let consortium = Consortium::new(usual, &[1, 1, 1]);
    let [any, all] = ["ANY", "ALL"]
        .map(|rule| format!("{CONSENT}, policies: {{endorsement: {rule} Endorsement}}"));
    let stale = Fields { channel: &any, chaincode: "version: '2', image: asset", ..usual };
    let edited = Fields { channel: &all, chaincode: "version: '3', image: asset", ..usual };
    assert_steps(
        &planned(&consortium, stale, edited),
        &[
            (Effect::Changes, "Endorsement proposes nothing, because the manifest was behind"),
            (Effect::Behind, "set spec.policies.endorsement"),
            (Effect::Changes, "this edit of definition proposes nothing"),
            (Effect::Behind, "set spec.version"),
            (Effect::Behind, "run the code of that version"),
        ],
    );
}

#[test]
fn a_revocation_is_signed_alone_beside_a_proposal_for_a_seat() {
    let mut consortium = Consortium::new(Fields::default(), &[1, 1, 1]);
    let before = consortium.companies[0].manifest(Fields::default(), &[2, 3]);
    let own = &mut consortium.companies[0];
    let user = own.member.client.certificate().clone();
    own.member.revoke(&[user]);
    own.orderers.push(OrdererNode::new(&own.ordering, 11));
    let after = own.manifest(Fields::default(), &[2, 3]);
    assert_steps(
        &steps(&before, &after, facts(&consortium, &before, &after)),
        &[
            (Effect::Changes, "config update: redefine the MSP of Org1MSP; signed by Org1MSP"),
            (
                Effect::Proposed,
                "give Orderer1MSP 2 seats; proposed here, needs signatures of 1 of Org2MSP, Org3MSP",
            ),
            (Effect::Changes, "warning: afterwards Org1MSP can stop or fork the channel alone"),
            (Effect::Proposed, "add consenter 127.0.0.1:7061; proposed here"),
        ],
    );
}

#[test]
fn the_second_member_comes_with_warnings() {
    let consortium = Consortium::new(Fields::default(), &[1]);
    let manifest = consortium.companies[0].manifest(Fields::default(), &[]);
    let mut facts = facts(&consortium, &manifest, &manifest);
    let newcomer = Box::new(Company::new(2, 0).as_newcomer());
    config_of(&mut facts).desired.sharing.decisions.push(Decision::Admit { newcomer, at: 0 });
    assert_steps(
        &steps(&manifest, &manifest, facts),
        &[
            (Effect::Changes, "config update: admit Org2MSP with 0 seats"),
            (Effect::Changes, "warning: afterwards chaincode asset lacks endorsers"),
            (Effect::Changes, "warning: afterwards the members and policies cannot change"),
        ],
    );
}

#[test]
fn harmful_and_doubtful_changes_are_named() {
    let usual = Fields::default();
    let consortium = Consortium::new(usual, &[1, 0, 0]);
    let locked = format!("{CONSENT}, policies: {{admins: \"OutOf(2, 'Org1MSP.admin')\"}}");
    let carried = format!("{CONSENT}, decisions: [{{carry: d2VmdA==}}]");
    for (fields, effect, part) in [
        (Fields { channel: &locked, ..usual }, Effect::Refused, "could never change again"),
        (Fields { channel: &carried, ..usual }, Effect::Refused, "spec.decisions[0].carry: failed"),
        (
            Fields { channel: "paused: false", ..usual },
            Effect::Changes,
            "spec.standingConsent is not set",
        ),
        (
            Fields { chaincode: "version: '1', image: other", ..usual },
            Effect::Changes,
            "warning: the other members keep their code",
        ),
    ] {
        assert_steps(&planned(&consortium, usual, fields), &[(effect, part)]);
    }
}

#[test]
fn only_a_founder_with_an_orderer_creates_a_channel() {
    let first = |company: &Company, channel: &str| {
        let manifest = company.manifest(Fields { channel, ..Fields::default() }, &[2]);
        steps(&Manifest::default(), &manifest, NetworkFacts::new(None, network_of(&manifest), NOW))
    };
    let founder = first(&Company::new(1, 1), CONSENT);
    assert_eq!(founder[0].1, "create it for org1; `weft member invite` adds org2");
    let newcomer = Company::new(1, 0);
    assert_eq!(first(&newcomer, CONSENT)[0].0, Effect::Refused);
    let root = newcomer.ordering.tls_ca.certificate().pem();
    let hash = "a".repeat(64);
    let invitation =
        format!("invitation: {{genesisHash: {hash}, orderers: ['a:1'], tlsRoots: {root:?}}}");
    assert_steps(
        &first(&newcomer, &invitation),
        &[
            (Effect::Changes, "join it once its members have admitted org1"),
            (Effect::Changes, "approve version 1 once the channel is joined"),
        ],
    );
}
