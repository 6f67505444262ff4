//! The running operator: a port for health and metrics, leader election, controllers.

use std::future::Future;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use tokio::sync::Semaphore;
use tokio::sync::watch::{Receiver, Sender};
use weft_converge::Connections;
use weft_objects::names::CLUSTER_DOMAIN;
use weft_objects::packages::Toolchains;
use weft_ops::health::Health;
use weft_ops::logging::{self, LogHandle, LoggingError};
use weft_ops::metrics::{self as ops_metrics, BuildInfo};
use weft_ops::service::Operations;
use weft_rpc::https::HttpsOptions;
use weft_rpc::listen::{ListenError, Security};
use weft_settings::{Limits, LogFormat, Logging, SettingsError, duration, key_tables};

use super::apply::Applier;
use super::clients;
use super::controllers::stores::WatchEnded;
use super::controllers::{self, context::Context, namespaces, watch};
use super::election::{Election, Times};
use super::events::Events;
use super::metrics::Metrics;
use super::workload_identity::{Grants, WorkloadIdentity};

/// How often unused connections are dropped, and after which time.
const PRUNE: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(300));

/// After which time an object that nobody applied is forgotten; each is applied more often.
const FORGOTTEN: Duration = Duration::from_secs(3600);

/// Ledgers that are on their way to or from backups at the same time.
const TRANSFERS: usize = 3;

/// Arguments of `weft-operator run`.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    /// Image of nodes whose spec names none.
    #[arg(long, env = "WEFT_NODE_IMAGE", default_value = concat!("weft-node:", env!("CARGO_PKG_VERSION")))]
    pub node_image: String,
    /// Image of consoles whose spec names none: the operator's own, which has the program `weft`.
    #[arg(long, env = "WEFT_CONSOLE_IMAGE", default_value = concat!("weft-operator:", env!("CARGO_PKG_VERSION")))]
    pub console_image: String,
    /// Image in which source packages in Go are built and run.
    #[arg(long, env = "WEFT_GO_IMAGE", default_value = "golang:1.27")]
    pub go_image: String,
    /// Image in which source packages for Node.js are built and run.
    #[arg(long, env = "WEFT_NODEJS_IMAGE", default_value = "node:26")]
    pub nodejs_image: String,
    /// Image in which source packages in Java are built and run.
    #[arg(long, env = "WEFT_JAVA_IMAGE", default_value = "maven:3-eclipse-temurin-25")]
    pub java_image: String,
    /// Folder of the backups whose destination is a volume.
    #[arg(long, env = "WEFT_BACKUP_DIR")]
    pub backup_dir: Option<PathBuf>,
    /// Buckets that namespaces may use with the identity of this pod, as JSON such as
    /// `[{"namespace": "ledgers", "bucket": "backups", "prefix": "ledgers"}]`.
    #[arg(long, env = "WEFT_BACKUP_GRANTS", default_value = "[]")]
    pub backup_grants: Grants,
    /// Most requests to the API server in a second. Those for the Lease do not count.
    #[arg(long, env = "WEFT_API_RATE", default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    pub api_rate: u64,
    /// Namespaces to watch, separated by commas; all when empty.
    #[arg(long, env = "WEFT_NAMESPACE", default_value = "", value_delimiter = ',')]
    pub namespace: Vec<String>,
    /// DNS domain of the cluster. Certificates name Services in it, too.
    #[arg(long, env = "WEFT_CLUSTER_DOMAIN", default_value = CLUSTER_DOMAIN)]
    pub cluster_domain: String,
    /// Address of the port for health and metrics.
    #[arg(long, env = "WEFT_LISTEN", default_value = "0.0.0.0:8080")]
    pub listen: String,
    /// Whether replicas elect a leader; without it there must be one replica only.
    #[arg(long, env = "WEFT_LEADER_ELECT", default_value_t = true, action = clap::ArgAction::Set)]
    pub leader_elect: bool,
    /// How long others leave a Lease alone that is not renewed.
    #[arg(long, env = "WEFT_LEASE_DURATION", default_value = "15s", value_parser = duration::parse)]
    pub lease_duration: Duration,
    /// How long a leader leads without a renewal; shorter than the Lease's duration.
    #[arg(long, env = "WEFT_LEASE_DEADLINE", default_value = "10s", value_parser = duration::parse)]
    pub lease_deadline: Duration,
    /// Time between two renewals; shorter than the deadline.
    #[arg(long, env = "WEFT_LEASE_RENEWAL", default_value = "5s", value_parser = duration::parse)]
    pub lease_renewal: Duration,
    /// Name of the Lease for the election.
    #[arg(long, env = "WEFT_LEASE_NAME", default_value = "weft-operator")]
    pub lease_name: String,
    /// Namespace of that Lease.
    #[arg(long, env = "WEFT_LEASE_NAMESPACE", default_value = "default")]
    pub lease_namespace: String,
    /// Name of this replica; that of its pod in a cluster.
    #[arg(long, env = "POD_NAME")]
    pub identity: Option<String>,
    /// Form of log lines: text or json.
    #[arg(long, env = "WEFT_LOG_FORMAT", default_value = "text", value_parser = log_format)]
    pub log_format: LogFormat,
    /// Log filter, such as `info` or `info,weft_operator=debug`.
    #[arg(long, env = "WEFT_LOG", default_value = "info")]
    pub log: String,
}

fn log_format(text: &str) -> Result<LogFormat, String> {
    match text {
        "text" => Ok(LogFormat::Text),
        "json" => Ok(LogFormat::Json),
        other => Err(format!("{other:?} is neither text nor json")),
    }
}

/// Why the operator cannot run.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A variable of the environment.
    #[error(transparent)]
    Settings(SettingsError),
    /// Logging.
    #[error("failed to set up logging")]
    Logging(#[source] LoggingError),
    /// Metrics.
    #[error("failed to set up metrics")]
    Metrics(#[source] prometheus::Error),
    /// The API server.
    #[error("failed to reach the Kubernetes API server")]
    Client(#[source] Box<kube::Error>),
    /// The caches are no longer filled.
    #[error(transparent)]
    Watch(WatchEnded),
    /// The port.
    #[error("failed to serve health and metrics at {address}")]
    Listen {
        /// Where.
        address: String,
        /// Why.
        #[source]
        source: Box<ListenError>,
    },
    /// Signals cannot be received.
    #[error("failed to listen for signals")]
    Signals(#[source] std::io::Error),
    /// The times of the Lease.
    #[error(
        "the Lease's duration must be longer than its deadline, and that longer than the time between \
         renewals"
    )]
    Times,
}

/// Runs the operator until it is asked to stop.
///
/// # Errors
/// [`RunError`].
pub async fn run(args: RunArgs) -> Result<(), RunError> {
    let limit = key_tables::limit(std::env::var_os(key_tables::VARIABLE));
    weft_crypto::limit_key_tables(limit.map_err(RunError::Settings)?);
    let logging = Logging { spec: args.log.clone(), format: args.log_format, ..Logging::default() };
    let logging = logging::init(&logging).map_err(RunError::Logging)?;
    let build = BuildInfo {
        component: "operator".to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        commit: weft_ops::version::commit().to_owned(),
    };
    let registry = ops_metrics::registry(&build).map_err(RunError::Metrics)?;
    let metrics = Metrics::register(&registry).map_err(RunError::Metrics)?;
    let clients =
        clients::connect(args.api_rate).await.map_err(|error| RunError::Client(Box::new(error)))?;
    let (stopping, stopped) = tokio::sync::watch::channel(false);
    let port = serve(&args, registry, logging, build, ended(stopped.clone())).await?;
    signals(stopping)?;
    let result = lead(&args, &clients, &metrics, stopped).await;
    port.abort();
    result
}

async fn serve(
    args: &RunArgs,
    registry: prometheus::Registry,
    logging: LogHandle,
    build: BuildInfo,
    stop: impl Future<Output = ()> + Send + 'static,
) -> Result<tokio::task::JoinHandle<()>, RunError> {
    let operations = Operations { health: Health::new(), registry, logging, build };
    let options = HttpsOptions::from(&Limits::default());
    let server =
        operations.bind(&args.listen, options, Security::Plain).await.map_err(|source| {
            RunError::Listen { address: args.listen.clone(), source: Box::new(source) }
        })?;
    tracing::info!(address = %server.local_addr(), "health and metrics are served");
    Ok(tokio::spawn(server.serve(stop)))
}

fn signals(stopping: Sender<bool>) -> Result<(), RunError> {
    use tokio::signal::unix::{SignalKind, signal};
    let mut terminate = signal(SignalKind::terminate()).map_err(RunError::Signals)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(RunError::Signals)?;
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("ending");
        let _ = stopping.send(true);
    });
    Ok(())
}

/// Resolves when the operator is asked to stop.
async fn ended(mut stopped: Receiver<bool>) {
    // A dropped sender means the end as well.
    let _ = stopped.wait_for(|stopped| *stopped).await;
}

async fn lead(
    args: &RunArgs,
    (client, for_lease): &(Client, Client),
    metrics: &Metrics,
    stopped: Receiver<bool>,
) -> Result<(), RunError> {
    if !args.leader_elect {
        metrics.leads(true);
        return reconcile(args, client, metrics, ended(stopped)).await.map_err(RunError::Watch);
    }
    let times = Times {
        lease: args.lease_duration,
        deadline: args.lease_deadline,
        renew: args.lease_renewal,
    };
    if !times.are_in_order() {
        return Err(RunError::Times);
    }
    let identity = args.identity.clone().unwrap_or_else(own_name);
    let (namespace, name) = (&args.lease_namespace, &args.lease_name);
    loop {
        let election = Election::new(for_lease.clone(), namespace, name, &identity, times);
        let mut leadership = tokio::select! {
            leadership = election.lead() => leadership,
            () = ended(stopped.clone()) => return Ok(()),
        };
        metrics.leads(true);
        let finished = tokio::select! {
            () = leadership.keep() => None,
            result = reconcile(args, client, metrics, ended(stopped.clone())) => Some(result),
        };
        metrics.leads(false);
        if let Some(result) = finished {
            leadership.release().await;
            return result.map_err(RunError::Watch);
        }
        // Everything that acted as the leader has been dropped. On a machine without time for its
        // processes a new one would have the same fate, and begin with empty caches.
        tracing::warn!("standing by for the Lease again");
    }
}

/// A unique name, for an operator that runs outside of a cluster.
fn own_name() -> String {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    format!("{}-{}", host.trim(), std::process::id())
}

/// Watches and reconciles until `stop` resolves: every namespace, or each of those named.
async fn reconcile(
    args: &RunArgs,
    client: &Client,
    metrics: &Metrics,
    stop: impl Future<Output = ()>,
) -> Result<(), WatchEnded> {
    let named: Vec<Option<String>> =
        args.namespace.iter().filter(|name| !name.is_empty()).cloned().map(Some).collect();
    let scopes = if named.is_empty() { vec![None] } else { named };
    let shared = Arc::new(Shared {
        applier: Applier::new(client.clone(), metrics.clone()),
        events: Events::new(client.clone(), args.identity.clone()),
        connections: Connections::default(),
        node_image: args.node_image.clone(),
        console_image: args.console_image.clone(),
        toolchains: Toolchains {
            go: args.go_image.clone(),
            node: args.nodejs_image.clone(),
            java: args.java_image.clone(),
        },
        cluster_domain: args.cluster_domain.clone(),
        backup_dir: args.backup_dir.clone(),
        workload_identity: Arc::new(WorkloadIdentity::new(args.backup_grants.clone(), |name| {
            std::env::var(name).ok()
        })),
        transfers: Arc::new(Semaphore::new(TRANSFERS)),
    });
    let (ending, ended_here) = tokio::sync::watch::channel(false);
    let controllers = scopes
        .into_iter()
        .map(|namespace| in_scope(client, metrics, &shared, namespace, ended(ended_here.clone())));
    let controllers = futures::future::try_join_all(controllers);
    tokio::pin!(controllers);
    let mut prune = tokio::time::interval(PRUNE.0);
    tokio::pin!(stop);
    loop {
        tokio::select! {
            () = &mut stop => break,
            result = &mut controllers => return result.map(drop),
            _ = prune.tick() => {
                shared.connections.prune(PRUNE.1);
                shared.applier.prune(FORGOTTEN);
            }
        }
    }
    let _ = ending.send(true);
    controllers.await.map(drop)
}

/// What the controllers of all namespaces share.
struct Shared {
    applier: Applier,
    events: Events,
    connections: Connections,
    node_image: String,
    console_image: String,
    toolchains: Toolchains,
    cluster_domain: String,
    backup_dir: Option<PathBuf>,
    workload_identity: Arc<WorkloadIdentity>,
    transfers: Arc<Semaphore>,
}

async fn in_scope(
    client: &Client,
    metrics: &Metrics,
    shared: &Shared,
    namespace: Option<String>,
    stop: impl Future<Output = ()>,
) -> Result<(), WatchEnded> {
    let began = std::time::Instant::now();
    let (stores, requests, drive) = watch::start(client, namespace.as_deref(), metrics);
    let context = Context {
        stores: stores.clone(),
        applier: shared.applier.clone(),
        events: shared.events.clone(),
        metrics: metrics.clone(),
        connections: shared.connections.clone(),
        enrollments: Default::default(),
        node_image: shared.node_image.clone(),
        console_image: shared.console_image.clone(),
        toolchains: shared.toolchains.clone(),
        cluster_domain: shared.cluster_domain.clone(),
        shipments: Default::default(),
        unstored_keys: Default::default(),
        backup_dir: shared.backup_dir.clone(),
        workload_identity: shared.workload_identity.clone(),
        transfers: shared.transfers.clone(),
    };
    let work = async {
        let mut stop = Box::pin(stop);
        tokio::select! {
            seen = stores.wait_until_ready() => seen?,
            () = &mut stop => return Ok(()),
        }
        tracing::info!(seconds = began.elapsed().as_secs_f64(), "listed its objects");
        controllers::run(context.clone(), requests, stop).await;
        Ok(())
    };
    tokio::select! {
        ended = watch::beside(drive, work) => ended,
        never = namespaces::follow(&context, namespace.as_deref()) => match never {},
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use weft_apiserver::{ApiServer, Fault};

    use super::*;

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        run: RunArgs,
    }

    const TIMES: [&str; 3] =
        ["--lease-duration=3s", "--lease-deadline=1s", "--lease-renewal=200ms"];

    /// Waits until the Lease is that of the operator.
    async fn leads(server: &ApiServer) {
        let is_held = || {
            let lease = server.object("Lease", "default", "weft-operator");
            lease.is_some_and(|lease| lease["spec"]["holderIdentity"] == "a")
        };
        for _ in 0..600 {
            if is_held() {
                return;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        panic!("the Lease is not taken");
    }

    #[tokio::test]
    async fn an_operator_that_loses_its_lease_waits_for_it() {
        let server = ApiServer::new();
        let args = Command::parse_from(["run", "--identity=a"].into_iter().chain(TIMES)).run;
        let metrics = Metrics::register(&prometheus::Registry::new()).unwrap();
        let (stopping, stopped) = tokio::sync::watch::channel(false);
        let client = (server.client(), server.client());
        let operator =
            tokio::spawn(async move { lead(&args, &client, &metrics, stopped).await.is_ok() });
        leads(&server).await;
        // Another replica took it and gave it back.
        server.edit("Lease", "default", "weft-operator", |lease| {
            lease["spec"]["holderIdentity"] = "".into();
        });
        leads(&server).await;
        stopping.send(true).unwrap();
        assert!(operator.await.unwrap());
    }

    #[tokio::test]
    async fn an_operator_that_is_stopped_before_it_has_listed_its_objects_ends_in_order() {
        let server = ApiServer::new();
        server.fail(Box::new(|_| Some(Fault::Hang)));
        let args = Command::parse_from(["run", "--leader-elect=false"]).run;
        let metrics = Metrics::register(&prometheus::Registry::new()).unwrap();
        let (_stopping, stopped) = tokio::sync::watch::channel(true);
        let clients = (server.client(), server.client());
        lead(&args, &clients, &metrics, stopped).await.unwrap();
    }
}
