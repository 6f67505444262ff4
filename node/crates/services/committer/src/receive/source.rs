//! Sources of blocks.

use std::pin::Pin;
use std::task::{Context, Poll};

use async_trait::async_trait;
use futures::stream::{BoxStream, Stream};
use tokio::sync::watch;
use weft_config::Bundle;
use weft_protos::common::Block;
use weft_rpc::connect::Inflow;
use weft_rpc::tls::{CertificateDer, RootSet, certificates_from_pem};
use weft_types::ChannelId;
use weft_types::seek::Seek;

use super::steering::Best;

/// Blocks in the order of their numbers. The end of the stream is a failure of the endpoint.
pub type Blocks = BoxStream<'static, Result<Block, SourceError>>;

/// The blocks of one endpoint.
pub struct BlockStream {
    pub(super) blocks: Blocks,
    /// Shows whether the next block is arriving.
    pub(super) inflow: Inflow,
}

impl BlockStream {
    /// Blocks of which nothing is seen until they are whole.
    pub fn new(blocks: impl Stream<Item = Result<Block, SourceError>> + Send + 'static) -> Self {
        Self { blocks: Box::pin(blocks), inflow: Inflow::default() }
    }
}

impl Stream for BlockStream {
    type Item = Result<Block, SourceError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.blocks.as_mut().poll_next(cx)
    }
}

/// The peer that a channel takes its blocks from, if any. It notifies of every change of the endpoints
/// that no config block causes.
pub type Followed = watch::Receiver<Option<ServerEndpoint>>;

/// Where the blocks of channels come from.
///
/// A source only opens streams. The caller chooses the endpoint, decides when to leave it, and verifies all
/// blocks: no endpoint is trusted.
#[async_trait]
pub trait BlockSource: Send + Sync + 'static {
    /// The endpoints that have the blocks of a channel with this configuration.
    fn endpoints(&self, config: &Bundle) -> Vec<ServerEndpoint>;

    /// The peer that takes the place of those endpoints; never any by default.
    fn followed(&self, _channel: &ChannelId) -> Followed {
        watch::channel(None).1
    }

    /// The endpoints that are better than the others; none by default.
    fn best(&self, _channel: &ChannelId) -> Best {
        Best::default()
    }

    /// Whether an orderer says that this peer is no member of the channel. A refused stream does not
    /// show that: in maintenance mode every peer's is refused.
    async fn disowns(&self, _channel: &ChannelId, _orderer: &ServerEndpoint) -> bool {
        false
    }

    /// Offers an orderer a block. Returns whether it has the block before; `None` without an answer.
    async fn compare(
        &self,
        _channel: &ChannelId,
        _orderer: &ServerEndpoint,
        _block: Block,
    ) -> Option<bool> {
        None
    }

    /// Opens a stream of a channel's blocks from one endpoint. There may be no answer until there is a
    /// block.
    ///
    /// # Errors
    /// [`SourceError`] when the endpoint cannot be reached or refuses the request.
    async fn open(
        &self,
        channel: &ChannelId,
        endpoint: &ServerEndpoint,
        seek: Seek,
    ) -> Result<BlockStream, SourceError>;
}

/// The address of a server, and the CAs that its TLS certificate is verified against.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerEndpoint {
    /// `host:port`.
    pub address: String,
    /// Certificates of the TLS CAs of its organization, or of all ordering organizations where the
    /// configuration does not name the endpoint's.
    pub roots: Vec<CertificateDer<'static>>,
}

/// An endpoint sends no (more) blocks.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// It cannot be reached.
    #[error("failed to connect")]
    Connect(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The stream failed.
    #[error("failed to receive blocks")]
    Stream(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// It does not count this peer among the channel's readers.
    #[error("failed to receive blocks")]
    Forbidden(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The stream ended without a reason.
    #[error("failed to receive blocks: the stream ended")]
    Ended,
}

impl ServerEndpoint {
    /// The orderers of a channel: the organizations' endpoints, else those of the whole channel.
    #[must_use]
    pub fn orderers(bundle: &Bundle) -> Vec<Self> {
        let listed = bundle.dialled_endpoints().into_iter().map(|(owner, endpoint)| {
            let address = endpoint.to_string();
            let orgs = bundle.orderer().into_iter().flat_map(|orderer| orderer.orgs.values());
            let orgs = orgs.filter(|org| owner.is_none_or(|owner| org.org.msp_id == *owner));
            let roots = orgs.flat_map(|org| {
                org.org.tls_root_certs().iter().chain(org.org.tls_intermediate_certs())
            });
            let roots = roots.flat_map(|pem| {
                // The configuration's MSPs were checked when it was read; a certificate that TLS
                // cannot use is no root.
                certificates_from_pem(pem, &address).unwrap_or_default()
            });
            let roots = roots.filter(RootSet::is_usable).collect();
            Self { address, roots }
        });
        Self::merged(listed)
    }

    /// One endpoint for each address, with the CAs of all that have it. Any organization can list
    /// another's address, and must not cut that orderer off by it.
    pub fn merged(all: impl Iterator<Item = Self>) -> Vec<Self> {
        let mut found: Vec<Self> = Vec::new();
        for endpoint in all {
            let Some(known) = found.iter_mut().find(|known| known.address == endpoint.address)
            else {
                found.push(endpoint);
                continue;
            };
            for root in endpoint.roots {
                if !known.roots.contains(&root) {
                    known.roots.push(root);
                }
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use weft_config::genesis::OrgProfile;
    use weft_testkit::network::bundle;
    use weft_testkit::{Network, Org};

    use super::*;

    #[test]
    fn an_organization_that_lists_anothers_address_does_not_hide_its_ca() {
        let network = Network::new(1, 1);
        let address = network.orderers[0].endpoint.clone();
        let rival = Org::new("AnotherMSP");
        let mut profile = network.profile("supply");
        let listing =
            OrgProfile::ordering(&rival.msp_id, rival.msp_config(), vec![address.clone()]);
        profile.orderer.orgs.push(listing);
        let root = |org: &Org| CertificateDer::from(org.tls_ca.certificate().der().to_vec());
        let roots = vec![root(&rival), root(&network.orderer_org)];
        let expected = ServerEndpoint { address: address.to_string(), roots };
        assert_eq!(ServerEndpoint::orderers(&bundle(&profile)), [expected]);
    }

    #[test]
    fn on_bft_an_organization_neither_vouches_for_anothers_consenter_nor_buries_it() {
        let network = Network::new(1, 1);
        let address = network.orderers[0].endpoint.clone();
        let rival = Org::new("AnotherMSP");
        let mut listed =
            Vec::from_iter((1..64).map(|port| weft_config::Endpoint::new("localhost", port)));
        listed.push(address.clone());
        let mut profile = network.bft_profile("supply");
        profile.orderer.orgs.push(OrgProfile::ordering(&rival.msp_id, rival.msp_config(), listed));
        let config = bundle(&profile);
        assert_eq!(config.orderer_owners(&address), [&network.orderer_org.msp_id]);
        let orderers = ServerEndpoint::orderers(&config);
        let roots = vec![network.orderer_org.tls_ca.certificate().der().to_vec().into()];
        assert_eq!(orderers.len(), 3);
        assert_eq!(orderers[2], ServerEndpoint { address: address.to_string(), roots });
    }
}
