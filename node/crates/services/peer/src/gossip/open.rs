//! Opening a stream to another peer, with authentication in both directions.
//!
//! The first message of either side, `ConnEstablish`, is signed and names the TLS certificate that its
//! sender shows. Each side compares that with the certificate of this very connection, so that a
//! man in the middle cannot relay another's message as its own (Fabric: `authenticateRemotePeer` in
//! gossip/comm/comm_impl.go). An [`AuthenticatedStream`] exists only after that, and its connection is
//! never reestablished.
//!
//! The server's certificate must also be of the organization whose peer is called: only that
//! organization's TLS CAs are trusted for its addresses.
//!
//! Without TLS there is nothing to compare; then neither side may name a certificate. Fabric's peers
//! show the same certificate both ways unless `peer.tls.clientCert` is set, name the one of the side in
//! question, and always show one.

use std::future::ready;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use tokio::time::timeout;
use tonic::Streaming;
use weft_endorsing::gossip::message::{self, PkiId, Purpose};
use weft_endorsing::gossip::table::PeerAddress;
use weft_protos::gossip::Envelope;
use weft_protos::gossip::gossip_client::GossipClient;
use weft_rpc::connect::{ClientIdentity, Connection, Endpoint, EndpointTls, Roots};
use weft_rpc::tls::{CertificateDer, ReloadingTls, TlsIdentity};
use weft_types::MspId;

use super::inner::Gossip;
use super::link::Link;
use super::remote::{Remote, Shown, hash_of};
use super::stream::{AuthenticatedStream, OpenError, Outbox};

/// Time for the other side to authenticate itself.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// A stream whose other side is not authenticated yet.
struct Opened {
    own_id: PkiId,
    outbox: Outbox,
    inbound: Streaming<Envelope>,
}

impl Gossip {
    /// The link to a peer; opened, if neither side has.
    pub(super) async fn link(
        &self,
        id: PkiId,
        address: &PeerAddress,
    ) -> Result<Arc<Link>, OpenError> {
        let links = self.0.links.of(id);
        if let Some(link) = links.current(self.id()) {
            return Ok(link);
        }
        let _opening = links.opening.lock().await;
        if let Some(link) = links.current(self.id()) {
            return Ok(link);
        }
        // The peer can have renewed its identity meanwhile; its organization has to be the same.
        let stream = self.open(address, Purpose::Link).await?;
        let AuthenticatedStream { remote, own_id, outbox, inbound, connection } = stream;
        let link = self.0.links.add(Link::new(remote, own_id, true, outbox));
        let (gossip, opened) = (self.clone(), Arc::clone(&link));
        tokio::spawn(async move {
            let _connection = connection;
            gossip.read(&opened, inbound).await;
        });
        Ok(link)
    }

    /// The id of the peer at an address, which proves its presence. This affects no link: a Fabric peer
    /// would close one for another ordinary stream.
    pub(super) async fn identify(&self, address: &PeerAddress) -> Result<PkiId, OpenError> {
        Ok(self.open(address, Purpose::Probe).await?.remote.id)
    }

    /// Opens a stream to the peer at an address.
    async fn open(
        &self,
        address: &PeerAddress,
        purpose: Purpose,
    ) -> Result<AuthenticatedStream, OpenError> {
        let (mut opened, connection) = self.open_stream(address, purpose).await?;
        let first = timeout(ANSWER_TIMEOUT, opened.inbound.message()).await;
        let first = first.map_err(|_| OpenError::Timeout)?.map_err(failed)?;
        let first = first.ok_or(OpenError::Closed)?;
        let shown = match connection.served_chain() {
            [] => Shown::Nothing,
            chain => Shown::ByServer(chain.into()),
        };
        let (remote, _) = self.authenticate(&first, shown).map_err(OpenError::Refused)?;
        if remote.id == opened.own_id {
            return Err(OpenError::Own);
        }
        if remote.org != address.org {
            return Err(OpenError::Other(remote.org));
        }
        self.confirm(&remote, address);
        let Opened { own_id, outbox, inbound } = opened;
        Ok(AuthenticatedStream { remote, own_id, outbox, inbound, connection })
    }

    /// Opens a stream on a new connection and authenticates this peer.
    async fn open_stream(
        &self,
        address: &PeerAddress,
        purpose: Purpose,
    ) -> Result<(Opened, Connection), OpenError> {
        let own = || self.0.deps.tls.as_ref().and_then(ReloadingTls::identity);
        let shows = self.0.deps.connector.tls().identity().or_else(own);
        let endpoint = self.endpoint(address, shows.clone());
        let connection = self.0.deps.connector.connection(&endpoint).await;
        let connection = connection.map_err(OpenError::Connect)?;
        let (outbox, messages) = Outbox::new(self.0.links.stop.child_token());
        let signer = self.signer();
        let hello = message::connect(&*signer.key, signer.id, hash_of(shows.as_ref()), purpose);
        outbox.send(hello.map_err(OpenError::Sign)?).map_err(|_| OpenError::Closed)?;
        let limit = self.message_limit();
        let mut client = GossipClient::new(connection.channel()).max_decoding_message_size(limit);
        let opened = client.gossip_stream(messages.filter_map(|message| ready(message.ok())));
        let opened = timeout(ANSWER_TIMEOUT, opened).await.map_err(|_| OpenError::Timeout)?;
        let inbound = opened.map_err(failed)?.into_inner();
        Ok((Opened { own_id: signer.id, outbox, inbound }, connection))
    }

    /// The connection to a peer: the CAs to trust, and the certificate to show.
    fn endpoint(&self, address: &PeerAddress, shows: Option<TlsIdentity>) -> Endpoint {
        if self.0.deps.tls.is_none() {
            return Endpoint::plain(&address.endpoint);
        }
        let client = shows.map_or(ClientIdentity::Anonymous, ClientIdentity::Fixed);
        let roots = Roots::Fixed(self.tls_roots(&address.org));
        let tls = EndpointTls { roots, client, ..EndpointTls::default() };
        Endpoint { address: address.endpoint.clone(), tls: Some(tls) }
    }

    /// The TLS CAs of an organization, by this peer's own MSP and the channels.
    pub(super) fn tls_roots(&self, org: &MspId) -> Vec<CertificateDer<'static>> {
        let scopes = self.scopes();
        let msps = scopes.iter().filter_map(|scope| scope.msp(org));
        let all = msps.flat_map(|msp| {
            msp.tls_root_certificates().iter().chain(msp.tls_intermediate_certificates())
        });
        let mut ders: Vec<_> = all.map(|certificate| certificate.der().to_vec()).collect();
        ders.sort_unstable();
        ders.dedup();
        ders.into_iter().map(CertificateDer::from).collect()
    }

    /// Records that a peer has proved its presence at an address.
    fn confirm(&self, remote: &Remote, address: &PeerAddress) {
        if self.0.table.lock().confirm(remote.id, &address.endpoint, Instant::now()) {
            tracing::info!(peer = ?remote.id, endpoint = %address.endpoint, "found a peer");
            self.changed();
        }
    }
}

fn failed(status: tonic::Status) -> OpenError {
    OpenError::Stream(Box::new(status))
}
