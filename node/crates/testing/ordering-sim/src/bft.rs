//! BFT channels of whole orderers: signatures, envelopes at every consenter, and leaders that lie to
//! clients.

use weft_config::{BatchSize, edit};
use weft_types::block;
use weft_types::block::metadata::{self, BlockSigner};

use super::fixture::{self, Kind, Voting};
use super::world::{Bug, World};
use weft_ordering::msgprocessor::Class;

/// A channel with this number of consenters, of which one leads.
fn led(consenters: u64) -> World {
    led_as(Kind::Bft, consenters)
}

fn led_as(kind: Kind, consenters: u64) -> World {
    let mut world = World::new(kind, consenters as usize, 7, Bug::default());
    (0..consenters).for_each(|host| world.plan_join(host, 0));
    world.run(2_000).unwrap();
    assert!(world.leader().is_some());
    world
}

fn transactions(world: &World, host: u64) -> usize {
    let store = &world.hosts[host as usize].running.as_ref().unwrap().store;
    let block = |number| store.block(number).unwrap().unwrap();
    (1..store.height()).map(|number| block::transactions(&block(number)).len()).sum()
}

#[test]
fn blocks_have_the_signatures_of_a_quorum() {
    for (consenters, quorum) in [(4, 3), (7, 5)] {
        let mut world = led(consenters);
        for _ in 0..5 {
            world.transact(0);
            world.run(200).unwrap();
        }
        for host in &world.hosts[..consenters as usize] {
            assert_eq!(host.height(), world.record.height());
            let store = &host.running.as_ref().unwrap().store;
            for number in 1..host.height() {
                let block = store.block(number).unwrap().unwrap();
                let signatures = metadata::signatures(&block).unwrap().signatures;
                let by_consenter =
                    |signer: &BlockSigner| matches!(signer, BlockSigner::Consenter(_));
                assert!(signatures.iter().all(|signature| by_consenter(&signature.signer)));
                assert!(signatures.len() >= quorum, "{} signatures", signatures.len());
            }
        }
    }
}

/// The record verifies every block as peers do.
#[test]
fn drawn_leaders_pass_the_lead_on() {
    let mut world = led_as(Kind::Stake, 4);
    let mut leaders = std::collections::BTreeSet::new();
    for _ in 0..30 {
        leaders.extend(world.leader());
        world.transact(0);
        world.run(50).unwrap();
    }
    world.run(2_000).unwrap();
    assert_eq!((world.record.ordered_count(), world.record.dropped), (30, 0));
    assert_eq!((transactions(&world, 0), leaders.len()), (30, 4));
    assert!(world.counts.leader_changes <= 4, "one for the first leader of each");
}

#[test]
fn an_envelope_that_every_consenter_accepts_is_ordered_once() {
    let mut world = led(4);
    for _ in 0..30 {
        world.transact(0);
        world.run(5).unwrap();
    }
    world.run(2_000).unwrap();
    assert_eq!((world.record.ordered_count(), world.counts.forwards), (30, 0));
    assert_eq!(transactions(&world, 0), 30);
}

#[test]
fn an_envelope_that_only_a_follower_accepts_reaches_the_leader() {
    let mut world = led(4);
    let leader = world.leader().unwrap();
    for host in (0..4).filter(|host| *host != (leader + 1) % 4) {
        world.host(host).censors = true;
    }
    world.transact(0);
    world.host(leader).censors = false;
    world.run(fixture::ELECTION_MS + 200).unwrap();
    assert_eq!((world.record.ordered_count(), world.counts.forwards), (1, 1));
    assert_eq!(world.leader(), Some(leader));
}

#[test]
fn leaders_that_censor_are_replaced() {
    for (consenters, liars) in [(4, 1), (7, 2)] {
        let mut world = led(consenters);
        let first = world.leader().unwrap();
        for liar in (first..consenters).chain(0..first).take(liars) {
            world.host(liar).censors = true;
        }
        world.transact(0);
        world.run(fixture::ELECTION_MS * 20).unwrap();
        assert_ne!(world.leader(), Some(first));
        assert_eq!((world.record.ordered_count(), world.record.dropped), (1, 0));
    }
}

#[test]
fn an_envelope_that_one_follower_holds_replaces_a_leader_that_censors() {
    let mut world = led(4);
    let leader = world.leader().unwrap();
    let follower = (leader + 1) % 4;
    (0..4).for_each(|host| world.host(host).censors = host != follower);
    world.transact(0);
    (0..4).for_each(|host| world.host(host).censors = host == leader);
    world.run(fixture::ELECTION_MS * 20).unwrap();
    assert_ne!(world.leader(), Some(leader));
    assert_eq!((world.record.ordered_count(), world.record.dropped), (1, 0));
}

/// Limits the size of envelopes; the update goes to this orderer only.
fn limit_envelopes(world: &mut World, at: u64, bytes: u32) {
    let bundle = world.hosts[at as usize].running.as_ref().unwrap().bundle.clone();
    let size =
        BatchSize { absolute_max_bytes: bytes, preferred_max_bytes: bytes, ..BatchSize::default() };
    let update = fixture::update(&bundle, |config| edit::set_batch_size(config, size).unwrap());
    assert!(world.broadcast(at, update, Class::ConfigUpdate));
}

#[test]
fn a_config_update_may_go_to_any_consenter() {
    let mut world = led(4);
    let follower = (world.leader().unwrap() + 1) % 4;
    limit_envelopes(&mut world, follower, 5_000_000);
    world.run(fixture::ELECTION_MS + 500).unwrap();
    for host in &world.hosts[..4] {
        let bundle = &host.running.as_ref().unwrap().bundle;
        assert_eq!(bundle.orderer().unwrap().batch_size.absolute_max_bytes, 5_000_000);
    }
}

#[test]
fn what_a_consenter_holds_is_checked_again_under_a_new_configuration() {
    let mut world = led(4);
    let leader = world.leader().unwrap();
    let follower = (leader + 1) % 4;
    (0..4).for_each(|host| world.host(host).censors = host != follower);
    world.transact_large(follower, 20_000);
    (0..4).for_each(|host| world.host(host).censors = false);
    limit_envelopes(&mut world, leader, 10_000);
    world.run(fixture::ELECTION_MS * 4).unwrap();
    assert_eq!((world.record.ordered_count(), world.record.dropped), (0, 1));
    assert_eq!(world.leader(), Some(leader), "no suspicion over an envelope that is refused");
}

/// Its id is the highest one, like that of a consenter that was just added.
#[test]
fn the_last_founder_has_no_vote_with_an_empty_disk() {
    let mut world = led(4);
    limit_envelopes(&mut world, 0, 5_000_000);
    world.run(1_000).unwrap();
    // Joins are by the genesis block or the newest config block, at random.
    for _ in 0..4 {
        world.replace_disk(3);
        world.join(3);
        world.run(3_000).unwrap();
        let engine = world.hosts[3].running.as_ref().unwrap().core.view().engine.unwrap();
        assert_eq!(engine.role, weft_engine::Role::Quarantined);
    }
}

/// The others neither send it anything nor accept its messages, and it has a leader all the time.
#[test]
fn a_consenter_that_is_removed_notices_it_and_follows() {
    for (kind, removed, away) in
        [(Kind::Bft, 0, true), (Kind::Bft, 3, true), (Kind::Stake, 2, false)]
    {
        let mut world = led_as(kind, 4);
        if away {
            world.crash(removed);
        }
        let (bundle, node) = (world.config.1.clone(), world.host(removed).node.clone());
        let remove = |config: &mut _| fixture::change_bft_consenter(&bundle, config, &node, false);
        assert!(world.broadcast(1, fixture::update(&bundle, remove), Class::ConfigUpdate));
        world.run(3_000).unwrap();
        world.start(removed);
        world.transact(1);
        world.run(10_000).unwrap();
        assert_eq!(transactions(&world, removed), 2, "{kind:?}, host {removed}");
    }
}

/// One of the four that it knew is not enough to be believed; the blocks are.
#[test]
fn a_consenter_that_was_away_catches_up_with_the_last_one_that_it_knows() {
    let mut world = led(4);
    world.crash(3);
    for removed in [2, 1] {
        let (bundle, node) = (world.config.1.clone(), world.host(removed).node.clone());
        let remove = |config: &mut _| fixture::change_bft_consenter(&bundle, config, &node, false);
        assert!(world.broadcast(0, fixture::update(&bundle, remove), Class::ConfigUpdate));
        world.run(3_000).unwrap();
        assert_eq!(world.config.1.sequence(), bundle.sequence() + 1);
        world.crash(removed);
    }
    world.start(3);
    world.run(20_000).unwrap();
    world.transact(0);
    world.run(10_000).unwrap();
    assert_eq!(transactions(&world, 3), 3);
}

fn change_voting(world: &mut World, voting: Voting) {
    let bundle = world.config.1.clone();
    let update = fixture::update(&bundle, |config| fixture::change_voting(&bundle, config, voting));
    assert!(world.broadcast(world.leader().unwrap(), update, Class::ConfigUpdate));
    // It arrives before the change, and is ordered after it.
    world.transact(0);
    world.run(fixture::ELECTION_MS * 2).unwrap();
    assert_eq!(world.config.1.sequence(), bundle.sequence() + 1);
}

/// The leaders of the next twelve blocks, each with the number of blocks in its turn.
fn turns(world: &mut World) -> Vec<(u64, usize)> {
    let lead = |_| {
        let leader = world.leader().unwrap();
        world.transact(0);
        world.run(100).unwrap();
        leader
    };
    let leaders: Vec<u64> = (0..12).map(lead).collect();
    leaders.chunk_by(|a, b| a == b).map(|turn| (turn[0], turn.len())).collect()
}

#[test]
fn the_way_of_voting_changes_while_the_channel_orders() {
    let mut world = led(4);
    change_voting(&mut world, Voting::Rotating);
    assert_eq!(turns(&mut world), [(1, 3), (2, 3), (3, 3), (0, 3)]);
    change_voting(&mut world, Voting::Stake);
    assert!(turns(&mut world).len() > 1);
    change_voting(&mut world, Voting::Stable);
    assert_eq!(turns(&mut world).len(), 1);
    assert_eq!((transactions(&world, 3), world.record.dropped), (3 * 14, 0));
}

#[test]
fn a_consenter_that_was_away_follows_changes_of_the_voting() {
    let mut world = led(4);
    world.crash(3);
    for voting in [Voting::Stake, Voting::Rotating, Voting::Stake] {
        change_voting(&mut world, voting);
        assert!(turns(&mut world).iter().all(|(leader, _)| *leader != 3));
    }
    world.start(3);
    world.run(5_000).unwrap();
    // Nothing is decided without its vote now.
    world.crash(0);
    world.transact(1);
    world.run(5_000).unwrap();
    assert_eq!(transactions(&world, 3), 3 * 14 + 1);
}

/// The others ordered them meanwhile.
#[test]
fn a_leader_that_catches_up_to_its_next_turn_drops_its_old_batches() {
    let mut world = led(4);
    change_voting(&mut world, Voting::Rotating);
    for _ in 0..2 {
        world.transact(0);
        world.run(100).unwrap();
    }
    // It proposes the last block of its turn, and hears nothing from then on.
    let away = world.leader().unwrap();
    (0..4).for_each(|other| world.cuts.cut(other, away));
    (0..12).for_each(|_| world.transact(0));
    world.run(100).unwrap();
    let next = |world: &World| {
        world.hosts[(away as usize + 1) % 4].running.as_ref().unwrap().core.view().status.leader
    };
    while next(&world) != Some(away + 1) {
        world.transact(0);
        world.run(100).unwrap();
    }
    world.cuts.heal();
    world.run(2_000).unwrap();
    assert_eq!(transactions(&world, away), world.record.ordered_count() + 1);
}

#[test]
fn an_update_behind_a_change_of_the_voting_is_not_lost() {
    let mut world = led(4);
    let (bundle, leader) = (world.config.1.clone(), world.leader().unwrap());
    let stakes = |config: &mut _| fixture::change_voting(&bundle, config, Voting::Stake);
    assert!(world.broadcast(leader, fixture::update(&bundle, stakes), Class::ConfigUpdate));
    limit_envelopes(&mut world, leader, 5_000_000);
    world.run(fixture::ELECTION_MS * 8).unwrap();
    assert_eq!((world.config.1.sequence(), world.record.dropped), (2, 0));
}

#[test]
fn an_envelope_grows_old_while_leaders_take_turns() {
    let mut world = led(7);
    change_voting(&mut world, Voting::Rotating);
    // The only one that has it leads after six other turns.
    let last = (world.leader().unwrap() + 6) % 7;
    (0..7).for_each(|host| world.host(host).censors = host != last);
    world.transact(0);
    (0..7).for_each(|host| world.host(host).censors = false);
    let forwards = world.counts.forwards;
    turns(&mut world);
    assert!(world.counts.forwards > forwards);
}

/// The leader shows one orderer another block. Returns both.
fn lie(world: &mut World) -> (u64, u64) {
    let liar = world.leader().unwrap();
    let victim = (0..4).rfind(|host| *host != liar).unwrap();
    world.host(liar).lies = true;
    world.host(liar).running.as_mut().unwrap().core.lie();
    for _ in 0..20 {
        world.transact(0);
        world.run(fixture::ELECTION_MS).unwrap();
    }
    assert_eq!(world.record.ordered_count(), 20);
    (liar, victim)
}

/// The orderer learns from the decided block that the leader signed both.
#[test]
fn a_consenter_that_signs_two_blocks_is_convicted() {
    let mut world = led(4);
    let (liar, victim) = lie(&mut world);
    let convicted = |world: &World| -> Vec<u64> {
        let running = world.hosts[victim as usize].running.as_ref().unwrap();
        let found = running.core.view().status.equivocations;
        found.iter().map(|found| u64::from(found.consenter()) - 1).collect()
    };
    assert_eq!(convicted(&world), [liar]);
    // The proof is durable.
    world.crash(victim);
    world.start(victim);
    world.run(100).unwrap();
    assert_eq!(convicted(&world), [liar]);
    assert!(world.consenters().contains(&liar), "administrators decide");
}

#[test]
fn a_consenter_with_stake_that_signs_two_blocks_is_expelled() {
    let mut world = led_as(Kind::Stake, 4);
    let (liar, _) = lie(&mut world);
    let rest: Vec<u64> = (0..4).filter(|host| *host != liar).collect();
    assert_eq!(world.consenters(), rest);
    for host in rest {
        let running = world.hosts[host as usize].running.as_ref().unwrap();
        let stake = running.bundle.orderer().unwrap().consensus.stake().unwrap();
        assert!(stake.expelled.keys().eq([&(liar as u32 + 1)]), "{:?}", stake.expelled);
        assert_eq!((stake.stakes.len(), running.bundle.sequence()), (3, 1));
        assert!(running.core.view().status.equivocations.is_empty());
    }
    assert_eq!(world.counts.dropped, 0);
    world.transact(0);
    world.run(fixture::ELECTION_MS * 4).unwrap();
    assert_eq!(world.record.ordered_count(), 21);
}
