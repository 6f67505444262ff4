//! Changes of the voters. In the log, each is an entry of its own, behind the config block that asks
//! for it.

use std::collections::BTreeSet;

use prost::Message as _;
use raft::eraftpb::{ConfChange, ConfChangeType, ConfState, Entry, EntryType};

use weft_engine::consenter_set::ConsenterSet;
use weft_engine::entry::EntryError;
use weft_engine::units::NodeId;

/// One change of the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum VoterChange {
    Add(NodeId),
    Remove(NodeId),
}

impl VoterChange {
    /// The change in an entry; `None` if it is a block, or empty.
    pub fn of(entry: &Entry) -> Result<Option<Self>, EntryError> {
        match EntryType::from_i32(entry.entry_type) {
            Some(EntryType::EntryNormal) => return Ok(None),
            Some(EntryType::EntryConfChange) => {}
            // Joint consensus is not used.
            _ => return Err(EntryError::Type(entry.entry_type)),
        }
        let change = ConfChange::decode(&entry.data[..]).map_err(|_| EntryError::Change)?;
        match (ConfChangeType::from_i32(change.change_type), change.node_id) {
            (Some(ConfChangeType::AddNode), node) if node > 0 => Ok(Some(Self::Add(node))),
            (Some(ConfChangeType::RemoveNode), node) if node > 0 => Ok(Some(Self::Remove(node))),
            _ => Err(EntryError::Change),
        }
    }

    /// The same in the terms of the `raft` crate.
    pub fn to_conf_change(self) -> ConfChange {
        let (kind, node_id) = match self {
            Self::Add(node) => (ConfChangeType::AddNode, node),
            Self::Remove(node) => (ConfChangeType::RemoveNode, node),
        };
        ConfChange { change_type: kind as i32, node_id, ..ConfChange::default() }
    }

    /// The entry with this change.
    pub fn to_entry(self) -> Entry {
        Entry {
            entry_type: EntryType::EntryConfChange as i32,
            data: self.to_conf_change().encode_to_vec(),
            ..Entry::default()
        }
    }
}

/// Voters by id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Voters(BTreeSet<NodeId>);

impl Voters {
    /// The consenters.
    pub(super) fn of(consenters: &ConsenterSet) -> Self {
        consenters.ids().collect()
    }

    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.0.contains(&node)
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.0.iter().copied()
    }

    pub(super) fn apply(&mut self, change: VoterChange) {
        match change {
            VoterChange::Add(node) => self.0.insert(node),
            VoterChange::Remove(node) => self.0.remove(&node),
        };
    }

    /// The next change that leads to these consenters; `None` if the voters are the same.
    pub(super) fn towards(&self, consenters: &ConsenterSet) -> Option<VoterChange> {
        let added = consenters.ids().find(|id| !self.contains(*id)).map(VoterChange::Add);
        let removed = || self.ids().find(|id| !consenters.contains(*id));
        added.or_else(|| removed().map(VoterChange::Remove))
    }

    pub(super) fn to_conf_state(&self) -> ConfState {
        ConfState { voters: self.ids().collect(), ..ConfState::default() }
    }
}

impl FromIterator<NodeId> for Voters {
    fn from_iter<I: IntoIterator<Item = NodeId>>(ids: I) -> Self {
        Self(ids.into_iter().collect())
    }
}
