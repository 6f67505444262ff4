use weft_testkit::Org;

use super::*;
use crate::manifest::Reading;
use crate::network::Network;
use crate::problem::Problem;

/// One company's manifest with a partner. Each test replaces parts of it.
const MANIFEST: &str = "
apiVersion: weft.dev/v1alpha1
kind: LedgerNetwork
metadata: {name: net}
spec: {ordering: {consensus: BFT, replicas: 1, shared: true, mspId: Org1OrdererMSP}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org1}
spec: {networkRef: net, mspId: Org1MSP}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org2}
spec: {networkRef: net, mspId: Org2MSP, external: {}}
---
apiVersion: weft.dev/v1alpha1
kind: Organization
metadata: {name: org3}
spec: {networkRef: net, mspId: Org3MSP, external: {}}
---
apiVersion: weft.dev/v1alpha1
kind: Channel
metadata: {name: supply}
spec: {networkRef: net, organizations: [org1, org2]}
---
apiVersion: weft.dev/v1alpha1
kind: Chaincode
metadata: {name: asset}
spec: {channelRef: supply, version: '1', image: asset}
";

const ORDERING: &str = "consensus: BFT, replicas: 1, shared: true";
const EXTERNAL: &str = "external: {mspId: OrdererMSP, bundleRef: {name: a}, endpoints: ['a:1']}";
const ID: &str = "abcdefghijklmnopqrstuvwxyz234567";

fn checked(text: &str) -> Result<Network, Vec<String>> {
    let mut reading = Reading::default();
    reading.add(text.as_bytes()).unwrap();
    match crate::check(&reading) {
        Ok(mut networks) => Ok(networks.remove(0)),
        Err(problems) => Err(problems.0.iter().map(Problem::to_string).collect()),
    }
}

fn with_channel(fields: &str) -> String {
    MANIFEST.replace("[org1, org2]", &format!("[org1, org2], {fields}"))
}

fn invitation(tls_roots: &str) -> String {
    let hash = "a".repeat(64);
    format!("invitation: {{genesisHash: {hash}, orderers: ['a:7050'], tlsRoots: {tls_roots:?}}}")
}

#[track_caller]
fn assert_refused(text: &str, expected: &[&str]) {
    let found = checked(text).unwrap_err();
    let has_all = |problem: &String| expected.iter().all(|part| problem.contains(part));
    assert!(found.len() == 1 && has_all(&found[0]), "{expected:?}: {found:#?}");
}

#[test]
fn a_partner_has_neither_peers_nor_programs_here() {
    let network = checked(MANIFEST).unwrap();
    let channel = &network.channels[0];
    let peers: Vec<u32> = network.organizations.iter().map(|member| member.peers).collect();
    assert_eq!(peers, [1, 0, 0]);
    let partners: Vec<&str> = channel.sharing.partners.iter().map(MspId::as_str).collect();
    assert_eq!(partners, ["Org2MSP"]);
    assert_eq!(network.served(channel, &channel.chaincodes[0]), [network.organization("org1")]);
    assert_eq!(network.only_member(channel).map(MspId::as_str), Some("Org1MSP"));
    assert!(channel.sharing.is_founder() && !channel.sharing.consents_to_consenters);

    let written = MANIFEST.replace("external: {}", "external: {}, peers: {replicas: 0}");
    assert_eq!(checked(&written).unwrap(), network);
    let both_here = checked(&MANIFEST.replace(", external: {}", "")).unwrap();
    assert_eq!(both_here.only_member(&both_here.channels[0]), None);
    assert!(!both_here.channels[0].sharing.names_others());
}

#[test]
fn shared_ordering_takes_any_number_of_orderers_and_any_stakes() {
    let is_elsewhere = |ordering: &str| {
        let network = checked(&MANIFEST.replace(ORDERING, ordering)).unwrap();
        network.channels[0].sharing.ordering_elsewhere
    };
    for ordering in [
        "consensus: Raft, replicas: 0, shared: true",
        "consensus: Paxos, replicas: 0, shared: true",
        "consensus: ProofOfStake, replicas: 4, shared: true, stake: {orderers: [900]}",
    ] {
        assert!(!is_elsewhere(ordering), "{ordering}");
    }
    assert!(!is_elsewhere(&format!("{ORDERING}, {EXTERNAL}")));
    assert!(is_elsewhere(&format!("replicas: 0, {EXTERNAL}")));
    let solo = MANIFEST.replace("BFT", "Solo");
    assert_refused(&solo, &["spec.ordering.shared: only Raft, BFT and ProofOfStake"]);
}

#[test]
fn a_genesis_hash_is_new_or_a_hash_that_agrees_with_the_invitation() {
    let hash = "a".repeat(64);
    let network = checked(&with_channel(&format!("genesisHash: {hash}"))).unwrap();
    assert_eq!(network.channels[0].sharing.genesis.hash(), Some(hash.as_str()));
    assert_refused(&with_channel("genesisHash: old"), &["spec.genesisHash", "new, or a hash"]);

    let invitation = invitation(&Org::new("OrdererMSP").tls_ca.certificate().pem());
    checked(&with_channel(&format!("genesisHash: {hash}, {invitation}"))).unwrap();
    let founding = with_channel(&format!("genesisHash: new, {invitation}"));
    assert_refused(&founding, &["spec.genesisHash", "names another ledger"]);
}

#[test]
fn an_invitation_and_decisions_are_parsed() {
    let root = Org::new("OrdererMSP").tls_ca.certificate().clone();
    let decisions = format!(
        "decisions: [{{approve: {ID}}}, {{reject: {ID}}}, {{remove: Org2MSP, at: 3}}, \
         {{carry: \"d2Vm\\ndA==\"}}]"
    );
    let fields = format!("{}, standingConsent: Consenters, {decisions}", invitation(&root.pem()));
    let sharing = checked(&with_channel(&fields)).unwrap().channels.remove(0).sharing;
    assert!(sharing.consents_to_consenters && !sharing.is_founder());
    let invited = sharing.invitation.unwrap();
    assert_eq!(invited.orderers, [Endpoint::new("a", 7050)]);
    assert_eq!(invited.tls_roots, [root]);
    let expected = [
        Decision::Approve(ID.parse().unwrap()),
        Decision::Reject(ID.parse().unwrap()),
        Decision::Remove { member: MspId::new("Org2MSP").unwrap(), at: 3 },
        Decision::Carry("weft".into()),
    ];
    assert_eq!(sharing.decisions, expected);

    let alone = with_channel(&fields).replace(ORDERING, "replicas: 1");
    assert_refused(&alone, &["spec.invitation: other owners", "set spec.ordering.shared"]);
}

#[test]
fn a_wrong_decision_or_invitation_names_its_field() {
    for (decision, expected) in [
        (format!("approve: {ID}, reject: {ID}"), "decisions[0]: set exactly one of"),
        (format!("approve: {ID}, at: 1"), "decisions[0].at: must be set with admit"),
        ("approve: abc".to_owned(), "decisions[0].approve: must be the id of a proposal"),
        ("remove: Org2MSP".to_owned(), "decisions[0].at: must be set with admit"),
        ("admit: hello, at: 0".to_owned(), "decisions[0].admit: "),
        ("carry: '???'".to_owned(), "decisions[0].carry: must be base64"),
    ] {
        assert_refused(&with_channel(&format!("decisions: [{{{decision}}}]")), &[expected]);
    }
    assert_refused(&with_channel(&invitation("none")), &["spec.invitation.tlsRoots: "]);
}

#[test]
fn a_member_that_the_manifest_lacks_comes_with_the_remedy() {
    let listed = "add \"org3\" to spec.organizations of the Channel";
    let new = "add an Organization with `mspId: Org4MSP` and `external: {}`";
    for (fields, remedy) in [
        ("endorsementPolicy: \"OR('Org3MSP.peer')\"", listed),
        ("endorsementPolicy: \"OR('Org4MSP.peer')\"", new),
        ("endorsementPolicy: /Channel/Application/Org4MSP/Endorsement", new),
        ("collections: [{name: a, organizations: [org3]}]", listed),
        ("collections: [{name: a, organizations: [org4]}]", "add an Organization with `external"),
        ("collections: [{name: a, policy: \"OR('Org4MSP.member')\"}]", new),
    ] {
        let text = MANIFEST.replace("image: asset", &format!("image: asset, {fields}"));
        assert_refused(&text, &["Chaincode \"asset\"", remedy]);
    }
    assert_refused(&with_channel("policies: {admins: \"OR('Org4MSP.admin')\"}"), &[new]);
    checked(&with_channel("acls: {event/Block: /Channel/Orderer/OtherMSP/Readers}")).unwrap();
}
