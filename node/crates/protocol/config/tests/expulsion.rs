//! A consenter that signed two blocks loses its stake and its place by the evidence alone.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use bytes::Bytes;
use prost::Message;
use weft_config::consensus::{ConsensusError, StakeConfig};
use weft_config::evidence::{Equivocation, EvidenceError, Vote};
use weft_config::transition::{self, TransitionError};
use weft_config::update::{self, UpdateError};
use weft_config::{BftConsenter, Bundle, ConfigError, Consensus, edit};
use weft_crypto::sha256;
use weft_msp::ValidAt;
use weft_protos::common::{
    BlockHeader, ConfigGroup, ConfigUpdate, ConfigUpdateEnvelope, Envelope, HeaderType,
    IdentifierHeader,
};
use weft_protos::evidence::SignedHeader;
use weft_testkit::clock::NOW;
use weft_testkit::network::{OrdererNode, bundle};
use weft_testkit::{Network, tx};
use weft_types::block::metadata::{OrdererMetadata, signed_bytes};
use weft_types::envelope::EnvelopeSpec;
use weft_types::{Nonce, Signer};

const STAKES: [u64; 4] = [30, 30, 25, 15];

fn start() -> (Network, Bundle) {
    let network = Network::new(1, 4);
    let bundle = bundle(&network.stake_profile("supply", &STAKES));
    (network, bundle)
}

/// Proof that the consenter with this id lied.
fn proof(signer: &OrdererNode, consenter: u32) -> Equivocation {
    let [one, other] = [1, 2].map(|data| {
        let hash = |byte| Bytes::copy_from_slice(&[byte; 32]);
        let header = BlockHeader { number: 7, previous_hash: hash(6), data_hash: hash(data) };
        let consenter_metadata = Bytes::from_static(b"\x08\x03\x10\x07");
        let metadata = OrdererMetadata { last_config: 0, consenter_metadata }.to_value();
        let nonce = Bytes::from_static(&[9; 24]);
        let identifier_header: Bytes =
            IdentifierHeader { identifier: consenter, nonce }.encode_to_vec().into();
        let message = signed_bytes(&metadata, &identifier_header, &header);
        let signature = signer.identity.sign(&message).unwrap();
        let header = Some(header);
        Vote::read(SignedHeader { header, metadata, identifier_header, signature }).unwrap()
    });
    Equivocation::new(one, other).unwrap()
}

fn settings(bundle: &Bundle) -> (StakeConfig, Vec<BftConsenter>) {
    let orderer = bundle.orderer().unwrap();
    (orderer.consensus.stake().unwrap().clone(), orderer.consenters.clone())
}

/// The configuration after the first consenter was expelled.
fn without_first(network: &Network, current: &Bundle) -> Bundle {
    let update = update::expulsion(current.channel_id(), &proof(&network.orderers[0], 1));
    current.propose(&update, NOW).unwrap().next
}

#[test]
fn the_evidence_removes_one_consenter_with_its_stake() {
    let (network, current) = start();
    let found = proof(&network.orderers[0], 1);
    let update = update::expulsion(current.channel_id(), &found);
    assert!(update::is_expulsion(&update));
    let proposed = current.propose(&update, NOW).unwrap();
    // Every peer comes to the same result, whatever the orderer wrote.
    let next = current.validate_next(&proposed.envelope, ValidAt::Issuance).unwrap();
    assert_eq!(next.config(), proposed.next.config());
    let mut more = proposed.envelope.clone();
    let config = more.config.as_mut().unwrap();
    edit::set_batch_timeout(config, std::time::Duration::from_secs(9)).unwrap();
    let refused = current.validate_next(&more, ValidAt::Issuance);
    assert!(matches!(refused, Err(UpdateError::Mismatch)), "{refused:?}");

    // The result has the form of a config that administrators could have made.
    transition::check_consensus(&current, &next, NOW).unwrap();
    let (stake, consenters) = settings(&next);
    assert_eq!(stake.stakes, [(2, 30), (3, 25), (4, 15)].into());
    assert_eq!(consenters, settings(&current).1[1..]);
    assert_eq!(stake.expelled.keys().collect::<Vec<_>>(), [&1]);
    let mut expected = current.config().clone();
    edit::set_consensus(&mut expected, &Consensus::ProofOfStake(stake), &consenters).unwrap();
    let difference = update::compute(next.channel_id(), &expected, next.config());
    assert!(difference.is_err(), "{difference:?}");
}

#[test]
fn evidence_works_once() {
    let (network, current) = start();
    let next = without_first(&network, &current);
    let again = update::expulsion(next.channel_id(), &proof(&network.orderers[0], 1));
    match next.propose(&again, NOW) {
        Err(UpdateError::Evidence { source }) => {
            assert!(matches!(*source, EvidenceError::Unknown { consenter: 1 }), "{source}");
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_expelled_consenter_returns_with_a_new_key_and_a_new_id_only() {
    let (network, current) = start();
    let next = without_first(&network, &current);
    let join = |newcomer: BftConsenter| {
        let (mut stake, mut consenters) = settings(&next);
        stake.stakes.insert(newcomer.id, 10);
        consenters.push(newcomer);
        let mut config = next.config().clone();
        edit::set_consensus(&mut config, &Consensus::ProofOfStake(stake), &consenters).unwrap();
        Bundle::new(next.channel_id().clone(), config)
    };
    let renewed = OrdererNode::new(&network.orderer_org, 0);
    for refused in [network.orderers[0].bft_consenter(9), renewed.bft_consenter(1)] {
        let Err(ConfigError::Consensus { source, .. }) = join(refused) else {
            panic!("it returns")
        };
        assert!(matches!(*source, ConsensusError::Returns { .. }), "{source}");
    }
    join(renewed.bft_consenter(9)).unwrap();
}

#[test]
fn administrators_expel_and_pardon_nobody() {
    let (network, current) = start();
    let admins = network.admins();
    let signers: Vec<&dyn Signer> = admins.iter().map(|admin| *admin as &dyn Signer).collect();
    let propose = |bundle: &Bundle, change: &dyn Fn(&mut StakeConfig)| {
        let (mut stake, consenters) = settings(bundle);
        change(&mut stake);
        let mut config = bundle.config().clone();
        edit::set_consensus(&mut config, &Consensus::ProofOfStake(stake), &consenters).unwrap();
        match bundle.propose(&tx::config_update(bundle, &config, &signers), NOW) {
            Err(UpdateError::Transition { source }) => Some(*source),
            Err(other) => panic!("{other}"),
            Ok(_) => None,
        }
    };
    assert_eq!(propose(&current, &|stake| stake.max_change = 9), None);
    let next = without_first(&network, &current);
    let expel = |stake: &mut StakeConfig| _ = stake.expelled.insert(7, sha256(b"a key"));
    assert_eq!(propose(&current, &expel), Some(TransitionError::Expelled));
    assert_eq!(propose(&next, &|stake| stake.expelled.clear()), Some(TransitionError::Expelled));
    assert_eq!(propose(&next, &|stake| stake.max_change = 9), None);
}

/// An update with evidence, and something else.
fn with_more(current: &Bundle, found: &Equivocation) -> Envelope {
    let honest = update::update_of(&update::expulsion(current.channel_id(), found)).unwrap();
    let update = ConfigUpdate::decode(honest.config_update).unwrap();
    let update = ConfigUpdate { write_set: Some(ConfigGroup::default()), ..update };
    let config_update = update.encode_to_vec().into();
    let signed = ConfigUpdateEnvelope { config_update, signatures: Vec::new() };
    let spec = EnvelopeSpec {
        header_type: HeaderType::ConfigUpdate,
        channel_id: Some(current.channel_id().clone()),
        data: signed.encode_to_vec().into(),
        timestamp: NOW,
        nonce: Nonce::default(),
        tls_cert_hash: Bytes::new(),
    };
    spec.unsigned()
}

#[test]
fn nothing_else_changes_without_signatures() {
    let (network, current) = start();
    let evidence = |update: &Envelope| match current.propose(update, NOW) {
        Err(UpdateError::Evidence { source }) => *source,
        other => panic!("{other:?}"),
    };
    let more = with_more(&current, &proof(&network.orderers[0], 1));
    assert!(matches!(evidence(&more), EvidenceError::Malformed { part: "update" }));
    // Signed by another consenter.
    let forged = update::expulsion(current.channel_id(), &proof(&network.orderers[1], 1));
    assert!(matches!(evidence(&forged), EvidenceError::Signature { consenter: 1, .. }));

    // Nodes of Fabric would refuse it in a channel that they can take part in.
    let plain = bundle(&network.bft_profile("supply"));
    let update = update::expulsion(plain.channel_id(), &proof(&network.orderers[0], 1));
    let refused = plain.propose(&update, NOW);
    assert!(matches!(refused, Err(UpdateError::NoChange)), "{refused:?}");

    let alone = Network::new(1, 1);
    let current = bundle(&alone.stake_profile("supply", &[30]));
    let update = update::expulsion(current.channel_id(), &proof(&alone.orderers[0], 1));
    let refused = current.propose(&update, NOW);
    assert!(matches!(refused, Err(UpdateError::LastConsenter { consenter: 1 })), "{refused:?}");
}
