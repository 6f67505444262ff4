//! A channel as one node of this company has it: its config, its definitions and its open proposals.

use std::time::Duration;

use futures::future::join_all;
use weft_client::{ClientError, Peer, lifecycle};
use weft_config::{Bundle, block};
use weft_converge::proposals::{self, Committed, Listed};
use weft_converge::review::Reviewer;
use weft_local::channels::overview::{REFUSED, REFUSED_REMEDY};
use weft_model::Place;
use weft_model::text::report;
use weft_msp::SigningIdentity;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_types::ChannelId;

use super::site::{OwnChannel, OwnNode, Service, Site, program};
use crate::answer::{CommandError, patiently};

/// How long a node may take for an answer.
const CALL_LIMIT: Duration = Duration::from_secs(10);

pub(super) struct ChannelView {
    pub(super) channel: OwnChannel,
    pub(super) genesis_hash: String,
    /// The config when it was last read.
    pub(super) bundle: Bundle,
    /// How this program is called, for the commands that messages suggest.
    pub(super) program: &'static str,
    node: OwnNode,
}

impl ChannelView {
    /// Whether all organizations of the config are this company's.
    pub(super) fn has_no_partner(&self) -> bool {
        self.bundle.organizations().iter().all(|org| self.channel.is_own(org.msp_id.as_str()))
    }

    /// Chooses the peer with the newest config, or an orderer if no peer answers.
    pub(super) async fn open<S: Site>(
        site: &S,
        name: Option<&str>,
    ) -> Result<ChannelView, CommandError> {
        let program = program(S::PLACE);
        let present = site.present().await?;
        if present.manifest.channels.is_empty() {
            return Err(site.no_channel());
        }
        let channel = present.channel(name)?;
        let id = channel.id.clone();
        let Some(genesis_hash) = present.genesis_hashes.get(id.as_str()).cloned() else {
            return Err(format!(
                "failed to read channel {id}: no node here has joined it yet; `{program} status` \
                 says what it waits for"
            )
            .into());
        };
        if present.refused.contains(id.as_str()) {
            let remedy = match S::PLACE {
                Place::Machine => REFUSED_REMEDY,
                Place::Cluster => "if it has left, you can hibernate or delete its network",
            };
            eprintln!("warning: {REFUSED}; what follows is its last view of {id}; {remedy}");
        }
        let is_peer = |node: &OwnNode| matches!(node.service, Service::Peer(_));
        let (peers, orderers): (Vec<OwnNode>, Vec<OwnNode>) =
            site.nodes(&channel).await?.into_iter().partition(is_peer);
        let mut failure = None;
        for nodes in [peers, orderers] {
            let asked = join_all(nodes.iter().map(|node| config(node, &id)));
            let answers = patiently("reading the channel's config", asked).await;
            let mut found = Vec::new();
            for (node, answer) in nodes.into_iter().zip(answers) {
                match answer {
                    Ok(bundle) => found.push((node, bundle)),
                    Err(error) => failure = failure.or(Some(error)),
                }
            }
            let newest = found.into_iter().rev().max_by_key(|(_, bundle)| bundle.sequence());
            if let Some((node, bundle)) = newest {
                return Ok(ChannelView { channel, genesis_hash, bundle, program, node });
            }
        }
        Err(failure.unwrap_or_else(|| {
            format!("failed to read channel {id}: your company runs no node of it; add a peer")
                .into()
        }))
    }

    /// Reads the config again.
    pub(super) async fn refresh(&mut self) -> Result<(), CommandError> {
        self.bundle = config(&self.node, &self.channel.id).await?;
        Ok(())
    }

    /// The administrator in whose name the node is asked.
    pub(super) fn admin(&self) -> &SigningIdentity {
        &self.node.admin
    }

    /// Whether the node knows the chaincodes.
    pub(super) fn has_peer(&self) -> bool {
        self.peer().is_ok()
    }

    /// The open proposals; without a peer, only those for the config.
    pub(super) async fn proposals(&self) -> Result<Listed, CommandError> {
        let listed = proposals::list(&self.node.board, self.peer().ok(), &self.bundle);
        let listed = ask(&self.node, "the proposals", listed).await?;
        Ok(listed.for_owner(&self.bundle, |msp_id| self.channel.is_own(msp_id)))
    }

    /// The committed definition of a chaincode.
    pub(super) async fn definition(
        &self,
        name: &str,
    ) -> Result<Option<QueryChaincodeDefinitionResult>, CommandError> {
        let asked = lifecycle::committed(self.peer()?, &self.channel.id, name);
        ask(&self.node, "a chaincode's definition", asked).await
    }

    /// All committed definitions.
    pub(super) async fn definitions(&self) -> Result<Vec<Committed>, CommandError> {
        let asked = proposals::committed(self.peer()?, &self.channel.id);
        ask(&self.node, "the chaincodes' definitions", asked).await
    }

    /// Lets this company read proposals.
    pub(super) async fn reviewing<T>(&self, read: impl FnOnce(Reviewer<'_>) -> T) -> T {
        let definitions = self.definitions().await.map_err(|error| report(&*error));
        let object_of = |contract: &str| {
            let mut own = self.channel.chaincodes.iter();
            let own = own.find(|own| own.spec.name.as_ref().unwrap_or(&own.name) == contract);
            own.map(|own| own.name.clone())
        };
        read(Reviewer {
            bundle: &self.bundle,
            definitions: definitions.as_deref().map_err(String::as_str),
            is_own: &|msp_id| self.channel.is_own(msp_id),
            object_of: &object_of,
        })
    }

    fn peer(&self) -> Result<&Peer, CommandError> {
        match &self.node.service {
            Service::Peer(peer) => Ok(peer),
            Service::Orderer(_) => Err(format!(
                "failed to read the chaincodes of channel {}: no peer of your company answers; `{} \
                 status` says why",
                self.channel.id, self.program
            )
            .into()),
        }
    }
}

async fn config(node: &OwnNode, channel: &ChannelId) -> Result<Bundle, CommandError> {
    let what = "the channel's config";
    match &node.service {
        Service::Peer(peer) => {
            Ok(Bundle::ordered(channel.clone(), ask(node, what, peer.config(channel)).await?)?)
        }
        Service::Orderer(orderer) => {
            Ok(block::bundle_from_block(&ask(node, what, orderer.config_block(channel)).await?)?)
        }
    }
}

async fn ask<T>(
    node: &OwnNode,
    what: &str,
    call: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, CommandError> {
    let why = match tokio::time::timeout(CALL_LIMIT, call).await {
        Ok(Ok(answer)) => return Ok(answer),
        Ok(Err(error)) => report(&error),
        Err(_) => format!("the node gave no answer in {} s", CALL_LIMIT.as_secs()),
    };
    Err((node.explain)(format!("failed to read {what}: {why}")).into())
}
