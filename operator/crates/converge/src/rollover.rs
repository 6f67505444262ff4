//! Whether channels and nodes have followed a phase of a [roll-over](weft_model::pki::rollover). The
//! nodes are asked, not a record of them: a channel that nobody describes any more counts too, and so
//! does one that only other owners order.

use std::collections::BTreeSet;

use futures::future::join_all;
use weft_client::ClientError;
use weft_config::Bundle;
use weft_crypto::Certificate;
use weft_model::pki::rollover::Phase;
use weft_model::text::report;
use weft_model::{Channel, Network, NodeKind};
use weft_msp::folder::FolderParts;
use weft_plan::facts::Observation;
use weft_protos::common::{Block, Status};
use weft_types::seek::Position;
use weft_types::{ChannelId, MspId};

use crate::access::{Access, ELSEWHERE};
use crate::channel::{Others, header, own_config, read_later};
use crate::node_ref::NodeRef;
use crate::observe::observe;
use crate::reports;

/// What an organization has in one phase.
#[derive(Clone, Copy, Debug)]
pub struct Goal<'a> {
    /// The phase.
    pub phase: Phase,
    /// The organization.
    pub msp_id: &'a MspId,
    /// Its MSP.
    pub msp: &'a FolderParts,
    /// The CAs that issue: for identities, and for TLS.
    pub issuing: [&'a Certificate; 2],
}

/// The first thing that a phase waits for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Missing {
    /// A user-facing sentence, without a full stop.
    pub message: String,
    /// Whether it may depend on other owners, who take their time.
    pub needs_others: bool,
}

impl Missing {
    fn here(message: String) -> Missing {
        Missing { message, needs_others: false }
    }
}

/// The channels that a manifest gives to the organization or the ordering service with this MSP.
pub fn channels_of(network: &Network, msp_id: &MspId) -> Vec<ChannelId> {
    let is_it = |name: &String| network.organization(name).is_some_and(|org| org.msp_id == *msp_id);
    let has_it = |channel: &&Channel| {
        let orders = network.ordering.msp_id == *msp_id && !channel.sharing.ordering_elsewhere;
        orders || channel.organizations.iter().any(is_it)
    };
    network.channels.iter().filter(has_it).map(|channel| channel.id.clone()).collect()
}

/// A channel that an organization may belong to.
struct Subject<'a> {
    id: &'a ChannelId,
    /// Whether the manifest says that it belongs to it.
    is_described: bool,
    /// The nodes here, and the nodes of an external ordering service.
    nodes: &'a [NodeRef],
    /// What the nodes here report.
    seen: &'a Observation,
}

/// A channel's newest config.
struct Newest {
    bundle: Bundle,
    /// The number of its block.
    block: u64,
    /// The other owners' orderers that answer, each with the number of its newest block.
    elsewhere: Vec<(String, u64)>,
}

impl Goal<'_> {
    /// Asks the network's nodes, and the other orderers of their channels. All orderers here and the
    /// organization's own peers have to answer. `described` are its [channels](channels_of): a peer
    /// that has lost its volume does not know them.
    ///
    /// # Errors
    /// The first thing that is still missing.
    pub async fn is_reached(
        &self,
        access: &Access,
        nodes: &[NodeRef],
        described: &[ChannelId],
    ) -> Result<(), Missing> {
        let followed =
            |subject: &Subject<'_>, newest: &Newest| self.at_channel(access, subject, newest);
        self.at_each_channel(access, nodes, described, followed).await?;
        for node in nodes {
            if node.organization != ELSEWHERE && node.msp_id == *self.msp_id {
                self.at_node(access, node).await.map_err(Missing::here)?;
            }
        }
        Ok(())
    }

    /// Whether no channel pins an old certificate of the orderer `holder`, so that it can change its keys.
    ///
    /// # Errors
    /// The first channel that does, or cannot be asked.
    pub async fn has_repinned(
        &self,
        access: &Access,
        nodes: &[NodeRef],
        described: &[ChannelId],
        holder: &str,
    ) -> Result<(), Missing> {
        let repinned = |subject: &Subject<'_>, newest: &Newest| {
            self.check_pins(access, subject, &newest.bundle, |name| name == holder)
        };
        self.at_each_channel(access, nodes, described, repinned).await
    }

    async fn at_each_channel(
        &self,
        access: &Access,
        nodes: &[NodeRef],
        described: &[ChannelId],
        check: impl Fn(&Subject<'_>, &Newest) -> Result<(), Missing>,
    ) -> Result<(), Missing> {
        let mut here = nodes.to_vec();
        here.retain(|node| node.organization != ELSEWHERE);
        let seen = observe(access, &here).await;
        let mut channels: BTreeSet<ChannelId> = described.iter().cloned().collect();
        for node in &here {
            let is_own = node.msp_id == *self.msp_id && access.admin(&node.organization).is_some();
            if (is_own || node.kind == NodeKind::Orderer) && !seen.answered(&node.name) {
                return Err(Missing::here(silent(node)));
            }
            channels.extend(joined(&seen, &node.name));
        }
        for id in &channels {
            let subject = Subject { id, is_described: described.contains(id), nodes, seen: &seen };
            if let Some(newest) = self.newest(access, &subject).await? {
                check(&subject, &newest)?;
            }
        }
        Ok(())
    }

    /// `None` for a channel that is deleted, or that the organization has left. Peers keep its ledger.
    async fn newest(
        &self,
        access: &Access,
        subject: &Subject<'_>,
    ) -> Result<Option<Newest>, Missing> {
        let id = subject.id;
        let heights = subject.seen.heights(id.as_str());
        let mut holders: Vec<&NodeRef> =
            subject.nodes.iter().filter(|node| heights.contains_key(&node.name)).collect();
        if holders.is_empty() {
            return Err(subject.missing("is at no node here yet", true));
        }
        let is_ordered_here = holders.iter().any(|node| node.kind == NodeKind::Orderer);
        // A peer may have kept the ledger of an earlier channel of this name.
        holders.retain(|node| !is_ordered_here || node.kind == NodeKind::Orderer);
        let may_be_past = !subject.is_described && !is_ordered_here;
        let (bundle, block) = match own_config(access, &holders, id).await {
            Ok(found) => found,
            Err(error) if may_be_past && subject.is_closed_by(&error) => return Ok(None),
            Err(error) => {
                let why = format!("cannot be read: {}", report(&error));
                return Err(subject.missing(&why, !is_ordered_here));
            }
        };
        let is_member = bundle.msps().get(self.msp_id.as_str()).is_some();
        if may_be_past && !(is_member && has_other_orderers(access, &bundle)) {
            return Ok(None);
        }
        let others = Others::of(access, &bundle, subject.nodes);
        let mut asked = Vec::new();
        for node in &others.orderers {
            asked.push(header(&others.access, node, id, Position::Newest));
        }
        let answers = join_all(asked).await;
        let mut serving = Vec::new();
        let mut elsewhere = Vec::new();
        let mut is_refused = false;
        for (node, answer) in others.orderers.iter().zip(answers) {
            match answer {
                Ok(newest) => {
                    serving.push(node);
                    elsewhere.push((node.name.clone(), number_of(&newest)));
                }
                Err(error) => is_refused |= is_refusal(&error),
            }
        }
        if serving.is_empty() && is_refused && !subject.is_described {
            return Ok(None);
        }
        if serving.is_empty() && !others.orderers.is_empty() && !is_ordered_here {
            return Err(subject.missing("has no orderer that serves this owner", true));
        }
        let later = read_later(&others.access, &serving, &bundle).await;
        let later =
            later.filter(|later| block.is_none() || later.bundle.sequence() > bundle.sequence());
        let (bundle, block) = match (later, block) {
            (Some(later), _) => (later.bundle, later.block),
            (None, Some(block)) => (bundle, block),
            (None, None) => return Err(subject.missing("has no readable config block", true)),
        };
        Ok(Some(Newest { bundle, block: number_of(&block), elsewhere }))
    }

    fn at_channel(
        &self,
        access: &Access,
        subject: &Subject<'_>,
        newest: &Newest,
    ) -> Result<(), Missing> {
        let bundle = &newest.bundle;
        let Some(msp) = bundle.msps().get(self.msp_id.as_str()) else { return Ok(()) };
        let needs_others = has_other_orderers(access, bundle);
        if key_ids(msp.cas()) != key_ids(self.msp.cas()) {
            return Err(subject.missing("does not have the changed MSP yet", needs_others));
        }
        if self.phase == Phase::Reissuing {
            self.check_pins(access, subject, bundle, |_| true)?;
        }
        // Peers keep the ledger of a channel that their organization has left.
        let mut members =
            subject.nodes.iter().filter(|node| bundle.msps().get(node.msp_id.as_str()).is_some());
        let heights = subject.seen.heights(subject.id.as_str());
        let lacks_block =
            |node: &&NodeRef| heights.get(&node.name).is_some_and(|height| *height <= newest.block);
        if let Some(behind) = members.find(lacks_block) {
            return Err(subject.missing(&format!("is behind at {}", behind.name), needs_others));
        }
        match awaited(&newest.elsewhere, newest.block) {
            Some(behind) => Err(subject.missing(&format!("is behind at {behind}"), true)),
            None => Ok(()),
        }
    }

    /// Checks that the consenters with these names have certificates of the issuing CAs.
    fn check_pins(
        &self,
        access: &Access,
        subject: &Subject<'_>,
        bundle: &Bundle,
        is_meant: impl Fn(&str) -> bool,
    ) -> Result<(), Missing> {
        let Some(msp) = bundle.msps().get(self.msp_id.as_str()) else { return Ok(()) };
        for pinned in pinned(bundle) {
            let holder = pinned.subject_cn().unwrap_or("a consenter");
            let is_issuer = |ca: &Certificate| pinned.verify_signed_by(ca).is_ok();
            if is_meant(holder)
                && msp.cas().any(is_issuer)
                && !self.issuing.into_iter().any(is_issuer)
            {
                let why = format!("still pins an old certificate of {holder}");
                return Err(subject.missing(&why, has_other_orderers(access, bundle)));
            }
        }
        Ok(())
    }

    /// Whether one node has followed the phase.
    ///
    /// # Errors
    /// What it lacks.
    pub async fn at_node(&self, access: &Access, node: &NodeRef) -> Result<(), String> {
        let cas = reports::read(access, node).await.map_err(|_| silent(node))?.cas;
        if cas.trusted != key_ids(self.msp.cas()) {
            return Err(format!("{} has not read the changed MSP yet", node.name));
        }
        if self.phase == Phase::Reissuing
            && [cas.signing, cas.tls].map(BTreeSet::from_iter)
                != self.issuing.map(|ca| key_ids([ca]))
        {
            return Err(format!("{} does not use its new certificates yet", node.name));
        }
        Ok(())
    }
}

impl Subject<'_> {
    fn missing(&self, why: &str, needs_others: bool) -> Missing {
        Missing { message: format!("channel {} {why}", self.id), needs_others }
    }

    /// Whether the peers refuse their own administrators, as they do once their organization has left.
    fn is_closed_by(&self, error: &ClientError) -> bool {
        let channel = self.id.as_str();
        let has_failed = self.seen.peers.values().any(|peer| peer.failures.contains_key(channel));
        self.seen.height(channel) == 0 && !has_failed && !error.can_retry()
    }
}

/// An orderer elsewhere that lacks a config block, unless most of them have it. The rest can then fetch
/// it from those, and one stuck orderer must not keep another company on a compromised CA.
fn awaited(elsewhere: &[(String, u64)], block: u64) -> Option<&str> {
    let behind: Vec<_> = elsewhere.iter().filter(|(_, last)| *last < block).collect();
    let (name, _) = behind.first().copied()?;
    (2 * behind.len() >= elsewhere.len()).then_some(name.as_str())
}

/// The channels that a node has joined.
fn joined(seen: &Observation, node: &str) -> Vec<ChannelId> {
    let ordered = seen.orderers.get(node).and_then(|facts| facts.channels.as_ref());
    let committed = seen.peers.get(node).and_then(|facts| facts.heights.as_ref());
    let ordered = ordered.into_iter().flat_map(|channels| channels.keys());
    let committed = committed.into_iter().flat_map(|channels| channels.keys());
    ordered.chain(committed).filter_map(|name| ChannelId::new(name).ok()).collect()
}

fn has_other_orderers(access: &Access, bundle: &Bundle) -> bool {
    let mut groups = bundle.orderer().into_iter().flat_map(|orderer| orderer.orgs.values());
    groups.any(|group| !access.signs_for(group.org.msp_id.as_str()))
}

/// Whether an orderer has no such channel, or none for the organization that asks.
fn is_refusal(error: &ClientError) -> bool {
    matches!(error, ClientError::Deliver { status: Status::Forbidden | Status::NotFound, .. })
}

fn number_of(block: &Block) -> u64 {
    block.header.as_ref().map_or(0, |header| header.number)
}

fn silent(node: &NodeRef) -> String {
    format!("{} does not answer", node.name)
}

fn key_ids<'a>(cas: impl IntoIterator<Item = &'a Certificate>) -> BTreeSet<String> {
    cas.into_iter().filter_map(Certificate::ski).map(hex::encode).collect()
}

/// The certificates of a channel's consenters.
fn pinned(bundle: &Bundle) -> impl Iterator<Item = Certificate> {
    let mut all = Vec::new();
    if let Some(orderer) = bundle.orderer() {
        all.extend(
            orderer
                .consenters
                .iter()
                .flat_map(|one| [&one.identity, &one.client_tls_cert, &one.server_tls_cert]),
        );
        let listed = orderer.consensus.listed().into_iter().flatten();
        all.extend(listed.flat_map(|one| [&one.client_tls_cert, &one.server_tls_cert]));
    }
    all.into_iter().filter_map(|pem| Certificate::from_pem(&String::from_utf8_lossy(pem)).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phase_waits_for_most_orderers_elsewhere_and_not_for_a_stuck_one() {
        let all =
            [("stuck", 3), ("mill", 7), ("shop", 9)].map(|(name, last)| (name.to_owned(), last));
        assert_eq!(awaited(&all, 7), None);
        assert_eq!(awaited(&all, 8), Some("stuck"));
        assert_eq!(awaited(&all[..2], 7), Some("stuck"));
        assert_eq!(awaited(&[], 7), None);
    }
}
