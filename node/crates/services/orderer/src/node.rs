//! An orderer on sockets: the gRPC listeners, the participation API, and the shutdown.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::middleware::from_fn_with_state;
use futures::FutureExt as _;
use prometheus::Registry;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tracing::{error, info};
use weft_board::{BoardParts, BoardService};
use weft_channels::{State, Stores};
use weft_ledger::kv::KvError;
use weft_msp::{CurrentIdentity, CurrentMsps};
use weft_ops::channel_states::ChannelStates;
use weft_ops::health::Health;
use weft_protos::orderer::atomic_broadcast_server::AtomicBroadcastServer;
use weft_protos::orderer::cluster_node_service_server::ClusterNodeServiceServer;
use weft_protos::orderer::cluster_server::ClusterServer;
use weft_rpc::budget::Budget;
use weft_rpc::connect::{ChannelPool, ConnectOptions, Connector};
use weft_rpc::deliver::{DeliverMetrics, DeliverOptions, DeliverService};
use weft_rpc::https::{HttpsOptions, HttpsServer};
use weft_rpc::listen::{ListenError, Security};
use weft_rpc::metrics::GrpcMetrics;
use weft_rpc::probe::{EchoService, Prober};
use weft_rpc::server::{GrpcOptions, GrpcServer};
use weft_rpc::tls::{ClientAuth, ReloadingTls, RootSet, TlsError, TlsFiles};
use weft_settings::OrdererSettings;

use crate::administrators::Administrators;
use crate::broadcast::BroadcastService;
use crate::budgets::{Budgets, RECEIVED};
use crate::certificates::Certificates;
use crate::cluster::keyed::ClusterService;
use crate::cluster::signed::NodeService;
use crate::context::Context;
use crate::later::LaterOrderers;
use crate::metrics::Metrics;
use crate::registrar::Registrar;
use crate::routing::{self, RoutingService};
use crate::{commands, participation, recovery, report};

/// Connections kept to other orderers.
const CONNECTIONS: usize = 256;

/// Why an orderer does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A metric of this name exists.
    #[error("failed to register the metrics: {0}")]
    Metrics(#[source] prometheus::Error),
    /// A listener cannot be bound.
    #[error("failed to start the {listener} listener: {source}")]
    Listen {
        /// The listener.
        listener: &'static str,
        /// The cause.
        #[source]
        source: Box<ListenError>,
    },
    /// The channels' stores cannot be listed.
    #[error("failed to list the channels: {0}")]
    List(#[source] KvError),
    /// A file with the CAs of administrators cannot be read.
    #[error("failed to read the roots of the participation API: {0}")]
    Roots(#[source] Box<TlsError>),
    /// A certificate of `cluster` or `participation` cannot be used.
    #[error("failed to load a TLS certificate: {0}")]
    Certificate(#[source] Box<TlsError>),
}

/// The parts of an orderer.
pub struct OrdererParts {
    /// Its settings, validated, with paths resolved.
    pub settings: OrdererSettings,
    /// The signing identity for blocks and requests; each signature uses its present certificate.
    pub identity: CurrentIdentity,
    /// The MSP of the orderer's organization, as its own directory defines it.
    pub local_msp: CurrentMsps,
    /// The TLS certificate, and the trusted roots, to which channels add their own.
    pub tls: ReloadingTls,
    /// The CAs of clients of the participation API: the client roots of [`admin_tls`], not those of
    /// `tls`, to which channels add their own.
    pub admin_roots: RootSet,
    /// The stores of channels.
    pub stores: Arc<dyn Stores>,
    /// The registry of metrics.
    pub registry: Registry,
    /// The registry of health checks.
    pub health: Health,
}

/// The TLS roots for administrators: the CAs of `participation.rootCas`, or else those of clients,
/// and the revocation lists of `tls.crls`. Changed files take effect while it is watched.
///
/// # Errors
/// [`StartError::Roots`].
pub fn admin_tls(settings: &OrdererSettings) -> Result<ReloadingTls, StartError> {
    let own = &settings.participation.root_cas;
    let mut files = TlsFiles::from(&settings.tls);
    if !own.is_empty() {
        files.client_root_cas.clone_from(own);
    }
    ReloadingTls::load(files).map_err(|error| StartError::Roots(Box::new(error)))
}

/// Starts orderers.
#[derive(Debug)]
pub struct Orderer;

/// A running orderer. Dropping it leaves it running; see [`OrdererHandle::shutdown`].
pub struct OrdererHandle {
    grpc: SocketAddr,
    participation: Option<SocketAddr>,
    registrar: Arc<Registrar>,
    shutdown: CancellationToken,
    tasks: Vec<JoinHandle<()>>,
}

impl Orderer {
    /// Opens all channels, then binds and serves.
    ///
    /// # Errors
    /// [`StartError`].
    pub async fn start(parts: OrdererParts) -> Result<OrdererHandle, StartError> {
        let metrics = Metrics::register(&parts.registry).map_err(StartError::Metrics)?;
        let deliver_metrics =
            DeliverMetrics::register(&parts.registry).map_err(StartError::Metrics)?;
        let grpc_metrics = GrpcMetrics::register(&parts.registry).map_err(StartError::Metrics)?;
        let settings = &parts.settings;
        recovery::apply(&settings.recovery, &parts.tls, &parts.admin_roots, &parts.health);
        let Certificates { participation, cluster_server, cluster_client, watches } =
            Certificates::load(&parts.tls, settings)
                .map_err(|error| StartError::Certificate(Box::new(error)))?;
        let options = ConnectOptions::new(settings.cluster.dial_timeout, &settings.limits);
        let connector =
            Connector::new(cluster_client.clone(), options).overriding(&settings.address_overrides);
        let budgets = Arc::new(Budgets::new(settings));
        budgets.register(&parts.registry).map_err(StartError::Metrics)?;
        let context = Arc::new(Context {
            budgets,
            pool: ChannelPool::new(connector.clone(), CONNECTIONS),
            control_pool: ChannelPool::new(connector, CONNECTIONS),
            contacts: parts.health.reporter().contacts().clone(),
            later: LaterOrderers::new(parts.tls.clone()),
            settings: settings.clone(),
            identity: parts.identity.clone(),
            tls: cluster_client,
            metrics: metrics.clone(),
            runtime: tokio::runtime::Handle::current(),
        });
        let prober = Prober::register(
            context.control_pool.clone(),
            context.contacts.clone(),
            &parts.registry,
        );
        let prober = prober.map_err(StartError::Metrics)?;
        let states = ChannelStates::register(&parts.registry, &State::WORDS);
        let states = states.map_err(StartError::Metrics)?;
        let registrar = Arc::new(Registrar::new(context, parts.stores.clone(), states));
        let board = board(&parts, &registrar)?;
        let shutdown = CancellationToken::new();
        let budget = Budget::of_node(&settings.limits, RECEIVED, grpc_metrics.refusals().clone());
        let cluster = bind_cluster(settings, &cluster_server, grpc_metrics.clone()).await?;
        let server = bind_grpc(&parts, grpc_metrics).await?;
        let admin = bind_participation(&parts, participation).await?;
        registrar.open_all().await.map_err(StartError::List)?;
        // Not a health check: a restart would help no failed channel more than its next reopening,
        // and would stop the others.
        let shown = registrar.clone();
        parts.health.register_parts("channels", move || shown.failures());
        let asked = Arc::downgrade(&registrar);
        parts
            .health
            .register_own_fault(move || asked.upgrade().is_some_and(|it| it.has_own_fault()));
        let reported = Arc::downgrade(&registrar);
        let round_trips = prober.answering();
        parts.health.reporter().add(move |to| {
            to.round_trips_micros = round_trips();
            reported.upgrade().inspect(|registrar| report::add_channels(registrar, to));
        });
        let routes = routes(&parts, &registrar, deliver_metrics, metrics, (&budget, &shutdown));
        let routes = routes.add_service(board.into_server(budget.refusals()));
        let (grpc, mut tasks) = (server.local_addr(), Vec::new());
        // Both serve everything: orderers also fetch blocks at the consenters' addresses.
        for server in cluster.into_iter().chain([server]) {
            let server = server.with_budget(&budget);
            let serving = server.serve(routes.clone(), shutdown.clone().cancelled_owned());
            tasks.push(tokio::spawn(async move {
                if let Err(error) = serving.await {
                    error!(%error, "the gRPC listener ended");
                }
            }));
        }
        tasks.push(tokio::spawn(shutdown.clone().cancelled_owned().map(|()| drop(watches))));
        let probing = routing::probe_consenters(registrar.clone(), prober);
        let probing = shutdown.clone().run_until_cancelled_owned(probing);
        tasks.push(tokio::spawn(probing.map(drop)));
        let participation = admin.as_ref().map(HttpsServer::local_addr);
        if let Some(admin) = admin {
            let router = participation_router(&parts, registrar.clone());
            let stopped = shutdown.clone();
            tasks.push(tokio::spawn(async move {
                admin.serve(router, stopped.cancelled_owned()).await;
            }));
        }
        info!(%grpc, ?participation, "the orderer serves");
        Ok(OrdererHandle { grpc, participation, registrar, shutdown, tasks })
    }
}

async fn bind_grpc(parts: &OrdererParts, metrics: GrpcMetrics) -> Result<GrpcServer, StartError> {
    let settings = &parts.settings;
    let security = Security::tls(&parts.tls, settings.tls.client_auth);
    let options = GrpcOptions::from(&settings.limits);
    GrpcServer::bind(&settings.listen, options, security, Some(metrics))
        .await
        .map_err(|error| StartError::Listen { listener: "gRPC", source: Box::new(error) })
}

async fn bind_cluster(
    settings: &OrdererSettings,
    tls: &ReloadingTls,
    metrics: GrpcMetrics,
) -> Result<Option<GrpcServer>, StartError> {
    if settings.cluster.listen.is_empty() {
        return Ok(None);
    }
    let security = Security::tls(tls, ClientAuth::Required);
    let options = GrpcOptions::from(&settings.limits);
    GrpcServer::bind(&settings.cluster.listen, options, security, Some(metrics))
        .await
        .map(Some)
        .map_err(|error| StartError::Listen { listener: "cluster", source: Box::new(error) })
}

async fn bind_participation(
    parts: &OrdererParts,
    tls: ReloadingTls,
) -> Result<Option<HttpsServer>, StartError> {
    let settings = &parts.settings;
    if settings.participation.listen.is_empty() {
        return Ok(None);
    }
    let security = Security::Tls {
        tls,
        client_auth: ClientAuth::Required,
        client_roots: parts.admin_roots.clone(),
    };
    let options = HttpsOptions::from(&settings.limits);
    HttpsServer::bind(&settings.participation.listen, options, security)
        .await
        .map(Some)
        .map_err(|error| StartError::Listen { listener: "participation", source: Box::new(error) })
}

fn participation_router(parts: &OrdererParts, registrar: Arc<Registrar>) -> axum::Router {
    let settings = &parts.settings.participation;
    let commands = commands::router(registrar.clone(), parts.settings.limits.max_message_bytes);
    let router = participation::router(registrar, settings.max_request_body_bytes).merge(commands);
    if !settings.root_cas.is_empty() {
        return router;
    }
    let all = Administrators { local_msp: parts.local_msp.clone(), tls: parts.tls.clone() };
    router.layer(from_fn_with_state(all, Administrators::guard))
}

fn board(parts: &OrdererParts, registrar: &Arc<Registrar>) -> Result<BoardService, StartError> {
    let board = BoardParts {
        host: registrar.clone(),
        msp_id: parts.identity.current().msp_id().clone(),
        local_msp: parts.local_msp.clone(),
        binding: parts.settings.tls.client_auth.into(),
    };
    BoardService::new(board, &parts.settings.limits, &parts.registry).map_err(StartError::Metrics)
}

fn routes(
    parts: &OrdererParts,
    registrar: &Arc<Registrar>,
    deliver_metrics: DeliverMetrics,
    metrics: Metrics,
    (budget, shutdown): (&Budget, &CancellationToken),
) -> Routes {
    let settings = &parts.settings;
    let limit = settings.limits.max_message_bytes;
    let binding = settings.tls.client_auth.into();
    let mut options = DeliverOptions::new(&settings.limits, binding, shutdown.clone());
    options.metrics = Some(deliver_metrics);
    let broadcast = BroadcastService {
        registrar: registrar.clone(),
        deliver: DeliverService::new(registrar.clone(), options).counted(budget.refusals()),
        shutdown: shutdown.clone(),
        in_flight: settings.orderer_limits.broadcast_in_flight,
        slots: budget.slots("broadcast_streams", settings.orderer_limits.broadcast_streams),
        metrics: Arc::new(metrics),
    };
    let broadcast = AtomicBroadcastServer::new(broadcast)
        .max_decoding_message_size(limit)
        .max_encoding_message_size(limit);
    let keyed = ClusterServer::new(ClusterService::new(registrar.clone(), shutdown.clone()))
        .max_decoding_message_size(limit)
        .max_encoding_message_size(limit);
    let signed = NodeService::new(registrar.clone(), shutdown.clone());
    let signed = ClusterNodeServiceServer::new(signed)
        .max_decoding_message_size(limit)
        .max_encoding_message_size(limit);
    Routes::new(broadcast)
        .add_service(keyed)
        .add_service(signed)
        .add_service(RoutingService::server(registrar.clone()))
        .add_service(EchoService::server())
}

impl OrdererHandle {
    /// The address of the gRPC listener.
    #[must_use]
    pub fn grpc_addr(&self) -> SocketAddr {
        self.grpc
    }

    /// The address of the participation API, if it is on.
    #[must_use]
    pub fn participation_addr(&self) -> Option<SocketAddr> {
        self.participation
    }

    /// The channels.
    #[must_use]
    pub fn registrar(&self) -> &Arc<Registrar> {
        &self.registrar
    }

    /// Shuts the orderer down: hands leadership over if possible, writes the ordered blocks, and
    /// gives open calls time to end.
    pub async fn shutdown(self) {
        self.registrar.stop().await;
        self.shutdown.cancel();
        for task in self.tasks {
            let _ = task.await;
        }
    }
}
