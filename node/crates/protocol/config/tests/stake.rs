//! Channels whose votes are weighted by stake.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use bytes::Bytes;
use proptest::prelude::*;
use prost::Message;
use weft_config::{
    Bundle, ConfigError, Consensus,
    block::{self, BlockError},
    capabilities::{self, Scope},
    consensus::{BftConsenter, ConsensusError, StakeConfig, stake_quorum},
    edit, genesis, inspect,
    transition::{self, TransitionError},
};
use weft_msp::policy::dsl;
use weft_protos::common::{
    BlockMetadataIndex, Config, IdentifierHeader, Metadata, MetadataSignature,
    SignaturePolicyEnvelope,
};
use weft_testkit::{
    Network,
    clock::NOW,
    network::{OrdererNode, bundle},
    tx,
};
use weft_types::{
    Signer,
    block::metadata::{self, OrdererMetadata, signed_bytes},
};

const STAKES: [u64; 5] = [40, 30, 20, 5, 5];

fn start() -> (Network, Bundle) {
    let network = Network::new(1, 5);
    let bundle = bundle(&network.stake_profile("supply", &STAKES));
    (network, bundle)
}

fn settings(bundle: &Bundle) -> (StakeConfig, Vec<BftConsenter>) {
    let orderer = bundle.orderer().unwrap();
    (orderer.consensus.stake().unwrap().clone(), orderer.consenters.clone())
}

/// The configuration after a change of stakes and consenters, as an update would leave it.
fn changed(
    current: &Bundle,
    change: impl FnOnce(&mut StakeConfig, &mut Vec<BftConsenter>),
) -> Config {
    let (mut stake, mut consenters) = settings(current);
    change(&mut stake, &mut consenters);
    let mut config = current.config().clone();
    edit::set_consensus(&mut config, &Consensus::ProofOfStake(stake), &consenters).unwrap();
    config
}

#[test]
fn a_block_needs_more_than_two_thirds_of_the_stake() {
    let (network, bundle) = start();
    let genesis = genesis::block(&network.stake_profile("supply", &STAKES)).unwrap();
    let org = network.org(1);
    let (channel, args) = (bundle.channel_id(), Bytes::new());
    let transaction = tx::endorser_transaction(channel, "asset", args, &org.client, &[&org.peer]).1;
    let unsigned = tx::next_block(&genesis, 0, &[transaction], &network.orderers[0].identity);
    let value = OrdererMetadata::default().to_value();
    let header = unsigned.header.clone().unwrap();
    let signed = |signers: &[(u32, usize)]| {
        let signatures = signers.iter().map(|(id, node)| {
            let identifier = IdentifierHeader { identifier: *id, nonce: Bytes::from_static(b"n") };
            let identifier_header: Bytes = identifier.encode_to_vec().into();
            let message = signed_bytes(&value, &identifier_header, &header);
            let signature = network.orderers[*node].identity.sign(&message).unwrap();
            MetadataSignature { signature_header: Bytes::new(), signature, identifier_header }
        });
        let slot = Metadata { value: value.clone(), signatures: signatures.collect() };
        let mut block = unsigned.clone();
        metadata::set_slot(&mut block, BlockMetadataIndex::Signatures, slot.encode_to_vec().into());
        match block::verify(&bundle, &block, NOW) {
            Ok(()) => None,
            Err(BlockError::Stake { signed, quorum: 67, .. }) => Some(signed),
            Err(other) => panic!("{other}"),
        }
    };
    assert_eq!(signed(&[(1, 0), (2, 1)]), None);
    assert_eq!(signed(&[(5, 4), (9, 0), (3, 2), (1, 0), (4, 3)]), None);
    // Three of five, and four of five.
    assert_eq!(signed(&[(2, 1), (3, 2), (4, 3)]), Some(55));
    assert_eq!(signed(&[(2, 1), (3, 2), (4, 3), (5, 4)]), Some(60));
    assert_eq!(signed(&[(1, 0), (1, 0), (3, 2)]), Some(60));
    assert_eq!(signed(&[(1, 1), (2, 1), (9, 0)]), Some(30));
    // A signature under an orderer's certificate, as in Raft's blocks, names no consenter.
    let refused = block::verify(&bundle, &unsigned, NOW);
    assert!(matches!(refused, Err(BlockError::Stake { signed: 0, .. })), "{refused:?}");
}

#[test]
fn the_policy_asks_for_as_many_signatures_as_the_smallest_quorum_has() {
    let network = Network::new(1, 5);
    for (stakes, expected) in [(STAKES, 2), ([1; 5], 4), ([20, 20, 20, 20, 19], 4)] {
        let bundle = bundle(&network.stake_profile("supply", &stakes));
        let root = bundle.config().channel_group.as_ref().unwrap();
        let policy = &root.groups["Orderer"].policies["BlockValidation"];
        let value = policy.policy.as_ref().unwrap().value.clone();
        let text = dsl::describe(&SignaturePolicyEnvelope::decode(value).unwrap());
        assert!(text.starts_with(&format!("OutOf({expected},")), "{stakes:?}: {text}");
    }
}

#[test]
fn every_consenter_has_one_stake() {
    let (_, current) = start();
    let refused = |change: fn(&mut StakeConfig, &mut Vec<BftConsenter>)| match Bundle::new(
        current.channel_id().clone(),
        changed(&current, change),
    ) {
        Err(ConfigError::Consensus { source, .. }) => *source,
        other => panic!("{other:?}"),
    };
    let error = refused(|stake, _| _ = stake.stakes.remove(&2));
    assert!(matches!(error, ConsensusError::NoStake { id: 2, .. }), "{error}");
    let error = refused(|stake, _| _ = stake.stakes.insert(9, 1));
    assert!(matches!(error, ConsensusError::StakeOfNobody { consenter: 9 }), "{error}");
    let error = refused(|stake, _| _ = stake.stakes.insert(4, 0));
    assert!(matches!(error, ConsensusError::Stake { consenter: 4, amount: 0 }), "{error}");
    let error = refused(|stake, _| _ = stake.stakes.insert(4, u64::MAX));
    assert!(matches!(error, ConsensusError::Stake { consenter: 4, .. }), "{error}");
    let error = refused(|stake, _| stake.max_change = 0);
    assert!(matches!(error, ConsensusError::Zero { field: "max_change" }), "{error}");
}

/// Nodes that cannot count stake must not take part.
#[test]
fn the_type_needs_its_capability() {
    let (_, current) = start();
    assert!(current.capabilities().has(capabilities::PROOF_OF_STAKE));
    let mut config = current.config().clone();
    let names = ["V3_0".to_owned()].into();
    edit::set_capabilities(&mut config, Scope::Channel, &names).unwrap();
    let refused = Bundle::new(current.channel_id().clone(), config).unwrap_err();
    let ConfigError::Consensus { source, .. } = refused else { panic!("{refused}") };
    assert!(source.to_string().ends_with("it needs channel capability WEFT_PROOF_OF_STAKE"));
}

#[test]
fn a_stake_changes_alone_and_in_steps() {
    let (network, current) = start();
    let follows = |change: &dyn Fn(&mut StakeConfig, &mut Vec<BftConsenter>)| {
        let next = Bundle::new(current.channel_id().clone(), changed(&current, change)).unwrap();
        transition::check_consensus(&current, &next, NOW)
    };
    let set = |id: u32, amount: u64| move |stake: &mut StakeConfig| stake.stakes.insert(id, amount);
    follows(&|_, _| ()).unwrap();
    follows(&|stake, _| _ = set(1, 50)(stake)).unwrap();
    follows(&|stake, _| _ = set(1, 30)(stake)).unwrap();
    let too_much = TransitionError::StakeChange { consenter: 1, by: 11, limit: 10 };
    assert_eq!(follows(&|stake, _| _ = set(1, 29)(stake)), Err(too_much.clone()));
    // The limit in force is that before the update.
    let raised = follows(&|stake, _| {
        stake.max_change = 99;
        set(1, 29)(stake);
    });
    assert_eq!(raised, Err(too_much));
    let two = follows(&|stake, _| {
        set(1, 41)(stake);
        set(2, 29)(stake);
    });
    assert_eq!(two, Err(TransitionError::SeveralStakes { count: 2 }));

    let newcomer = OrdererNode::new(&network.orderer_org, 5).bft_consenter(6);
    let join = |amount: u64| {
        let newcomer = newcomer.clone();
        follows(&move |stake, consenters| {
            consenters.push(newcomer.clone());
            stake.stakes.insert(6, amount);
        })
    };
    join(10).unwrap();
    let too_much = TransitionError::StakeChange { consenter: 6, by: 11, limit: 10 };
    assert_eq!(join(11), Err(too_much));
    let leave = |id: u32| {
        follows(&move |stake, consenters| {
            consenters.retain(|one| one.id != id);
            stake.stakes.remove(&id);
        })
    };
    leave(5).unwrap();
    let too_much = TransitionError::StakeChange { consenter: 3, by: 20, limit: 10 };
    assert_eq!(leave(3), Err(too_much));
}

#[test]
fn stakes_are_readable() {
    let (_, bundle) = start();
    let view = inspect::view(bundle.channel_id(), bundle.config());
    let orderer = &view.channel.unwrap().groups["Orderer"];
    let metadata = &orderer.values["ConsensusType"].value["metadata"];
    assert_eq!((&metadata["stakes"]["2"], &metadata["maxChange"]), (&30.into(), &10.into()));
}

proptest! {
    /// With less than a third of the stake in the hands of liars: two quorums share an honest
    /// consenter, and the honest ones are a quorum.
    #[test]
    fn quorums_of_stake(total in 1_u64.., liars in 0_u64..) {
        let quorum = stake_quorum(total);
        prop_assert!(u128::from(quorum) * 3 > u128::from(total) * 2);
        prop_assert!(u128::from(quorum - 1) * 3 <= u128::from(total) * 2);
        let liars = liars % (total.div_ceil(3));
        let shared = u128::from(quorum) * 2 - u128::from(total);
        prop_assert!(shared > u128::from(liars));
        prop_assert!(total - liars >= quorum);
    }
}
