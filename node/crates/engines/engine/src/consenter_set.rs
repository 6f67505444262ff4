//! The consenters of a channel with their ids, and how the set may change.
//!
//! Fabric keeps the consenters in the config and their ids in every block's metadata
//! (`etcdraft.BlockMetadata`: `consenter_ids` in the order of the config's consenters, and
//! `next_consenter_id`). A [`ConsenterSet`] combines both. The rules are Fabric's
//! (`orderer/consensus/etcdraft/membership.go`):
//!
//! * The genesis block's consenters have the ids 1, 2, … in their order.
//! * A config update adds one consenter (it gets `next_consenter_id`, which grows by one), removes
//!   one, replaces one (one added and one removed: the new consenter keeps the id; this is how a
//!   certificate is rotated), or changes none.
//! * An update is refused if fewer consenters than a quorum would be active although more could be
//!   started first.
//!
//! Deviations: a replaced consenter counts as active (it is the same node with another
//! certificate; Fabric refuses a rotation in a set of three with one node down). The last
//! consenter cannot be removed. A consenter has a voting weight, 1 in Fabric's own protocols.
//!
//! A replacement keeps the id, so the new node needs the old node's log. A node that starts with an
//! empty disk under an old id has to state that, see [`Start`](crate::Start).

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::units::NodeId;

/// One consenter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Consenter {
    /// Its id.
    pub id: NodeId,
    /// Its voting weight; 1 in protocols with one vote per consenter.
    pub weight: u64,
    /// Its identity in the config, opaque here. The protocol chooses it: Raft uses the client TLS
    /// certificate, BFT the MSP identity.
    pub identity: Bytes,
}

/// The consenters of a channel, in the order of its config, with their ids.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsenterSet {
    consenters: Vec<Consenter>,
    next_id: NodeId,
}

/// The effect of a config entry on the consenters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// None. (The order of the consenters may still differ.)
    None,
    /// This set replaces the present one, from which it differs by one consenter.
    To(ConsenterSet),
}

/// How one consenter set differs from another, by ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The consenters are the same.
    None,
    /// This node joins.
    Added(NodeId),
    /// This node leaves.
    Removed(NodeId),
    /// This node gets another identity.
    Replaced(NodeId),
}

/// Why a consenter set, or a change of it, is not acceptable.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConsenterSetError {
    /// The set is empty.
    #[error("failed to form a consenter set: no consenters")]
    Empty,
    /// Metadata and config do not match.
    #[error("failed to form a consenter set: {ids} ids for {consenters} consenters")]
    Count {
        /// Number of ids.
        ids: usize,
        /// Number of consenters.
        consenters: usize,
    },
    /// An id is 0, or not below the next id to be assigned.
    #[error("failed to form a consenter set: id {id} is not in 1..{next_id}")]
    Id {
        /// The id.
        id: NodeId,
        /// The next id.
        next_id: NodeId,
    },
    /// Two consenters have one id.
    #[error("failed to form a consenter set: id {0} occurs twice")]
    DuplicateId(NodeId),
    /// Two consenters have one identity.
    #[error("failed to form a consenter set: the identity of id {0} is listed twice")]
    DuplicateIdentity(NodeId),
    /// A weight of 0, or weights whose sum does not fit.
    #[error("failed to form a consenter set: weight {weight} of id {id} is out of range")]
    Weight {
        /// The id.
        id: NodeId,
        /// Its weight.
        weight: u64,
    },
    /// More than one consenter changes.
    #[error("failed to change the consenters: {added} added and {removed} removed at once")]
    TooManyChanges {
        /// Number of added consenters.
        added: usize,
        /// Number of removed consenters.
        removed: usize,
    },
    /// An id was not assigned by the rules.
    #[error("failed to change the consenters: id {id} is not assigned by the rules")]
    Assignment {
        /// The offending id.
        id: NodeId,
    },
    /// Too few consenters are active; start more first.
    #[error(
        "failed to change the consenters: {active} of {consenters} would be active, {quorum} are \
         needed"
    )]
    QuorumLoss {
        /// Number of active consenters in the new set.
        active: usize,
        /// The size of the new set.
        consenters: usize,
        /// The quorum size of the new set.
        quorum: usize,
    },
    /// The engine counts one vote per consenter.
    #[error("failed to change the consenters: id {id} has weight {weight}, the engine needs 1")]
    Unweighted {
        /// The id.
        id: NodeId,
        /// Its weight.
        weight: u64,
    },
    /// The engine supports no change of its consenters.
    #[error("failed to change the consenters: the engine does not support it")]
    Fixed,
}

impl ConsenterSet {
    /// The consenters of a genesis block: ids 1, 2, … in the order of the config.
    ///
    /// # Errors
    /// [`ConsenterSetError`] if there is no consenter, or two have one identity.
    pub fn genesis(identities: &[Bytes]) -> Result<Self, ConsenterSetError> {
        let ids: Vec<NodeId> = (1..=identities.len() as u64).collect();
        Self::from_metadata(&ids, identities.len() as u64 + 1, identities)
    }

    /// Combines the ids in a block's metadata with the identities in the config, both in the order
    /// of the config.
    ///
    /// # Errors
    /// [`ConsenterSetError`] if they do not match.
    pub fn from_metadata(
        ids: &[NodeId],
        next_id: NodeId,
        identities: &[Bytes],
    ) -> Result<Self, ConsenterSetError> {
        if ids.len() != identities.len() {
            let (ids, consenters) = (ids.len(), identities.len());
            return Err(ConsenterSetError::Count { ids, consenters });
        }
        let consenters = ids
            .iter()
            .zip(identities)
            .map(|(&id, identity)| Consenter { id, weight: 1, identity: identity.clone() })
            .collect();
        Self::new(consenters, next_id)
    }

    /// A set of these consenters.
    ///
    /// # Errors
    /// [`ConsenterSetError`] naming the broken rule.
    pub fn new(consenters: Vec<Consenter>, next_id: NodeId) -> Result<Self, ConsenterSetError> {
        if consenters.is_empty() {
            return Err(ConsenterSetError::Empty);
        }
        let (mut ids, mut identities) = (BTreeSet::new(), BTreeSet::new());
        let mut total = 0u64;
        for consenter in &consenters {
            let Consenter { id, weight, ref identity } = *consenter;
            if id == 0 || id >= next_id {
                return Err(ConsenterSetError::Id { id, next_id });
            }
            if !ids.insert(id) {
                return Err(ConsenterSetError::DuplicateId(id));
            }
            if !identities.insert(identity) {
                return Err(ConsenterSetError::DuplicateIdentity(id));
            }
            total = match total.checked_add(weight) {
                Some(total) if weight > 0 => total,
                _ => return Err(ConsenterSetError::Weight { id, weight }),
            };
        }
        Ok(Self { consenters, next_id })
    }

    /// The consenters of a protocol whose ids are assigned by the config (Fabric's BFT).
    ///
    /// # Errors
    /// [`ConsenterSetError`] naming the broken rule.
    pub fn configured(consenters: Vec<Consenter>) -> Result<Self, ConsenterSetError> {
        let last = consenters.iter().map(|consenter| consenter.id).max().unwrap_or(0);
        Self::new(consenters, id_after(last))
    }

    /// The consenters, in the order of the config.
    pub fn iter(&self) -> std::slice::Iter<'_, Consenter> {
        self.consenters.iter()
    }

    /// The ids, in the order of the config: Fabric's `consenter_ids`.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.iter().map(|consenter| consenter.id)
    }

    /// The id for the next added consenter: Fabric's `next_consenter_id`.
    #[must_use]
    pub fn next_id(&self) -> NodeId {
        self.next_id
    }

    /// Number of consenters; never 0.
    #[must_use]
    #[allow(clippy::len_without_is_empty)]
    pub fn len(&self) -> usize {
        self.consenters.len()
    }

    /// Whether the node is a consenter.
    #[must_use]
    pub fn contains(&self, id: NodeId) -> bool {
        self.get(id).is_some()
    }

    /// The consenter with this id.
    #[must_use]
    pub fn get(&self, id: NodeId) -> Option<&Consenter> {
        self.iter().find(|consenter| consenter.id == id)
    }

    /// The id of the consenter with this identity.
    #[must_use]
    pub fn id_of(&self, identity: &[u8]) -> Option<NodeId> {
        self.iter().find(|c| c.identity.as_ref() == identity).map(|c| c.id)
    }

    /// Majority quorum size, one vote per consenter.
    #[must_use]
    pub fn quorum(&self) -> usize {
        self.len() / 2 + 1
    }

    /// Quorum size where up to F = (N − 1) / 3 consenters lie: ⌈(N + F + 1) / 2⌉. Any two quorums
    /// share an honest consenter.
    #[must_use]
    pub fn byzantine_quorum(&self) -> usize {
        let faulty = (self.len() - 1) / 3;
        (self.len() + faulty + 1).div_ceil(2)
    }

    /// The set under a config with these identities.
    ///
    /// # Errors
    /// [`ConsenterSetError::TooManyChanges`] if more than one is added, removed or replaced; and
    /// the errors of [`ConsenterSet::new`].
    pub fn updated(&self, identities: &[Bytes]) -> Result<Self, ConsenterSetError> {
        let wanted: BTreeSet<&Bytes> = identities.iter().collect();
        let removed: Vec<NodeId> =
            self.iter().filter(|c| !wanted.contains(&c.identity)).map(|c| c.id).collect();
        let added = wanted.iter().filter(|identity| self.id_of(identity).is_none()).count();
        if added > 1 || removed.len() > 1 {
            return Err(ConsenterSetError::TooManyChanges { added, removed: removed.len() });
        }
        // One removed and one added is one node with a new identity.
        let new_id = removed.first().copied().unwrap_or(self.next_id);
        let next_id =
            if added == 1 && removed.is_empty() { id_after(self.next_id) } else { self.next_id };
        let consenters = identities
            .iter()
            .map(|identity| match self.iter().find(|c| c.identity == *identity) {
                Some(consenter) => consenter.clone(),
                None => Consenter { id: new_id, weight: 1, identity: identity.clone() },
            })
            .collect();
        Self::new(consenters, next_id)
    }

    /// The config entry's change that leads from here to `next`.
    #[must_use]
    pub fn change_to(&self, next: &ConsenterSet) -> Change {
        if self == next { Change::None } else { Change::To(next.clone()) }
    }

    /// How `next` differs, after a check that it may follow and that its ids are assigned by the
    /// rules.
    ///
    /// # Errors
    /// [`ConsenterSetError::TooManyChanges`], [`ConsenterSetError::Assignment`].
    pub fn difference(&self, next: &ConsenterSet) -> Result<Difference, ConsenterSetError> {
        let difference = self.compare(next)?;
        let added = match difference {
            Difference::Added(id) => Some(id),
            _ => None,
        };
        self.check_assignment(next, added)?;
        Ok(difference)
    }

    /// How `next` differs, after a check that one consenter at most changes. For protocols whose
    /// ids are assigned by the config.
    ///
    /// # Errors
    /// [`ConsenterSetError::TooManyChanges`].
    pub fn compare(&self, next: &ConsenterSet) -> Result<Difference, ConsenterSetError> {
        let added: Vec<NodeId> = next.ids().filter(|id| !self.contains(*id)).collect();
        let removed: Vec<NodeId> = self.ids().filter(|id| !next.contains(*id)).collect();
        let replaced: Vec<NodeId> =
            next.iter().filter(|c| self.is_replaced_by(c)).map(|c| c.id).collect();
        if added.len() + removed.len() + replaced.len() > 1 {
            return Err(ConsenterSetError::TooManyChanges {
                added: added.len() + replaced.len(),
                removed: removed.len() + replaced.len(),
            });
        }
        Ok(match (added.first(), removed.first(), replaced.first()) {
            (Some(&id), _, _) => Difference::Added(id),
            (_, Some(&id), _) => Difference::Removed(id),
            (_, _, Some(&id)) => Difference::Replaced(id),
            _ => Difference::None,
        })
    }

    fn is_replaced_by(&self, consenter: &Consenter) -> bool {
        self.get(consenter.id).is_some_and(|present| present != consenter)
    }

    fn check_assignment(
        &self,
        next: &ConsenterSet,
        added: Option<NodeId>,
    ) -> Result<(), ConsenterSetError> {
        let next_id = match added {
            Some(id) if id != self.next_id => return Err(ConsenterSetError::Assignment { id }),
            Some(id) => id_after(id),
            None => self.next_id,
        };
        if next.next_id == next_id {
            Ok(())
        } else {
            Err(ConsenterSetError::Assignment { id: next.next_id })
        }
    }

    /// Checks that `next` may follow while only the nodes in `active` are alive.
    ///
    /// # Errors
    /// As [`ConsenterSet::difference`], and [`ConsenterSetError::QuorumLoss`]. Growing to two
    /// consenters is always allowed: both must be active in any case.
    pub fn check_change(
        &self,
        next: &ConsenterSet,
        active: &BTreeSet<NodeId>,
    ) -> Result<Difference, ConsenterSetError> {
        let difference = self.difference(next)?;
        let alive = next.ids().filter(|id| active.contains(id)).count();
        let inevitable = matches!(difference, Difference::Added(_)) && next.len() <= 2;
        let unchanged = difference == Difference::None;
        if alive < next.quorum() && !inevitable && !unchanged {
            return Err(ConsenterSetError::QuorumLoss {
                active: alive,
                consenters: next.len(),
                quorum: next.quorum(),
            });
        }
        Ok(difference)
    }
}

/// The next id once this one is assigned. The last number is never assigned, since a consenter's id
/// is below the next one.
fn id_after(id: NodeId) -> NodeId {
    id.saturating_add(1)
}
