//! **I6** A node votes for one candidate in a term, also across restarts.

use std::collections::BTreeMap;

use super::violation::Violation;
use weft_engine::units::NodeId;

/// The candidate that a node supports in a term.
#[derive(Debug, Default)]
pub struct Votes(BTreeMap<(u64, NodeId), NodeId>);

impl Votes {
    /// Records a vote.
    pub fn add(&mut self, node: NodeId, term: u64, second: NodeId) -> Result<(), Violation> {
        let first = *self.0.entry((term, node)).or_insert(second);
        if first == second {
            Ok(())
        } else {
            Err(Violation::TwoVotes { node, term, first, second })
        }
    }
}
