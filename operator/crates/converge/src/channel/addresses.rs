//! Nodes that are not ready to be announced at their public addresses. [`weft_plan::moves`] decides.
//!
//! Such a node keeps the address that the config has, for all of one call. So the config is in sync
//! meanwhile, and the rest continues: revocations, and the orderers' turns for new certificates.

use futures::future::join_all;
use weft_config::{Bundle, Endpoint};
use weft_crypto::Certificate;
use weft_model::addresses::names_host;
use weft_model::channel_config::{self, DesiredChannel, succession};
use weft_plan::Waiting;
use weft_plan::consenters::Standing;
use weft_plan::moves::{self, Move};

use super::view::View;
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

impl Held {
    /// Makes this the input of the rest of a call.
    pub(super) fn apply_to<'a>(&'a self, view: &mut View<'a>) {
        view.input.desired = &self.desired;
        view.input.orderers = &self.orderers;
        let is_own =
            |other: &mut NodeRef| self.orderers.iter().any(|own| own.endpoint == other.endpoint);
        for twice in view.elsewhere.extract_if(.., is_own) {
            view.seen.orderers.remove(&twice.name);
        }
    }
}

/// The public addresses of the nodes here, compared with the config.
pub(super) struct Addresses<'r> {
    pub(super) view: &'r View<'r>,
}

impl Addresses<'_> {
    /// `None` if no node waits.
    pub(super) async fn held(&self) -> Option<Held> {
        let bundle = self.view.bundle();
        let orderers =
            join_all(self.view.input.orderers.iter().map(|node| self.kept(bundle, node)));
        let peers =
            join_all(self.view.input.peers.iter().map(|node| self.lacks_host(bundle, node)));
        let (orderers, peers) = futures::future::join(orderers, peers).await;
        if orderers.iter().all(Option::is_none) && !peers.contains(&true) {
            return None;
        }
        let mut held = Held {
            desired: self.view.input.desired.clone(),
            orderers: self.view.input.orderers.to_vec(),
            reasons: Vec::new(),
        };
        for (node, kept) in held.orderers.iter_mut().zip(orderers) {
            let Some(Kept { at, why }) = kept else { continue };
            held.reasons.extend(why.map(|why| waits(node, &why)));
            let mut wanted = self.view.input.desired.orderers.iter();
            if let Some(index) = wanted.position(|orderer| orderer.endpoint == node.endpoint) {
                held.desired.orderers[index].endpoint = at.clone();
            }
            node.endpoint = at;
        }
        for (node, _) in self.view.input.peers.iter().zip(peers).filter(|(_, lacks)| *lacks) {
            held.reasons.push(waits(node, "its certificate does not name that host"));
            let listed = bundle.application().and_then(|group| group.org_of(&node.msp_id));
            if let Some((member, listed)) = held.desired.members.get_mut(&node.msp_id).zip(listed) {
                member.anchor_peers.clone_from(&listed.anchor_peers);
            }
        }
        Some(held)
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
    pub(super) fn notice(&self, held: Option<&Held>, is_shared: bool) -> Option<Waiting> {
        let mut reasons = held.map(|held| held.reasons.clone()).unwrap_or_default();
        reasons.extend(self.unready_candidates());
        if !reasons.is_empty() {
            return Some(Waiting::new("AddressPending", reasons.join("; ")));
        }
        let warning = is_shared.then(|| moves::service_names(self.view.bundle()))??;
        Some(Waiting::new("ServiceNames", warning))
    }

    /// Why wanted orderers cannot become consenters at their public addresses.
    fn unready_candidates(&self) -> Vec<String> {
        let listed = channel_config::consenters(self.view.bundle());
        let is_candidate = |node: &&NodeRef| {
            is_public(node) && !listed.is_empty() && !listed.contains(&node.endpoint)
        };
        let why = |node: &NodeRef| {
            let tls = self.wanted_certificate(node)?;
            let why = moves::unready(&node.endpoint, &tls, self.view.access.unaware())?;
            Some(waits(node, &why))
        };
        self.view.input.orderers.iter().filter(is_candidate).filter_map(why).collect()
    }

    async fn kept(&self, bundle: &Bundle, node: &NodeRef) -> Option<Kept> {
        let desired = self.view.input.desired;
        if !self.view.is_wanted(&node.endpoint) {
            // The manifest may have lost its address with it.
            let is_consenter = self.view.chain(node).is_some_and(|chain| chain.is_consenter());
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
        let served = match self.view.chain(node) {
            Some(_) => self.served(node).await,
            None => None,
        };
        let unaware = self.view.access.unaware();
        let why = Move { to: &node.endpoint, served: served.as_ref(), unaware }.obstacle(bundle)?;
        Some(Kept { at, why: Some(why) })
    }

    /// Whether a peer that is to become an anchor peer serves a certificate without that host.
    async fn lacks_host(&self, bundle: &Bundle, node: &NodeRef) -> bool {
        let address = node.endpoint.to_string();
        let member = bundle.application().and_then(|group| group.org_of(&node.msp_id));
        let is_new = member
            .is_some_and(|member| member.anchor_peers.iter().all(|peer| peer.address() != address));
        if !is_new || !is_public(node) || !self.view.seen.answered(&node.name) {
            return false;
        }
        self.served(node).await.is_some_and(|tls| !names_host(&tls, &node.endpoint.host))
    }

    fn wanted_certificate(&self, node: &NodeRef) -> Option<Certificate> {
        let mut wanted = self.view.input.desired.orderers.iter();
        let orderer = wanted.find(|orderer| orderer.endpoint == node.endpoint)?;
        Certificate::from_channel_pem(&orderer.tls_cert).ok()
    }

    async fn served(&self, node: &NodeRef) -> Option<Certificate> {
        let call = async { self.view.access.node(node)?.certificate().await };
        self.view.access.within(node, "its certificate", call).await.ok()
    }
}

/// Whether a node announces another host than the one by which it is dialled here.
fn is_public(node: &NodeRef) -> bool {
    node.endpoint.host != node.server_name
}

fn waits(node: &NodeRef, why: &str) -> String {
    format!("{} is not announced at {} yet: {why}", node.name, node.endpoint)
}
