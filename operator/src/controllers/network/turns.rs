//! Which orderer changes its certificates next. Channels pin their orderers' certificates, and stop for
//! good if more orderers lose their keys than the quorum can spare.

use std::collections::BTreeSet;
use std::slice;

use futures::future::join_all;
use weft_api::{CaSpec, ChannelStatus};
use weft_converge::{Access, reports};
use weft_model::Network;
use weft_model::pki::{fingerprint, is_named, serial_of};
use weft_objects::identity::register;
use weft_objects::names::key;
use weft_objects::topology::Node;

use super::retained::Retained;
use crate::controllers::context::Context;
use crate::controllers::endpoints::{self, Certified, Orderers};
use crate::controllers::group::rollover;
use crate::controllers::pods::is_ready;
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

/// The orderers that are in the middle of a change: a channel does not pin their certificates yet, or
/// they have not loaded them.
pub(super) async fn unsettled(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    orderers: &Orderers,
    retained: &Retained,
) -> BTreeSet<String> {
    let all = [orderers.wanted.as_slice(), &orderers.surplus].concat();
    if !retained.is_in_sync() {
        return all.into_iter().map(|node| node.name).collect();
    }
    // With shared ordering, a surplus orderer can stay a consenter, and nobody pins it again.
    let nodes = if network.ordering.shared { &orderers.wanted } else { &all };
    let channels = context.stores.channels_of(&snapshot.namespace, &network.name);
    let is_pinned = |orderer: &Certified| {
        channels.iter().filter_map(|channel| channel.status.as_ref()).all(|it| pins(it, orderer))
    };
    let unpinned = certified(context, nodes).filter(|orderer| !is_pinned(orderer));
    let mut unsettled: BTreeSet<String> = unpinned.map(|orderer| orderer.node.name).collect();
    // Otherwise every renewal keeps the key, and an orderer votes with either certificate.
    let ca = &network.ordering.ca;
    let has_new_keys = nodes.first().is_some_and(|node| rollover::has_new_keys(context, node));
    if ca.external.is_some() || !ca.revoked.is_empty() || has_new_keys {
        let access = endpoints::access(context, snapshot, network);
        let asked: Vec<_> =
            nodes.iter().map(|node| still_to_load(context, &access, node)).collect();
        unsettled.extend(join_all(asked).await.into_iter().flatten());
    }
    unsettled
}

/// The name of an orderer that runs with other certificates than its Secret has. One that is down starts
/// with the right ones, and no config changes while the quorum needs it.
async fn still_to_load(context: &Context, access: &Access, node: &Node) -> Option<String> {
    find(&context.stores.stateful_sets, &node.namespace, &node.name).filter(|set| is_ready(set))?;
    let in_use = reports::read(access, &endpoints::node_ref(context, node)).await.ok()?.serials;
    let wanted =
        [key::SIGN_CERT, key::TLS_CERT].map(|it| endpoints::certificate(context, node, it));
    let wanted: BTreeSet<String> = wanted.iter().flatten().map(serial_of).collect();
    (!in_use.is_subset(&wanted)).then(|| node.name.clone())
}

fn pins(status: &ChannelStatus, orderer: &Certified) -> bool {
    let name = &orderer.node.name;
    status.consenters.get(name).is_none_or(|tls| {
        *tls == fingerprint(&orderer.tls)
            && status.signing_certificates.get(name) == Some(&fingerprint(&orderer.identity))
    })
}

/// Takes the numbers of all orderers but one out of `ca.revoked`, and returns the names of those
/// orderers. One that is revoked takes no part until it has a new key that the channels pin. Nothing
/// else delays a revocation.
pub(super) fn defer_revocations(
    context: &Context,
    nodes: &[Node],
    unsettled: &BTreeSet<String>,
    ca: &mut CaSpec,
) -> BTreeSet<String> {
    let Some(first) = nodes.first().filter(|_| !ca.revoked.is_empty()) else {
        return BTreeSet::new();
    };
    // A record that cannot be read stops the reconciliation before anything is revoked.
    let name = first.group.issued();
    let secret = find(&context.stores.secrets, &first.namespace, &name);
    let issued = secret.and_then(|secret| register(&name, &secret).ok()).unwrap_or_default();
    let is_of = |serial: &str, one: &Certified| {
        issued.is_like(serial, &one.tls) || issued.is_like(serial, &one.identity)
    };
    let is_due =
        |one: &Certified| is_named(&ca.revoked, &one.tls) || is_named(&ca.revoked, &one.identity);
    let (mut deferred, others): (Vec<_>, Vec<_>) = certified(context, nodes).partition(is_due);
    let is_out = |one: &Certified| {
        unsettled.contains(&one.node.name) && ca.revoked.iter().any(|serial| is_of(serial, one))
    };
    if !deferred.is_empty() && !others.iter().any(is_out) {
        deferred.remove(0);
    }
    // Also their earlier certificates, which a config may pin.
    ca.revoked.retain(|serial| !deferred.iter().any(|one| is_of(serial, one)));
    deferred.into_iter().map(|one| one.node.name).collect()
}

fn certified<'a>(context: &'a Context, nodes: &'a [Node]) -> impl Iterator<Item = Certified> + 'a {
    nodes.iter().flat_map(|node| endpoints::certified(context, slice::from_ref(node))).flatten()
}
