//! The first phase of a restore: whether it may begin, and which volumes it replaces. Pure.
//!
//! [`Request::select`] needs only the index. [`Selection::approve`] also needs what the nodes say, and is
//! the only way to the phase in which volumes are deleted.

use std::collections::{BTreeMap, BTreeSet};

use weft_model::{NodeKind, Quorum, RESERVED_NAME};
use weft_plan::facts::{Doubt, Observation};

use super::{Member, Phase, Record, Stop};
use crate::names::Group;

/// A restore that is asked for.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    /// Name of the network.
    pub network: &'a str,
    /// Number of orderers that it should have.
    pub orderers: u32,
    /// How many of them it takes to order.
    pub quorum: Quorum,
    /// All that it should have.
    pub members: &'a [Member],
    /// `restoreFrom.replace`.
    pub replace: &'a [String],
    /// Whether any orderer has a claim.
    pub has_orderers: bool,
    /// The consoles that have a StatefulSet. That of a lost organization has none.
    pub standing_consoles: &'a BTreeSet<String>,
    /// What it is restored from.
    pub backup: &'a Summary,
}

/// What the index of a backup says.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Its id.
    pub id: String,
    /// The names of its copies.
    pub copies: BTreeSet<String>,
    /// Those that are consoles' records.
    pub consoles: BTreeSet<String>,
    /// The consoles of its organizations that gave it no records.
    pub lacking_consoles: BTreeSet<String>,
    /// Number of orderers that its network had.
    pub orderers: u32,
    /// Number of blocks of each channel.
    pub heights: BTreeMap<String, u64>,
    /// What identifies each chain of that height.
    pub tips: BTreeMap<String, String>,
    /// Names of its organizations.
    pub organizations: BTreeSet<String>,
    /// The namespaces that its network was in.
    pub namespaces: BTreeSet<String>,
}

/// What a restore would do.
pub struct Selection<'a> {
    request: Request<'a>,
    /// The copies that fill new claims.
    copies: BTreeSet<String>,
    replaced: Vec<&'a Member>,
}

/// The longest chain of a channel at the [witnesses](Selection::is_witness).
#[derive(Clone, Debug)]
pub struct Chain {
    /// The channel.
    pub channel: String,
    /// The node that has it.
    pub node: String,
    /// Its number of blocks.
    pub height: u64,
    /// What identifies it at the backup's height; `None` if it is shorter.
    pub tip: Option<String>,
}

/// Refuses the backup of a network with another name.
///
/// # Errors
/// [`Stop::Refused`].
pub fn check_name(id: &str, network: &str) -> Result<(), Stop> {
    if id.split_once('_').is_none_or(|(name, _)| name != network) {
        return Err(Stop::Refused(format!("backup {id} is of a network of another name")));
    }
    Ok(())
}

impl<'a> Request<'a> {
    /// Chooses the copies and the volumes.
    ///
    /// # Errors
    /// [`Stop::Refused`].
    pub fn select(self) -> Result<Selection<'a>, Stop> {
        let replaced = self.replaced()?;
        let mut copies = if self.replace.is_empty() {
            &self.backup.copies - &self.backup.consoles
        } else {
            BTreeSet::new()
        };
        // Orderers come back all together, or not at all.
        if self.has_orderers {
            copies.remove(&self.ordering());
        }
        let selection = Selection { request: self, copies, replaced };
        let least = self.backup.orderers;
        if selection.fills_orderers() && self.orderers < least {
            return Err(Stop::Refused(format!(
                "the backup's channels need {least} orderers: scale down afterwards"
            )));
        }
        Ok(selection)
    }

    fn replaced(self) -> Result<Vec<&'a Member>, Stop> {
        let mut replaced = Vec::new();
        for name in self.replace.iter().filter(|name| !self.backup.consoles.contains(*name)) {
            let is_named =
                |one: &&Member| *name == if one.is_orderer() { RESERVED_NAME } else { &one.name };
            let named = self.members.iter().filter(is_named);
            let before = replaced.len();
            replaced.extend(named.filter(|one| self.backup.copies.contains(&one.copy)));
            if replaced.len() == before {
                return Err(Stop::Refused(format!(
                    "replace: the backup has a copy for no peer or CA server {name}, and for no console of \
                     that name; orderers are restored together, as {RESERVED_NAME}, and a single one from the others"
                )));
            }
        }
        Ok(replaced)
    }

    /// Name of the orderers' copy.
    fn ordering(self) -> String {
        Group::Ordering(self.network.to_owned()).service()
    }
}

impl Selection<'_> {
    /// Whether a copy is used, and so must be whole.
    pub fn needs(&self, copy: &str) -> bool {
        self.copies.contains(copy)
            || self.replaced.iter().any(|one| one.copy == copy)
            || self.consoles().any(|name| name == copy)
    }

    /// The consoles that get their records.
    fn consoles(&self) -> impl Iterator<Item = &String> {
        self.request.backup.consoles.iter().filter(|name| self.restores_console(name))
    }

    /// With new orderers every console is restored, as its webhooks may be ahead.
    fn restores_console(&self, name: &String) -> bool {
        let Request { replace, standing_consoles, .. } = self.request;
        let ordering = self.request.ordering();
        let has_new_orderers = self.replaces_orderers() || self.copies.contains(&ordering);
        let is_lost = self.creates_objects() && !standing_consoles.contains(name);
        has_new_orderers || is_lost || replace.contains(name)
    }

    /// Whether the backup's objects are created.
    pub fn creates_objects(&self) -> bool {
        self.request.replace.is_empty()
    }

    /// Whether the orderers' volumes are deleted.
    pub fn replaces_orderers(&self) -> bool {
        self.replaced.iter().any(|one| one.is_orderer())
    }

    /// Whether a node keeps the ledgers that it has, which the backup must then agree with.
    pub fn is_witness(&self, member: &Member) -> bool {
        match member.kind {
            Some(NodeKind::Orderer) => !self.fills_orderers(),
            Some(NodeKind::Peer) => !self.replaced.contains(&member),
            None => false,
        }
    }

    fn fills_orderers(&self) -> bool {
        self.needs(&self.request.ordering())
    }

    /// The record of the next phase. `seen` has the orderers and the witnesses if the orderers are
    /// replaced. `now` is in seconds.
    ///
    /// # Errors
    /// [`Stop::Waiting`], [`Stop::Declined`].
    pub fn approve(
        &self,
        chains: &[Chain],
        seen: &Observation,
        record: &Record,
        now: i64,
    ) -> Result<Record, Stop> {
        chains.iter().try_for_each(|chain| self.check_chain(chain))?;
        if self.replaces_orderers() {
            self.check_loss_of_orderers(seen)?;
        }
        let backup = self.request.backup;
        let lacking = backup.lacking_consoles.iter().filter(|name| self.restores_console(name));
        Ok(Record {
            phase: Phase::Filling,
            mark: format!("{} {now}", backup.id),
            backup: backup.id.clone(),
            copies: self.copies.clone(),
            replace: self.replaced.iter().map(|one| one.name.clone()).collect(),
            consoles: self.consoles().cloned().collect(),
            lacking_consoles: lacking.cloned().collect(),
            organizations: backup.organizations.clone(),
            formerly: &record.formerly | &backup.namespaces,
            ..record.clone()
        })
    }

    /// Refuses a backup whose ledgers the nodes that stay contradict, such as that of a rehearsal.
    fn check_chain(&self, chain: &Chain) -> Result<(), Stop> {
        let Request { backup, orderers, .. } = self.request;
        let Chain { channel, node, .. } = chain;
        let Some((height, tip)) = backup.heights.get(channel).zip(backup.tips.get(channel)) else {
            return Ok(());
        };
        if chain.height >= *height && chain.tip.as_ref() != Some(tip) {
            let why = format!("the backup has other blocks of {channel} than {node}");
            return Err(Stop::Declined(why));
        }
        if chain.height < *height && !self.fills_orderers() && orderers > 0 {
            return Err(Stop::Waiting(format!(
                "the backup has more blocks of {channel} than any node that stays"
            )));
        }
        Ok(())
    }

    /// Refuses to delete blocks that nobody else has, or the volumes of orderers that go on.
    fn check_loss_of_orderers(&self, seen: &Observation) -> Result<(), Stop> {
        let Request { backup, quorum, members, .. } = self.request;
        let mut orderers = Vec::new();
        for Member { name, .. } in members.iter().filter(|one| one.is_orderer()) {
            let Some(channels) = seen.orderers.get(name).and_then(|facts| facts.channels.as_ref())
            else {
                return Err(Stop::Waiting(format!(
                    "{name} does not say which blocks it has: start it, or delete its volume"
                )));
            };
            orderers.push((name, channels));
        }
        let quorum = quorum.of(orderers.len());
        let channels: BTreeSet<_> = orderers.iter().flat_map(|(_, all)| all.keys()).collect();
        for channel in channels {
            let chains = orderers.iter().filter_map(|(name, all)| Some((name, all.get(channel)?)));
            let served =
                chains.clone().filter(|(_, chain)| !chain.has_failed() && chain.height > 0);
            let Some((node, longest)) = served.rev().max_by_key(|(_, chain)| chain.height) else {
                continue;
            };
            let sure = chains.filter(|(_, chain)| chain.doubt.is_none_or(|it| it == Doubt::Asking));
            if sure.filter(|(_, chain)| chain.keeps_up(longest.height)).count() >= quorum {
                let why = format!("the orderers still order {channel}, and keep their volumes");
                return Err(Stop::Declined(why));
            }
            let in_backup = backup.heights.get(channel).copied().unwrap_or(0);
            if longest.height > seen.height_at_peers(channel).max(in_backup) {
                return Err(Stop::Declined(format!(
                    "{node} has blocks of {channel} that neither the backup nor a peer has: take a backup first"
                )));
            }
        }
        Ok(())
    }
}
