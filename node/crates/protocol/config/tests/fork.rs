//! The search for the first block of a fork, and what counts as its proof.

use bytes::Bytes;
use prost::Message as _;
use weft_config::fork::{Divergence, Link};
use weft_config::genesis;
use weft_protos::common::{Block, Envelope, IdentifierHeader, MetadataSignature};
use weft_testkit::{Network, network, suite, tx};
use weft_types::Signer as _;
use weft_types::block::metadata::{self, OrdererMetadata, signed_bytes};

/// A chain that continues `start` up to this height, with blocks that contain `content`.
fn grown(network: &Network, start: &[Block], height: usize, content: &'static str) -> Vec<Block> {
    let envelopes = [Envelope { payload: content.into(), signature: Bytes::new() }];
    let mut chain = start.to_vec();
    while chain.len() < height {
        let signer = &network.orderers[0].identity;
        chain.push(tx::next_block(chain.last().unwrap(), 0, &envelopes, signer));
    }
    chain
}

/// Compares two chains of one height. The own one lacks the blocks before `first`.
fn search(own: &[Block], other: &[Block], first: u64) -> Option<Divergence> {
    let link = |chain: &[Block], number: u64| Link::of(suite(), chain[number as usize].clone());
    let newest = own.len() as u64 - 1;
    let mut found = Divergence::between(link(own, newest)?, link(other, newest)?)?;
    while let Some(number) = found.wanted() {
        found.narrow(link(own, number).filter(|_| number >= first), link(other, number));
    }
    Some(found)
}

#[test]
fn the_first_different_block_is_found_and_is_proof() {
    let network = Network::new(1, 1);
    let bundle = network.bundle("supply");
    let own = grown(&network, &[network.genesis("supply")], 9, "own");
    assert!(search(&own, &own, 0).is_none());
    for common in 1..9 {
        let other = grown(&network, &own[..common], 9, "other");
        let found = search(&own, &other, 0).unwrap();
        assert_eq!(found.number(), common as u64);
        assert!(found.is_proof(&bundle), "{common}");
    }
}

#[test]
fn a_block_of_another_channel_is_no_proof() {
    let network = Network::new(1, 1);
    let bundle = network.bundle("supply");
    let own = grown(&network, &[network.genesis("supply")], 9, "own");
    let other = grown(&network, &[network.genesis("other")], 9, "own");
    assert!(!search(&own, &other, 0).unwrap().is_proof(&bundle));
    let found = search(&own, &other, 5).unwrap();
    assert_eq!(found.number(), 5);
    assert!(found.is_signed(&bundle) && !found.is_proof(&bundle));
}

#[test]
fn in_a_bft_channel_only_a_quorum_proves_a_fork() {
    let network = Network::new(1, 4);
    let profile = network.bft_profile("supply");
    let bundle = network::bundle(&profile);
    let start = [genesis::block(&profile).unwrap()];
    let own = grown(&network, &start, 2, "own");
    let is_proof = |signers: usize| {
        let mut other = grown(&network, &start, 2, "other");
        let header = other[1].header.clone().unwrap();
        let statement = OrdererMetadata::default();
        let signatures = (1..).zip(&network.orderers[..signers]).map(|(identifier, orderer)| {
            let signer = IdentifierHeader { identifier, nonce: Bytes::from_static(b"n") };
            let identifier_header: Bytes = signer.encode_to_vec().into();
            let signed = signed_bytes(&statement.to_value(), &identifier_header, &header);
            let signature = orderer.identity.sign(&signed).unwrap();
            MetadataSignature { signature_header: Bytes::new(), signature, identifier_header }
        });
        metadata::set_signatures(&mut other[1], &statement, signatures.collect());
        search(&own, &other, 0).unwrap().is_proof(&bundle)
    };
    assert_eq!([1, 2, 3].map(is_proof), [false, false, true]);
}
