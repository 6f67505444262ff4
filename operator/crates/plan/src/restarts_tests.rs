use std::collections::HashSet;

use prost::Message as _;
use weft_config::statement::is_current;
use weft_model::Quorum;
use weft_testkit::clock::NOW;

use super::*;
use crate::facts::OrdererChannel;
use crate::votes::Voter;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Orderer {
    Outdated,
    /// Its owner has decided to stop it, and it still serves.
    Stopping,
    /// It is down, or catches up.
    Away,
    Current,
}

/// An owner's next call.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Call {
    /// With the answers so far. Each consenter gives two: whether it is announced, and whether it
    /// serves.
    Ask(Stage, Vec<bool>),
    Announce(Stage),
    Withdraw,
    Idle,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Owner {
    orderer: Orderer,
    is_announced: bool,
    call: Call,
}

/// A channel whose first `owners` consenters have to restart. The others always serve.
struct Model {
    quorum: Quorum,
    consenters: usize,
    owners: usize,
    /// Whether owners drop an attempt at any point, run out of time, and begin again, also while
    /// their orderer is stopping. Otherwise each makes one attempt.
    is_erratic: bool,
}

impl Model {
    fn votes(&self, own: usize, answers: &[bool]) -> Votes {
        let voter = |index: usize| Voter {
            name: index.to_string(),
            address: index.to_string(),
            is_here: index == own,
            is_announced: answers.get(2 * index) == Some(&true),
            weight: 1,
            chain: (answers.get(2 * index + 1) != Some(&false)).then(|| OrdererChannel {
                relation: "consenter".to_owned(),
                status: "active".to_owned(),
                ..OrdererChannel::default()
            }),
        };
        let voters = (0..self.consenters).map(voter).collect();
        Votes { channel: "supply".to_owned(), quorum: self.quorum, voters }
    }

    /// All that one owner, or its orderer, can become by one event.
    fn successors(&self, world: &[Owner], own: usize) -> Vec<Owner> {
        let owner = &world[own];
        let calling = |call| Owner { call, ..owner.clone() };
        let asking = |stage| calling(Call::Ask(stage, Vec::new()));
        let giving_up =
            |stage: Stage| calling(if stage.withdraws() { Call::Withdraw } else { Call::Idle });
        let restarted = |orderer| Owner { orderer, is_announced: false, call: Call::Idle };
        let mut next = match owner.orderer {
            Orderer::Outdated => Vec::new(),
            Orderer::Stopping => vec![restarted(Orderer::Away)],
            Orderer::Away => return vec![restarted(Orderer::Current)],
            Orderer::Current => return Vec::new(),
        };
        if self.is_erratic {
            next.push(asking(Stage::Asking));
        }
        match &owner.call {
            Call::Idle => {}
            Call::Announce(stage) => next.push(Owner { is_announced: true, ..asking(*stage) }),
            Call::Withdraw => next.push(Owner { is_announced: false, ..calling(Call::Idle) }),
            Call::Ask(stage, answers) if answers.len() < 2 * self.owners => {
                let asked = &world[answers.len() / 2];
                let both = [asked.is_announced, asked.orderer != Orderer::Away];
                let mut answers = answers.clone();
                // Separate calls of three owners have too many orders.
                if self.owners > 2 {
                    answers.extend(both);
                } else {
                    answers.push(both[answers.len() % 2]);
                }
                next.push(calling(Call::Ask(*stage, answers)));
            }
            Call::Ask(stage, answers) => {
                match stage.next(&own.to_string(), &[self.votes(own, answers)]) {
                    Step::Announce(stage) => next.push(calling(Call::Announce(stage))),
                    Step::Stop => {
                        next.push(Owner { orderer: Orderer::Stopping, ..calling(Call::Idle) });
                    }
                    Step::Insist(_) => {
                        next.push(asking(*stage));
                        next.extend(self.is_erratic.then(|| giving_up(*stage)));
                    }
                    Step::GiveUp(_) => next.push(giving_up(*stage)),
                }
            }
        }
        next
    }

    /// The states of all interleavings.
    fn explore(&self) -> HashSet<Vec<Owner>> {
        let call = Call::Ask(Stage::Asking, Vec::new());
        let first = Owner { orderer: Orderer::Outdated, is_announced: false, call };
        let mut open = vec![vec![first; self.owners]];
        let mut seen = HashSet::new();
        while let Some(world) = open.pop() {
            for own in 0..self.owners {
                for owner in self.successors(&world, own) {
                    let mut next = world.clone();
                    next[own] = owner;
                    if seen.insert(next.clone()) {
                        open.push(next);
                    }
                }
            }
        }
        seen
    }
}

fn count(world: &[Owner], orderer: Orderer) -> usize {
    world.iter().filter(|owner| owner.orderer == orderer).count()
}

#[test]
fn in_every_interleaving_as_many_orderers_stop_as_may_fail_and_no_more() {
    for (quorum, consenters, owners, is_erratic) in [
        (Quorum::Majority, 3, 2, true),
        (Quorum::Byzantine, 4, 3, false),
        (Quorum::Majority, 5, 3, false),
    ] {
        let worlds = Model { quorum, consenters, owners, is_erratic }.explore();
        let most = worlds.iter().map(|world| count(world, Orderer::Away)).max();
        assert_eq!(most, Some(quorum.spares(consenters)), "{quorum:?} of {consenters}");
    }
}

#[test]
fn every_round_of_attempts_restarts_an_orderer_and_leaves_no_announcement() {
    let model = Model { quorum: Quorum::Byzantine, consenters: 4, owners: 3, is_erratic: false };
    let mut ends = model.explore();
    ends.retain(|world| (0..model.owners).all(|own| model.successors(world, own).is_empty()));
    assert!(!ends.is_empty());
    for world in ends {
        assert!(count(&world, Orderer::Current) > 0, "{world:?}");
        assert!(world.iter().all(|owner| !owner.is_announced), "{world:?}");
    }
    // Owners never wait for each other in a circle.
    let insists = |own: usize| {
        let step = Stage::Announced.next(&own.to_string(), &[model.votes(own, &[true; 6])]);
        matches!(step, Step::Insist(_))
    };
    assert_eq!([0, 1, 2].map(insists), [true, false, false]);
}

#[test]
fn an_announcement_is_its_owners_and_ends_by_withdrawal_or_expiry() {
    let channel = ChannelId::new("supply").unwrap();
    let owner = MspId::new("FarmMSP").unwrap();
    let read = |body: board::Statement, author: &str| {
        let body = board::Statement { author: author.to_owned(), ..body };
        let statement = body.encode_to_vec().into();
        Notice::read(vec![board::SignedStatement { statement, ..Default::default() }], Some(&owner))
    };
    let announced = Notice::default().next(true);
    let body = announced.statement(&channel, NOW);
    assert!(is_current(body.expires, NOW));
    assert!(!is_current(body.expires, NOW.saturating_add(ANNOUNCEMENT_LIFETIME)));
    assert_eq!(read(body.clone(), "FarmMSP"), announced);
    assert!(!read(body.clone(), "MillMSP").is_announced);
    assert!(!read(board::Statement { topic: String::new(), ..body }, "FarmMSP").is_announced);
    let withdrawn = read(announced.next(false).statement(&channel, NOW), "FarmMSP");
    assert!(!withdrawn.is_announced && withdrawn.serial > announced.serial);
}
