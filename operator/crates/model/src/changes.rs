//! Fields that keep their first value. An API server refuses to change them by rules in the kinds'
//! schemas; the same rules hold for a network without one.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use weft_api::{ChaincodeSpec, RULES, Transition, schema_of, transition};

use crate::manifest::{Manifest, Object, Raw};
use crate::problem::{CHAINCODE, CHANNEL, NETWORK, ORGANIZATION, ObjectId, Problem};

/// The fields of an object that keep their values, by path. An element of a list stands there by its name.
pub type Fixed = BTreeMap<String, Value>;

/// The fields of a chaincode that cannot change once its definition is committed.
pub fn fixed(spec: &ChaincodeSpec) -> Fixed {
    fields(schema_of::<ChaincodeSpec>(), spec)
}

/// What the manifest `new` changes, and must not, of a network that was made from `last`, and of the
/// chaincodes that are committed, by the names of their objects.
pub fn changes(
    last: &Manifest,
    committed: &BTreeMap<String, Fixed>,
    new: &Manifest,
) -> Vec<Problem> {
    let (last, new) = (&with_crypto(last, last), &with_crypto(new, last));
    let mut problems = Vec::new();
    compare(NETWORK, &all(&last.networks), &new.networks, &mut problems);
    compare(ORGANIZATION, &all(&last.organizations), &new.organizations, &mut problems);
    compare(CHANNEL, &all(&last.channels), &new.channels, &mut problems);
    compare(CHAINCODE, committed, &new.chaincodes, &mut problems);
    problems
}

/// What an API server refuses of an object that no [`Manifest`] has: faults by the schema of its spec,
/// and changes of fixed fields since `last_spec`, which is null for a new object.
pub fn refusals(object: &Raw, schema: &Value, last_spec: &Value) -> Vec<Problem> {
    let mut problems = object.faults(schema);
    let before = fields(schema, last_spec);
    compare_spec(&object.id, schema, &before, &object.value["spec"], &mut problems);
    problems
}

/// With the suite of the network `made` for the channels and users that name none: to name another one
/// later is a change, too.
fn with_crypto(manifest: &Manifest, made: &Manifest) -> Manifest {
    let mut manifest = manifest.clone();
    let of = |name: &str| Some(made.networks.iter().find(|one| one.name == name)?.spec.crypto);
    for Object { spec, .. } in &mut manifest.channels {
        spec.crypto = spec.crypto.or(of(&spec.network_ref));
    }
    for Object { spec, .. } in &mut manifest.organizations {
        spec.users.iter_mut().for_each(|user| user.crypto = user.crypto.or(of(&spec.network_ref)));
    }
    manifest
}

fn all<S: JsonSchema + Serialize + 'static>(objects: &[Object<S>]) -> BTreeMap<String, Fixed> {
    let schema = schema_of::<S>();
    objects.iter().map(|one| (one.name.clone(), fields(schema, &one.spec))).collect()
}

fn fields<S: Serialize>(schema: &Value, spec: &S) -> Fixed {
    let mut found = Fixed::new();
    let spec = serde_json::to_value(spec).unwrap_or_default();
    walk(schema, &spec, "spec", &mut |field, value, _| {
        found.insert(field.to_owned(), value.clone());
    });
    found
}

/// One that was absent may be set.
fn compare<S: JsonSchema + Serialize + 'static>(
    kind: &'static str,
    before: &BTreeMap<String, Fixed>,
    new: &[Object<S>],
    problems: &mut Vec<Problem>,
) {
    let schema = schema_of::<S>();
    for object in new {
        let Some(before) = before.get(&object.name) else { continue };
        let id = ObjectId::new(kind, &object.name);
        let spec = serde_json::to_value(&object.spec).unwrap_or_default();
        compare_spec(&id, schema, before, &spec, problems);
    }
}

fn compare_spec(
    id: &ObjectId,
    schema: &Value,
    before: &Fixed,
    spec: &Value,
    problems: &mut Vec<Problem>,
) {
    walk(schema, spec, "spec", &mut |field, value, (may_follow, message, about)| {
        let Some(was) = before.get(field).filter(|was| !may_follow(was, value)) else { return };
        let (field, was, value) = match about {
            Some(name) => (format!("{field}.{name}"), &was[name], &value[name]),
            None => (field.to_owned(), was, value),
        };
        let message = format!("{message} (it was {was}, and is {value} now)");
        problems.push(Problem::new(id, field, message));
    });
}

/// The changes that a field permits, what to say of another one, and the part of the field that the
/// rule is about.
type Rule<'a> = (Transition, &'a str, Option<&'a str>);

/// Calls `found` with each fixed field: its path, its value, and its rule.
fn walk(schema: &Value, value: &Value, field: &str, found: &mut impl FnMut(&str, &Value, Rule)) {
    for rule in schema[RULES].as_array().into_iter().flatten() {
        if let Some(may_follow) = transition(&rule["rule"]) {
            let message = rule["message"].as_str().unwrap_or("it cannot change");
            let about = rule["fieldPath"].as_str().and_then(|path| path.strip_prefix('.'));
            found(field, value, (may_follow, message, about));
        }
    }
    for (name, schema) in schema["properties"].as_object().into_iter().flatten() {
        if let Some(value) = value.get(name) {
            walk(schema, value, &format!("{field}.{name}"), found);
        }
    }
    if schema["x-kubernetes-list-type"] == "map" {
        for item in value.as_array().into_iter().flatten() {
            walk(&schema["items"], item, &format!("{field}[{}]", item["name"]), found);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = include_str!("../../../../examples/private.yaml");

    /// What the example says after a replacement of text that it has.
    #[track_caller]
    fn changed(from: &str, to: &str) -> Vec<String> {
        assert!(OLD.contains(from), "the example has no {from:?}");
        refused(&OLD.replacen(from, to, 1))
    }

    /// What is refused of a manifest after the example was carried out as a whole.
    fn refused(new: &str) -> Vec<String> {
        let old = Manifest::parse(OLD).unwrap();
        let committed = all(&old.chaincodes);
        assert_eq!(committed["asset"], fixed(&old.chaincodes[0].spec));
        let new = Manifest::parse(new).unwrap();
        changes(&old, &committed, &new).iter().map(Problem::to_string).collect()
    }

    #[test]
    fn fixed_fields_are_refused_with_the_words_of_the_kinds() {
        let check = |from, to, expected: &str| {
            let found = changed(from, to);
            assert!(found.len() == 1 && found[0].starts_with(expected), "{to}: {found:#?}");
        };
        check(
            "mspId: Org2MSP",
            "mspId: OrgTwoMSP",
            "Organization \"org2\": spec.mspId: an MSP id cannot change (it was \"Org2MSP\"",
        );
        check(
            "consensus: Raft",
            "consensus: Solo",
            "LedgerNetwork \"private\": spec.ordering.consensus: the consensus type",
        );
        check(
            "replicas: 1",
            "replicas: 1\n    mspId: OtherMSP",
            "LedgerNetwork \"private\": spec.ordering.mspId: an MSP id cannot change",
        );
        check(
            "  networkRef: private\n  mspId",
            "  networkRef: other\n  mspId",
            "Organization \"org1\": spec.networkRef: an organization cannot move",
        );
        check(
            "  networkRef: private\n  organizations",
            "  networkRef: other\n  organizations",
            "Channel \"supply\": spec.networkRef: a channel cannot move",
        );
        check(
            "channelRef: supply",
            "channelRef: other",
            "Chaincode \"asset\": spec.channelRef: a chaincode cannot move",
        );
        check(
            "consensus: Raft\n    replicas: 1",
            "replicas: 1\n  crypto: GM",
            "LedgerNetwork \"private\": spec.crypto: the crypto suite of a network cannot change",
        );
        check(
            "  ordering:",
            "  standardTls: true\n  ordering:",
            "LedgerNetwork \"private\": spec.standardTls: the TLS of a network cannot change",
        );
        check(
            "  organizations: [org1, org2, org3]",
            "  organizations: [org1]\n  crypto: GM",
            "Channel \"supply\": spec.crypto: the crypto suite of a channel cannot change (it was \"P256\"",
        );
        check(
            "- name: user1",
            "- {name: user1, crypto: GM}",
            "Organization \"org1\": spec.users[\"user1\"].crypto: the kind of a user's key",
        );
        check(
            "blockToLive: 2",
            "blockToLive: 3",
            "Chaincode \"asset\": spec.collections[\"quotes\"].blockToLive: the blockToLive",
        );
    }

    #[test]
    fn everything_else_may_change_and_elements_may_move() {
        let none: [String; 0] = [];
        assert_eq!(changed("version: \"1.0\"", "version: \"2.0\""), none);
        assert_eq!(changed("name: org3", "name: org4"), none, "another object");
        let moved =
            "  collections:\n    - {name: quotes, organizations: [org1, org2], blockToLive: 2}";
        let tail = OLD.find("    # Values expire").unwrap();
        let new = OLD[..tail].replace("  collections:", moved);
        assert_eq!(refused(&new), none);
    }

    #[test]
    fn only_bft_and_proof_of_stake_become_each_other() {
        let with = |name| Manifest::parse(&OLD.replace("Raft", name)).unwrap();
        let may = |from, to| changes(&with(from), &BTreeMap::new(), &with(to)).is_empty();
        assert!(may("BFT", "ProofOfStake") && may("ProofOfStake", "BFT"));
        assert!(!may("Raft", "BFT") && !may("ProofOfStake", "Raft"));
    }

    #[test]
    fn an_owner_without_orderers_chooses_their_type_and_msp_id_once() {
        let partner = include_str!("../../../../examples/cluster/partner.yaml");
        let with = |fields: &str| {
            let ordering = format!("  ordering:\n    {}\n", fields.replace(", ", "\n    "));
            Manifest::parse(&partner.replace("  ordering:\n    replicas: 0\n", &ordering)).unwrap()
        };
        let refused = |was: &str, wanted: &str| -> Vec<String> {
            let problems = changes(&with(was), &BTreeMap::new(), &with(wanted));
            problems.into_iter().map(|problem| problem.field).collect()
        };
        let own = "replicas: 1, shared: true, consensus: BFT, mspId: PartnerOrdererMSP";
        assert_eq!(refused("replicas: 0", own), [""; 0]);
        let mut found = refused(own, "replicas: 1, shared: true, consensus: Raft, mspId: OtherMSP");
        found.sort();
        assert_eq!(found, ["spec.ordering.consensus", "spec.ordering.mspId"]);
    }

    #[test]
    fn a_network_keeps_its_topics_its_window_and_its_rules_of_mining() {
        let count = |old: &str, from, to| {
            assert!(old.contains(from));
            let [old, new] = [old, &old.replace(from, to)].map(|one| Manifest::parse(one).unwrap());
            changes(&old, &BTreeMap::new(), &new).len()
        };
        let kafka = include_str!("../../../../examples/kafka.yaml");
        assert_eq!(count(kafka, "19094", "19095"), 0);
        assert_eq!(count(kafka, "topic: weft", "topic: other"), 1);
        assert_eq!(count(kafka, "Factor: 3", "Factor: 2"), 1);
        assert_eq!(count(include_str!("../../../../examples/paxos.yaml"), "dow: 5", "dow: 6"), 1);
        assert_eq!(count(include_str!("../../../../examples/work.yaml"), "ons: 6", "ons: 7"), 1);
    }

    #[test]
    fn a_chaincode_that_was_never_committed_may_change() {
        let read = |text: &str| Manifest::parse(text).unwrap();
        let new = read(&OLD.replace("blockToLive: 2", "blockToLive: 3"));
        assert_eq!(changes(&read(OLD), &BTreeMap::new(), &new), []);
    }
}
