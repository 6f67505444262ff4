//! What proves that a consenter signed two blocks, and what does not.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

use bytes::Bytes;
use prost::Message;
use weft_config::Bundle;
use weft_config::evidence::{Equivocation, EvidenceError, Vote};
use weft_protos::common::{BlockHeader, IdentifierHeader};
use weft_protos::evidence::{self, SignedHeader};
use weft_testkit::Network;
use weft_testkit::network::bundle;
use weft_types::Signer;
use weft_types::block::metadata::{OrdererMetadata, signed_bytes};

fn start() -> (Network, Bundle) {
    let network = Network::new(1, 4);
    let bundle = bundle(&network.bft_profile("supply"));
    (network, bundle)
}

/// A statement about block 7, signed with the key of a consenter.
#[derive(Clone, Copy)]
struct Statement {
    key: usize,
    consenter: u32,
    number: u64,
    previous: u8,
    data: u8,
    view: u8,
}

const FIRST: Statement =
    Statement { key: 1, consenter: 2, number: 7, previous: 6, data: 1, view: 3 };

fn sign(network: &Network, statement: Statement) -> SignedHeader {
    let Statement { key, consenter, number, previous, data, view } = statement;
    let hash = |byte| Bytes::copy_from_slice(&[byte; 32]);
    let header = BlockHeader { number, previous_hash: hash(previous), data_hash: hash(data) };
    // `ViewMetadata` with the view and sequence 7.
    let consenter_metadata = Bytes::copy_from_slice(&[0x08, view, 0x10, 0x07]);
    let metadata = OrdererMetadata { last_config: 0, consenter_metadata }.to_value();
    let nonce = Bytes::from_static(&[9; 24]);
    let identifier_header: Bytes =
        IdentifierHeader { identifier: consenter, nonce }.encode_to_vec().into();
    let message = signed_bytes(&metadata, &identifier_header, &header);
    let signature = network.orderers[key].identity.sign(&message).unwrap();
    SignedHeader { header: Some(header), metadata, identifier_header, signature }
}

fn vote(network: &Network, statement: Statement) -> Vote {
    Vote::read(sign(network, statement)).unwrap()
}

#[test]
fn two_blocks_in_one_view_convict() {
    let (network, bundle) = start();
    let second = Statement { data: 2, ..FIRST };
    let votes = || (vote(&network, FIRST), vote(&network, second));
    let (first, second) = votes();
    let found = Equivocation::new(second.clone(), first.clone()).unwrap();
    assert_eq!(found, Equivocation::new(first, second).unwrap());
    found.verify(&bundle).unwrap();
    assert_eq!((found.consenter(), found.number(), found.view()), (2, 7, 3));
    assert_eq!(Equivocation::decode(found.encode()).unwrap(), found);
}

#[test]
fn what_an_honest_consenter_may_sign_does_not() {
    let (network, _) = start();
    let first = vote(&network, FIRST);
    let other = Statement { data: 2, ..FIRST };
    for honest in [
        FIRST,
        Statement { view: 4, ..other },
        Statement { number: 8, ..other },
        // The same number in another channel.
        Statement { previous: 5, ..other },
        Statement { consenter: 3, key: 2, ..other },
    ] {
        let found = Equivocation::new(first.clone(), vote(&network, honest));
        assert!(matches!(found, Err(EvidenceError::Consistent { consenter: 2 })), "{found:?}");
    }
}

#[test]
fn only_the_consenter_itself_can_convict_it() {
    let (network, bundle) = start();
    let verify = |second: Statement, first: Statement| {
        let votes = (vote(&network, first), vote(&network, second));
        Equivocation::new(votes.0, votes.1).unwrap().verify(&bundle)
    };
    let forged = verify(Statement { data: 2, key: 3, ..FIRST }, FIRST);
    assert!(matches!(forged, Err(EvidenceError::Signature { consenter: 2, .. })), "{forged:?}");
    let of = |consenter| Statement { consenter, ..FIRST };
    let unknown = verify(Statement { data: 2, ..of(9) }, of(9));
    assert!(matches!(unknown, Err(EvidenceError::Unknown { consenter: 9 })), "{unknown:?}");
}

/// The parts of a signature have no lengths. A consenter's signature over other bytes must not
/// become a vote by another division.
#[test]
fn each_part_has_one_encoding() {
    let (network, _) = start();
    let read = |change: &dyn Fn(&mut SignedHeader)| {
        let mut signed = sign(&network, FIRST);
        change(&mut signed);
        Vote::read(signed)
    };
    read(&|_| ()).unwrap();
    let append = |bytes: &Bytes, more: &[u8]| Bytes::from([bytes, more].concat());
    // A field that nobody knows.
    let unknown = b"\x7a\x01x";
    read(&|signed| signed.metadata = append(&signed.metadata, unknown)).unwrap_err();
    read(&|signed| signed.identifier_header = append(&signed.identifier_header, unknown))
        .unwrap_err();
    read(&|signed| signed.identifier_header = Bytes::from_static(b"\x08\x02")).unwrap_err();
    read(&|signed| signed.header = None).unwrap_err();
    // A report to the next leader begins with the number of a view.
    read(&|signed| signed.metadata = append(&Bytes::from_static(b"\x08\x01"), &signed.metadata))
        .unwrap_err();
    // A block that Raft ordered.
    let by_raft = OrdererMetadata::wrapping(0, Bytes::from_static(b"\x08\x01")).to_value();
    read(&|signed| signed.metadata = by_raft.clone()).unwrap_err();
}

#[test]
fn evidence_has_one_encoding() {
    let (network, _) = start();
    let [first, second] = [1, 2].map(|data| Some(sign(&network, Statement { data, ..FIRST })));
    let encode = |first: &Option<SignedHeader>, second: &Option<SignedHeader>| {
        let (first, second) = (first.clone(), second.clone());
        Bytes::from(evidence::Equivocation { first, second }.encode_to_vec())
    };
    Equivocation::decode(encode(&first, &second)).unwrap();
    Equivocation::decode(encode(&second, &first)).unwrap_err();
    Equivocation::decode(encode(&first, &first)).unwrap_err();
    Equivocation::decode(encode(&first, &None)).unwrap_err();
}
