//! Single rules, each in the smallest channel that shows it.

use std::time::Duration;

use prost::Message as _;
use weft_config::{Bundle, edit};
use weft_model::channel_config::{self, shared};
use weft_model::sharing::Decision;
use weft_protos::common::ConfigUpdateEnvelope;

use super::attacks::{ATTACKS, Attack};
use super::owner::{Engine, orderer};
use super::world::{RESOURCE, World};
use crate::consortium::change::Change;
use crate::consortium::docket::{MAX_PROPOSALS, Proposal};
use crate::consortium::lockout;
use crate::consortium::record::PROPOSAL_LIFETIME;
use crate::consortium::settings::Setting;
use crate::consortium::tolerance::{Refusal, refusal_of};
use crate::signatures::SignedUpdate;

fn three() -> World {
    World::of(3, Engine::Raft)
}

#[track_caller]
fn only_open(world: &mut World, index: usize) -> Proposal {
    world.settle();
    let [proposal] = world.owners[index].open.as_slice() else { panic!("{:#?}", world.log) };
    proposal.clone()
}

#[test]
fn a_revocation_waits_for_no_vote_and_survives_a_restore() {
    let mut world = three();
    let backup = world.owners[1].clone();
    world.admit(1, 3);
    let user = world.owners[1].revoke_a_user();
    world.owners[0].is_up = false;
    world.owners[2].is_up = false;
    world.settle();
    assert!(world.is_revoked(1, &user) && !world.is_member(3));
    world.owners[1] = backup;
    let other = world.owners[1].revoke_a_user();
    world.settle();
    assert!(world.is_revoked(1, &user) && world.is_revoked(1, &other));
}

#[test]
fn an_edit_proposes_and_a_manifest_that_lags_does_not() {
    let mut world = three();
    world.set_batch(0, 7);
    let proposal = only_open(&mut world, 2);
    let status = proposal.status(&world.bundle, world.now);
    assert_eq!(status.awaited, ["Orderer1MSP", "Orderer2MSP"]);
    assert!(status.changes.iter().any(|line| line.contains("BatchSize")), "{status:?}");
    // The same edit approves.
    world.set_batch(1, 7);
    world.settle();
    assert_eq!(world.batch(), 7);
    assert_eq!(world.owners[2].behind, [Setting::Batch]);
    // Nor does an edit of a manifest that lags.
    world.set_batch(2, 9);
    world.settle();
    assert!(world.owners[0].open.is_empty());
}

#[test]
fn one_upgrade_costs_one_sequence() {
    let mut world = three();
    world.is_lifecycle_open = true;
    world.set_version(0, "2.0");
    world.settle();
    world.owners[1].chaincode_record = None;
    world.settle();
    let committed = world.committed.unwrap();
    assert_eq!((committed.version.as_str(), committed.sequence), ("2.0", 2));
}

#[test]
fn an_approval_outlasts_a_change_of_something_else() {
    let mut world = World::of(4, Engine::Bft);
    world.hostile = Some(3);
    world.admit(0, 4);
    let proposal = only_open(&mut world, 1);
    world.approve(1, &proposal);
    world.settle();
    world.attack(Attack::Churn, 0);
    // Its proposer is away by now.
    world.owners[0].is_up = false;
    let moved = only_open(&mut world, 2);
    assert_ne!(moved.signed().update, proposal.signed().update);
    assert_eq!(moved.id(), proposal.id());
    world.approve(2, &moved);
    world.owners[0].is_up = true;
    world.settle();
    assert!(world.is_member(4));
    assert_eq!(channel_config::consenters(&world.bundle).len(), 5);
}

#[test]
fn an_expelled_member_does_not_return_by_old_approvals() {
    let mut world = three();
    world.admit(0, 3);
    let proposal = only_open(&mut world, 1);
    let sponsor = world.owners[0].clone();
    world.approve(1, &proposal);
    world.settle();
    world.owners[3].is_up = false;
    world.remove(2, 3);
    world.agree();
    assert_eq!(world.bundle.orderer().unwrap().orgs.len(), 3);
    world.owners[0] = sponsor;
    world.hostile = Some(2);
    world.attack(Attack::Replay, 0);
    world.settle();
    assert!(!world.is_member(3) && world.owners[0].open.is_empty());
}

#[test]
fn other_bytes_of_a_change_do_not_keep_a_member_from_being_expelled() {
    let mut world = World::of(4, Engine::Bft);
    world.hostile = Some(3);
    world.remove(0, 3);
    let proposal = only_open(&mut world, 1);
    world.pad(&proposal.change);
    (1..3).for_each(|index| world.approve(index, &proposal));
    world.settle();
    assert!(!world.is_member(3), "{:#?}", world.log);
}

#[test]
fn a_proposal_is_withdrawn_or_expires() {
    let mut world = three();
    world.set_batch(0, 7);
    let proposal = only_open(&mut world, 1);
    world.reject(1, proposal.id());
    assert_eq!(only_open(&mut world, 0).status(&world.bundle, world.now).rejected.len(), 2);
    world.reject(0, proposal.id());
    world.settle();
    assert!(world.owners[2].open.is_empty());
    assert_eq!(world.owners[0].behind, [Setting::Batch]);
    // An old rejection does not withdraw a new edit.
    world.catch_up(0);
    world.settle();
    world.set_batch(0, 7);
    assert_eq!(only_open(&mut world, 2).id(), proposal.id());
    world.now = world.now.saturating_add(PROPOSAL_LIFETIME + Duration::from_secs(1));
    world.settle();
    assert!(world.owners[2].open.is_empty());
}

#[test]
fn a_file_of_a_member_without_an_operator_counts() {
    let mut world = three();
    world.owners[2].is_up = false;
    let mut wanted = world.owners[2].manifest.clone();
    wanted.batch.max_message_count = 7;
    let change =
        Change::to(&world.bundle, shared::set_batch(&world.bundle, &wanted).unwrap()).unwrap();
    // Another encoding of the same update: a field that is read twice.
    let channel =
        weft_protos::common::ConfigUpdate { channel_id: "supply".to_owned(), ..Default::default() };
    let update = [change.update().to_vec(), channel.encode_to_vec()].concat();
    let mut signed = SignedUpdate { update: update.into(), signatures: Vec::new() };
    signed.sign(&world.owners[2].ordering.admin).unwrap();
    let file = ConfigUpdateEnvelope { config_update: signed.update, signatures: signed.signatures };
    world.decide(0, Decision::Carry(file.encode_to_vec().into()));
    let proposal = only_open(&mut world, 1);
    assert_eq!(proposal.status(&world.bundle, world.now).signed, ["Orderer2MSP"]);
    world.approve(1, &proposal);
    world.settle();
    assert_eq!(world.batch(), 7);
}

#[test]
fn a_consenter_gets_new_keys_and_returns_by_standing_consent_alone() {
    for engine in [Engine::Raft, Engine::Bft, Engine::Stake] {
        let mut world = World::of(4, engine);
        let before = world.facts["consenters/Orderer1MSP"].clone();
        world.owners[1].replace_orderer_keys();
        world.settle();
        assert_ne!(world.facts["consenters/Orderer1MSP"], before, "{engine:?} {:#?}", world.log);
        let sequence = world.bundle.sequence();
        world.owners[2].has_ledger = false;
        world.settle();
        assert_eq!(world.bundle.sequence(), sequence + 2, "{engine:?} {:#?}", world.log);
        assert_eq!(channel_config::consenters(&world.bundle).len(), 4);
        world
            .owners
            .iter_mut()
            .for_each(|owner| owner.manifest.sharing.consents_to_consenters = false);
        world.owners[1].replace_orderer_keys();
        assert_eq!(only_open(&mut world, 0).status(&world.bundle, world.now).awaited.len(), 3);
    }
}

#[test]
fn a_second_orderer_needs_a_seat_and_gives_it_up_alone() {
    let mut world = three();
    let second = orderer(&world.owners[1].ordering, "second.example");
    world.owners[1].manifest.orderers.push(second);
    world.permit(1, "seats/Orderer1MSP", "2");
    let proposal = only_open(&mut world, 0);
    assert_eq!(channel_config::consenters(&world.bundle).len(), 3);
    world.approve(0, &proposal);
    world.settle();
    assert_eq!(channel_config::consenters(&world.bundle).len(), 4);
    world.owners[1].manifest.orderers.pop();
    (0..3).for_each(|index| world.permit(index, "seats/Orderer1MSP", "1"));
    world.settle();
    assert_eq!(channel_config::consenters(&world.bundle).len(), 3);
}

#[test]
fn a_hostile_member_gets_no_signature() {
    for engine in [Engine::Raft, Engine::Bft, Engine::Stake] {
        let mut world = World::of(3, engine);
        world.hostile = Some(2);
        let before = world.facts.clone();
        for attack in ATTACKS.into_iter().filter(|attack| !matches!(attack, Attack::Churn)) {
            world.attack(attack, 0);
            world.settle();
            assert_eq!(world.facts, before, "{engine:?} {attack:?}");
            assert!(world.owners[0].open.len() <= MAX_PROPOSALS);
        }
        // The words and the signatures are of the change, whatever bytes came with it.
        world.attack(Attack::OtherBytes, 0);
        let proposal = only_open(&mut world, 0);
        (0..2).for_each(|index| world.approve(index, &proposal));
        world.settle();
        assert_eq!(world.batch(), 77);
        assert_eq!(world.facts["policy/Application/Admins"], before["policy/Application/Admins"]);
    }
}

#[test]
fn a_claim_to_the_ca_and_the_address_of_a_consenter_does_not_remove_it() {
    let mut world = three();
    let second = orderer(&world.owners[1].ordering, "second.example");
    world.owners[1].manifest.orderers.push(second);
    world.permit(1, "seats/Orderer1MSP", "2");
    world.agree();
    let before = channel_config::consenters(&world.bundle);
    world.hostile = Some(2);
    world.claim(1);
    world.settle();
    world.attack(Attack::RemoveConsenter, 1);
    let sequence = world.bundle.sequence();
    world.settle();
    assert_eq!(world.bundle.sequence(), sequence, "{:#?}", world.log);
    // The vote that expels the member takes only its own consenter.
    world.remove(0, 2);
    world.agree();
    let after = channel_config::consenters(&world.bundle);
    let gone: Vec<_> = before.iter().filter(|at| !after.contains(at)).collect();
    assert_eq!(gone, [world.owners[2].endpoint()]);
}

#[test]
fn a_refusal_means_a_removal_only_if_the_others_could_have_ordered_one() {
    let meaning = |world: &World, index: usize| {
        refusal_of(&world.bundle, &world.owners[index].ordering.msp_id)
    };
    assert_eq!(meaning(&three(), 0), Refusal::MayBeRemoved);
    let mut world = World::of(2, Engine::Raft);
    assert_eq!(meaning(&world, 0), Refusal::Stalemate);
    assert_eq!(meaning(&world, 2), Refusal::MayBeRemoved, "it runs no consenter");
    let left = shared::remove(&world.bundle, world.owners[0].id()).unwrap();
    let left = Bundle::new(world.bundle.channel_id().clone(), left).unwrap();
    assert_eq!(refusal_of(&left, &world.owners[0].ordering.msp_id), Refusal::MayBeRemoved);

    let second = orderer(&world.owners[0].ordering, "second.example");
    world.owners[0].manifest.orderers.push(second);
    world.permit(0, "seats/Orderer0MSP", "2");
    world.agree();
    assert_eq!(meaning(&world, 0), Refusal::Outvoted);
    assert_eq!(meaning(&world, 1), Refusal::MayBeRemoved);
}

#[test]
fn nobody_signs_a_change_that_locks_everybody_out() {
    let mut world = three();
    world.set_admins(0, "AND('Org0MSP.admin', 'Org2MSP.admin')");
    world.agree();
    world.remove(0, 2);
    world.settle();
    assert_eq!(world.owners[0].refused, ["AdminsAtRisk"]);
    assert!(world.owners[2].open.is_empty());
}

#[test]
fn nobody_admits_orderers_whose_blocks_the_peers_would_refuse() {
    let world = three();
    let mut after = shared::admit(&world.bundle, &world.owners[3].answer()).unwrap();
    assert_eq!(lockout::of(world.bundle.config(), &after), None);
    edit::remove_policy(&mut after, "/Channel/Orderer/Orderer3MSP", "BlockValidation").unwrap();
    let why = lockout::of(world.bundle.config(), &after).unwrap();
    assert!(why.contains("Orderer3MSP") && why.contains("BlockValidation"), "{why}");
}

#[test]
fn an_edit_of_the_acls_is_spent_although_their_version_begins_again() {
    let mut world = three();
    let set = |world: &mut World, policy| {
        world.set_acl(1, policy);
        world.set_acl(2, policy);
        world.settle();
    };
    world.set_acl(0, Some("/Channel/Application/Admins"));
    set(&mut world, Some("/Channel/Application/Admins"));
    world.set_acl(0, None);
    world.settle();
    world.owners[0].is_up = false;
    set(&mut world, None);
    set(&mut world, Some("/Channel/Application/Admins"));
    world.owners[0].is_up = true;
    world.settle();
    assert!(world.owners[0].open.is_empty());
    assert_eq!(world.owners[0].behind, [Setting::Acl(RESOURCE.to_owned())]);
}

#[test]
fn a_decision_from_before_an_admission_does_not_undo_it_after_a_restore() {
    let mut world = three();
    world.remove(2, 3);
    world.settle();
    world.admit(0, 3);
    world.agree();
    world.owners[2].record = None;
    world.settle();
    assert!(world.is_member(3) && world.owners[2].open.is_empty());
}
