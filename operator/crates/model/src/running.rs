//! The consensus type of a network whose spec names none. The default is for new networks alone: one
//! that has ledgers keeps their type.

use weft_api::{ConsensusType, OrderingSpec};
use weft_config::Consensus;
use weft_config::block::bundle_from_block;
use weft_protos::common::Block;

/// Names the type that the network runs, in a spec that names none. `recorded` is what an earlier run
/// or a backup says, and `genesis` has the first blocks of its channels, which may be of an earlier
/// type. A new network's spec stays as it is.
pub fn keep_consensus(
    ordering: &mut OrderingSpec,
    recorded: Option<ConsensusType>,
    genesis: impl IntoIterator<Item = Block>,
) {
    if ordering.is_ordered_elsewhere() {
        return;
    }
    ordering.consensus = ordering.consensus.or(recorded);
    if ordering.consensus.is_none() && ordering.shared {
        ordering.consensus = genesis.into_iter().find_map(|block| founded_with(&block));
    }
}

/// The type of a genesis block, unless it takes more than its name to run that type.
fn founded_with(genesis: &Block) -> Option<ConsensusType> {
    match bundle_from_block(genesis).ok()?.orderer()?.consensus {
        Consensus::Raft(_) => Some(ConsensusType::Raft),
        Consensus::Bft(_) => Some(ConsensusType::Bft),
        Consensus::ProofOfStake(_) => Some(ConsensusType::ProofOfStake),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use ConsensusType::{Bft, ProofOfStake, Raft};
    use serde_json::{Value, json};

    use super::*;

    fn raft_genesis() -> Block {
        weft_config::genesis::block(&weft_testkit::Network::new(1, 3).profile("supply")).unwrap()
    }

    fn kept(spec: Value, recorded: Option<ConsensusType>, genesis: Option<Block>) -> ConsensusType {
        let mut ordering: OrderingSpec = serde_json::from_value(spec).unwrap();
        keep_consensus(&mut ordering, recorded, genesis);
        ordering.consensus_type()
    }

    #[test]
    fn only_a_new_shared_network_that_names_no_consensus_gets_bft() {
        let shared = || json!({"shared": true});
        assert_eq!(kept(shared(), None, None), Bft);
        assert_eq!(kept(json!({}), None, None), Raft);
        assert_eq!(kept(json!({"shared": true, "consensus": "Raft"}), None, None), Raft);
        assert_eq!(kept(shared(), Some(Raft), None), Raft);
        assert_eq!(kept(shared(), None, Some(raft_genesis())), Raft);
        assert_eq!(kept(json!({}), Some(Bft), Some(raft_genesis())), Bft, "it was migrated");
        assert_eq!(kept(json!({"consensus": "ProofOfStake"}), Some(Bft), None), ProofOfStake);
    }
}
