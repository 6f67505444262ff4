//! A seed's story: the features of a network, and what happens to it. Pure.

use std::fmt;

use weft_local::directory::layout::ORDERING;
use weft_model::pki::rollover::Phase;

use crate::support::Random;

pub const ORG1: &str = "org1";
pub const ORG2: &str = "org2";
pub const ORDERERS: [&str; 4] = ["orderer0", "orderer1", "orderer2", "orderer3"];
pub const ORG1_PEERS: [&str; 2] = ["peer0.org1", "peer1.org1"];
/// It is its organization's only peer, and so always has the whole chain.
pub const ORG2_PEER: &str = "peer0.org2";

/// The collection of the first organization, and the collection of both.
pub const OWN: &str = "own";
pub const SHARED: &str = "shared";

/// The fields of every value.
pub const SIZE: &str = "size";
pub const RANK: &str = "rank";

pub struct Story {
    pub setup: Setup,
    pub events: Vec<Event>,
}

/// What the manifest says.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    pub consensus: &'static str,
    pub orderers: usize,
    pub is_gm: bool,
    pub is_encrypted: bool,
    pub is_pruned: bool,
    pub block_source: &'static str,
    pub has_collections: bool,
    pub has_key_policies: bool,
    pub has_private_indexes: bool,
    // Events change the rest.
    pub has_size_index: bool,
    pub has_rank_index: bool,
    pub org1_peers: usize,
    pub joins_by_snapshot: bool,
    pub version: u64,
}

/// A group is an organization, or the orderers.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    Kill(&'static str),
    KillAll,
    AddPeer(Join),
    LosePeerVolume(&'static str, Join),
    LoseOrdererVolume(&'static str),
    Upgrade(Upgrade),
    /// A group is backed up, misses some writes, loses all its volumes, and is restored.
    Restore(&'static str),
    /// A group's CAs are replaced. The command and a node are killed in the phase.
    Rollover(&'static str, Option<Phase>),
    /// A group restarts while its archive is away.
    AbsentArchive(&'static str),
    /// A peer's archive loses the segment with its oldest write.
    LoseSegment(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub struct Join {
    pub is_by_snapshot: bool,
    /// Whether `weft up` and the peer are killed during the join.
    pub is_killed: bool,
}

#[derive(Clone, Copy, Debug)]
pub enum Upgrade {
    Plain,
    AddIndex,
    /// `weft up` and a peer are killed during the build.
    KillIndexBuild,
    LeaveOutIndex,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Index {
    pub collection: Option<&'static str>,
    pub field: &'static str,
}

impl Story {
    pub fn of(seed: u64) -> Story {
        let mut random = Random::of(seed);
        let setup = Setup::draw(&mut random);
        let count = 3 + usize::from(one_in(&mut random, 4));
        let mut events = Vec::new();
        let mut current = setup;
        while events.len() < count {
            if let Some(event) = Event::draw(&mut random, &current, &events) {
                current = current.after(event);
                events.push(event);
            }
        }
        Story { setup, events }
    }
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.setup)?;
        self.events.iter().try_for_each(|event| write!(f, "\n  {event:?}"))
    }
}

impl Setup {
    /// Most networks have one orderer, because a campaign's time goes into the starts of nodes.
    fn draw(random: &mut Random) -> Setup {
        let (consensus, orderers) = match random.below(20) {
            0..=8 => ("Raft", 1),
            9..=13 => ("Solo", 1),
            14..=15 => ("Raft", 3),
            16..=17 => ("BFT", 4),
            18 => ("Paxos", 3),
            _ => ("ProofOfStake", 4),
        };
        let has_collections = !one_in(random, 4);
        let has_indexes = !one_in(random, 3);
        Setup {
            consensus,
            orderers,
            is_gm: one_in(random, 6),
            is_encrypted: one_in(random, 4),
            is_pruned: one_in(random, 2),
            block_source: pick(random, &["Orderers", "Orderers", "StaticLeader", "ElectedLeader"]),
            has_collections,
            has_key_policies: one_in(random, 2),
            has_private_indexes: has_collections && has_indexes,
            has_size_index: has_indexes,
            has_rank_index: false,
            org1_peers: pick(random, &[1, 2]),
            joins_by_snapshot: false,
            version: 1,
        }
    }

    pub fn after(mut self, event: Event) -> Setup {
        match event {
            Event::AddPeer(join) => {
                self.org1_peers = 2;
                self.joins_by_snapshot = join.is_by_snapshot;
            }
            Event::LosePeerVolume(_, join) => self.joins_by_snapshot = join.is_by_snapshot,
            Event::Upgrade(upgrade) => {
                self.version += 1;
                match upgrade {
                    Upgrade::Plain => {}
                    Upgrade::AddIndex | Upgrade::KillIndexBuild => self.has_rank_index = true,
                    Upgrade::LeaveOutIndex => self.has_size_index = false,
                }
            }
            _ => {}
        }
        self
    }

    /// The public state, which is `None`, and the collections.
    pub fn spaces(&self) -> Vec<Option<&'static str>> {
        if self.has_collections { vec![None, Some(SHARED), Some(OWN)] } else { vec![None] }
    }

    /// The indexes in the contract's package.
    pub fn indexes(&self) -> Vec<Index> {
        let all = [
            (self.has_size_index, None, SIZE),
            (self.has_rank_index, None, RANK),
            (self.has_private_indexes, Some(SHARED), SIZE),
            (self.has_private_indexes, Some(OWN), SIZE),
        ];
        let present = all.into_iter().filter(|(is_present, ..)| *is_present);
        present.map(|(_, collection, field)| Index { collection, field }).collect()
    }

    fn peers(&self) -> Vec<&'static str> {
        ORG1_PEERS.into_iter().take(self.org1_peers).chain([ORG2_PEER]).collect()
    }
}

impl Event {
    /// `None` for an event that the network does not allow, or would not survive.
    fn draw(random: &mut Random, setup: &Setup, earlier: &[Event]) -> Option<Event> {
        if setup.org1_peers == 1 && !one_in(random, 3) {
            let join = Join { is_by_snapshot: !one_in(random, 3), is_killed: one_in(random, 3) };
            return Some(Event::AddPeer(join));
        }
        let peer = pick(random, &setup.peers());
        let orderer = pick(random, &ORDERERS[..setup.orderers]);
        let group = pick(random, &[ORG1, ORG2, ORDERING]);
        let (is_allowed, event) = match random.below(25) {
            0..=1 => (true, Event::Kill(pick(random, &[peer, orderer]))),
            2 => (true, Event::KillAll),
            3..=7 => {
                // The first peer is the likeliest to have what the others lack.
                let peer = pick(random, &[ORG1_PEERS[0], peer]);
                let is_by_snapshot = one_in(random, 2) && peer != ORG2_PEER;
                let join = Join { is_by_snapshot, is_killed: one_in(random, 3) };
                (peer == ORG2_PEER || setup.org1_peers == 2, Event::LosePeerVolume(peer, join))
            }
            8..=10 => {
                let keeps_quorum = setup.orderers > 1 && ["Raft", "BFT"].contains(&setup.consensus);
                (keeps_quorum, Event::LoseOrdererVolume(orderer))
            }
            11..=14 => match random.below(6) {
                0 => (true, Event::Upgrade(Upgrade::Plain)),
                1 => (!setup.has_rank_index, Event::Upgrade(Upgrade::AddIndex)),
                2 => (!setup.has_rank_index, Event::Upgrade(Upgrade::KillIndexBuild)),
                _ => (setup.has_size_index, Event::Upgrade(Upgrade::LeaveOutIndex)),
            },
            15..=17 => (true, Event::Restore(group)),
            18..=19 => {
                let phase = pick(random, &[Phase::Trusting, Phase::Reissuing, Phase::Retiring]);
                let killed_in = (!one_in(random, 3)).then_some(phase);
                let is_first = !earlier.iter().any(|event| matches!(event, Event::Rollover(..)));
                let is_quick = group != ORDERING || setup.consensus == "Raft";
                (is_first && is_quick, Event::Rollover(group, killed_in))
            }
            20..=21 => (setup.is_pruned, Event::AbsentArchive(group)),
            _ => (setup.is_pruned, Event::LoseSegment(peer)),
        };
        is_allowed.then_some(event)
    }
}

impl Index {
    pub fn name(&self) -> String {
        format!("{}-{}", self.collection.unwrap_or("public"), self.field)
    }
}

fn one_in(random: &mut Random, count: usize) -> bool {
    random.below(count) == 0
}

fn pick<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len())]
}

#[test]
fn a_hundred_seeds_have_every_feature_and_event_several_times() {
    let stories: Vec<String> = (0..100).map(|seed| Story::of(seed).to_string()).collect();
    for words in [
        r#""Solo""#,
        r#""Raft", orderers: 1"#,
        r#""Raft", orderers: 3"#,
        r#""BFT""#,
        r#""Paxos""#,
        r#""ProofOfStake""#,
        "is_gm: true",
        "is_encrypted: true",
        "is_pruned: true",
        "StaticLeader",
        "ElectedLeader",
        "has_collections: true, has_key_policies: true",
        "has_collections: true, has_key_policies: false",
        "has_collections: false",
        "has_private_indexes: true",
        "has_size_index: true",
        r#"Kill("orderer"#,
        r#"Kill("peer"#,
        "KillAll",
        "AddPeer(Join { is_by_snapshot: true",
        "AddPeer(Join { is_by_snapshot: false",
        "is_by_snapshot: true, is_killed: true",
        "is_by_snapshot: false, is_killed: true",
        r#"org1", Join { is_by_snapshot: true"#,
        r#"org1", Join { is_by_snapshot: false"#,
        r#"LosePeerVolume("peer0.org2""#,
        "LoseOrdererVolume",
        "Upgrade(Plain)",
        "Upgrade(AddIndex)",
        "Upgrade(KillIndexBuild)",
        "Upgrade(LeaveOutIndex)",
        r#"Restore("org1")"#,
        r#"Restore("org2")"#,
        r#"Restore("ordering")"#,
        r#"Rollover("org"#,
        r#"Rollover("ordering""#,
        r#"", Some("#,
        r#"", None)"#,
        r#"AbsentArchive("org"#,
        r#"AbsentArchive("ordering")"#,
        "LoseSegment",
    ] {
        let count = stories.iter().filter(|story| story.contains(words)).count();
        assert!(count >= 3, "{count} stories have {words}");
    }
}
