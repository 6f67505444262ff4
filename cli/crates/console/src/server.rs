//! Starts a console, and serves it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::DefaultBodyLimit;
use axum::routing::get;
use axum::{Router, middleware};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use weft_api::ConsoleRole;
use weft_base::address::HostPort;
use weft_base::shares::Shares;
use weft_index::{Index, Location};
use weft_model::console::{PORT, Settings};
use weft_rpc::https::{HttpsOptions, HttpsServer};
use weft_rpc::listen::{ListenOptions, Security};
use weft_rpc::tls::{ReloadingTls, TlsFiles, WatchGuard};

use crate::app::App;
use crate::counters::Counters;
use crate::error::ConsoleError;
use crate::login::{self, Provider};
use crate::metrics;
use crate::network::{Description, Network, ProfileSource};
use crate::problem::{Kind, Problem};
use crate::rate::Rate;
use crate::sessions::{Sessions, random_text};
use crate::supervise::Supervisor;
use crate::{api, database, guard, leases, outbound, pages};

/// Behind a proxy all connections come from one address.
const CONNECTIONS: usize = 4096;
/// Above the idle time of common load balancers, which fail a request if the server closes first.
const IDLE_SECONDS: u32 = 620;
/// How long open requests may take at shutdown: a submit waits 30 seconds for its commit.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(35);
const METRICS_CONNECTIONS: usize = 64;
const METRICS_TIMEOUT: Duration = Duration::from_secs(20);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
const TLS_RELOAD_INTERVAL: Duration = Duration::from_secs(10);

/// What a console is started with.
pub struct Options {
    /// Its settings. They name a database, unless `database_url` does.
    pub settings: Settings,
    /// The network's nodes.
    pub profile: ProfileSource,
    /// A PostgreSQL URL that overrides the settings' database.
    pub database_url: Option<String>,
    /// What the person who starts it may do, if the settings have no login.
    pub owner: ConsoleRole,
}

/// A console that listens, and follows its channels.
pub struct Console {
    server: HttpsServer,
    router: Router,
    supervisor: Supervisor,
    lasting: Paused,
    _reloading: Option<WatchGuard>,
}

/// A console that has closed its port and its index. It keeps its address, its token and its sessions.
pub struct Paused {
    settings: Settings,
    source: Arc<ProfileSource>,
    location: Location,
    sessions: Arc<Sessions>,
    bound: SocketAddr,
    url: String,
    token: Option<String>,
}

impl Console {
    /// Opens the keys, the port and the index.
    ///
    /// # Errors
    /// [`ConsoleError`] says which of them cannot be used.
    pub async fn start(options: Options) -> Result<Self, ConsoleError> {
        let Options { mut settings, profile, database_url, owner } = options;
        check(&settings)?;
        let network = Network::open(Description::read(&profile, &settings)?)?;
        let (server, reloading) = listen(&settings).await?;
        let url = url_of(&settings, server.local_addr());
        let sessions = Sessions::new(server.local_addr().port(), url.starts_with("https:"));
        let token = (!settings.has_login())
            .then(random_text)
            .transpose()
            .map_err(ConsoleError::step("make a token"))?;
        match &token {
            Some(token) => {
                sessions.set_owner_token(token);
                settings.roles = vec![owner];
            }
            // Deleting a token's file revokes it, and must not keep the others out.
            None => {
                if let Err(error) = sessions.read_tokens(&settings) {
                    tracing::warn!(error = weft_base::report(&error), "a token does not work");
                }
            }
        }
        let location = database::location(&settings, database_url)?;
        let lasting = Paused {
            settings,
            source: Arc::new(profile),
            location,
            sessions: Arc::new(sessions),
            bound: server.local_addr(),
            url,
            token,
        };
        Self::open(lasting, network, (server, reloading)).await
    }

    async fn open(
        lasting: Paused,
        network: Network,
        (server, reloading): (HttpsServer, Option<WatchGuard>),
    ) -> Result<Self, ConsoleError> {
        let settings = lasting.settings.clone();
        let provider = settings
            .oidc
            .as_ref()
            .zip(settings.url.as_ref())
            .map(|(oidc, url)| Provider::new(oidc, url));
        let provider = provider.transpose()?;
        let client = outbound::client(settings.webhooks.ca.as_deref())?;
        let opening = format!("open {}", lasting.location);
        let index = Index::open(lasting.location.clone()).await;
        let app = Arc::new(App {
            index: index.map_err(ConsoleError::step(opening))?,
            network: RwLock::new(Arc::new(network)),
            channels: RwLock::default(),
            busy_keys: Mutex::default(),
            channel_added: Notify::new(),
            replica: random_text().map_err(ConsoleError::step("make the replica's name"))?,
            metrics: Counters::new().map_err(ConsoleError::step("set up the metrics"))?,
            failure: Mutex::default(),
            sessions: lasting.sessions.clone(),
            rate: Mutex::new(Rate::new(settings.limits.requests_per_second)),
            streams: Shares::new(settings.limits.streams as usize),
            is_stopping: watch::Sender::new(false),
            settings,
        });
        leases::join(&app).await.map_err(ConsoleError::step("join the other replicas"))?;
        app.sessions
            .settle(&app.index, &app.settings, &app.network())
            .await
            .map_err(ConsoleError::step("find the sessions"))?;
        let router = router(&app, provider);
        let source = lasting.source.clone();
        let mut supervisor = Supervisor { app, source, client, tasks: JoinSet::new() };
        let App { sessions, index, .. } = &*supervisor.app;
        supervisor.tasks.spawn(crate::sessions::recheck(sessions.clone(), index.clone()));
        supervisor.tasks.spawn(leases::keep(supervisor.app.clone()));
        if let Some(server) = listen_for_metrics(&supervisor.app.settings).await? {
            let router = Router::new().route("/metrics", get(metrics::of_all));
            let router = router.with_state(supervisor.app.clone());
            supervisor.tasks.spawn(server.serve(router, std::future::pending()));
        }
        supervisor.find_channels().await;
        Ok(Self { server, router, supervisor, lasting, _reloading: reloading })
    }

    /// The address at which people open it.
    pub fn url(&self) -> &str {
        &self.lasting.url
    }

    /// The token of a console without a login. It lasts as long as the process.
    pub fn token(&self) -> Option<&str> {
        self.lasting.token.as_deref()
    }

    /// Serves until `shutdown` is done.
    pub async fn serve(self, shutdown: impl Future<Output = ()> + Send) {
        self.serve_until(shutdown).await;
    }

    /// Serves until `pause` is done, and then closes the index, so that its file can be replaced.
    pub async fn serve_until_paused(self, pause: impl Future<Output = ()> + Send) -> Paused {
        let index = self.supervisor.app.index.clone();
        let paused = self.serve_until(pause).await;
        if tokio::time::timeout(SHUTDOWN_TIMEOUT, index.close()).await.is_err() {
            tracing::warn!("a query still uses the index");
        }
        paused
    }

    async fn serve_until(mut self, shutdown: impl Future<Output = ()> + Send) -> Paused {
        let app = self.supervisor.app.clone();
        let shutdown = async {
            shutdown.await;
            app.is_stopping.send_replace(true);
        };
        tokio::select! {
            () = self.server.serve(self.router, shutdown) => {}
            () = self.supervisor.run() => {}
        }
        self.supervisor.tasks.shutdown().await;
        let closing = async { leases::leave(&app).await.and(app.index.flush().await) };
        if let Ok(Err(error)) = tokio::time::timeout(SHUTDOWN_TIMEOUT, closing).await {
            tracing::warn!(error = weft_base::report(&error), "failed to close the index");
        }
        self.lasting
    }
}

impl Paused {
    /// Opens the same port again, and the index as it is now.
    ///
    /// # Errors
    /// As [`Console::start`].
    pub async fn resume(self) -> Result<Console, ConsoleError> {
        let network = Network::open(Description::read(&self.source, &self.settings)?)?;
        let at_same_port =
            Settings { listen: Some(self.bound.to_string()), ..self.settings.clone() };
        let listening = listen(&at_same_port).await?;
        Console::open(self, network, listening).await
    }
}

fn check(settings: &Settings) -> Result<(), ConsoleError> {
    let mut faults = settings.faults();
    faults.extend(crate::origins::faults(settings));
    let has_path = |url: &String| outbound::parse(url).is_none_or(|url| url.path() != "/");
    if settings.url.as_ref().is_some_and(has_path) {
        faults.push("url must be like https://ledger.example, without a path".to_owned());
    }
    let unusable = settings.webhooks.allow.iter().filter(|url| outbound::parse(url).is_none());
    faults.extend(unusable.map(|url| format!("webhooks.allow: {url:?} is no http or https URL")));
    let unusable = settings.channels.iter().filter_map(|id| weft_types::ChannelId::new(id).err());
    faults.extend(unusable.map(|error| error.to_string()));
    if faults.is_empty() { Ok(()) } else { Err(ConsoleError::Settings(faults.join("\n"))) }
}

async fn listen(settings: &Settings) -> Result<(HttpsServer, Option<WatchGuard>), ConsoleError> {
    let address = settings.listen.clone().unwrap_or_else(|| format!("127.0.0.1:{PORT}"));
    let Some(HostPort { host, .. }) = HostPort::parse(&address) else {
        return Err(ConsoleError::Settings(format!(
            "listen must be HOST:PORT, such as 127.0.0.1:{PORT}"
        )));
    };
    if !outbound::is_loopback(host) && !settings.has_login() {
        let fault = format!(
            "a console without a login listens on loopback, such as 127.0.0.1:{PORT}; for {address}, set oidc or tokens in --settings"
        );
        return Err(ConsoleError::Settings(fault));
    }
    let tls = settings.tls.clone().map(|pair| {
        let files = TlsFiles {
            cert: pair.cert,
            key: pair.key,
            root_cas: Vec::new(),
            client_root_cas: Vec::new(),
            crls: Vec::new(),
        };
        ReloadingTls::load(files).map_err(ConsoleError::step("use the console's TLS certificate"))
    });
    let tls = tls.transpose()?;
    let security = tls.clone().map_or(Security::Plain, Security::ServerTls);
    let listen = ListenOptions {
        max_connections: CONNECTIONS,
        stranger_connections: CONNECTIONS,
        handshake_timeout: Duration::from_secs(
            settings.limits.idle_seconds.unwrap_or(IDLE_SECONDS).into(),
        ),
    };
    let options = HttpsOptions { listen, shutdown_timeout: DRAIN_TIMEOUT };
    let server =
        HttpsServer::bind(&address, options, security).await.map_err(ConsoleError::Listen)?;
    Ok((server, tls.map(|tls| tls.watch(TLS_RELOAD_INTERVAL))))
}

async fn listen_for_metrics(settings: &Settings) -> Result<Option<HttpsServer>, ConsoleError> {
    let Some(address) = &settings.metrics_listen else { return Ok(None) };
    let listen = ListenOptions {
        max_connections: METRICS_CONNECTIONS,
        stranger_connections: METRICS_CONNECTIONS,
        handshake_timeout: METRICS_TIMEOUT,
    };
    let options = HttpsOptions { listen, shutdown_timeout: SHUTDOWN_TIMEOUT };
    let bound = HttpsServer::bind(address, options, Security::Plain).await;
    bound.map(Some).map_err(ConsoleError::step("listen for requests of metrics"))
}

fn url_of(settings: &Settings, bound: SocketAddr) -> String {
    let scheme = if settings.tls.is_some() { "https" } else { "http" };
    match &settings.url {
        Some(url) => url.trim_end_matches('/').to_owned(),
        None if bound.ip().is_loopback() => format!("{scheme}://{bound}"),
        None => format!("{scheme}://localhost:{}", bound.port()),
    }
}

fn router(app: &Arc<App>, provider: Option<Provider>) -> Router {
    let guarded = api::router()
        .merge(pages::router())
        .merge(login::router(provider))
        .route("/metrics", get(metrics::of_visitor))
        .route("/channels/{channel}/live", get(api::heights))
        .fallback(async || Problem::not_found("page or route"))
        .method_not_allowed_fallback(async || {
            Problem::new(Kind::Method, "the route does not have this method")
        })
        .layer(DefaultBodyLimit::max(app.settings.limits.body_bytes as usize))
        .layer(middleware::from_fn_with_state(app.clone(), guard::guard));
    // These say nothing about the ledger, and a probe knows no host name.
    guarded.merge(pages::assets()).route("/healthz", get(async || "OK")).with_state(app.clone())
}
