//! Nodes that are not ready to be announced at their public addresses. [`weft_plan::moves`] decides.
//!
//! Such a node keeps the address that the config has, for all of one call. So the config is in sync
//! meanwhile, and the rest continues: revocations, and the orderers' turns for new certificates.

use futures::future::join_all;
use tokio::time::Instant;
use weft_config::{Bundle, Endpoint};
use weft_crypto::Certificate;
use weft_model::addresses::names_host;
use weft_model::channel_config::{self, DesiredChannel, succession};
use weft_plan::Waiting;
use weft_plan::consenters::Standing;
use weft_plan::moves::{self, Move};

use super::run::Run;
use crate::node_ref::NodeRef;

/// The input of a call, with the addresses that the config has for the nodes that wait.
pub(super) struct Held {
    desired: DesiredChannel,
    orderers: Vec<NodeRef>,
    /// Why each node waits.
    reasons: Vec<String>,
}

/// An orderer that stays at the address under which the config has it.
struct Kept {
    at: Endpoint,
    /// Why; `None` for a surplus orderer, which moves nowhere.
    why: Option<String>,
}

impl<'a> Run<'a> {
    /// `None` if no node waits.
    pub(super) async fn held(&self) -> Option<Held> {
        let bundle = self.bundle();
        let orderers = join_all(self.input.orderers.iter().map(|node| self.kept(bundle, node)));
        let peers = join_all(self.input.peers.iter().map(|node| self.lacks_host(bundle, node)));
        let (orderers, peers) = futures::future::join(orderers, peers).await;
        if orderers.iter().all(Option::is_none) && !peers.contains(&true) {
            return None;
        }
        let mut held = Held {
            desired: self.input.desired.clone(),
            orderers: self.input.orderers.to_vec(),
            reasons: Vec::new(),
        };
        for (node, kept) in held.orderers.iter_mut().zip(orderers) {
            let Some(Kept { at, why }) = kept else { continue };
            held.reasons.extend(why.map(|why| waits(node, &why)));
            let mut wanted = self.input.desired.orderers.iter();
            if let Some(index) = wanted.position(|orderer| orderer.endpoint == node.endpoint) {
                held.desired.orderers[index].endpoint = at.clone();
            }
            node.endpoint = at;
        }
        for (node, _) in self.input.peers.iter().zip(peers).filter(|(_, lacks)| *lacks) {
            held.reasons.push(waits(node, "its certificate does not name that host"));
            let listed = bundle.application().and_then(|group| group.org_of(&node.msp_id));
            if let Some((member, listed)) = held.desired.members.get_mut(&node.msp_id).zip(listed) {
                member.anchor_peers.clone_from(&listed.anchor_peers);
            }
        }
        Some(held)
    }

    /// Continues with that input.
    pub(super) fn holding(mut self, held: Option<&'a Held>) -> Run<'a> {
        let Some(held) = held else { return self };
        self.input.desired = &held.desired;
        self.input.orderers = &held.orderers;
        let is_own =
            |other: &mut NodeRef| held.orderers.iter().any(|own| own.endpoint == other.endpoint);
        let twice: Vec<NodeRef> = self.elsewhere.extract_if(.., is_own).collect();
        for node in twice {
            self.seen.orderers.remove(&node.name);
        }
        // The next config may have the new address already, and must not get the old one back.
        self.deadline = Instant::now();
        self
    }

    /// The orderers as the rules for consenters are to see them. While one cannot be announced, none
    /// comes and none goes.
    pub(super) fn seatable(&self, standings: &[Standing]) -> Vec<Standing> {
        let mut all = standings.to_vec();
        if !self.unready_candidates().is_empty() {
            all.iter_mut().for_each(|standing| standing.wanted = standing.listed);
        }
        all
    }

    /// What users should know of the addresses in the config.
    pub(super) fn address_notice(&self, held: Option<&Held>) -> Option<Waiting> {
        let mut reasons = held.map(|held| held.reasons.clone()).unwrap_or_default();
        reasons.extend(self.unready_candidates());
        if !reasons.is_empty() {
            return Some(Waiting::new("AddressPending", reasons.join("; ")));
        }
        let is_shared = self.review.as_ref().is_some_and(|review| review.is_shared());
        let warning = is_shared.then(|| moves::service_names(self.bundle()))??;
        Some(Waiting::new("ServiceNames", warning))
    }

    /// Why wanted orderers cannot become consenters at their public addresses.
    fn unready_candidates(&self) -> Vec<String> {
        let listed = channel_config::consenters(self.bundle());
        let is_candidate = |node: &&NodeRef| {
            is_public(node) && !listed.is_empty() && !listed.contains(&node.endpoint)
        };
        let why = |node: &NodeRef| {
            let tls = self.wanted_certificate(node)?;
            let why = moves::unready(&node.endpoint, &tls, self.access.unaware())?;
            Some(waits(node, &why))
        };
        self.input.orderers.iter().filter(is_candidate).filter_map(why).collect()
    }

    async fn kept(&self, bundle: &Bundle, node: &NodeRef) -> Option<Kept> {
        let desired = self.input.desired;
        if !self.is_wanted(&node.endpoint) {
            // The manifest may have lost its address with it.
            let is_consenter = self.chain(node).is_some_and(|chain| chain.is_consenter());
            let is_listed = channel_config::consenters(bundle).contains(&node.endpoint);
            if node.participation.is_none() || !is_consenter || is_listed {
                return None;
            }
            let at = succession::listed_at(bundle, desired, &self.served(node).await?)?;
            return Some(Kept { at, why: None });
        }
        if !is_public(node) {
            return None;
        }
        let at = succession::listed_at(bundle, desired, &self.wanted_certificate(node)?)?;
        if at == node.endpoint {
            return None;
        }
        let served = match self.chain(node) {
            Some(_) => self.served(node).await,
            None => None,
        };
        let unaware = self.access.unaware();
        let why = Move { to: &node.endpoint, served: served.as_ref(), unaware }.obstacle(bundle)?;
        Some(Kept { at, why: Some(why) })
    }

    /// Whether a peer that is to become an anchor peer serves a certificate without that host.
    async fn lacks_host(&self, bundle: &Bundle, node: &NodeRef) -> bool {
        let address = node.endpoint.to_string();
        let member = bundle.application().and_then(|group| group.org_of(&node.msp_id));
        let is_new = member
            .is_some_and(|member| member.anchor_peers.iter().all(|peer| peer.address() != address));
        if !is_new || !is_public(node) || !self.seen.answered(&node.name) {
            return false;
        }
        self.served(node).await.is_some_and(|tls| !names_host(&tls, &node.endpoint.host))
    }

    fn wanted_certificate(&self, node: &NodeRef) -> Option<Certificate> {
        let mut wanted = self.input.desired.orderers.iter();
        let orderer = wanted.find(|orderer| orderer.endpoint == node.endpoint)?;
        Certificate::from_channel_pem(&orderer.tls_cert).ok()
    }

    async fn served(&self, node: &NodeRef) -> Option<Certificate> {
        let call = async { self.access.node(node)?.certificate().await };
        self.access.within(node, "its certificate", call).await.ok()
    }
}

/// Whether a node announces another host than the one by which it is dialled here.
fn is_public(node: &NodeRef) -> bool {
    node.endpoint.host != node.server_name
}

fn waits(node: &NodeRef, why: &str) -> String {
    format!("{} is not announced at {} yet: {why}", node.name, node.endpoint)
}
