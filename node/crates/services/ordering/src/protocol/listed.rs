//! What the types share that [list](weft_config::Consensus::listed) their consenters. A consenter
//! is identified by its client TLS certificate; its id is in the blocks' metadata.

use bytes::Bytes;
use prost::Message as _;
use weft_config::block::bundle_from_block;
use weft_config::{OrdererConfig, RaftConsenter};
use weft_engine::{Applied, Change, ConsenterSet, EntryKind, ProposedBlock};
use weft_protos::common::{Block, BlockData, Metadata};
use weft_protos::ext::decode;
use weft_protos::listed::BlockMetadata;
use weft_types::block;

use super::consenter::{Consenter, ConsenterLink, NodeIdentity};
use super::error::ProtocolError;

/// The consenters of a configuration, in its order.
pub(super) fn consenters(config: &OrdererConfig) -> Vec<Consenter> {
    config.consensus.listed().into_iter().flatten().map(consenter).collect()
}

/// Whether the node has the key of the consenter's client certificate.
pub(super) fn is_consenter(consenter: &Consenter, node: &NodeIdentity) -> bool {
    let key = consenter.link.as_ref().and_then(|link| link.client_key().ok());
    key.is_some_and(|key| key == node.tls_key)
}

/// The consenter metadata of a block, in a `Metadata`. Without engine data these are the bytes of
/// Fabric's `etcdraft.BlockMetadata`.
pub(super) fn encode_metadata(block: &ProposedBlock) -> Bytes {
    let metadata = BlockMetadata {
        consenter_ids: block.consenters.ids().collect(),
        next_consenter_id: block.consenters.next_id(),
        index: block.index,
        engine_data: block.engine_data.clone(),
    };
    let value = metadata.encode_to_vec().into();
    Metadata { value, signatures: Vec::new() }.encode_to_vec().into()
}

/// The end of a ledger by the encoding of [`encode_metadata`].
pub(super) fn decode_metadata(
    metadata: &Bytes,
    consenters: &[Consenter],
    height: u64,
) -> Result<Applied, ProtocolError> {
    let identities: Vec<Bytes> = consenters.iter().map(|c| c.identity.clone()).collect();
    let wrapper: Metadata =
        decode("consenter metadata", metadata.clone()).map_err(ProtocolError::Metadata)?;
    let BlockMetadata { consenter_ids, next_consenter_id, index, engine_data } =
        decode("consenter metadata", wrapper.value.clone()).map_err(ProtocolError::Metadata)?;
    let consenters = match wrapper.value.is_empty() {
        true => ConsenterSet::genesis(&identities),
        false => ConsenterSet::from_metadata(&consenter_ids, next_consenter_id, &identities),
    };
    let consenters = consenters.map_err(ProtocolError::Consenters)?.into();
    Ok(Applied { index, height, consenters, engine_data })
}

/// Reads the kind of an entry from the block's envelopes, with the consenters that a configuration
/// names. A configuration of a type that lists none changes no voters.
pub(super) fn read_kind(envelopes: &[Bytes], present: &ConsenterSet) -> Result<EntryKind, String> {
    if !block::is_config(envelopes) {
        return Ok(EntryKind::Normal);
    }
    let data = Some(BlockData { data: envelopes.to_vec() });
    let bundle = bundle_from_block(&Block { data, ..Block::default() });
    let bundle = bundle.map_err(|error| weft_base::report(&error))?;
    let Some(listed) = bundle.orderer().and_then(|config| config.consensus.listed()) else {
        return Ok(EntryKind::Config { change: Change::None });
    };
    let identities: Vec<Bytes> = listed.iter().map(|one| consenter(one).identity).collect();
    let next = present.updated(&identities).map_err(|error| error.to_string())?;
    Ok(EntryKind::Config { change: present.change_to(&next) })
}

fn consenter(consenter: &RaftConsenter) -> Consenter {
    let RaftConsenter { endpoint, client_tls_cert, server_tls_cert } = consenter.clone();
    let link = ConsenterLink { endpoint, client_tls_cert, server_tls_cert };
    Consenter { identity: link.client_tls_cert.clone(), link: Some(link) }
}

#[cfg(test)]
mod tests {
    use weft_config::Endpoint;
    use weft_engine::Entry;
    use weft_testkit::Network;

    use super::*;
    use crate::consenters::identities;

    fn consenters(identities: &[&'static str]) -> Vec<Consenter> {
        let consenter = |identity: &&'static str| Consenter {
            identity: Bytes::from_static(identity.as_bytes()),
            link: None,
        };
        identities.iter().map(consenter).collect()
    }

    #[test]
    fn a_config_entry_leads_to_the_consenters_of_its_configuration() {
        let network = Network::new(1, 3);
        let genesis = network.genesis("supply");
        let config = block::transactions(&genesis);
        let listed = identities(&network.bundle("supply")).unwrap();
        let change =
            |present: &[Bytes]| match read_kind(config, &ConsenterSet::genesis(present).unwrap()) {
                Ok(EntryKind::Config { change: Change::To(next) }) => {
                    Ok(next.ids().collect::<Vec<_>>())
                }
                Ok(EntryKind::Config { change: Change::None }) => Ok(Vec::new()),
                other => Err(other),
            };
        assert_eq!(change(&listed), Ok(vec![]));
        assert_eq!(change(&listed[..2]), Ok(vec![1, 2, 3]));
        // Two at once.
        assert!(matches!(change(&listed[..1]), Err(Err(_))));
        let present = ConsenterSet::genesis(&listed).unwrap();
        assert_eq!(read_kind(&["transaction".into()], &present), Ok(EntryKind::Normal));
        // A configuration of another consensus type.
        let solo = weft_config::genesis::block(&network.solo_profile("supply")).unwrap();
        let unchanged = Ok(EntryKind::Config { change: Change::None });
        assert_eq!(read_kind(block::transactions(&solo), &present), unchanged);
    }

    #[test]
    fn every_listed_type_changes_its_consenters_alike() {
        let network = Network::new(1, 3);
        let profiles = [Network::paxos_profile, Network::work_profile].map(|of| of(&network, "a"));
        let kafka = network.kafka_profile("a", vec![Endpoint::new("127.0.0.1", 9092)]);
        let listed = identities(&network.bundle("a")).unwrap();
        let present = ConsenterSet::genesis(&listed[..2]).unwrap();
        let change = Change::To(present.updated(&listed).unwrap());
        for profile in profiles.iter().chain([&kafka]) {
            let genesis = weft_config::genesis::block(profile).unwrap();
            let kind = read_kind(block::transactions(&genesis), &present);
            assert_eq!(kind, Ok(EntryKind::Config { change: change.clone() }));
        }
    }

    #[test]
    fn engine_data_comes_back() {
        let listed = consenters(&["a", "b"]);
        let genesis = decode_metadata(&Bytes::new(), &listed, 1).unwrap();
        let block = genesis.next_block(7, Entry::normal(vec!["x".into()]));
        let block = ProposedBlock { engine_data: "marks".into(), ..block };
        assert_eq!(decode_metadata(&encode_metadata(&block), &listed, 2).unwrap(), block.applied());
    }

    #[test]
    fn metadata_has_the_bytes_of_etcdraft() {
        let listed = consenters(&["a", "b", "c"]);
        let genesis = decode_metadata(&Bytes::new(), &listed, 1).unwrap();
        assert_eq!((genesis.index, genesis.height), (0, 1));
        let block = genesis.next_block(300, Entry::normal(vec!["x".into()]));
        let encoded = encode_metadata(&block);
        // Metadata.value: consenter_ids 1, 2, 3; next_consenter_id 4; raft_index 300.
        assert_eq!(encoded[..], *b"\x0a\x0a\x0a\x03\x01\x02\x03\x10\x04\x18\xac\x02");
        assert_eq!(decode_metadata(&encoded, &listed, 2).unwrap(), block.applied());
        let others = decode_metadata(&encoded, &consenters(&["a", "b"]), 2);
        assert!(matches!(others, Err(ProtocolError::Consenters(_))));
    }
}
