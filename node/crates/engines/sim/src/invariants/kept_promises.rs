//! **I8** A node promises nothing in a term before that of its last promise, and restarts with that
//! term and with the log that it acknowledged.

use std::collections::BTreeMap;

use super::violation::Violation;
use weft_engine::engine::{Role, Status};
use weft_engine::units::{Index, NodeId};

/// The term of each node's latest promise, and the end of the log that it acknowledged there.
#[derive(Debug, Default)]
pub struct Latest(BTreeMap<NodeId, (u64, Index)>);

impl Latest {
    /// Records a promise that acknowledges the log up to `held`.
    pub fn add(&mut self, node: NodeId, term: u64, held: Index) -> Result<(), Violation> {
        let latest = self.0.entry(node).or_default();
        if term < latest.0 {
            return Err(Violation::WentBack { node, term, after: latest.0 });
        }
        *latest = (term, held).max(*latest);
        Ok(())
    }

    /// Checks a node that just restarted. One that is known to have lost its log is in quarantine.
    pub fn restarted(&self, status: &Status) -> Result<(), Violation> {
        let Status { node, role, term, last_index, .. } = *status;
        let (promised, held) = self.0.get(&node).copied().unwrap_or_default();
        if role == Role::Quarantined || term > promised {
            return Ok(());
        }
        if term < promised {
            return Err(Violation::ForgotTerm { node, term, promised });
        }
        if last_index < held {
            Err(Violation::ForgotLog { node, last_index, held })
        } else {
            Ok(())
        }
    }
}
