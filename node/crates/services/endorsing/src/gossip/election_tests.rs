use std::time::{Duration, Instant};

use super::Role::{Alone, Follower, Leader};
use super::{Candidacy, Complaint, Election, Heights, Neighbor, PkiId, Role, is_starved};

struct Peer {
    id: PkiId,
    height: u64,
    /// Peers hear those on their own side.
    side: u8,
    election: Election,
}

struct Organization {
    peers: Vec<Peer>,
    now: Instant,
}

fn id(number: u8) -> PkiId {
    PkiId([number; 32])
}

impl Organization {
    fn of(candidacies: &[Candidacy]) -> Self {
        let now = Instant::now();
        let peer = |(number, candidacy): (u8, &Candidacy)| Peer {
            id: id(number),
            height: 10,
            side: 0,
            election: Election::new(*candidacy, now),
        };
        Self { peers: (0..).zip(candidacies).map(peer).collect(), now }
    }

    fn after(&mut self, seconds: u32) -> Vec<Role> {
        for _ in 0..seconds * 4 {
            self.now += Duration::from_millis(250);
            let heard: Vec<_> = (self.peers.iter())
                .map(|peer| {
                    (
                        peer.side,
                        Neighbor {
                            id: peer.id,
                            height: peer.height,
                            leads: peer.election.role == Leader,
                        },
                    )
                })
                .collect();
            for peer in &mut self.peers {
                let near =
                    heard.iter().filter(|(side, other)| *side == peer.side && other.id != peer.id);
                let near: Vec<_> = near.map(|(_, other)| *other).collect();
                peer.election.decide(peer.id, peer.height, &near, self.now);
            }
        }
        self.peers.iter().map(|peer| peer.election.role).collect()
    }
}

#[test]
fn one_leads_and_the_next_takes_over_and_stays() {
    let mut org = Organization::of(&[Candidacy::Elected; 3]);
    assert_eq!(org.after(11), [Alone; 3]);
    assert_eq!(org.after(4), [Leader, Follower(id(0)), Follower(id(0))]);
    let mut killed = org.peers.remove(0);
    assert_eq!(org.after(1), [Leader, Follower(id(1))]);
    killed.election = Election::new(Candidacy::Elected, org.now);
    org.peers.insert(0, killed);
    assert_eq!(org.after(60), [Follower(id(1)), Leader, Follower(id(1))]);
}

#[test]
fn the_leaders_of_a_partition_become_one() {
    let mut org = Organization::of(&[Candidacy::Elected; 3]);
    org.peers[0].side = 1;
    assert_eq!(org.after(13), [Leader, Leader, Follower(id(1))]);
    org.peers[0].side = 0;
    assert_eq!(org.after(1), [Leader, Follower(id(0)), Follower(id(0))]);
}

#[test]
fn a_leader_that_withholds_is_replaced_and_follows_once_it_is_behind() {
    let mut org = Organization::of(&[Candidacy::Elected; 3]);
    org.after(13);
    for peer in &mut org.peers[1..] {
        peer.election.complain(id(0), Complaint::Withholds, org.now);
    }
    assert_eq!(org.after(1), [Leader, Leader, Follower(id(1))]);
    org.peers[1].height += 1;
    assert_eq!(org.after(3), [Follower(id(1)), Leader, Follower(id(1))]);
}

#[test]
fn a_false_height_leaves_every_peer_with_the_orderers() {
    let mut org = Organization::of(&[Candidacy::Elected, Candidacy::Never]);
    org.peers[1].height = u64::MAX;
    assert_eq!(org.after(13)[0], Follower(id(1)));
    org.peers[0].election.complain(id(1), Complaint::Withholds, org.now);
    assert_eq!(org.after(60)[0], Alone);
}

#[test]
fn followers_of_a_static_leader_go_to_the_orderers_without_it() {
    let mut org = Organization::of(&[Candidacy::Never, Candidacy::Never, Candidacy::Always]);
    assert_eq!(org.after(1), [Follower(id(2)), Follower(id(2)), Leader]);
    org.peers.pop();
    assert_eq!(org.after(60), [Alone; 2]);
}

#[test]
fn only_a_lag_that_does_not_shrink_is_starvation() {
    let before = Heights { orderer: 100, own: 90 };
    for (orderer, own, expected) in
        [(100, 90, true), (150, 91, true), (101, 95, false), (200, 150, false)]
    {
        assert_eq!(is_starved(before, Heights { orderer, own }), expected, "{own} of {orderer}");
    }
}
