//! The gRPC server: HTTP/2 limits, keepalive, metrics, the budget of callers and an orderly
//! shutdown.
//!
//! The size limit of messages that are received is the budget's, by method and caller. Each
//! generated service has one more, which is smaller by default: pass `limits.max_message_bytes`
//! to its `max_decoding_message_size` and `max_encoding_message_size`.

mod connection;
mod pings;
mod stream;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use http::Request;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::body::Body;
use tonic::server::NamedService;
use tonic::service::Routes;
use tower::{Service, ServiceBuilder};
use weft_settings::Limits;

use crate::budget::{Budget, BudgetLayer, BudgetOptions, Refusals};
use crate::deadline::DeadlineLayer;
use crate::listen::{Connections, ListenError, ListenOptions, Listener, Security};
use crate::metrics::{GrpcMetrics, MetricsLayer};
use crate::missing::MissingLayer;
use crate::shortcut::{Answer, Shortcut};
use crate::tls::Alpn;
use connection::Serving;
use pings::Keepalive;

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
            max_concurrent_streams: limits.streams_of_connection(),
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
    /// None at present: a failure ends only its connection.
    pub async fn serve(
        self,
        routes: Routes,
        shutdown: impl Future<Output = ()> + Send,
    ) -> Result<(), ServeError> {
        let Self { listener, options, metrics, budget, shortcut } = self;
        let mut routes = routes.prepare();
        let service = ServiceBuilder::new()
            .layer(MetricsLayer(metrics))
            .layer(DeadlineLayer)
            .layer(BudgetLayer(budget))
            .layer(MissingLayer)
            .service_fn(move |request: Request<Body>| -> Answer {
                match &shortcut {
                    Some(shortcut) if shortcut.takes(&request) => shortcut.call(request),
                    _ => Box::pin(routes.call(request)),
                }
            });
        let keepalive =
            Keepalive { interval: options.keepalive_interval, timeout: options.keepalive_timeout };
        let serving = Serving { service, max_streams: options.max_concurrent_streams, keepalive };
        let tasks = TaskTracker::new();
        let stopping = CancellationToken::new();
        // A connection that cannot write does not read either, so only dropping it ends it.
        let closing = CancellationToken::new();
        let accepting = async {
            // However this ends, the socket closes and the connections take no more calls.
            let _stop = stopping.clone().drop_guard();
            let mut incoming = listener.into_incoming();
            while let Some(io) = incoming.next().await {
                let served = serving.clone().serve(io, stopping.child_token());
                tasks.spawn(closing.child_token().run_until_cancelled_owned(served));
            }
        };
        tokio::select! {
            () = accepting => {}
            () = shutdown => {}
        }
        tasks.close();
        if timeout(options.shutdown_timeout, tasks.wait()).await.is_err() {
            closing.cancel();
            tasks.wait().await;
        }
        Ok(())
    }
}
