//! The status of the test manifest, as text and as JSON.

use super::super::super::objects::tests::objects;
use super::super::super::pods::tests::{pod, ready};
use super::super::text::render;
use super::*;

fn pods() -> Vec<Pod> {
    vec![
        ready("net-orderer-0", "orderer", ""),
        ready("net-orderer-1", "orderer", ""),
        pod("metadata: {name: net-orderer-2-0, labels: {weft.dev/node: net-orderer-2}}\n\
             status: {containerStatuses: [{name: node, image: a, imageID: a, ready: false, \
             restartCount: 4, state: {waiting: {reason: CrashLoopBackOff}}}]}\n"),
        ready("org1-peer-0", "peer", "org1"),
        ready("org1-peer-1", "peer", "org1"),
    ]
}

const TEXT: &str = "\
network net in ledger: not ready, 1 of 3 orderers is not ready
orderers 2/3, leader net-orderer-1, term 4

NODE           STATE             RESTARTS  LEDGERS
net-orderer-0  ready                    0  supply 119 (1 behind)
net-orderer-1  ready                    0  supply 120, leads
net-orderer-2  CrashLoopBackOff         4  supply ?
org1-peer-0    ready                    0  audit ?, supply 120
org1-peer-1    ready                    0  audit ?, supply 117 (3 behind)
org2-peer-0    no pod                      supply 120 (stale)

ORGANIZATION  MSP         PEERS     READY    CERTIFICATES END
org1          Org1MSP     2/2       True     in 40 days
org2          Org2MSP     1/1       Unknown
partner       PartnerMSP  external  Unknown

CHANNEL  MEMBERS       HEIGHT  CONFIG  IN SYNC  READY
audit    org1,partner                  Unknown  Unknown
supply   org1,org2        120       3  Unknown  True
heights as the operator last recorded them; `kubectl weft top` asks the nodes

CHAINCODE  CHANNEL  VERSION  SEQUENCE  APPROVED  READY
asset_v2   supply   2.1             2  1/2       False
basic      supply   1.0                          Unknown
notary     audit    1.0                          Unknown

! LedgerNetwork net: OrderersReady is False for 2 min (Starting): net-orderer-2 is not ready
! Chaincode asset: Committed is False for 60 min (Approving): Org2MSP has not approved

first certificate to expire: org1, 2026-01-01T00:00:00Z (in 40 days)
";

fn now() -> i64 {
    parse("2025-11-21T12:00:00Z").unwrap()
}

#[test]
fn text_shows_what_is_asked_daily() {
    assert_eq!(render(&networks(&objects(), &pods(), now()), now()), TEXT);
}

#[test]
fn a_network_that_was_never_reconciled_is_reported() {
    let mut objects = objects();
    objects.networks[0].status = None;
    objects.organizations.clear();
    objects.channels.clear();
    objects.networks[0].spec.ordering.replicas = 1;
    assert_eq!(
        render(&networks(&objects, &[], now()), now()),
        "network net in ledger: no status yet: is the operator running?\n\
         \n\
         NODE           STATE  RESTARTS  LEDGERS\n\
         net-orderer-0  -\n"
    );
}

#[test]
fn json_names_what_text_shows() {
    let json = serde_json::to_value(networks(&objects(), &pods(), now())).unwrap();
    let network = &json[0];
    assert_eq!(network["leader"], "net-orderer-1");
    assert_eq!(network["nodes"][4]["ledgers"][1]["lag"], 3);
    assert_eq!(network["chaincodes"][0]["unapproved"][0], "Org2MSP");
    assert_eq!(network["problems"][0]["since"], "2025-11-21T11:58:00Z");
    assert_eq!(network["soonestExpiryOf"], "org1");
}

#[test]
fn a_shared_channel_shows_its_proposals_and_which_of_them_wait_here() {
    let mut objects = objects();
    let status = "
        record: {shared: true}
        unheard: [ThirdMSP]
        proposals:
          - {id: aaa, proposers: [PartnerMSP], awaited: [Org1MSP], changes: [\"sets\\e[2J\"]}
          - {id: bbb, proposers: [Org1MSP], awaited: [PartnerMSP], changes: [removes a member]}
        conditions:
          - {type: FaultTolerant, status: 'True', reason: Tolerant, message: survives one,
             lastTransitionTime: '2025-11-01T00:00:00Z'}
    ";
    objects.channels[0].status = serde_yaml::from_str(status).unwrap();
    let views = networks(&objects, &pods(), now());
    let expected = "\
PROPOSAL  CHANNEL  FROM        WAITS FOR   CHANGE
aaa       audit    PartnerMSP  Org1MSP     sets\\u{1b}[2J
bbb       audit    Org1MSP     PartnerMSP  removes a member
channel audit: survives one
! your signature is awaited: `kubectl weft proposal show aaa --channel audit`
! channel audit: proposals and decisions of ThirdMSP may be missing";
    let text = render(&views, now());
    assert!(text.contains(expected), "{text}");
    let json = serde_json::to_value(views).unwrap();
    assert_eq!(json[0]["sharedChannels"][0]["awaiting"], serde_json::json!(["aaa"]));
}

#[test]
fn what_a_node_lacks_follows_its_height() {
    let mut objects = objects();
    let status = objects.channels[1].status.as_mut().unwrap();
    let peer = status.peer_heights.keys().next().unwrap().clone();
    status.lacks.insert(peer.clone(), "blocks 0 to 39".to_owned());
    let text = render(&networks(&objects, &pods(), now()), now());
    let rows: Vec<&str> =
        text.lines().filter(|row| row.contains("(lacks blocks 0 to 39)")).collect();
    assert!(rows.len() == 1 && rows[0].starts_with(&peer), "{text}");
}

#[test]
fn the_heights_of_a_paused_channel_are_marked_and_dated() {
    let mut objects = objects();
    let supply = &mut objects.channels[1];
    let ready = &mut supply.status.as_mut().unwrap().conditions[0];
    ready.status = "False".to_owned();
    ready.reason = "Paused".to_owned();
    let writes =
        "[{subresource: status, time: '2025-11-21T09:00:00Z'}, {time: '2025-11-21T11:00:00Z'}]";
    supply.metadata.managed_fields = serde_yaml::from_str(writes).unwrap();
    let views = networks(&objects, &pods(), now());
    let text = render(&views, now());
    for expected in ["supply 117 (stale)\n", "org1,org2     120 (stale)", "recorded them 3 h ago;"]
    {
        assert!(text.contains(expected), "{expected}\n{text}");
    }
    let json = serde_json::to_value(views).unwrap();
    assert_eq!(json[0]["nodes"][4]["ledgers"][1]["stale"], true);
    assert_eq!(json[0]["channels"][1]["recordedAt"], "2025-11-21T09:00:00Z");
}

#[test]
fn nothing_commits_on_a_channel_that_hibernates() {
    let mut objects = objects();
    assert_eq!(networks(&objects, &pods(), now())[0].stopped, None);
    let ready = &mut objects.channels[1].status.as_mut().unwrap().conditions[0];
    ready.status = "False".to_owned();
    ready.reason = "Hibernated".to_owned();
    ready.message = "the network hibernates".to_owned();
    let stopped = networks(&objects, &pods(), now()).remove(0).stopped;
    assert_eq!(stopped.as_deref(), Some("the network hibernates"));
}

#[test]
fn a_ca_that_ends_soon_is_announced() {
    let mut objects = objects();
    let ends = |subject: &str, day: &str| (subject.to_owned(), format!("{day}T12:00:00Z"));
    objects.networks[0].status.as_mut().unwrap().ca_expiries =
        [ends("CN=old", "2025-11-18")].into();
    objects.organizations[0].status.as_mut().unwrap().ca_expiries =
        [ends("CN=ca", "2025-12-01"), ends("CN=far", "2030-01-01")].into();
    let text = render(&networks(&objects, &pods(), now()), now());
    let lines: Vec<&str> = text.lines().filter(|line| line.starts_with("! the CA")).collect();
    let expected = [
        "! the CA \"CN=old\" of ordering expired 3 days ago, at 2025-11-18T12:00:00Z: start a rollover \
         with `kubectl weft ca rollover ordering`",
        "! the CA \"CN=ca\" of org1 expires in 10 days, at 2025-12-01T12:00:00Z: start a rollover with \
         `kubectl weft ca rollover org1`",
    ];
    assert_eq!(lines, expected);
}
