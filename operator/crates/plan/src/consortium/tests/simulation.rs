//! Random lives of a channel with 3 to 7 owners, some of them late, absent, restored or hostile.
//!
//! [`World`] judges every signature and update. At the end everybody returns, and the channel has to
//! come to rest with all that its members want. `WEFT_SIM_SEEDS` is the number of seeds,
//! `WEFT_SIM_FIRST_SEED` continues a campaign, and `WEFT_SIM_SEED` replays one and prints its events.

use std::panic::{AssertUnwindSafe, catch_unwind};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use weft_crypto::Certificate;
use weft_model::channel_config::{self, seats};

use super::attacks::ATTACKS;
use super::owner::{COMPANIES, Engine, Owner};
use super::world::{ENDORSEMENT, World};
use crate::consortium::review::is_known;

const EVENTS: usize = 16;

/// The manifest with which an owner is restored.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Restores {
    /// That of its backup, as in a cluster.
    BackedUp,
    /// Its present one, as `weft up` allows. The backup's record is then dropped.
    Present,
}

struct Life {
    world: World,
    random: StdRng,
    /// The one company that comes and goes, so that three members always stay.
    guest: usize,
    backups: Vec<Owner>,
    restores: Restores,
    revoked: Vec<(usize, Certificate)>,
}

impl Life {
    fn new(seed: u64, restores: Restores) -> Life {
        let mut random = StdRng::seed_from_u64(seed);
        let members = random.random_range(3..=7);
        let engine = *[Engine::Raft, Engine::Bft, Engine::Stake].choose(&mut random).unwrap();
        let mut world = World::of(members, engine);
        let is_inside = members == 7 || (members > 3 && random.random_bool(0.5));
        let guest = if is_inside { random.random_range(0..members) } else { members };
        world.hostile = random.random_bool(0.5).then(|| random.random_range(0..members));
        world.is_lifecycle_open = random.random_bool(0.5);
        for owner in &mut world.owners {
            owner.manifest.sharing.consents_to_consenters = random.random_bool(0.8);
        }
        Life { backups: world.owners.clone(), restores, world, random, guest, revoked: Vec::new() }
    }

    fn event(&mut self) {
        let Life { world, random, guest, .. } = self;
        let guest = *guest;
        let index = *world.members().choose(random).unwrap();
        match random.random_range(0..16) {
            0 => world.set_batch(index, random.random_range(1..=3) * 100),
            1 => world.set_endorsement(index, ENDORSEMENT.choose(random).unwrap()),
            2 => world
                .set_acl(index, random.random_bool(0.5).then_some("/Channel/Application/Admins")),
            3 | 4 => world.set_version(index, &format!("{}.0", random.random_range(1..=3))),
            5 | 6 if !world.facts.contains_key(&format!("Orderer/Orderer{guest}MSP")) => {
                world.admit(index, guest)
            }
            5 => world.remove(index, guest),
            6 if index != guest => world.drop_partner(index, guest),
            7 => self.revoked.push((index, world.owners[index].revoke_a_user())),
            8 => world.owners[index].replace_orderer_keys(),
            9 => world.catch_up(index),
            10 => world.owners[index].is_up ^= true,
            11 => world.owners[index].board = Default::default(),
            12 => self.back_up(index),
            13 => self.restore(index),
            _ => {
                let victim = *world.members().choose(random).unwrap();
                world.attack(*ATTACKS.choose(random).unwrap(), victim);
            }
        }
    }

    fn back_up(&mut self, index: usize) {
        if self.world.owners[index].is_up {
            self.world.turn(index, &[]);
            self.world.turn(index, &[]);
            self.backups[index] = self.world.owners[index].clone();
        }
    }

    fn restore(&mut self, index: usize) {
        let world = &mut self.world;
        world.log.push(format!("{index} is restored"));
        // What had not reached the ledger is lost with the company's data.
        self.revoked.retain(|(owner, user)| *owner != index || world.is_revoked(index, user));
        // No consensus survives the loss of several ledgers at once.
        let listed = channel_config::consenters(&world.bundle);
        let is_needed = |other: &usize| {
            world.is_member(*other) || listed.contains(world.owners[*other].endpoint())
        };
        let may_lose = (0..COMPANIES).filter(is_needed).all(|other| world.owners[other].has_ledger);
        let has_ledger = world.owners[index].has_ledger && !(may_lose && world.members().len() > 4);
        let has_present_manifest = self.restores == Restores::Present;
        let source = if has_present_manifest { &world.owners[index] } else { &self.backups[index] };
        let mut owner = Owner { board: Default::default(), has_ledger, ..source.clone() };
        if has_present_manifest || self.random.random_bool(0.3) {
            owner.record = None;
            owner.chaincode_record = None;
        }
        world.owners[index] = owner;
    }

    /// Some owners take turns, each reaching some others, and people decide on some proposals.
    fn while_away(&mut self) {
        let Life { world, random, .. } = self;
        for index in 0..COMPANIES {
            if random.random_bool(0.3) {
                continue;
            }
            let reached: Vec<usize> = (0..COMPANIES).filter(|_| random.random_bool(0.7)).collect();
            world.turn(index, &reached);
            if !world.members().contains(&index) {
                continue;
            }
            let Some(proposal) = world.owners[index].open.choose(random).cloned() else { continue };
            // Nobody here wants what a hostile member proposes, but a batch size looks harmless.
            let by_hostile = |hostile: usize| {
                let admins = world.owners[hostile].admins();
                admins.iter().any(|admin| proposal.stances.contains_key(admin.msp_id()))
            };
            let is_batch =
                proposal.change.steps().steps.iter().any(|step| step.name == "BatchSize");
            if world.hostile.is_some_and(by_hostile) && !is_batch || random.random_bool(0.1) {
                world.reject(index, proposal.id());
            } else {
                world.approve(index, &proposal);
            }
            world.turn(index, &reached);
        }
    }

    fn end(&mut self) {
        let world = &mut self.world;
        world.owners.iter_mut().for_each(|owner| owner.is_up = true);
        world.agree();
        let listed = seats::consenters(&world.bundle);
        for index in world.members() {
            let owner = &world.owners[index];
            let log = &world.log;
            assert!(
                owner.admins().iter().all(|admin| is_known(&world.bundle, admin)),
                "{index}: {log:#?}"
            );
            let pinned = listed.iter().find(|consenter| consenter.endpoint == *owner.endpoint());
            let pinned = pinned.map(|consenter| &consenter.server_tls_cert);
            assert!(
                pinned == Some(&owner.manifest.orderers[0].tls_cert),
                "{index} has no seat: {log:#?}"
            );
        }
        let members = world.bundle.application().unwrap().orgs.len();
        assert!(members >= 3);
        assert_eq!(
            [listed.len(), world.bundle.orderer().unwrap().orgs.len()]
                .map(|count| count.abs_diff(members) <= usize::from(world.hostile.is_some())),
            [true; 2],
            "{:#?}",
            world.log
        );
        for (index, user) in self.revoked.iter().filter(|(index, _)| *index != self.guest) {
            assert!(world.is_revoked(*index, user), "{:#?}", world.log);
        }
        // A manifest that catches up changes nothing, and is current then.
        world.members().into_iter().for_each(|index| world.catch_up(index));
        let before = (world.bundle.sequence(), world.committed.clone());
        world.settle();
        assert_eq!((world.bundle.sequence(), world.committed.clone()), before, "{:#?}", world.log);
        for index in world.members() {
            assert_eq!(world.owners[index].behind, [], "{index}: {:#?}", world.log);
        }
    }
}

fn live(seed: u64, restores: Restores) {
    let mut life = Life::new(seed, restores);
    for _ in 0..EVENTS {
        life.event();
        if life.random.random_bool(0.6) {
            life.while_away();
        }
    }
    life.end();
    if std::env::var_os("WEFT_SIM_SEED").is_some() {
        println!("{}", life.world.log.join("\n"));
    }
}

#[test]
fn owners_converge_and_sign_nothing_without_consent() {
    campaign(Restores::BackedUp);
}

#[test]
fn owners_that_are_restored_with_their_present_manifest_undo_nothing() {
    campaign(Restores::Present);
}

fn campaign(restores: Restores) {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().unwrap());
    let first = number("WEFT_SIM_FIRST_SEED").unwrap_or(0);
    let seeds: Vec<u64> = match number("WEFT_SIM_SEED") {
        Some(seed) => vec![seed],
        None => (first..first + number("WEFT_SIM_SEEDS").unwrap_or(8)).collect(),
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let failed: Vec<u64> = std::thread::scope(|scope| {
        let fails = |seed: &u64| catch_unwind(AssertUnwindSafe(|| live(*seed, restores))).is_err();
        let shares = seeds.chunks(seeds.len().div_ceil(threads));
        let running: Vec<_> = shares
            .map(|share| {
                scope.spawn(move || share.iter().copied().filter(fails).take(3).collect::<Vec<_>>())
            })
            .collect();
        running.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    assert_eq!(failed, [0; 0], "replay one with WEFT_SIM_SEED");
    println!("{} seeds passed", seeds.len());
}
