//! The decisions of a restore, for a network `n` with orderers `o0` to `o2`, peers `p0` and `p1`, a CA
//! server `ca`, and a backup with 100 blocks of the channel `c`.

use serde_json::{Value, json};
use weft_model::Quorum;
use weft_plan::facts::{Observation, OrdererChannel, OrdererFacts, PeerFacts};

use super::filling::{self, Found, Plan};
use super::reading::{self, Chain, Request, Summary};
use super::*;

fn members() -> Vec<Member> {
    let member = |name: &str| {
        let (copy, kind) = match &name[..1] {
            "o" => ("n-orderer", Some(NodeKind::Orderer)),
            "p" => ("org1-peer", Some(NodeKind::Peer)),
            _ => ("ca", None),
        };
        Member { name: name.to_owned(), copy: copy.to_owned(), kind }
    };
    ["o0", "o1", "o2", "p0", "p1", "ca"].map(member).into()
}

fn words<T: FromIterator<String>>(text: &str) -> T {
    text.split_whitespace().map(str::to_owned).collect()
}

/// What a restore finds. By default all orderers have failed, and nobody has more than the backup.
struct Scene {
    replace: &'static str,
    has_orderers: bool,
    standing_consoles: &'static str,
    lacking_consoles: &'static str,
    copies: &'static str,
    /// Orderers in the spec, and at the time of the backup.
    replicas: (u32, u32),
    quorum: Quorum,
    /// Height and tip of `c` at the witnesses.
    chain: Option<(u64, Option<&'static str>)>,
    /// Status and height of `c` at each orderer; an empty status is no answer.
    orderers: [(&'static str, u64); 3],
    at_peers: u64,
}

const FAILED: (&str, u64) = ("failed", 0);
const SCENE: Scene = Scene {
    replace: "",
    has_orderers: true,
    standing_consoles: "",
    lacking_consoles: "",
    copies: "n-orderer org1-peer ca",
    replicas: (3, 3),
    quorum: Quorum::Majority,
    chain: Some((100, Some("tip"))),
    orderers: [FAILED; 3],
    at_peers: 100,
};
const ORDERING: Scene = Scene { replace: "ordering", ..SCENE };

fn peer(heights: &[(&str, u64)]) -> PeerFacts {
    let heights = heights.iter().map(|(name, height)| ((*name).to_owned(), *height));
    PeerFacts { heights: Some(heights.collect()), ..PeerFacts::default() }
}

impl Scene {
    fn seen(&self) -> Observation {
        let mut seen = Observation::default();
        for (number, (status, height)) in self.orderers.into_iter().enumerate() {
            let chain = OrdererChannel { height, status: status.into(), ..Default::default() };
            let channels = (!status.is_empty()).then(|| [("c".to_owned(), chain)].into());
            seen.orderers
                .insert(format!("o{number}"), OrdererFacts { channels, ..Default::default() });
        }
        seen.peers.insert("p0".to_owned(), peer(&[("c", self.at_peers)]));
        seen
    }

    /// The record, and the names of the witnesses.
    fn decide(&self) -> Result<(Record, Vec<String>), Stop> {
        let backup = Summary {
            id: "n_1".to_owned(),
            copies: words(self.copies),
            consoles: words::<Vec<_>>(self.copies)
                .into_iter()
                .filter(|name| name.ends_with("-console"))
                .collect(),
            lacking_consoles: words(self.lacking_consoles),
            orderers: self.replicas.1,
            heights: [("c".to_owned(), 100)].into(),
            tips: [("c".to_owned(), "tip".to_owned())].into(),
            organizations: words("org1"),
            namespaces: words("second"),
        };
        let members = members();
        let replace: Vec<String> = words(self.replace);
        let request = Request {
            network: "n",
            orderers: self.replicas.0,
            quorum: self.quorum,
            members: &members,
            replace: &replace,
            has_orderers: self.has_orderers,
            standing_consoles: &words(self.standing_consoles),
            backup: &backup,
        };
        let selection = request.select()?;
        assert_eq!(selection.creates_objects(), replace.is_empty());
        let chain = self.chain.map(|(height, tip)| Chain {
            channel: "c".to_owned(),
            node: "p0".to_owned(),
            height,
            tip: tip.map(str::to_owned),
        });
        let before = Record { formerly: words("first"), ..Record::default() };
        let record = selection.approve(chain.as_slice(), &self.seen(), &before, 7)?;
        let witnesses = members.iter().filter(|one| selection.is_witness(one));
        Ok((record, witnesses.map(|one| one.name.clone()).collect()))
    }
}

#[test]
fn a_restore_replaces_only_the_volumes_that_it_names() {
    for (scene, copies, replaced, witnesses) in [
        (Scene { has_orderers: false, ..SCENE }, "n-orderer org1-peer ca", "", "p0 p1"),
        (SCENE, "org1-peer ca", "", "o0 o1 o2 p0 p1"),
        (Scene { replace: "p1 ca", ..SCENE }, "", "p1 ca", "o0 o1 o2 p0"),
        (ORDERING, "", "o0 o1 o2", "p0 p1"),
        (Scene { replace: "ordering p0 p1", chain: None, ..SCENE }, "", "o0 o1 o2 p0 p1", ""),
    ] {
        let expected = Record {
            phase: Phase::Filling,
            backup: "n_1".to_owned(),
            mark: "n_1 7".to_owned(),
            copies: words(copies),
            replace: words(replaced),
            organizations: words("org1"),
            formerly: words("first second"),
            ..Record::default()
        };
        assert_eq!(scene.decide(), Ok((expected, words(witnesses))), "{}", scene.replace);
    }
}

#[test]
fn a_restore_begins_only_if_it_does_no_harm() {
    let active = |height| ("active", height);
    let two = [active(100), active(100), FAILED];
    let ahead = [FAILED, active(150), FAILED];
    let cases = [
        (Scene { replace: "o1", ..SCENE }, "Refused(\"replace: the backup has a copy for no peer"),
        (Scene { replace: "p0 p7", ..SCENE }, "Refused(\"replace:"),
        (Scene { replace: "ca", copies: "org1-peer", ..SCENE }, "Refused(\"replace:"),
        (Scene { replicas: (3, 5), ..ORDERING }, "Refused(\"the backup's channels need 5"),
        (Scene { replicas: (3, 5), has_orderers: false, ..SCENE }, "Refused(\"the backup's chan"),
        (Scene { replicas: (3, 5), replace: "p0", ..SCENE }, "Ok"),
        // What the nodes that stay say of the chain.
        (Scene { chain: Some((120, Some("tip"))), ..SCENE }, "Ok"),
        (Scene { chain: Some((100, Some("fork"))), ..SCENE }, "Declined(\"the backup has other"),
        (Scene { chain: Some((120, Some("fork"))), ..ORDERING }, "Declined(\"the backup has other"),
        (Scene { chain: Some((99, None)), ..SCENE }, "Waiting(\"the backup has more blocks of c"),
        (Scene { chain: Some((99, None)), ..ORDERING }, "Ok"),
        (Scene { chain: Some((99, None)), replicas: (0, 0), ..SCENE }, "Ok"),
        // What the orderers that go say.
        (Scene { orderers: [FAILED, ("", 0), FAILED], ..ORDERING }, "Waiting(\"o1 does not say"),
        (Scene { orderers: [("", 0); 3], replace: "p0", ..SCENE }, "Ok"),
        (Scene { orderers: two, ..ORDERING }, "Declined(\"the orderers still order c"),
        (Scene { orderers: [active(100), FAILED, FAILED], ..ORDERING }, "Ok"),
        (Scene { orderers: [active(100), active(1), FAILED], ..ORDERING }, "Ok"),
        (Scene { orderers: ahead, quorum: Quorum::One, ..ORDERING }, "Declined(\"the orderers st"),
        (Scene { orderers: ahead, at_peers: 149, ..ORDERING }, "Declined(\"o1 has blocks of c"),
        (Scene { orderers: ahead, at_peers: 150, ..ORDERING }, "Ok"),
        (Scene { orderers: [active(100), FAILED, FAILED], at_peers: 0, ..ORDERING }, "Ok"),
    ];
    for (row, (scene, expected)) in cases.iter().enumerate() {
        let said = scene.decide().map_or_else(|stop| format!("{stop:?}"), |_| "Ok".to_owned());
        assert!(said.starts_with(expected), "row {row}: {said}");
    }
    let is_of_n = |id| reading::check_name(id, "n").is_ok();
    assert_eq!(["n_1", "n2_1", "n"].map(is_of_n), [true, false, false]);
}

fn replacing(names: &str) -> Record {
    Record { phase: Phase::Filling, mark: "m".into(), replace: words(names), ..Record::default() }
}

fn claim(mark: &str, deleted: bool) -> PersistentVolumeClaim {
    let deleted = deleted.then_some("2027-01-01T03:00:00Z");
    let annotations = json!({annotation::RESTORED_BY: mark});
    let metadata = json!({"annotations": annotations, "deletionTimestamp": deleted});
    serde_json::from_value(json!({"metadata": metadata})).unwrap()
}

/// Each word is a member's claim (`-`, `old` or `new`), and after a slash its pod.
fn found(states: &str) -> Vec<Found> {
    let of = |(member, state): (Member, &str)| {
        let (volume, pod) = state.split_once('/').unwrap_or((state, ""));
        let running =
            json!({"spec": {"containers": [], "nodeName": "a"}, "status": {"phase": "Running"}});
        let mut object = match pod {
            "" => Value::Null,
            "pending" => json!({"spec": {"containers": []}, "status": {"phase": "Pending"}}),
            _ => running,
        };
        if pod == "ending" {
            object["metadata"] = json!({"deletionTimestamp": "2027-01-01T03:00:00Z"});
        }
        Found {
            member,
            claim: (volume != "-")
                .then(|| claim(if volume == "new" { "m" } else { "earlier" }, false)),
            pod: serde_json::from_value(object).unwrap(),
            is_ready: pod == "ready",
        }
    };
    members().into_iter().zip(states.split_whitespace()).map(of).collect()
}

#[test]
fn volumes_are_deleted_and_filled_in_their_order() {
    let none = Plan::default;
    let deleting =
        |claims, sets| Plan { delete_claims: words(claims), delete_sets: words(sets), ..none() };
    for (replace, states, expected) in [
        ("", "old/ready old/running old - old/ready old", Plan { is_done: true, ..none() }),
        ("p1", "old old old old/ready old/ready old", deleting("p1", "p1")),
        ("p0 p1 ca", "old old old old/pending old/ending old", deleting("p0 p1 ca", "")),
        ("p0 p1 ca", "old old old - new/pending new/ending", none()),
        ("p1", "old old old old new/running old", Plan { fill: words("p1"), ..none() }),
        (
            "p1",
            "old old old old new/ready old",
            Plan { filled: words("p1"), is_done: true, ..none() },
        ),
        // Orderers wait for the last old one, and peers do not.
        (
            "o0 o1 o2 p1",
            "new/running old - old new/running old",
            Plan { fill: words("p1"), ..deleting("o1", "") },
        ),
        (
            "o0 o1 o2 p1",
            "new/running new/ready - old new/running old",
            Plan {
                fill: words("o0 p1"),
                filled: words("o1"),
                ask_peers: Some(words("p0")),
                ..none()
            },
        ),
    ] {
        assert_eq!(filling::plan(&replacing(replace), &found(states)), expected, "{states}");
    }
}

#[test]
fn a_restore_waits_for_new_claims_but_not_for_one_that_was_filled_and_lost() {
    let mut record = Record { copies: words("org1-peer"), ..replacing("") };
    let found = found("old old old - old old");
    assert_eq!(filling::plan(&record, &found), Plan::default());
    record.note_filled("p0");
    assert!(filling::plan(&record, &found).is_done);
}

#[test]
fn a_claim_with_the_mark_is_never_deleted_and_loses_it_only_while_volumes_are_filled() {
    let record = replacing("p0");
    let claims = [claim("earlier", false), claim("earlier", true), claim("m", false)];
    assert_eq!(claims.each_ref().map(|one| filling::is_old(&record, one)), [true, false, false]);
    assert_eq!(
        claims.each_ref().map(|one| filling::is_released(&record, one)),
        [false, false, true]
    );
    assert!(!filling::is_released(&Record { phase: Phase::Done, ..record }, &claims[2]));
}

#[test]
fn orderers_wait_for_every_peer_that_may_have_later_blocks() {
    let failures = [("c".to_owned(), "damaged".to_owned())].into();
    let peers = [
        ("p0", peer(&[("c", 120), ("joining", 0)])),
        ("silent", PeerFacts::default()),
        ("failed", PeerFacts { failures, ..peer(&[]) }),
    ];
    let peers = peers.map(|(name, facts)| (name.to_owned(), facts)).into();
    let seen = Observation { peers, ..Observation::default() };
    let have_told = |names| filling::check_peers(&words::<Vec<_>>(names), &seen).is_ok();
    assert_eq!(["p0", "p0 silent", "failed", "absent"].map(have_told), [true, false, false, false]);
}

#[test]
fn a_standing_console_is_left_alone_unless_it_is_named_or_the_orderers_are_new() {
    let scene = Scene {
        copies: "n-orderer org1-peer a-console b-console",
        standing_consoles: "a-console c-console",
        lacking_consoles: "c-console d-console",
        ..SCENE
    };
    for (scene, restored, lacking) in [
        (Scene { ..scene }, "b-console", "d-console"),
        (Scene { replace: "a-console", ..scene }, "a-console", ""),
        (Scene { replace: "ordering", ..scene }, "a-console b-console", "c-console d-console"),
        (Scene { has_orderers: false, ..scene }, "a-console b-console", "c-console d-console"),
    ] {
        let (record, _) = scene.decide().unwrap();
        assert_eq!((record.consoles, record.lacking_consoles), (words(restored), words(lacking)));
    }
}

#[test]
fn consoles_get_their_records_with_the_network_with_its_orderers_or_by_name() {
    let copies = "n-orderer org1-peer ca a-console b-console";
    for (replace, expected) in [
        ("", "a-console b-console"),
        ("ordering", "a-console b-console"),
        ("p1", ""),
        ("b-console", "b-console"),
        ("p1 a-console", "a-console"),
    ] {
        let (record, _) = Scene { replace, copies, ..SCENE }.decide().unwrap();
        assert_eq!(record.consoles, words(expected), "{replace}");
        assert_eq!(record.copies.is_empty(), !replace.is_empty(), "{replace}");
        assert!(record.replace.is_disjoint(&record.consoles), "a console keeps its volume");
    }
    assert_eq!(SCENE.decide().unwrap().0.consoles, words(""), "a backup without them");
    let refused = Scene { replace: "a-console", ..SCENE }.decide().unwrap_err();
    assert!(matches!(refused, Stop::Refused(text) if text.contains("no console of that name")));
}
