use weft_api::NodeSpec;

use super::*;

const BASIC: &str = include_str!("../../../../../examples/basic.yaml");

fn problems(text: &str) -> Vec<String> {
    let mut reading = Reading::default();
    reading.add(text.as_bytes()).unwrap();
    match super::check(&reading) {
        Ok(_) => Vec::new(),
        Err(Problems(problems)) => problems.iter().map(Problem::to_string).collect(),
    }
}

/// The example with one line changed breaks a rule.
#[track_caller]
fn check(from: &str, to: &str, expected: &str) {
    assert!(BASIC.contains(from), "the example has no {from:?}");
    let found = problems(&BASIC.replacen(from, to, 1));
    assert!(found.iter().any(|problem| problem.contains(expected)), "{found:#?}");
}

#[test]
fn the_example_is_valid() {
    let networks = validate(&Manifest::parse(BASIC).unwrap()).unwrap();
    let [network] = networks.as_slice() else { panic!("one network") };
    assert_eq!(network.ordering.replicas, 3);
    assert_eq!(network.organizations[0].users[0].name, "admin");
    assert_eq!(network.channels[0].organizations, ["org1", "org2"]);
    assert_eq!(
        network.channels[0].chaincodes[0].program,
        crate::Program::Command(vec!["asset-contract".to_owned()])
    );
}

#[test]
fn each_organization_with_peers_has_a_program_unless_one_is_shared() {
    let served = |text: &str| -> Vec<Option<String>> {
        let network = validate(&Manifest::parse(text).unwrap()).unwrap().remove(0);
        let channel = &network.channels[0];
        let all = network.served(channel, &channel.chaincodes[0]);
        all.into_iter().map(|one| one.map(|one| one.name.clone())).collect()
    };
    let with = |program: &str| BASIC.replace("command: [asset-contract]", program);
    let each = [Some("org1".to_owned()), Some("org2".to_owned())];
    assert_eq!(served(BASIC), each);
    assert_eq!(served(&with("image: a")), each);
    let none = BASIC.replace("mspId: Org1MSP", "mspId: Org1MSP\n  peers: {replicas: 0}");
    assert_eq!(served(&none), each[1..]);
    for one in ["image: a\n  shared: true", "address: a:1", "register: true"] {
        assert_eq!(served(&with(one)), [None], "{one}");
    }
}

#[test]
fn every_rule_names_its_object_and_field() {
    check("replicas: 3", "replicas: 0", "LedgerNetwork \"basic\": spec.ordering.replicas");
    check("consensus: Raft", "consensus: Solo", "Solo runs with exactly one orderer");
    check(
        "consensus: Raft",
        "consensus: BFT",
        "spec.ordering.replicas: BFT needs 4 orderers or more",
    );
    check(
        "[org1, org2]",
        "[org1, org3]",
        "Channel \"supply\": spec.organizations[1]: no Organization",
    );
    check("[org1, org2]", "[org1, org1]", "is listed twice");
    check("[org1, org2]", "[]", "spec.organizations: must not be empty");
    check("mspId: Org2MSP", "mspId: Org1MSP", "already the MSP id of Organization \"org1\"");
    check("name: supply", "name: Supply", "Channel \"Supply\": metadata.name");
    check("channelRef: supply", "channelRef: trade", "Chaincode \"asset\": spec.channelRef");
    check(
        "networkRef: basic\n  mspId: Org2MSP",
        "networkRef: other\n  mspId: Org2MSP",
        "Organization \"org2\": spec.networkRef",
    );
    check("name: user1", "name: User 1", "spec.users[0].name");
    check("OR('Org1MSP.peer', 'Org2MSP.peer')", "OR('Org1MSP.peer'", "spec.endorsementPolicy");
    check("command: [asset-contract]", "address: nowhere", "must be host:port, not \"nowhere\"");
    check("command: [asset-contract]", "image: a\n  address: a:1", "exactly one of");
    check("command: [asset-contract]", "address: a:1\n  register: true", "exactly one of");
    check("command: [asset-contract]", "register: false", "exactly one of");
    check("command: [asset-contract]", "register: true\n  shared: true", "spec.shared: a contract");
    check("command: [asset-contract]", "address: a:1\n  replicas: 2", "spec.replicas: is for");
    check("command: [asset-contract]", "image: a\n  replicas: 0", "spec.replicas: must be");
    check(
        "replicas: 3",
        "replicas: 3\n    raft: {tickInterval: soon}",
        "spec.ordering.raft.tickInterval",
    );
    check("replicas: 3", "replicas: 3\n  batch: {preferredMaxBytes: 99999999}", "absoluteMaxBytes");
    check("replicas: 3", "replicas: 3\n  certificates: {renewBefore: 9999h}", "renewBefore");
}

#[test]
fn no_orderer_has_a_third_of_the_stake() {
    let with = |stake: &str| {
        let ordering = format!("consensus: ProofOfStake\n    stake: {{{stake}}}\n    replicas: 4");
        problems(&BASIC.replace("consensus: Raft\n    replicas: 3", &ordering))
    };
    assert_eq!(with(""), [""; 0]);
    assert_eq!(with("orderers: [30, 30, 25, 15], maxChange: 10"), [""; 0]);
    let found = with("orderers: [10, 10, 10]").join("\n");
    assert!(found.contains("orderers[3]: must be less than a third of all stakes, not 100 of 130"));
}

#[test]
fn timing_of_bft_is_in_order() {
    let with = |bft: &str| {
        let ordering = format!("consensus: BFT\n    bft: {{{bft}}}\n    replicas: 4");
        problems(&BASIC.replace("consensus: Raft\n    replicas: 3", &ordering))
    };
    assert_eq!(with(""), [""; 0]);
    assert_eq!(with("viewChangeTimeout: 2s, requestAutoRemoveTimeout: 10s"), [""; 0]);
    for (bft, field) in [
        ("viewChangeTimeout: 1s", "viewChangeResendInterval: must not be longer than view"),
        ("requestForwardTimeout: 11s", "requestForwardTimeout: must not be longer than requestC"),
        ("requestComplainTimeout: 1h", "requestComplainTimeout: must not be longer than requestA"),
        ("leaderHeartbeatTimeout: 0s", "leaderHeartbeatTimeout: must be longer than 0"),
        ("leaderHeartbeatCount: 1", "leaderHeartbeatCount"),
    ] {
        let found = with(bft);
        assert!(found.len() == 1 && found[0].contains(field), "{found:?}");
    }
}

#[test]
fn options_of_kafka_paxos_and_mining_are_checked() {
    for (consensus, options, expected) in [
        ("Raft", "kafka: {brokers: ['a:1'], topic: t}", "kafka: must be set if consensus is Kafka"),
        ("Kafka", "kafka: {brokers: [], topic: t}", "kafka.brokers: must not be empty"),
        ("Kafka", "kafka: {brokers: [a], topic: t}", "kafka.brokers[0]: must be host:port"),
        ("Kafka", "kafka: {brokers: ['a:1'], topic: a/b}", "kafka.topic: must be letters"),
        ("Paxos", "paxos: {electionTimeout: 100ms}", "electionTimeout: must be longer than heart"),
        ("Paxos", "paxos: {window: 0}", "paxos.window: must be"),
        ("ProofOfWork", "work: {blockInterval: 10us}", "blockInterval: must be at least 1ms"),
        ("ProofOfWork", "work: {confirmations: 101}", "work.confirmations: must be"),
    ] {
        check("consensus: Raft", &format!("consensus: {consensus}\n    {options}"), expected);
    }
    let kafka =
        BASIC.replace("Raft\n", "Kafka\n    kafka: {brokers: ['a:1'], topic: eleven-long}\n");
    let named = |length| problems(&kafka.replace("supply", &"s".repeat(length)));
    assert_eq!(named(237), [""; 0]);
    assert!(named(238)[0].contains("at most 237 characters long, for its Kafka topic"));
}

#[test]
fn an_organization_may_have_the_name_of_its_domain() {
    let named = |name: &str| problems(&BASIC.replace("org1", name));
    assert_eq!(named("org1.example.com"), [""; 0]);
    for wrong in ["org1..com", "org1.-a", ".org1", "org1.", "1.org", "Org1.com", &"a.b".repeat(14)]
    {
        let found = named(wrong);
        assert!(found.iter().any(|one| one.contains("inner dots and dashes")), "{found:?}");
    }
    check("name: basic\n", "name: ba.sic\n", "0-9 and inner dashes");
}

#[test]
fn all_problems_are_reported_at_once() {
    let text = BASIC.replace("replicas: 3", "replicas: 0").replace("name: supply", "name: Supply");
    assert!(problems(&text).len() >= 2);
}

#[test]
fn node_settings_are_inherited_by_field() {
    let inherited = NodeSpec {
        image: Some("a".to_owned()),
        log_level: Some("info".to_owned()),
        config: BTreeMap::from([
            ("x".to_owned(), "1".to_owned()),
            ("y".to_owned(), "1".to_owned()),
        ]),
        ..NodeSpec::default()
    };
    let own = NodeSpec {
        log_level: Some("debug".to_owned()),
        config: BTreeMap::from([("y".to_owned(), "2".to_owned())]),
        ..NodeSpec::default()
    };
    let merged = nodes::merge(&inherited, &own);
    assert_eq!(merged.image.as_deref(), Some("a"));
    assert_eq!(merged.log_level.as_deref(), Some("debug"));
    assert_eq!(merged.config["x"], "1");
    assert_eq!(merged.config["y"], "2");
}

#[test]
fn what_is_valid_is_kept_and_what_depends_on_the_rest_waits() {
    let text = BASIC.replace("mspId: Org2MSP", "mspId: Org1MSP");
    let (networks, problems) = admissible(Manifest::parse(&text).unwrap());
    assert_eq!(networks[0].organizations.len(), 1);
    assert!(networks[0].channels.is_empty());
    let remedies: Vec<_> =
        problems.iter().map(|problem| (problem.object.kind, problem.remedy)).collect();
    assert_eq!(
        remedies,
        [("Organization", Remedy::Correct), ("Chaincode", Remedy::Wait), ("Channel", Remedy::Wait)]
    );
}

#[test]
fn a_manifest_without_its_network_waits() {
    let text = BASIC.replace("kind: LedgerNetwork", "kind: Channel");
    let manifest = Manifest::parse(&text.replace(
        "  ordering:\n    consensus: Raft\n    replicas: 3",
        "  networkRef: x\n  organizations: [y]",
    ))
    .unwrap();
    let (networks, problems) = admissible(manifest);
    assert!(networks.is_empty());
    assert!(problems.iter().all(|problem| problem.remedy == Remedy::Wait), "{problems:?}");
}

#[test]
fn policies_name_what_is_there() {
    let on_channel = |policies: &str| format!("[org1, org2]\n  {policies}");
    let channel = |policies: &str, expected: &str| {
        check("[org1, org2]", &on_channel(policies), &format!("Channel \"supply\": {expected}"));
    };
    channel(
        "policies: {endorsement: ANY Endorsment}",
        "spec.policies.endorsement: members have no policy \"Endorsment\"; they have Admins, Endorsement",
    );
    channel(
        "policies: {lifecycleEndorsement: \"OR('Org9MSP.peer')\"}",
        "spec.policies.lifecycleEndorsement: Org9MSP is not the MSP id of a member",
    );
    channel("policies: {admins: MOST Admins}", "spec.policies.admins: failed to read the policy");
    channel(
        "acls: {peer/Propose: /Channel/Application/Nope}",
        "spec.acls[\"peer/Propose\"]: Channel \"supply\" has no policy \"/Channel/Application/Nope\"",
    );
    channel("acls: {peer/Propose: Nope}", "spec.acls[\"peer/Propose\"]: Channel");
    channel(
        "acls: {peer/Purpose: Writers}",
        "spec.acls[\"peer/Purpose\"]: there is no such resource; there are",
    );
    channel(
        "acls: {cscc/JoinChain: Writers}",
        "spec.acls[\"cscc/JoinChain\"]: is for the peer's own organization",
    );
    let contract = |policy: &str, expected: &str| {
        let expected = format!("Chaincode \"asset\": spec.endorsementPolicy: {expected}");
        check("OR('Org1MSP.peer', 'Org2MSP.peer')", policy, &expected);
    };
    contract("OR('Org9MSP.peer')", "Org9MSP is not the MSP id of a member of Channel \"supply\"");
    contract("OR('OrdererMSP.peer')", "OrdererMSP is not the MSP id");
    contract("OR('Org1MSP.boss')", "failed to read a policy");
    contract("/Channel/Application/Nope", "Channel \"supply\" has no policy");
    contract("MAJORITY Endorsement", "\"MAJORITY Endorsement\" is for policies of channels");
    for valid in [
        "policies: {endorsement: ALL Endorsement, admins: \"OR('OrdererMSP.admin', 'Org1MSP.admin')\"}",
        "acls: {peer/Propose: Readers, event/Block: /Channel/Application/Org1MSP/Admins}",
        "acls: {qscc/GetChainInfo: /Channel/Orderer/OrdererMSP/Readers, event/Block: /Channel/Admins}",
    ] {
        assert_eq!(
            problems(&BASIC.replace("[org1, org2]", &on_channel(valid))),
            [""; 0],
            "{valid}"
        );
    }
}

#[test]
fn what_a_node_would_refuse_is_refused() {
    let network = |config: &str, expected: &str| {
        let node = format!("replicas: 3\n  node: {{config: {{{config}}}}}");
        check(
            "replicas: 3",
            &node,
            &format!("LedgerNetwork \"basic\": spec.node.config{expected}"),
        );
    };
    network("no.such: a", "[\"no.such\"]: no node has such a setting");
    network("gateway.enabled: 'true'", "[\"gateway.enabled\"]: is a setting of peers alone");
    network("limits.maxConnections: many", "[\"limits.maxConnections\"]: \"many\" does not fit");
    network("limits.maxConnections: '0'", "[\"limits.maxConnections\"]: must be greater than 0");
    network("limits.maxMessageBytes: '1048576'", ": with this, chaincode.maxPackageBytes must not");
    check(
        "mspId: Org2MSP",
        "mspId: Org2MSP\n  peers: {node: {config: {gateway.dialTimeout: soon}}}",
        "Organization \"org2\": spec.peers.node.config[\"gateway.dialTimeout\"]",
    );
    let text = BASIC.replace("replicas: 3", "replicas: 3\n  node: {config: {no.such: a}}");
    assert_eq!(problems(&text).len(), 1, "what all nodes inherit is told once");
}

#[test]
fn removed_settings_of_a_stored_manifest_reach_no_peer() {
    let migrated = |config: &str| {
        let peers = format!("mspId: Org1MSP\n  peers: {{node: {{config: {{{config}}}}}}}");
        let manifest = Manifest::parse(&BASIC.replace("mspId: Org1MSP", &peers)).unwrap();
        let network = validate(&manifest).unwrap().remove(0);
        Vec::from_iter(network.organizations[0].node.config.keys().cloned())
    };
    let both = "chaincode.requireClientCert: 'true', ledger.queryPageSize: '10'";
    assert_eq!(migrated(&format!("{both}, ledger.history: 'false'")), ["ledger.history"]);
    let developing = |required: &str| {
        migrated(&format!(
            "chaincode.development: 'true', chaincode.requireClientCert: '{required}'"
        ))
    };
    assert_eq!(developing("false"), ["chaincode.development"]);
    assert_eq!(developing("true"), [""; 0], "contracts still need a certificate");
}

#[test]
fn a_transaction_fits_into_a_nodes_messages() {
    check(
        "replicas: 3",
        "replicas: 3\n  batch: {absoluteMaxBytes: 104857600}",
        "LedgerNetwork \"basic\": spec.batch.absoluteMaxBytes: must be at least 1 MiB less",
    );
    check(
        "[org1, org2]",
        "[org1, org2]\n  batch: {absoluteMaxBytes: 104857600}",
        "Channel \"supply\": spec.batch.absoluteMaxBytes: must be at least 1 MiB less",
    );
    let text = BASIC.replace("replicas: 3", "replicas: 3\n  batch: {absoluteMaxBytes: 99000000}");
    assert_eq!(problems(&text), [""; 0]);
}

#[test]
fn every_rule_of_the_schemas_holds_without_an_api_server() {
    let cases = [
        (
            "preferredMaxBytes must not",
            "replicas: 3",
            "replicas: 3\n  batch: {preferredMaxBytes: 99999999}",
        ),
        (
            "libraryCryptography excludes",
            "replicas: 3",
            "replicas: 3\n  crypto: GM\n  libraryCryptography: true",
        ),
        ("Solo runs with", "consensus: Raft", "consensus: Solo"),
        ("BFT needs", "consensus: Raft", "consensus: BFT"),
        ("ProofOfStake needs", "consensus: Raft", "consensus: ProofOfStake"),
        ("replicas must be at least 1", "replicas: 3", "replicas: 0"),
        (
            "an external ordering service",
            "replicas: 3",
            "replicas: 3\n    external: {mspId: A, bundleRef: {name: a}, endpoints: ['a:1']}",
        ),
        (
            "set exactly one of s3",
            "replicas: 3",
            "replicas: 3\n  restoreFrom: {destination: {keySecretRef: {name: a}}}",
        ),
        (
            "ifFound takes",
            "replicas: 3",
            "replicas: 3\n  restoreFrom: {ifFound: true, replace: [ordering], \
             destination: {keySecretRef: {name: a}, volume: {folder: a}}}",
        ),
        (
            "set either credentialsSecretRef",
            "replicas: 3",
            "replicas: 3\n  restoreFrom: {destination: {keySecretRef: {name: a}, s3: {bucket: abc}}}",
        ),
        (
            "set either tls or plaintext",
            "consensus: Raft",
            "consensus: Kafka\n    kafka: {brokers: ['a:1'], topic: t, plaintext: true, \
             tls: {caSecretRef: {name: ca}}}",
        ),
        ("kafka must be set", "consensus: Raft", "consensus: Kafka"),
        (
            "PLAIN sends",
            "consensus: Raft",
            "consensus: Kafka\n    kafka: {brokers: ['a:1'], topic: t, \
             sasl: {mechanism: PLAIN, secretRef: {name: s}}}",
        ),
        ("electionTicks must", "replicas: 3", "replicas: 3\n    raft: {heartbeatTicks: 10}"),
        (
            "an external organization",
            "mspId: Org2MSP",
            "mspId: Org2MSP\n  external: {}\n  peers: {replicas: 2}",
        ),
        (
            "anchorPeers go with",
            "mspId: Org2MSP",
            "mspId: Org2MSP\n  external: {anchorPeers: ['a:1']}",
        ),
        ("only Raft, BFT and", "consensus: Raft", "consensus: Paxos\n    shared: true"),
        (
            "a hand-over leaves",
            "replicas: 3",
            "shared: true\n    external: {mspId: A, bundleRef: {name: a}, endpoints: ['a:1'], \
             handOver: true}",
        ),
        (
            "each owner's orderers",
            "replicas: 3",
            "shared: true\n    external: {mspId: OrdererMSP, bundleRef: {name: a}, endpoints: ['a:1']}",
        ),
        ("set exactly one of approve", "[org1, org2]", "[org1, org2]\n  decisions: [{}]"),
        ("at must be set", "[org1, org2]", "[org1, org2]\n  decisions: [{remove: Org2MSP}]"),
        ("a console needs a login", "mspId: Org2MSP", "mspId: Org2MSP\n  console: {}"),
        (
            "several replicas need",
            "mspId: Org2MSP",
            "mspId: Org2MSP\n  console: {replicas: 2, tokens: [{name: a, secretRef: {name: a}}]}",
        ),
        (
            "a console reads from",
            "kind: Channel",
            "kind: Organization\nmetadata: {name: org3}\nspec: {networkRef: basic, mspId: Org3MSP, \
             peers: {replicas: 0}, console: {tokens: [{name: a, secretRef: {name: a}}]}}\n---\n\
             apiVersion: weft.dev/v1alpha1\nkind: Channel",
        ),
        ("\"admin\" is always there", "name: user1", "name: admin"),
        ("set exactly one of command", "command: [asset-contract]", "initRequired: true"),
        (
            "set exactly one of organizations",
            "command: [asset-contract]",
            "command: [a]\n  collections: [{name: a}]",
        ),
        ("that is the name of a system", "command: [asset-contract]", "command: [a]\n  name: qscc"),
        (
            "a contract that registers",
            "command: [asset-contract]",
            "register: true\n  shared: true",
        ),
        ("replicas are of", "command: [asset-contract]", "address: a:1\n  replicas: 2"),
        (
            "a source package has a process",
            "command: [asset-contract]",
            "source: a\n  shared: true",
        ),
        (
            "a source package has its indexes",
            "command: [asset-contract]",
            "source: a\n  indexes: [{name: a, fields: [b]}]",
        ),
        ("peers start", "command: [asset-contract]", "source: a\n  env: [{name: A, value: b}]"),
        ("tls is for", "command: [asset-contract]", "image: a\n  tls: {}"),
        ("plaintext is for", "command: [asset-contract]", "command: [a]\n  plaintext: true"),
        ("workingDir is for", "command: [asset-contract]", "source: a\n  workingDir: b"),
        ("prebuilt is for", "command: [asset-contract]", "command: [a]\n  prebuilt: true"),
        (
            "registrySecretRef is for",
            "command: [asset-contract]",
            "source: a\n  registrySecretRef: {name: b}",
        ),
    ];
    fn rules(schema: &serde_json::Value, found: &mut BTreeSet<String>) {
        for rule in schema[api::RULES].as_array().into_iter().flatten() {
            // The tests of `changes` have the rules about changes.
            let keeps_crypto = rule["message"] == "crypto cannot be added or removed";
            if api::transition(&rule["rule"]).is_none() && !keeps_crypto {
                found.insert(rule["message"].as_str().unwrap().to_owned());
            }
        }
        let below = schema.as_object().into_iter().flat_map(|fields| fields.values());
        below.filter(|one| one.is_object()).for_each(|one| rules(one, found));
    }
    let mut found = BTreeSet::new();
    rules(api::schema_of::<api::LedgerNetworkSpec>(), &mut found);
    rules(api::schema_of::<api::OrganizationSpec>(), &mut found);
    rules(api::schema_of::<api::ChannelSpec>(), &mut found);
    rules(api::schema_of::<api::ChaincodeSpec>(), &mut found);
    for (start, ..) in cases {
        let is_there = found.iter().any(|message| message.starts_with(start));
        assert!(is_there, "an API server does not check {start:?}");
    }
    for message in found {
        let case = cases.iter().find(|(start, ..)| message.starts_with(start));
        let Some((_, from, to)) = case else { panic!("no case for the rule {message:?}") };
        assert!(BASIC.contains(from), "{from}");
        assert_ne!(problems(&BASIC.replacen(from, to, 1)), [""; 0], "{message}");
    }
}

#[test]
fn a_contract_cannot_have_the_name_of_a_system_chaincode() {
    check(
        "name: asset",
        "name: qscc",
        "Chaincode \"qscc\": metadata.name: \"qscc\" is the name of a system",
    );
    check(
        "channelRef: supply",
        "channelRef: supply\n  name: lscc",
        "spec.name: \"lscc\" is the name",
    );
    check(
        "channelRef: supply",
        "channelRef: supply\n  name: ../../a",
        "spec.name: must be letters and digits",
    );
    check("channelRef: supply", "channelRef: supply\n  name: ''", "spec.name: must not be empty");
    check(
        "version: \"1.0\"",
        "version: 1.0 beta",
        "spec.version: must be letters, digits and any of",
    );
}

#[test]
fn suites_follow_from_the_network_and_gm_needs_a_network_of_gm() {
    use weft_crypto::Suite::{P256Sha256, Sm2Sm3};
    let suites = |text: &str| {
        let network = validate(&Manifest::parse(text).unwrap()).unwrap().remove(0);
        let Certificates { suite, tls_suite, .. } = network.organizations[0].certificates;
        (suite, tls_suite, Vec::from_iter(network.channels.iter().map(|one| one.suite)))
    };
    let gm = include_str!("../../../../../examples/gm.yaml");
    let mixed = include_str!("../../../../../examples/gm-mixed.yaml");
    assert_eq!(suites(BASIC), (P256Sha256, P256Sha256, vec![P256Sha256]));
    assert_eq!(suites(gm), (Sm2Sm3, Sm2Sm3, vec![Sm2Sm3]));
    assert_eq!(suites(mixed), (Sm2Sm3, P256Sha256, vec![Sm2Sm3, P256Sha256]));

    check(
        "  organizations:",
        "  crypto: GM\n  organizations:",
        "spec.crypto: a GM channel accepts",
    );
    check("  ordering:", "  certificates: {encryption: true}\n  ordering:", "double certificates");
    check("- name: user1", "- {name: user1, crypto: GM}", "users[0].crypto: a key of SM2 needs");
    let issued = problems(&gm.replace("Org1MSP\n", "Org1MSP\n  ca: {issuerRef: {name: a}}\n"));
    assert!(issued[0].contains("spec.ca.issuerRef.kind: cert-manager does not"), "{issued:?}");
}

#[test]
fn a_join_by_snapshot_is_checked() {
    let encrypted = "encryption: {secretRef: {name: keys}, scope: All}, join: {from: Snapshot}";
    for (fields, expected) in [
        ("join: {from: Snapshot, policy: 'AND('}", "spec.peers.join.policy"),
        ("join: {from: Genesis, policy: \"OR('Org2MSP.peer')\"}", "it applies to snapshots"),
        (encrypted, "has the state in plain"),
    ] {
        check("  users:", &format!("  peers: {{{fields}}}\n  users:"), expected);
    }
}
