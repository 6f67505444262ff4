//! The gRPC server: HTTP/2 limits, keepalive, metrics, the budget of callers and an orderly
//! shutdown.
//!
//! The size limit of messages that are received is the budget's, by method and caller. Each
//! generated service has one more, which is smaller by default: pass `limits.max_message_bytes`
//! to its `max_decoding_message_size` and `max_encoding_message_size`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt as _;
use http::Request;
use tokio::sync::oneshot;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic::service::Routes;
use tonic::transport::Server;
use tower::Service;
use tower::layer::util::{Identity, Stack};
use weft_settings::Limits;

use crate::budget::{Budget, BudgetLayer, BudgetOptions, Refusals};
use crate::coalesce::Coalesced;
use crate::deadline::DeadlineLayer;
use crate::listen::{Connections, ListenError, ListenOptions, Listener, Security};
use crate::metrics::{GrpcMetrics, MetricsLayer};
use crate::missing::MissingLayer;
use crate::shortcut::{Answer, Shortcut};
use crate::tls::Alpn;

/// Bytes that a client may send on one stream before the server has read them. Larger than
/// HTTP/2's 64 KiB for throughput over distance, small enough for many streams.
const STREAM_WINDOW: u32 = 256 * 1024;
/// The same for all streams of a connection.
const CONNECTION_WINDOW: u32 = 1024 * 1024;
/// Largest sum of a request's headers, bytes.
const MAX_HEADER_LIST: u32 = 16 * 1024;

/// The failure of a server.
#[derive(Debug, thiserror::Error)]
#[error("failed to serve gRPC at {address}: {source}")]
pub struct ServeError {
    /// The address bound.
    pub address: SocketAddr,
    /// The transport's error.
    #[source]
    pub source: tonic::transport::Error,
}

/// Limits of a gRPC server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GrpcOptions {
    /// Limits of the listener.
    pub listen: ListenOptions,
    /// Open calls of a connection.
    pub max_concurrent_streams: u32,
    /// Interval of pings; zero sends none.
    pub keepalive_interval: Duration,
    /// Time for a ping to be answered.
    pub keepalive_timeout: Duration,
    /// Time for open calls to end at shutdown, after which connections are closed.
    pub shutdown_timeout: Duration,
    /// Limits of all callers together.
    pub budget: BudgetOptions,
}

impl From<&Limits> for GrpcOptions {
    fn from(limits: &Limits) -> Self {
        Self {
            listen: limits.into(),
            max_concurrent_streams: limits.max_concurrent_streams,
            keepalive_interval: limits.keepalive.interval,
            keepalive_timeout: limits.keepalive.timeout,
            shutdown_timeout: limits.shutdown_timeout,
            budget: limits.into(),
        }
    }
}

/// A bound gRPC server that does not serve yet.
#[derive(Debug)]
pub struct GrpcServer {
    listener: Listener,
    options: GrpcOptions,
    metrics: Option<GrpcMetrics>,
    budget: Budget,
    shortcut: Option<Arc<Shortcut>>,
}

/// The layers of a server.
type Layers =
    Stack<MissingLayer, Stack<BudgetLayer, Stack<DeadlineLayer, Stack<MetricsLayer, Identity>>>>;

impl GrpcServer {
    /// Binds `host:port` (port 0 picks a free one).
    ///
    /// # Errors
    /// [`ListenError`] when the address cannot be bound or TLS not be set up.
    pub async fn bind(
        address: &str,
        options: GrpcOptions,
        security: Security,
        metrics: Option<GrpcMetrics>,
    ) -> Result<Self, ListenError> {
        let refusals = metrics.as_ref().map_or_else(Refusals::default, |m| m.refusals().clone());
        let listener = Listener::bind(address, options.listen, security, Alpn::H2).await?;
        let listener = listener.counted(&refusals);
        let budget = Budget::new(options.budget, refusals);
        Ok(Self { listener, options, metrics, budget, shortcut: None })
    }

    /// Accepts clients without TLS too ([`Listener::accepting_plain`]).
    #[must_use]
    pub fn accepting_plain(self) -> Self {
        Self { listener: self.listener.accepting_plain(), ..self }
    }

    /// Shares a budget with other servers and services of the process.
    #[must_use]
    pub fn with_budget(self, budget: &Budget) -> Self {
        Self { budget: budget.clone(), ..self }
    }

    /// Serves a generated server beside the routes, at less cost for each call.
    #[must_use]
    pub fn with_busiest<S>(self, server: Option<S>) -> Self
    where
        S: Service<Request<Body>, Future = Answer> + NamedService + Clone + Send + Sync + 'static,
    {
        Self { shortcut: server.map(Shortcut::new), ..self }
    }

    /// The address bound.
    pub fn local_addr(&self) -> SocketAddr {
        self.listener.local_addr()
    }

    /// The open connections.
    pub fn connections(&self) -> Connections {
        self.listener.connections()
    }

    /// Serves until `shutdown` is done, then stops accepting, waits for open calls up to the
    /// shutdown timeout and closes the remaining connections. Endless streams (such as Deliver)
    /// should end themselves at shutdown, or they delay it by the whole timeout.
    ///
    /// # Errors
    /// [`ServeError`] when the transport fails.
    pub async fn serve(
        self,
        routes: Routes,
        shutdown: impl Future<Output = ()> + Send,
    ) -> Result<(), ServeError> {
        let address = self.local_addr();
        let connections = self.connections();
        let (begun, draining) = oneshot::channel();
        let deadline = self.options.shutdown_timeout;
        let mut routes = routes.prepare();
        let shortcut = self.shortcut.clone();
        let services = tower::service_fn(move |request: Request<Body>| -> Answer {
            match &shortcut {
                Some(shortcut) if shortcut.takes(&request) => shortcut.call(request),
                _ => Box::pin(routes.call(request)),
            }
        });
        let server = self.builder().serve_with_incoming_shutdown(
            services,
            self.listener.into_incoming().map_ok(Coalesced::new),
            async {
                shutdown.await;
                let _ = begun.send(());
            },
        );
        let overdue = async {
            // An error means that the server ended by itself.
            if draining.await.is_ok() {
                tokio::time::sleep(deadline).await;
                connections.close_all();
            }
            std::future::pending::<()>().await;
        };
        tokio::select! {
            result = server => result.map_err(|source| ServeError { address, source }),
            () = overdue => Ok(()),
        }
    }

    fn builder(&self) -> Server<Layers> {
        let interval = self.options.keepalive_interval;
        let streams = self.options.max_concurrent_streams;
        Server::builder()
            .max_concurrent_streams(streams)
            // A client may give up all its calls at once. With the default, 20, the rest of the
            // connection would end with them.
            .http2_max_pending_accept_reset_streams(usize::try_from(streams).ok())
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .http2_max_header_list_size(MAX_HEADER_LIST)
            .http2_keepalive_interval(Some(interval).filter(|interval| !interval.is_zero()))
            .http2_keepalive_timeout(Some(self.options.keepalive_timeout))
            .layer(MetricsLayer(self.metrics.clone()))
            .layer(DeadlineLayer)
            .layer(BudgetLayer(self.budget.clone()))
            .layer(MissingLayer)
    }
}
