//! **I7** At most one node leads in a term, where leaders are elected.

use std::collections::BTreeMap;

use super::violation::Violation;
use weft_engine::units::NodeId;

/// The leader of each term.
#[derive(Debug, Default)]
pub struct Leaders(pub BTreeMap<u64, NodeId>);

impl Leaders {
    /// Records that a node leads. Whether it was unknown.
    pub fn add(&mut self, node: NodeId, term: u64) -> Result<bool, Violation> {
        match self.0.insert(term, node) {
            None => Ok(true),
            Some(first) if first == node => Ok(false),
            Some(first) => Err(Violation::TwoLeaders { first, second: node, term }),
        }
    }
}
