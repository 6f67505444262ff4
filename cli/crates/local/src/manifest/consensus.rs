//! The consensus type of a manifest that names none. The recorded manifest names it.

use bytes::Bytes;
use prost::Message as _;
use weft_model::manifest::{Manifest, Reading};
use weft_protos::common::Block;
use weft_types::ChannelId;

use crate::directory::layout::Layout;
use crate::error::LocalError;
use crate::files;

/// Whether a network of the manifest names no type.
pub(crate) fn is_open(manifest: &Manifest) -> bool {
    manifest.networks.iter().any(|network| network.spec.ordering.consensus.is_none())
}

/// Names the type that runs in the directory, or else that of a new network. A company that is invited
/// has none until it gets the genesis block.
pub(crate) fn settle(manifest: &mut Manifest, layout: &Layout) -> Result<(), LocalError> {
    if !is_open(manifest) {
        return Ok(());
    }
    let mut last = Reading::default();
    // A record that this version cannot read leaves it to the genesis blocks.
    let _ = last.add(&files::read(&layout.manifest())?.unwrap_or_default());
    let recorded = last.manifest.networks.first().and_then(|one| one.spec.ordering.consensus);
    let mut genesis = Vec::new();
    for id in manifest.channels.iter().filter_map(|channel| ChannelId::new(&channel.name).ok()) {
        let bytes = files::read(&layout.genesis(&id))?;
        genesis.extend(bytes.and_then(|bytes| Block::decode(Bytes::from(bytes)).ok()));
    }
    let is_invited = manifest.channels.iter().any(|channel| channel.spec.invitation.is_some());
    for network in &mut manifest.networks {
        let ordering = &mut network.spec.ordering;
        weft_model::keep_consensus(ordering, recorded, genesis.iter().cloned());
        if !is_invited {
            ordering.consensus = Some(ordering.consensus_type());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use weft_api::ConsensusType;

    use super::*;
    use crate::manifest::{read_manifest_for, to_yaml};

    const BASIC: &str = include_str!("../../../../../examples/basic.yaml");

    #[test]
    fn a_file_without_a_consensus_type_keeps_that_of_its_directory() {
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(folder.path().join("network"));
        let read = |text: &str| {
            let path = folder.path().join("network.yaml");
            files::write(&path, text.as_bytes()).unwrap();
            read_manifest_for(&[path], layout.root())
        };
        let kind = |text: &str| read(text).unwrap().network.ordering.consensus.kind();
        let shared = BASIC.replace("consensus: Raft", "shared: true");
        let for_fabric_2 =
            shared.replace("[org1, org2]", "[org1, org2]\n  initialCapability: V2_0");
        assert_eq!(kind(&shared), ConsensusType::Bft);
        assert!(read(&for_fabric_2).is_err());

        let alone = read(&BASIC.replace("consensus: Raft", "")).unwrap().manifest;
        files::write(&layout.manifest(), to_yaml(&alone).unwrap().as_bytes()).unwrap();
        assert_eq!(kind(&shared), ConsensusType::Raft);
        assert_eq!(kind(&for_fabric_2), ConsensusType::Raft);
    }
}
