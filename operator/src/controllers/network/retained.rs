//! Channels whose object is gone and whose ledgers stayed (`deletionPolicy: Retain`). Orderers go on
//! ordering them, so that their consenters follow the network's orderers like those of every other
//! channel: otherwise no orderer could ever leave, and no certificate be exchanged. Where other owners
//! run consenters too, changes of the own ones are proposed to them, and no renewal waits for that.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;
use weft_converge::channel::{self as ledger, ChannelOutcome, ConfigState, Retained as Channel};
use weft_converge::{Access, NodeRef, observe};
use weft_model::channel_config::DesiredOrderer;
use weft_model::text::report;
use weft_model::{Network, Ordering};
use weft_objects::names::{Group, component, genesis, label};
use weft_objects::resources::genesis::block_of;
use weft_objects::resources::labels::{self, label_of};
use weft_protos::common::Block;
use weft_types::ChannelId;
use weft_types::seek::Position;

use crate::controllers::context::Context;
use crate::controllers::endpoints::{self, Orderers};
use crate::controllers::snapshot::Snapshot;
use crate::controllers::stores::find;

/// The retained channels of a network.
#[derive(Clone, Debug, Default)]
pub(super) struct Retained {
    /// Why the consenters of a channel are not yet those that they should be.
    waiting: BTreeMap<String, String>,
    /// Channels that were deleted with their ledgers, and that only surplus orderers still have.
    deleted: BTreeSet<String>,
    /// Channels whose consenters may not all be this owner's.
    shared: BTreeSet<String>,
    /// Channels whose other owners have removed this one.
    excluded: BTreeSet<String>,
}

impl Retained {
    /// Whether every channel pins the certificates that its consenters use.
    pub(super) fn is_in_sync(&self) -> bool {
        self.waiting.keys().all(|channel| self.shared.contains(channel))
    }

    /// Why a channel still needs its consenters.
    pub(super) fn why(&self, channel: &str) -> Option<&str> {
        self.waiting.get(channel).map(String::as_str)
    }

    /// Whether an orderer may leave the channel although it is a consenter.
    pub(super) fn is_deleted(&self, channel: &str) -> bool {
        self.deleted.contains(channel)
    }

    /// Whether the others have removed this owner. An orderer that was down meanwhile never learns that
    /// it is no consenter any more.
    pub(super) fn has_excluded_us(&self, channel: &str) -> bool {
        self.excluded.contains(channel)
    }

    fn add(&mut self, name: &str, ordering: &Ordering, kept: Result<ChannelOutcome, String>) {
        let outcome = kept.as_ref().ok();
        let config = outcome.and_then(|outcome| outcome.bundle.as_ref()?.orderer());
        let is_own = config
            .is_some_and(|group| group.orgs.len() == 1 && group.org_of(&ordering.msp_id).is_some());
        if ordering.shared && !is_own {
            self.shared.insert(name.to_owned());
        }
        if outcome.is_some_and(ChannelOutcome::is_excluded) {
            self.excluded.insert(name.to_owned());
        }
        let why = match kept.map(|outcome| outcome.config) {
            Ok(ConfigState::InSync) => return,
            Ok(ConfigState::Waiting(waiting)) => waiting.message,
            Ok(ConfigState::NeedsSignatures(needed)) => needed.message,
            Ok(ConfigState::Refused(refused)) => refused.message,
            Err(why) => why,
        };
        self.waiting.insert(name.to_owned(), why);
    }
}

/// Changes the consenters of retained channels as far as is possible now.
pub(super) async fn keep(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
    orderers: &Orderers,
) -> Retained {
    let mut retained = Retained::default();
    let mut channels = recorded(context, snapshot, network);
    if (channels.is_empty() || orderers.wanted.is_empty()) && orderers.surplus.is_empty() {
        return retained;
    }
    let access = endpoints::access(context, snapshot, network);
    let refs = |nodes: &[_]| -> Vec<NodeRef> {
        nodes.iter().map(|node| endpoints::node_ref(context, node)).collect()
    };
    let (wanted, surplus) = (refs(&orderers.wanted), refs(&orderers.surplus));
    if !surplus.is_empty() {
        let seen = observe::observe(&access, &[wanted.clone(), surplus.clone()].concat()).await;
        let of = |node: &NodeRef| seen.orderers.get(&node.name)?.channels.as_ref();
        let names = surplus.iter().filter_map(of).flat_map(BTreeMap::keys);
        let unknown = names.filter(|name| {
            !channels.contains_key(*name)
                && find(&context.stores.channels, &snapshot.namespace, name).is_none()
        });
        for name in unknown.cloned().collect::<BTreeSet<_>>() {
            let lacks = |node| of(node).is_some_and(|channels| !channels.contains_key(&name));
            if wanted.iter().all(lacks) {
                retained.deleted.insert(name);
            } else {
                channels.insert(name, None);
            }
        }
    }
    let service = Service {
        network,
        access,
        wanted: consenters(context, orderers, &network.ordering),
        all: [wanted, surplus].concat(),
        ordering: Group::Ordering(network.name.clone()).name(),
    };
    let kept = channels.iter().map(|(name, block)| service.keep(name, block.as_ref()));
    for (name, kept) in channels.keys().zip(join_all(kept).await) {
        retained.add(name, &network.ordering, kept);
    }
    retained
}

/// Channels of which only the genesis block is left, each with it.
fn recorded(
    context: &Context,
    snapshot: &Snapshot,
    network: &Network,
) -> BTreeMap<String, Option<Block>> {
    let of_network = labels::value(&network.name);
    let maps = context.select(&snapshot.namespace, |map: &ConfigMap| {
        label_of(map, label::COMPONENT) == Some(component::GENESIS)
            && label_of(map, label::NETWORK) == Some(&of_network)
    });
    let suffix = genesis("");
    let named = maps.iter().filter_map(|map| {
        let name = map.name_any().strip_suffix(&suffix)?.to_owned();
        Some((name, block_of(map)))
    });
    let is_gone = |name: &str| find(&context.stores.channels, &snapshot.namespace, name).is_none();
    named.filter(|(name, _)| is_gone(name)).collect()
}

/// The orderers that should be consenters; none while one of them has no certificate.
fn consenters(context: &Context, orderers: &Orderers, ordering: &Ordering) -> Vec<DesiredOrderer> {
    let certified = endpoints::certified(context, &orderers.wanted).unwrap_or_default();
    certified.iter().map(|one| one.desired(ordering)).collect()
}

/// The ordering service that has the channels.
struct Service<'a> {
    network: &'a Network,
    access: Access,
    wanted: Vec<DesiredOrderer>,
    all: Vec<NodeRef>,
    ordering: String,
}

impl Service<'_> {
    /// The error says, without a full stop, why nothing could be done.
    async fn keep(&self, name: &str, genesis: Option<&Block>) -> Result<ChannelOutcome, String> {
        let id = ChannelId::new(name).map_err(|error| report(&error))?;
        let ordering = &self.network.ordering;
        let gives_up_all = ordering.shared && ordering.replicas == 0;
        if self.wanted.is_empty() && !gives_up_all {
            return Err("the orderers have no certificates yet".to_owned());
        }
        let genesis = match genesis {
            Some(genesis) => genesis.clone(),
            None => self.first_block(&id).await?,
        };
        let channel = Channel {
            id: &id,
            genesis: &genesis,
            service: ordering,
            wanted: &self.wanted,
            orderers: &self.all,
            ordering: &self.ordering,
        };
        let outcome = ledger::keep_consenters(&self.access, &channel).await;
        let outcome = outcome.map_err(|error| report(&error))?;
        for did in &outcome.did {
            tracing::info!(channel = name, did, "changed a channel whose object is gone");
        }
        Ok(outcome)
    }

    async fn first_block(&self, id: &ChannelId) -> Result<Block, String> {
        for node in &self.all {
            let Ok(orderer) = self.access.orderer(node, &self.ordering) else { continue };
            let asked = orderer.block(id, Position::Block(0));
            if let Ok(Ok(block)) = tokio::time::timeout(weft_converge::CALL, asked).await {
                return Ok(block);
            }
        }
        Err("no orderer returns its genesis block".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use weft_apiserver::ApiServer;

    use super::*;
    use crate::tests::operator::{NAMESPACE, Operator};
    use crate::tests::runs::{SMALL, bring_about};

    async fn kept(server: &ApiServer) -> Retained {
        let operator = Operator::start(server).await;
        let context = &operator.context;
        let snapshot = Snapshot::of_network(&context.stores, NAMESPACE, "basic");
        let network = snapshot.network.as_ref().unwrap();
        let orderers = endpoints::orderers(context, &snapshot, network);
        keep(context, &snapshot, network, &orderers).await
    }

    #[tokio::test]
    async fn the_consenters_of_a_channel_are_kept_when_its_object_is_gone() {
        let server = ApiServer::new();
        bring_about(&server, SMALL, None).await;
        assert!(kept(&server).await.is_in_sync(), "its own controller keeps them");
        for (kind, name) in [("Chaincode", "asset"), ("Channel", "supply")] {
            server.delete(kind, NAMESPACE, name);
            Operator::start(&server).await.settle().await.unwrap();
        }
        // The orderers were asked, and none serves here.
        let kept = kept(&server).await;
        let why = kept.why("supply").unwrap();
        assert!(why.starts_with("no orderer returns the config: failed to connect"), "{why}");
        assert!(!kept.is_in_sync());
    }

    #[tokio::test]
    async fn no_renewal_waits_for_a_retained_channel_of_several_owners() {
        let server = ApiServer::new();
        let shared = SMALL.replacen("{replicas: 1}", "{replicas: 1, shared: true}", 1);
        bring_about(&server, &shared, None).await;
        server.delete("Channel", NAMESPACE, "supply");
        let kept = kept(&server).await;
        assert!(kept.why("supply").is_some());
        assert!(kept.is_in_sync());
    }
}
