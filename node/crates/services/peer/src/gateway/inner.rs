//! The state that all calls of the gateway share.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use weft_committer::{Channel, Channels};
use weft_endorsing::acl::Acl;
use weft_endorsing::gossip::table::Member;
use weft_rpc::connect::{ChannelPool, Endpoint};
use weft_rpc::tls::{CertificateDer, certificates_from_pem};
use weft_types::{ChannelId, MspId};

use super::accepted::Accepted;
use super::broadcast::Broadcasters;
use super::bursts::Bursts;
use super::health::{Delays, HealthTable};
use super::load::Load;
use super::local::LocalEndorser;
use super::orderers::OrdererCache;
use super::traffic::Traffic;
use crate::discovery::endorsers::Endorsers;
use crate::turns::Scheduler;

/// When a second endorser is called. Contracts may take long.
const ENDORSER_DELAYS: Delays =
    Delays { floor: Duration::from_millis(500), ceiling: Duration::from_secs(10) };

/// The parts of the peer that the gateway uses.
#[derive(Clone)]
pub struct Deps {
    /// The channels.
    pub channels: Arc<Channels>,
    /// The access rules.
    pub acl: Acl,
    /// The endorsers of other peers.
    pub endorsers: Endorsers,
    /// This peer's endorser.
    pub endorser: Arc<dyn LocalEndorser>,
    /// Turns on hot keys; without it no call waits.
    pub scheduler: Option<Arc<Scheduler>>,
    /// Connections to peers and orderers.
    pub pool: ChannelPool,
    /// Whether these are TLS.
    pub tls: bool,
    /// Ends calls that wait.
    pub shutdown: CancellationToken,
}

/// Settings of the gateway.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// Time for one endorser to answer.
    pub endorsement_timeout: Duration,
    /// Time for an orderer to answer.
    pub broadcast_timeout: Duration,
    /// When a second orderer is called.
    pub orderer_delays: Delays,
    /// Concurrent calls, those that wait for commits included, shared by organizations.
    pub concurrency: usize,
    /// Bytes of one message to or from a peer or orderer.
    pub max_message_bytes: usize,
    /// Functions whose transactions may publish private values, as [`weft_endorsing::listed`] reads them.
    pub revealing_functions: Vec<String>,
    /// Whether a query that names no organizations may leave this peer's.
    pub query_other_organizations: bool,
}

impl Default for Options {
    /// Fabric's defaults, where it has any, except that queries stay in the organization.
    fn default() -> Self {
        Self {
            endorsement_timeout: Duration::from_secs(30),
            broadcast_timeout: Duration::from_secs(30),
            // Orderers answer within milliseconds.
            orderer_delays: Delays {
                floor: Duration::from_millis(200),
                ceiling: Duration::from_secs(1),
            },
            concurrency: 500,
            max_message_bytes: 100 * 1024 * 1024,
            revealing_functions: Vec::new(),
            query_other_organizations: false,
        }
    }
}

/// The gateway behind its services.
pub(super) struct Inner {
    pub(super) deps: Deps,
    pub(super) options: Options,
    pub(super) broadcasters: Broadcasters,
    pub(super) bursts: Bursts,
    pub(super) accepted: Accepted,
    pub(super) orderers: OrdererCache,
    pub(super) traffic: Traffic,
    pub(super) orderer_health: HealthTable,
    pub(super) endorser_health: HealthTable,
    pub(super) load: Mutex<Load>,
    roots: Mutex<HashMap<(ChannelId, MspId), OrgRoots>>,
    turns: AtomicUsize,
}

/// The TLS CAs of an organization, as of a configuration.
struct OrgRoots {
    config: u64,
    roots: Vec<CertificateDer<'static>>,
}

impl Inner {
    pub(super) fn new(deps: Deps, options: Options) -> Self {
        let orderer_health = HealthTable::new(options.orderer_delays);
        let broadcasters = Broadcasters::new(
            deps.pool.clone(),
            deps.tls,
            options.broadcast_timeout,
            options.max_message_bytes,
            orderer_health.clone(),
        );
        Self {
            deps,
            options,
            broadcasters,
            bursts: Bursts::new(),
            accepted: Accepted::default(),
            orderers: OrdererCache::default(),
            traffic: Traffic::default(),
            orderer_health,
            endorser_health: HealthTable::new(ENDORSER_DELAYS),
            load: Mutex::default(),
            roots: Mutex::default(),
            turns: AtomicUsize::new(0),
        }
    }

    /// A channel, or the text for clients where this peer has not joined it.
    pub(super) fn channel(&self, id: &str) -> Result<Arc<Channel>, String> {
        self.deps.channels.get_str(id).ok_or_else(|| {
            format!(
                "failed to get config for channel [{id}]: could not get last config for channel {id}"
            )
        })
    }

    /// The next number, by which equal choices take turns.
    pub(super) fn turn(&self) -> usize {
        self.turns.fetch_add(1, Ordering::Relaxed)
    }

    /// The endpoint of a peer of a channel: its certificate must be of its own organization.
    pub(super) fn peer_endpoint(&self, channel: &Channel, peer: &Member) -> Endpoint {
        if !self.deps.tls {
            return Endpoint::plain(&peer.endpoint);
        }
        let bundle = channel.bundle();
        let msp_id = peer.identity.claimed_msp_id();
        let key = (channel.id().clone(), msp_id.clone());
        let mut cache = self.roots.lock();
        if let Some(known) = cache.get(&key)
            && known.config == bundle.sequence()
        {
            return Endpoint::with_roots(&peer.endpoint, known.roots.clone());
        }
        let org = bundle.application().and_then(|application| application.org_of(msp_id));
        let pems = org.into_iter().flat_map(|org| {
            org.org.tls_root_certs().iter().chain(org.org.tls_intermediate_certs())
        });
        // A certificate that TLS cannot use is no root.
        let roots: Vec<_> = pems
            .flat_map(|pem| certificates_from_pem(pem, msp_id.as_str()).unwrap_or_default())
            .collect();
        cache.insert(key, OrgRoots { config: bundle.sequence(), roots: roots.clone() });
        Endpoint::with_roots(&peer.endpoint, roots)
    }
}
