//! The types that list their consenters as Raft does: Kafka, Paxos, proof of work.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use std::time::Duration;

use proptest::prelude::*;
use weft_config::consensus::{KAFKA, PAXOS, PROOF_OF_WORK};
use weft_config::genesis::ChannelProfile;
use weft_config::transition::{self, TransitionError};
use weft_config::{Bundle, Consensus, ConsensusState, Endpoint, edit, inspect};
use weft_protos::common::Config;
use weft_testkit::network::{OrdererNode, bundle};
use weft_testkit::{Network, Org, clock::NOW};

fn profiles(network: &Network) -> [ChannelProfile; 3] {
    let kafka = network.kafka_profile("supply", vec![Endpoint::new("broker", 9092)]);
    [kafka, network.paxos_profile("supply"), network.work_profile("supply")]
}

fn follows(current: &Bundle, change: impl FnOnce(&mut Config)) -> Result<(), TransitionError> {
    let mut config = current.config().clone();
    change(&mut config);
    let next = Bundle::new(current.channel_id().clone(), config).unwrap();
    transition::check_consensus(current, &next, NOW)
}

/// The consensus type of a profile, with one field changed.
macro_rules! changed {
    ($profile:expr, $variant:ident, $($field:ident).+ = $value:expr) => {{
        let Consensus::$variant(mut config) = $profile.orderer.consensus.clone() else { panic!() };
        config.$($field).+ = $value;
        Consensus::$variant(config)
    }};
}

#[test]
fn settings_are_read_as_written_and_shown() {
    let shown = [r#""topic": "supply""#, r#""window": 5"#, r#""blockInterval": "200ms""#];
    for (profile, shown) in profiles(&Network::new(1, 2)).iter().zip(shown) {
        let bundle = bundle(profile);
        assert_eq!(bundle.orderer().unwrap().consensus, profile.orderer.consensus);
        let view = inspect::view(bundle.channel_id(), bundle.config()).to_json().unwrap();
        assert!(view.contains(shown) && view.contains("clientTlsCert"), "{view}");
    }
}

#[test]
fn settings_that_cannot_work_are_refused() {
    let [kafka, paxos, work] = profiles(&Network::new(1, 1));
    for (consensus, expected) in [
        (changed!(kafka, Kafka, brokers = vec![]), "number of brokers must be set"),
        (
            changed!(kafka, Kafka, brokers = vec![Endpoint::new("a", 0)]),
            "address of a Kafka broker",
        ),
        (changed!(kafka, Kafka, topic = "a/b".into()), "failed to accept topic"),
        (changed!(kafka, Kafka, replication_factor = 0), "replication_factor must be from 1"),
        (changed!(paxos, Paxos, consenters = vec![]), "the list is empty"),
        (changed!(paxos, Paxos, options.window = 257), "window must be from 1 to 256"),
        (changed!(paxos, Paxos, options.heartbeat_interval = Duration::from_secs(9)), "below"),
        (changed!(work, ProofOfWork, options.confirmations = 0), "confirmations must be from 1"),
        (changed!(work, ProofOfWork, options.retarget_interval = 1), "must be from 2"),
        (changed!(work, ProofOfWork, options.difficulty = 0), "difficulty must be set"),
    ] {
        let error = Consensus::read(consensus.name(), &consensus.metadata(), (1, 1)).unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

#[test]
fn consenters_change_as_with_raft() {
    let network = Network::new(1, 2);
    let new = |org, number| OrdererNode::new(org, number).consenter();
    let (own, stranger) = (&network.orderer_org, &Org::new("OtherMSP"));
    for current in profiles(&network).iter().map(bundle) {
        let with = |added: &[_]| {
            follows(&current, |c| added.iter().for_each(|one| edit::add_consenter(c, one).unwrap()))
        };
        assert_eq!(with(&[new(own, 2)]), Ok(()));
        let two = TransitionError::SeveralConsenters { added: 2, removed: 0 };
        assert_eq!(with(&[new(own, 2), new(own, 3)]), Err(two));
        assert!(matches!(with(&[new(stranger, 2)]), Err(TransitionError::Certificate { .. })));
    }
}

#[test]
fn fixed_settings_stay_and_others_change() {
    let [kafka, paxos, work] = profiles(&Network::new(1, 1));
    let minute = Duration::from_secs(60);
    for (profile, next, fixed) in [
        (&kafka, changed!(kafka, Kafka, brokers = vec![Endpoint::new("b", 1)]), None),
        (&kafka, changed!(kafka, Kafka, topic = "other".into()), Some("topic")),
        (&kafka, changed!(kafka, Kafka, replication_factor = 2), Some("replication factor")),
        (&paxos, changed!(paxos, Paxos, options.election_timeout = minute), None),
        (&paxos, changed!(paxos, Paxos, options.window = 6), Some("window")),
        (&work, changed!(work, ProofOfWork, options.confirmations = 7), Some("options")),
    ] {
        let found = follows(&bundle(profile), |c| edit::set_consensus(c, &next, &[]).unwrap());
        assert_eq!(
            found.err(),
            fixed.map(|field| TransitionError::Fixed { kind: next.name(), field })
        );
    }
}

#[test]
fn no_channel_migrates_to_or_from_them_even_in_maintenance() {
    let network = Network::new(1, 1);
    let raft = network.profile("supply");
    for other in &profiles(&network) {
        for (from, to) in [(&raft, other), (other, &raft)] {
            let mut config = bundle(from).config().clone();
            edit::set_consensus_state(&mut config, ConsensusState::Maintenance).unwrap();
            let paused = Bundle::new(from.channel_id.clone(), config).unwrap();
            let next = &to.orderer.consensus;
            let found = follows(&paused, |c| edit::set_consensus(c, next, &[]).unwrap());
            assert!(matches!(found, Err(TransitionError::TypeChange { .. })), "{found:?}");
        }
    }
}

proptest! {
    #[test]
    fn damaged_settings_never_panic(damage in prop::collection::vec(any::<(usize, u8)>(), 1..4)) {
        static VALID: std::sync::LazyLock<[ChannelProfile; 3]> =
            std::sync::LazyLock::new(|| profiles(&Network::new(1, 1)));
        for profile in VALID.iter() {
            let mut bytes = profile.orderer.consensus.metadata().to_vec();
            // The options are at the end.
            for (at, byte) in &damage {
                let last = bytes.len() - 1;
                bytes[last - at % 40] = *byte;
            }
            for name in [KAFKA, PAXOS, PROOF_OF_WORK] {
                let _ = Consensus::read(name, &bytes.clone().into(), (1, 1));
            }
        }
    }
}
