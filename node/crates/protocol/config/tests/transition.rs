//! Which configuration may follow which, above all for the consenters.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::collections::BTreeSet;

use weft_config::{
    Bundle, Consensus, ConsensusState, RaftConsenter,
    capabilities::{self, Scope},
    consensus::{BftConsenter, BftOptions, bft_quorum},
    edit,
    genesis::ChannelProfile,
    transition::{self, CertificateFault, TransitionError},
};
use weft_protos::common::Config;
use weft_testkit::{
    Network, Org,
    clock::{ALWAYS, EXPIRED, FUTURE, NOW},
    network::{OrdererNode, bundle},
    org,
};

/// The result of a change, without a check of rights.
fn after(current: &Bundle, change: impl FnOnce(&mut Config)) -> Bundle {
    let mut config = current.config().clone();
    change(&mut config);
    let update =
        weft_config::update::compute(current.channel_id(), current.config(), &config).unwrap();
    // Versions as an update would set them, so that changes show.
    raise(config.channel_group.as_mut().unwrap(), update.write_set.as_ref().unwrap());
    config.sequence += 1;
    Bundle::new(current.channel_id().clone(), config).unwrap()
}

fn raise(group: &mut weft_protos::common::ConfigGroup, written: &weft_protos::common::ConfigGroup) {
    group.version = written.version;
    for (name, value) in &written.values {
        group.values.get_mut(name).unwrap().version = value.version;
    }
    for (name, policy) in &written.policies {
        group.policies.get_mut(name).unwrap().version = policy.version;
    }
    for (name, child) in &written.groups {
        raise(group.groups.get_mut(name).unwrap(), child);
    }
}

fn consensus(current: &Bundle, change: impl FnOnce(&mut Config)) -> Result<(), TransitionError> {
    transition::check_consensus(current, &after(current, change), NOW)
}

fn renewed(node: &OrdererNode, org: &Org) -> RaftConsenter {
    OrdererNode { tls: org.tls(&node.name, &[&node.name]), ..node.clone() }.consenter()
}

// ---- Checks of every node ----

#[test]
fn groups_stay() {
    let network = Network::new(1, 1);
    let mut profile = network.profile("supply");
    let current = bundle(&profile);
    profile.application = None;
    let refused = transition::check(&current, &bundle(&profile));
    assert_eq!(refused, Err(TransitionError::GroupRemoved { group: "Application" }));
}

#[test]
fn msp_ids_stay() {
    let network = Network::new(2, 1);
    let mut profile = network.profile("supply");
    let current = bundle(&profile);
    let other = Org::new("OtherMSP");
    profile.application.as_mut().unwrap().orgs[1].msp = other.msp_config();
    match transition::check(&current, &bundle(&profile)) {
        Err(TransitionError::MspId { path, from, to }) => {
            assert_eq!(path, "/Channel/Application/Org2MSP");
            assert_eq!((from.as_str(), to.as_str()), ("Org2MSP", "OtherMSP"));
        }
        other => panic!("{other:?}"),
    }
    // Organizations come and go.
    let orgs = &mut profile.application.as_mut().unwrap().orgs;
    orgs[1] = Network::org_profile(&other);
    transition::check(&current, &bundle(&profile)).unwrap();
}

// ---- Consenters of a Raft channel ----

#[test]
fn one_consenter_joins_or_leaves_at_a_time() {
    let network = Network::new(1, 3);
    let current = network.bundle("supply");
    let new = |number| OrdererNode::new(&network.orderer_org, number).consenter();
    let endpoint = |number: usize| network.orderers[number].endpoint.clone();

    consensus(&current, |c| edit::add_consenter(c, &new(3)).unwrap()).unwrap();
    consensus(&current, |c| edit::remove_consenter(c, &endpoint(1)).unwrap()).unwrap();
    consensus(&current, |c| edit::replace_consenter(c, &endpoint(1), &new(3)).unwrap()).unwrap();

    let two = consensus(&current, |c| {
        edit::add_consenter(c, &new(3)).unwrap();
        edit::add_consenter(c, &new(4)).unwrap();
    });
    assert_eq!(two, Err(TransitionError::SeveralConsenters { added: 2, removed: 0 }));
    let two = consensus(&current, |c| {
        edit::remove_consenter(c, &endpoint(0)).unwrap();
        edit::remove_consenter(c, &endpoint(1)).unwrap();
    });
    assert_eq!(two, Err(TransitionError::SeveralConsenters { added: 0, removed: 2 }));
}

#[test]
fn consenters_may_change_their_order() {
    let network = Network::new(1, 3);
    let mut profile = network.profile("supply");
    let current = bundle(&profile);
    let Consensus::Raft(raft) = &mut profile.orderer.consensus else { panic!() };
    raft.consenters.rotate_left(1);
    transition::check_consensus(&current, &bundle(&profile), NOW).unwrap();
}

#[test]
fn a_newcomer_needs_certificates_that_are_accepted_now() {
    let network = Network::new(1, 3);
    let current = network.bundle("supply");
    let node = OrdererNode::new(&network.orderer_org, 3);
    let fault = |tls| {
        let consenter = OrdererNode { tls, ..node.clone() }.consenter();
        match consensus(&current, |c| edit::add_consenter(c, &consenter).unwrap()) {
            Err(TransitionError::Certificate { endpoint, reason, .. }) => {
                assert_eq!(endpoint, node.endpoint);
                reason
            }
            other => panic!("{other:?}"),
        }
    };
    let org = &network.orderer_org;
    assert_eq!(fault(org.tls_valid("late", &[], EXPIRED)), CertificateFault::NotValidNow);
    assert_eq!(fault(org.tls_valid("early", &[], FUTURE)), CertificateFault::NotValidNow);
    assert_eq!(fault(Org::new("OrdererMSP").tls("alien", &[])), CertificateFault::Untrusted);
    let other_ca = org::tls_identity(&org.ca, "identity authority", &[], ALWAYS);
    assert_eq!(fault(other_ca), CertificateFault::Untrusted);
}

/// A network whose last orderer has a TLS certificate that expired.
fn with_expired() -> (Network, Bundle) {
    let mut network = Network::new(1, 3);
    network.orderers[2].tls = network.orderer_org.tls_valid("orderer2", &[], EXPIRED);
    let current = network.bundle("supply");
    (network, current)
}

#[test]
fn an_expired_certificate_blocks_no_other_update() {
    let (network, current) = with_expired();
    let batches = weft_config::BatchSize::default();
    consensus(&current, |c| edit::set_batch_size(c, batches).unwrap()).unwrap();
    let new = OrdererNode::new(&network.orderer_org, 3).consenter();
    consensus(&current, |c| edit::add_consenter(c, &new).unwrap()).unwrap();
    let endpoint = &network.orderers[2].endpoint;
    consensus(&current, |c| edit::remove_consenter(c, endpoint).unwrap()).unwrap();
}

#[test]
fn an_expired_certificate_can_be_replaced() {
    let (network, current) = with_expired();
    let node = &network.orderers[2];
    let renewed = renewed(node, &network.orderer_org);
    consensus(&current, |c| edit::replace_consenter(c, &node.endpoint, &renewed).unwrap()).unwrap();
}

#[test]
fn tls_cas_may_not_leave_consenters_behind() {
    let network = Network::new(1, 3);
    let current = network.bundle("supply");
    let org = &network.orderer_org;
    let fresh = org::authority("fresh");
    let mut msp = org.msp_config();
    msp.tls_root_certs = vec![fresh.certificate().pem().into()];
    match consensus(&current, |c| _ = edit::set_msp(c, &org.msp_id, &msp).unwrap()) {
        Err(TransitionError::Certificate { reason, .. }) => {
            assert_eq!(reason, CertificateFault::Untrusted);
        }
        other => panic!("{other:?}"),
    }
    // Trusting both is how a roll-over begins.
    msp.tls_root_certs.push(org.tls_ca.certificate().pem().into());
    consensus(&current, |c| _ = edit::set_msp(c, &org.msp_id, &msp).unwrap()).unwrap();
}

#[test]
fn a_consenter_that_was_never_trusted_blocks_no_other_update() {
    let mut network = Network::new(1, 3);
    network.orderers[1].tls = Org::new("OrdererMSP").tls("alien", &[]);
    let current = network.bundle("supply");
    let batches = weft_config::BatchSize::default();
    consensus(&current, |c| edit::set_batch_size(c, batches).unwrap()).unwrap();
}

// ---- State and type ----

fn maintenance(config: &mut Config) {
    edit::set_consensus_state(config, ConsensusState::Maintenance).unwrap();
}

#[test]
fn the_state_changes_alone() {
    let network = Network::new(1, 3);
    let current = network.bundle("supply");
    consensus(&current, maintenance).unwrap();
    let with_more = consensus(&current, |config| {
        maintenance(config);
        edit::set_batch_size(config, weft_config::BatchSize::default()).unwrap();
    });
    match with_more {
        Err(TransitionError::StateNotAlone { path }) => {
            assert_eq!(path.to_string(), "[Value] /Channel/Orderer/BatchSize");
        }
        other => panic!("{other:?}"),
    }
    let with_members = consensus(&current, |config| {
        maintenance(config);
        edit::remove_consenter(config, &network.orderers[0].endpoint).unwrap();
    });
    assert_eq!(with_members, Err(TransitionError::StateWith { field: "metadata" }));
    let with_type = consensus(&current, |config| {
        maintenance(config);
        edit::set_consensus(config, &Consensus::Solo, &[]).unwrap();
    });
    assert_eq!(with_type, Err(TransitionError::StateWith { field: "type" }));
}

fn bft_members(network: &Network) -> Vec<BftConsenter> {
    (1..).zip(&network.orderers).map(|(id, node)| node.bft_consenter(id)).collect()
}

#[test]
fn raft_becomes_bft_in_maintenance_with_the_same_members() {
    let network = Network::new(1, 4);
    let normal = network.bundle("supply");
    let members = bft_members(&network);
    let bft = Consensus::Bft(BftOptions::default());
    let migrate = |members: Vec<BftConsenter>| {
        let bft = bft.clone();
        move |config: &mut Config| edit::set_consensus(config, &bft, &members).unwrap()
    };
    let outside = consensus(&normal, migrate(members.clone()));
    assert!(matches!(outside, Err(TransitionError::TypeOutsideMaintenance { .. })));

    let current = after(&normal, maintenance);
    consensus(&current, migrate(members.clone())).unwrap();
    let back = after(&current, migrate(members.clone()));
    let to_raft = consensus(&back, |config| {
        edit::set_consensus(config, &normal.orderer().unwrap().consensus, &[]).unwrap();
    });
    assert_eq!(to_raft, Err(TransitionError::TypeChange { from: "BFT", to: "etcdraft" }));

    let fewer = consensus(&current, migrate(members[..3].to_vec()));
    assert_eq!(fewer, Err(TransitionError::MemberCount { raft: 4, bft: 3 }));
    let mut moved = members.clone();
    moved[1].endpoint.port = 1;
    let moved = consensus(&current, migrate(moved));
    let endpoint = network.orderers[1].endpoint.clone();
    assert_eq!(moved, Err(TransitionError::MembersDiffer { endpoint }));
    let to_solo = consensus(&current, |config| {
        edit::set_consensus(config, &Consensus::Solo, &[]).unwrap();
    });
    assert_eq!(to_solo, Err(TransitionError::TypeChange { from: "etcdraft", to: "solo" }));
}

fn bft_channel() -> (Network, ChannelProfile) {
    let network = Network::new(1, 4);
    let profile = network.bft_profile("supply");
    (network, profile)
}

#[test]
fn blocks_of_a_bft_channel_need_the_quorum_of_its_members() {
    let (network, profile) = bft_channel();
    let current = bundle(&profile);
    let mut members = bft_members(&network);
    members.push(OrdererNode::new(&network.orderer_org, 4).bft_consenter(5));
    consensus(&current, |c| edit::set_bft_consenters(c, &members).unwrap()).unwrap();
    let any = weft_config::genesis::PolicyRule::any("Writers");
    let weak = consensus(&current, |c| {
        edit::set_policy(c, "/Channel/Orderer", "BlockValidation", &any).unwrap();
    });
    assert_eq!(weak, Err(TransitionError::BlockValidation));
}

#[test]
fn the_lead_rotates_unless_orderers_may_be_fabrics() {
    let (network, mut profile) = bft_channel();
    let rotate = |config: &mut Config| {
        let rotating = BftOptions { decisions_per_leader: Some(3), ..BftOptions::default() };
        edit::set_consensus(config, &Consensus::Bft(rotating), &bft_members(&network)).unwrap();
    };
    consensus(&bundle(&profile), rotate).unwrap();
    profile.orderer.capabilities.remove(capabilities::BFT);
    assert_eq!(consensus(&bundle(&profile), rotate), Err(TransitionError::LeaderRotation));
}

#[test]
fn bft_and_proof_of_stake_become_each_other() {
    let (network, mut profile) = bft_channel();
    let members = bft_members(&network);
    let stake = network.stake_profile("supply", &[4, 3, 3, 3]).orderer.consensus;
    let bft = profile.orderer.consensus.clone();
    let to_stake = |config: &mut Config| edit::set_voting(config, &stake, &members).unwrap();
    consensus(&bundle(&profile), to_stake).unwrap();
    let staked = after(&bundle(&profile), to_stake);
    consensus(&staked, |config| edit::set_voting(config, &bft, &members).unwrap()).unwrap();

    let fewer = consensus(&staked, |config| edit::set_voting(config, &bft, &members[1..]).unwrap());
    assert_eq!(fewer, Err(TransitionError::TypeWithConsenters { from: "ProofOfStake", to: "BFT" }));

    // Neither to the rules of Fabric's orderers, nor from them.
    let other_rules = Err(TransitionError::ViewChanges { name: capabilities::BFT });
    let plain = |config: &mut Config| edit::set_consensus(config, &bft, &members).unwrap();
    assert_eq!(consensus(&staked, plain), other_rules);
    profile.orderer.capabilities.remove(capabilities::BFT);
    assert_eq!(consensus(&bundle(&profile), to_stake), other_rules);

    let raft = after(&network.bundle("supply"), maintenance);
    let skipped = TransitionError::TypeChange { from: "etcdraft", to: "ProofOfStake" };
    assert_eq!(consensus(&raft, to_stake), Err(skipped));
}

#[test]
fn the_rules_of_view_changes_stay() {
    let (network, profile) = bft_channel();
    let only_fabrics = BTreeSet::from(["V2_0".to_owned()]);
    let without = |config: &mut Config| {
        edit::set_capabilities(config, Scope::Orderer, &only_fabrics).unwrap()
    };
    let name = capabilities::BFT;
    let refused = consensus(&bundle(&profile), without);
    assert_eq!(refused, Err(TransitionError::ViewChanges { name }));

    // A channel that becomes one of BFT may choose.
    let current = after(&network.bundle("supply"), maintenance);
    let bft = Consensus::Bft(BftOptions::default());
    let both = BTreeSet::from(["V2_0".to_owned(), name.to_owned()]);
    consensus(&current, |config| {
        edit::set_consensus(config, &bft, &bft_members(&network)).unwrap();
        edit::set_capabilities(config, Scope::Orderer, &both).unwrap();
    })
    .unwrap();
}

#[test]
fn bft_quorums() {
    let quorums: Vec<_> = (1..=10).map(bft_quorum).collect();
    assert_eq!(quorums, [1, 2, 2, 3, 4, 4, 5, 6, 6, 7]);
}
