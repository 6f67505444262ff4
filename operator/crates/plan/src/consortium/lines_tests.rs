//! The lines are carried out to the letter, and the manifest must be current then.

use weft_api::API_VERSION;
use weft_config::edit;
use weft_model::manifest::Manifest;
use weft_testkit::clock::NOW;

use super::*;
use crate::consortium::fixture::{Company, Consortium, Fields, chaincode_of, committed, updated};
use crate::consortium::review::Review;
use crate::revision::revision;

fn yaml(text: &str) -> Value {
    weft_yaml::from_str(text).unwrap()
}

/// The field at a path such as `spec.acls["peer/Propose"]`.
fn field<'a>(object: &'a mut Value, path: &str) -> &'a mut Value {
    let (names, key) = path.split_once("[\"").unwrap_or((path, ""));
    let found = names.split('.').fold(object, |above, name| &mut above[name]);
    match (key.trim_end_matches("\"]"), found) {
        ("", found) => found,
        (key, Value::Array(items)) => items.iter_mut().find(|item| item["name"] == key).unwrap(),
        (key, found) => &mut found[key],
    }
}

fn carry_out(object: &mut Value, action: &str) {
    let (verb, rest) = action.split_once(' ').unwrap();
    match (verb, rest.rsplit_once(" from ")) {
        ("set", _) => {
            let (path, value) = rest.split_once(": ").unwrap();
            *field(object, path) = yaml(value);
        }
        ("add", _) => {
            let (value, path) = rest.rsplit_once(" to ").unwrap();
            field(object, path).as_array_mut().unwrap().push(yaml(value));
        }
        ("remove", Some((value, path))) => {
            field(object, path).as_array_mut().unwrap().retain(|item| *item != yaml(value));
        }
        ("remove", None) => *field(object, rest) = Value::Null,
        _ => assert_eq!(verb, "run", "{action}"),
    }
    if let Some(Value::Array(collections)) = object.pointer_mut("/spec/collections") {
        collections.retain(|collection| !collection.is_null());
    }
}

fn followed(manifest: &Manifest, lines: &[String]) -> Manifest {
    let mut objects = manifest.to_objects().unwrap();
    for line in lines {
        let (object, action) = line.split_once(": ").unwrap();
        let (kind, name) = object.split_once(' ').unwrap();
        let metadata = json!({"name": name});
        if let Some(spec) = action.strip_prefix("create it with spec: ") {
            let mut object = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": metadata});
            object["spec"] = yaml(spec);
            objects.push(object);
            continue;
        }
        let mut all = objects.iter_mut();
        let found = all.find(|object| object["kind"] == kind && object["metadata"] == metadata);
        carry_out(found.unwrap(), action);
    }
    Manifest::parse(&objects.iter().map(Value::to_string).collect::<String>()).unwrap()
}

fn lines_of(company: &Company, bundle: &Bundle, manifest: &Manifest) -> Vec<String> {
    let desired = company.desired(manifest);
    let review = Review::of(bundle, &desired, &company.admins(), None, NOW).unwrap();
    of_settings(bundle, &desired, &review.behind)
}

#[test]
fn a_manifest_that_follows_its_lines_is_current() {
    let on_ledger = Fields {
        ordering: "consensus: ProofOfStake, bft: {leaderHeartbeatCount: 7}, stake: {orderers: [70]}",
        channel: "batch: {timeout: 2s}, policies: {admins: ANY Admins}, acls: {peer/Propose: Admins}",
        ..Fields::default()
    };
    let Consortium { companies, bundle } = Consortium::new(on_ledger, &[1, 1]);
    let lagging = Fields {
        ordering: "consensus: BFT, bft: {decisionsPerLeader: 5}",
        channel: "policies: {weftValidationV1: true}, acls: {event/Block: Admins}",
        ..Fields::default()
    };
    let mut manifest = companies[0].manifest(lagging, &[3]);
    manifest.networks[0].spec.ordering.replicas = 0;
    let lines = lines_of(&companies[0], &bundle, &manifest);
    for line in [
        "Channel supply: add org2 to spec.organizations",
        "Channel supply: remove org3 from spec.organizations",
        "Channel supply: set spec.policies.admins: \"ANY Admins\"",
        "Channel supply: remove spec.acls[\"event/Block\"]",
        "LedgerNetwork net: set spec.ordering.replicas: 1",
        "LedgerNetwork net: set spec.ordering.bft.leaderHeartbeatCount: 7",
    ] {
        assert!(lines.iter().any(|found| found == line), "{line}: {lines:#?}");
    }
    // Only an orderer of the manifest has a stake there.
    let manifest = followed(&manifest, &lines);
    let lines = lines_of(&companies[0], &bundle, &manifest);
    assert_eq!(lines, ["LedgerNetwork net: set spec.ordering.stake.orderers: [70]"]);
    assert_eq!(lines_of(&companies[0], &bundle, &followed(&manifest, &lines)), [""; 0]);
}

#[test]
fn what_no_manifest_can_write_does_not_lag_and_outlasts_an_edit() {
    let Consortium { companies, bundle } = Consortium::new(Fields::default(), &[1, 1]);
    let orderer = bundle.orderer().unwrap();
    let mut options = orderer.consensus.bft().unwrap().clone();
    options.request_pool_size = 400;
    let mut config = bundle.config().clone();
    let consensus = weft_config::Consensus::Bft(options);
    edit::set_consensus(&mut config, &consensus, &orderer.consenters).unwrap();
    edit::set_acl(&mut config, "other/Resource", Some("Admins")).unwrap();
    let bundle = updated(&bundle, &config);
    let company = &companies[0];
    let review = |ordering: &str, last: Option<&weft_api::ManifestRecord>| {
        let manifest = company.manifest(Fields { ordering, ..Fields::default() }, &[2]);
        Review::of(&bundle, &company.desired(&manifest), &company.admins(), last, NOW).unwrap()
    };
    let first = review("consensus: BFT", None);
    assert!(first.behind.is_empty(), "{:?}", first.behind);

    let edited = review("consensus: BFT, bft: {leaderHeartbeatCount: 7}", Some(&first.record));
    let [wish] = edited.wishes.as_slice() else { panic!("{:?}", edited.behind) };
    let after = updated(&bundle, wish.change.after());
    let options = after.orderer().unwrap().consensus.bft().unwrap();
    assert_eq!((options.leader_heartbeat_count, options.request_pool_size), (7, 400));
}

#[test]
fn a_new_member_gets_a_free_name_and_its_text_stays_text() {
    let Consortium { companies, bundle } = Consortium::new(Fields::default(), &[1, 0]);
    let mut config = bundle.config().clone();
    edit::set_acl(&mut config, "a\n\u{1b}[2J", Some("Admins")).unwrap();
    edit::set_acl(&mut config, "peer/Propose", Some("/\u{202e}\n/Admins")).unwrap();
    let mut manifest = companies[0].manifest(Fields::default(), &[]);
    manifest.organizations[0].name = "org2".to_owned();
    manifest.channels[0].spec.organizations = vec!["org2".to_owned()];
    let lines = lines_of(&companies[0], &updated(&bundle, &config), &manifest);
    assert!(lines[0].starts_with("Organization org2-2: create it with spec: {"), "{lines:#?}");
    let expected = [
        "Channel supply: add org2-2 to spec.organizations",
        r#"Channel supply: set spec.acls["peer/Propose"]: "/\u202e\n/Admins""#,
    ];
    assert_eq!(lines[1..], expected);
}

#[test]
fn a_chaincode_that_follows_its_lines_has_the_committed_definition() {
    let company = Company::new(1, 1);
    let with = |chaincode: &str| company.manifest(Fields { chaincode, ..Fields::default() }, &[2]);
    let on_ledger = committed(&with(
        "version: '2.0', image: asset, endorsementPolicy: \"AND('Org1MSP.peer', 'Org2MSP.peer')\", \
         collections: [{name: same, organizations: [org1]}, {name: wider, organizations: [org1, org2]}, \
         {name: new, organizations: [org2], blockToLive: 5, endorsementPolicy: \"OR('Org2MSP.peer')\"}]",
    ));
    let lagging = with(
        "version: '1', image: asset, init: [Start], collections: [{name: same, organizations: [org1]}, \
         {name: wider, organizations: [org1]}, {name: withdrawn, organizations: [org1]}]",
    );
    let lines = of_definition(&chaincode_of(&lagging), &on_ledger);
    let expected = [
        "Chaincode asset: set spec.version: \"2.0\"",
        "Chaincode asset: run the code of that version by spec.image",
    ];
    assert_eq!(lines[..2], expected);
    assert!(lines.iter().all(|line| !line.contains("same")), "{lines:#?}");
    let current = chaincode_of(&followed(&lagging, &lines));
    assert!(revision(&current, Some(&on_ledger)).unwrap().is_committed, "{lines:#?}");
    assert_eq!(of_definition(&current, &on_ledger), [""; 0]);
}
