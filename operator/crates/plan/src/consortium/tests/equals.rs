//! One of four companies on BFT misbehaves, or returns to an older state.

use weft_config::company::bounds::{self, MAX_CERTIFICATES, MAX_DEFINITION_BYTES, MAX_ENTRIES};
use weft_config::company::{self, Breach, OWNER_POLICY};
use weft_config::genesis::PolicyRule;
use weft_config::{AnchorPeer, Bundle, edit};
use weft_model::channel_config::{self, Edit, seats, shared};
use weft_model::sharing::Decision;
use weft_msp::PrincipalRole;
use weft_protos::common::{Config, ConfigGroup};
use weft_testkit::Org;

use super::owner::Engine;
use super::world::World;
use crate::consortium::change::Change;
use crate::consortium::docket::Proposal;
use crate::consortium::record::PROPOSAL_LIFETIME;
use crate::consortium::settings::{Setting, members_version};
use crate::consortium::{risks, unusual};
use crate::signatures::SignedUpdate;

const HOSTILE: usize = 3;
const MEMBER: &str = "/Channel/Application/Org3MSP";
const ORDERERS: &str = "/Channel/Orderer/Orderer3MSP";

fn four() -> World {
    let mut world = World::of(4, Engine::Bft);
    world.hostile = Some(HOSTILE);
    world
}

fn edited(world: &World, change: impl FnOnce(&mut Config)) -> Config {
    let mut config = world.bundle.config().clone();
    change(&mut config);
    config
}

/// Whether the orderers take a change with the hostile company's signatures alone.
fn alone(world: &mut World, change: impl FnOnce(&mut Config)) -> bool {
    let update = Change::to(&world.bundle, edited(world, change)).unwrap().update().clone();
    world.send(HOSTILE, SignedUpdate { update, signatures: Vec::new() })
}

fn propose(world: &mut World, config: Config) {
    let vote = world.proposal(HOSTILE, config).unwrap();
    world.say(HOSTILE, &[vote]);
    world.settle();
}

fn first_open(world: &mut World) -> Proposal {
    world.settle();
    world.owners[1].open.first().unwrap_or_else(|| panic!("{:#?}", world.log)).clone()
}

fn policy(group: &'static str, name: &'static str, rule: &str) -> impl FnOnce(&mut Config) {
    let rule = PolicyRule::parse(rule).unwrap();
    move |config| edit::set_policy(config, group, name, &rule).unwrap()
}

fn own_group(config: &mut Config) -> &mut ConfigGroup {
    let root = config.channel_group.as_mut().unwrap();
    root.groups.get_mut("Application").unwrap().groups.get_mut("Org3MSP").unwrap()
}

fn votes_twice(config: &mut Config) {
    let mut copy = own_group(config).clone();
    copy.version = 0;
    copy.values.values_mut().for_each(|value| value.version = 0);
    let root = config.channel_group.as_mut().unwrap();
    root.groups.get_mut("Application").unwrap().groups.insert("Copy".to_owned(), copy);
}

#[test]
fn no_vote_gives_a_company_a_second_group() {
    let world = four();
    let twice =
        Bundle::new(world.bundle.channel_id().clone(), edited(&world, votes_twice)).unwrap();
    let refusal = company::check(&world.bundle, &twice, |_| true);
    assert_eq!(refusal, Err(Breach::Twice(world.owners[HOSTILE].id().clone())));
}

#[test]
fn a_restore_does_not_propose_a_withdrawn_removal_again() {
    let mut world = World::of(4, Engine::Bft);
    world.remove(0, 3);
    let proposal = first_open(&mut world);
    let backup = world.owners[0].clone();
    world.reject(0, proposal.id());
    world.settle();
    world.owners[0] = backup;
    world.owners[0].record = None;
    world.settle();
    assert!(world.owners[1].open.is_empty());
}

#[test]
fn a_company_stays_within_its_bounds() {
    let mut world = four();
    let own = world.owners[HOSTILE].member.clone();
    let with_cas = |count: usize| {
        let mut msp = own.msp_config();
        msp.tls_root_certs
            .extend((1..count).flat_map(|_| Org::new("Org0MSP").msp_config().tls_root_certs));
        let id = own.msp_id.clone();
        move |config: &mut Config| _ = edit::set_msp(config, &id, &msp).unwrap()
    };
    let with_anchors = |count: usize, length: usize| {
        let peer = |port| AnchorPeer { host: "a".repeat(length), port: port as _ };
        let peers = Vec::from_iter((1..=count).map(peer));
        move |config: &mut Config| edit::set_anchor_peers(config, "Org3MSP", &peers).unwrap()
    };
    assert!(!alone(&mut world, with_cas(MAX_CERTIFICATES + 1)));
    assert!(alone(&mut world, with_cas(MAX_CERTIFICATES)), "{:#?}", world.log);
    assert!(!alone(&mut world, with_anchors(MAX_ENTRIES + 1, 1)));
    assert!(alone(&mut world, with_anchors(MAX_ENTRIES, 1)));
    assert!(!alone(&mut world, with_anchors(1, MAX_DEFINITION_BYTES)));
    let share = bounds::share(&world.bundle);
    let with_list = |bytes: usize| {
        let mut own = Org::clone(&own);
        own.revoke(&[own.client.certificate().clone()]);
        let mut msp = own.msp_config();
        msp.revocation_list[0] = [&msp.revocation_list[0][..], &vec![b'\n'; bytes]].concat().into();
        move |config: &mut Config| _ = edit::set_msp(config, &own.msp_id, &msp).unwrap()
    };
    assert!(!alone(&mut world, with_list(share)));
    assert!(alone(&mut world, with_list(share - MAX_DEFINITION_BYTES)), "{:#?}", world.log);
    let user = world.owners[0].revoke_a_user();
    world.settle();
    assert!(world.is_revoked(0, &user));
}

#[test]
fn a_company_changes_neither_its_policies_nor_whose_its_orderers_are() {
    let mut world = four();
    assert!(!alone(&mut world, policy(MEMBER, "Admins", "OR('Org3MSP.member')")));
    assert!(!alone(&mut world, policy(MEMBER, "Other", "OR('Org3MSP.admin')")));
    assert!(!alone(&mut world, |config| own_group(config).mod_policy = "Readers".to_owned()));
    assert!(!alone(&mut world, policy(ORDERERS, OWNER_POLICY, "OR('Org0MSP.admin')")));
    let both = "OR('Org3MSP.admin', 'Org0MSP.admin')";
    assert!(!alone(&mut world, policy(ORDERERS, OWNER_POLICY, both)));
    assert!(!alone(&mut world, |it| edit::remove_policy(it, ORDERERS, OWNER_POLICY).unwrap()));
    assert_eq!(world.log.iter().filter(|line| line.contains("only a vote")).count(), 6);
}

#[test]
fn standing_consent_signs_nothing_that_means_the_same() {
    let mut world = four();
    let sequence = world.bundle.sequence();
    let own = world.owners[HOSTILE].ordering.msp_id.clone();
    let mut manifest = world.owners[HOSTILE].manifest.clone();
    let orderer = &mut manifest.orderers[0];
    orderer.tls_cert = [&orderer.tls_cert[..], b"\n"].concat().into();
    let replace = Edit::ReplaceConsenter(orderer.endpoint.clone());
    let padded = channel_config::apply(&world.bundle, &manifest, &[replace]).unwrap();
    let none = seats::tally(&own, PrincipalRole::Member, 0);
    let reworded = edited(&world, |config| {
        edit::set_policy(config, "/Channel/Orderer", "WeftSeats.Orderer3MSP", &none).unwrap();
    });
    for config in [padded, reworded] {
        propose(&mut world, config);
        assert_eq!(world.bundle.sequence(), sequence);
    }
}

#[test]
fn giving_up_its_seat_does_not_void_the_approvals_of_an_expulsion() {
    let mut world = four();
    world.remove(0, HOSTILE);
    let expulsion = first_open(&mut world);
    world.approve(1, &expulsion);
    world.settle();
    let own = world.owners[HOSTILE].ordering.msp_id.clone();
    let seatless = edited(&world, |it| seats::set_seats(it, own.as_str(), &own, 0).unwrap());
    propose(&mut world, seatless);
    assert!(world.bundle.orderer().unwrap().org_of(&own).is_none(), "{:#?}", world.log);
    let expulsion = first_open(&mut world);
    world.approve(2, &expulsion);
    world.settle();
    assert!(!world.is_member(HOSTILE), "{:#?}", world.log);
}

#[test]
fn standing_consent_waits_until_a_new_address_answers() {
    let mut world = four();
    let sequence = world.bundle.sequence();
    let mut manifest = world.owners[HOSTILE].manifest.clone();
    manifest.orderers[0].endpoint.port += 1;
    let moved = channel_config::succession::relocate(&world.bundle, &manifest, |_| None);
    propose(&mut world, moved.unwrap().unwrap());
    assert_eq!(world.bundle.sequence(), sequence);
    world.owners[HOSTILE].manifest = manifest;
    world.settle();
    assert_eq!(world.bundle.sequence(), sequence + 1);
}

#[test]
fn an_admission_that_gives_the_sponsor_a_vote_needs_consent_to_that_item() {
    let mut world = four();
    let standard = shared::admit(&world.bundle, &world.owners[4].answer()).unwrap();
    let items = |change: fn(&mut Config)| {
        let mut config = standard.clone();
        change(&mut config);
        unusual::unaccepted(&world.bundle, &Change::to(&world.bundle, config).unwrap(), &[]).len()
    };
    let takes_vote = |config: &mut Config| {
        let both = "OR('Org4MSP.admin', 'Org3MSP.admin')";
        policy("/Channel/Application/Org4MSP", "Admins", both)(config);
    };
    assert_eq!(items(|_| {}), 0);
    assert_eq!(items(takes_vote), 1);
    assert_eq!(items(|it| policy("/Channel/Application", "Admins", "ANY Admins")(it)), 1);
    let takes_seat = |config: &mut Config| {
        policy("/Channel/Orderer/Orderer4MSP", OWNER_POLICY, "OR('Org3MSP.admin')")(config);
    };
    assert_eq!(items(takes_seat), 1);
    assert_eq!(
        items(|it| edit::remove_policy(it, "/Channel/Application/Org4MSP", "Admins").unwrap()),
        1
    );
    assert_eq!(items(votes_twice), 2);

    let mut altered = standard.clone();
    takes_vote(&mut altered);
    propose(&mut world, altered);
    let proposal = first_open(&mut world);
    (0..3).for_each(|index| world.decide(index, Decision::Approve(proposal.id().clone())));
    world.settle();
    assert!(!world.is_member(4));
    assert_eq!(world.owners[0].refused, ["UpdateRefused"]);
    (0..3).for_each(|index| world.approve(index, &proposal));
    world.settle();
    assert!(world.is_member(4));
}

#[test]
fn a_former_members_id_returns_only_by_consent() {
    let mut world = World::of(4, Engine::Bft);
    world.owners[3].is_up = false;
    world.remove(0, 3);
    world.agree();
    let newcomer = Box::new(world.owners[3].answer());
    world.decide(0, Decision::Admit { newcomer, at: members_version(&world.bundle) });
    world.settle();
    assert!(world.owners[1].open.is_empty());
    assert_eq!(world.owners[0].refused, ["UpdateRefused"]);
    world.admit(0, 3);
    world.agree();
    assert!(world.is_member(3));
}

#[test]
fn a_rejection_outlasts_the_approval_in_a_restored_manifest() {
    let mut world = World::of(4, Engine::Bft);
    world.set_batch(0, 7);
    let proposal = first_open(&mut world);
    world.approve(1, &proposal);
    world.settle();
    let backup = world.owners[1].clone();
    world.reject(1, proposal.id());
    world.settle();
    world.owners[1] = backup;
    world.approve(2, &proposal);
    world.settle();
    assert_ne!(world.batch(), 7);
    world.reject(1, proposal.id());
    world.approve(1, &proposal);
    world.settle();
    assert_eq!(world.batch(), 7);
}

#[test]
fn a_second_rejection_outlasts_a_restore_too() {
    let mut world = World::of(4, Engine::Bft);
    world.set_batch(0, 7);
    let proposal = first_open(&mut world);
    world.reject(1, proposal.id());
    world.approve(1, &proposal);
    world.settle();
    let backup = world.owners[1].clone();
    world.now = world.now.saturating_add(std::time::Duration::from_secs(60));
    world.reject(1, proposal.id());
    world.settle();
    world.owners[1] = backup;
    world.approve(2, &proposal);
    world.settle();
    assert_ne!(world.batch(), 7);
    world.approve(1, &proposal);
    world.settle();
    assert_eq!(world.batch(), 7);
}

#[test]
fn an_approval_expires_although_its_proposal_stays_open() {
    let mut world = four();
    let timeout = std::time::Duration::from_secs(9);
    let slow = edited(&world, |config| edit::set_batch_timeout(config, timeout).unwrap());
    propose(&mut world, slow.clone());
    let proposal = first_open(&mut world);
    world.approve(1, &proposal);
    world.settle();
    let has_timeout = |world: &World| world.bundle.orderer().unwrap().batch_timeout == timeout;
    for _ in 0..10 {
        world.now = world.now.saturating_add(PROPOSAL_LIFETIME / 10);
        propose(&mut world, slow.clone());
    }
    world.approve(2, &proposal);
    world.settle();
    assert!(!has_timeout(&world));
    world.approve(1, &proposal);
    world.settle();
    assert!(has_timeout(&world));
}

#[test]
fn an_approval_in_a_manifest_from_another_ledger_signs_nothing() {
    let mut world = World::of(4, Engine::Bft);
    world.remove(0, 3);
    let proposal = first_open(&mut world);
    for index in [1, 2] {
        world.approve(index, &proposal);
        world.owners[index].record = None;
    }
    world.settle();
    assert!(world.is_member(3));
}

#[test]
fn a_manifest_without_a_partner_signs_no_removal() {
    let mut world = World::of(4, Engine::Bft);
    world.drop_partner(0, 3);
    world.settle();
    assert!(world.owners[1].open.is_empty());
    assert_eq!(world.owners[0].behind, [Setting::Member(world.owners[3].id().clone())]);
}

#[test]
fn a_vote_that_gives_one_company_power_carries_a_warning() {
    let world = four();
    let own = &world.owners[HOSTILE].ordering.msp_id;
    let seats = edited(&world, |it| seats::set_seats(it, own.as_str(), own, 6).unwrap());
    let stops = "afterwards Org3MSP can stop or fork the channel alone: it has 6 of 9 consenters, \
                 and a quorum is 6";
    assert_eq!(risks::of_change(&world.bundle, &seats, &[]), [stops]);
    let endorser =
        edited(&world, policy("/Channel/Application", "Endorsement", "OR('Org3MSP.peer')"));
    let endorses = "afterwards Org3MSP can endorse alone";
    assert_eq!(risks::of_change(&world.bundle, &endorser, &[]), [endorses]);
}
