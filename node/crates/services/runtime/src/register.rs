//! `protos.ChaincodeSupport`: the service at which contracts register (Fabric:
//! core/chaincode/chaincode_support.go), after their [`admission`](crate::admission).

use std::pin::Pin;
use std::sync::{Arc, OnceLock};

use futures::{Stream, StreamExt};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};
use weft_blocking::blocking;
use weft_protos::peer::ChaincodeMessage;
use weft_protos::peer::chaincode_support_server::{self, ChaincodeSupportServer};
use weft_rpc::listen::{PeerCertificates, PeerInfo};

use crate::admission::{Admitted, Holder, Refusal};
use crate::builds;
use crate::connection::Connection;
use crate::dial::{Registration, read_register, serve};
use crate::outbox::Outbox;
use crate::package::{PackageId, StoreError};
use crate::shared::Shared;

/// The service at which contracts register.
#[derive(Clone)]
pub struct ChaincodeSupport {
    shared: Arc<Shared>,
    slots: Arc<Semaphore>,
}

impl ChaincodeSupport {
    pub(crate) fn of(shared: &Arc<Shared>) -> Self {
        let shared = Arc::clone(shared);
        let slots = Arc::new(Semaphore::new(shared.config.max_registrations));
        Self { shared, slots }
    }

    /// The service for a gRPC server, with the runtime's limits.
    #[must_use]
    pub fn into_server(self) -> ChaincodeSupportServer<Self> {
        let limit = self.shared.config.max_message_bytes;
        ChaincodeSupportServer::new(self)
            .max_decoding_message_size(limit)
            .max_encoding_message_size(limit)
    }
}

#[tonic::async_trait]
impl chaincode_support_server::ChaincodeSupport for ChaincodeSupport {
    type RegisterStream = Pin<Box<dyn Stream<Item = Result<ChaincodeMessage, Status>> + Send>>;

    async fn register(
        &self,
        request: Request<Streaming<ChaincodeMessage>>,
    ) -> Result<Response<Self::RegisterStream>, Status> {
        let slot = Arc::clone(&self.slots)
            .try_acquire_owned()
            .map_err(|_| Status::resource_exhausted("too many chaincode streams"))?;
        let info = PeerInfo::of(&request);
        let address =
            info.map_or_else(|| "a local stream".to_owned(), |info| info.remote.to_string());
        let shown = info.map(|info| info.certificates.clone()).unwrap_or_default();
        let (out, outbox) = Outbox::open();
        let session = Session {
            shared: Arc::clone(&self.shared),
            address,
            shown,
            out,
            closed: self.shared.shutdown.child_token(),
            end: Arc::default(),
            _slot: slot,
        };
        let outbound = outbound(outbox, session.closed.clone(), Arc::clone(&session.end));
        // The response starts at once, as some clients send REGISTER only after its headers.
        tokio::spawn(session.run(request.into_inner()));
        Ok(Response::new(Box::pin(outbound)))
    }
}

/// The messages to the contract, with the status at the end if the stream failed.
fn outbound(
    outbox: impl Stream<Item = ChaincodeMessage> + Send,
    closed: CancellationToken,
    end: Arc<OnceLock<Status>>,
) -> impl Stream<Item = Result<ChaincodeMessage, Status>> + Send {
    let last = futures::stream::once(async move { end.get().cloned() });
    outbox
        .take_until(closed.cancelled_owned())
        .map(Ok)
        .chain(last.filter_map(|status| std::future::ready(status.map(Err))))
}

/// One stream of a client that registers.
struct Session {
    shared: Arc<Shared>,
    address: String,
    /// The client's certificates.
    shown: PeerCertificates,
    out: Outbox,
    closed: CancellationToken,
    end: Arc<OnceLock<Status>>,
    _slot: OwnedSemaphorePermit,
}

impl Session {
    async fn run(self, inbound: Streaming<ChaincodeMessage>) {
        // Holds a sender until the status is set, as the response ends with the last one.
        let (end, closed, _out) = (Arc::clone(&self.end), self.closed.clone(), self.out.clone());
        if let Err(status) = self.converse(inbound).await {
            // Nothing else sets the status.
            let _ = end.set(status);
        }
        closed.cancel();
    }

    async fn converse(self, mut inbound: Streaming<ChaincodeMessage>) -> Result<(), Status> {
        let opening = read_register(&mut inbound);
        let Registration { id, has_timestamp } =
            tokio::time::timeout(self.shared.config.startup_timeout, opening)
                .await
                .map_err(|_| Status::deadline_exceeded("no REGISTER in time"))??;
        let admitted = self.admit(id).await.map_err(|refusal| {
            tracing::warn!(address = self.address, %refusal, "refused a registration");
            Status::permission_denied(refusal.to_string())
        })?;
        let runs_in_pods = self.runs_in_pods(admitted.id()).await;
        let limit = self.shared.config.max_message_bytes;
        let connection =
            Connection::new(admitted, self.address, has_timestamp, self.out, self.closed, limit);
        let connection = Arc::new(connection);
        let shared = &self.shared;
        let launcher = shared.launcher.as_ref();
        let _listed = runs_in_pods.then(|| shared.pod_processes.add(&connection));
        if runs_in_pods || launcher.is_some_and(|own| own.has_started(&connection, &self.shown)) {
            shared.registry.join(&connection);
        } else {
            shared.registry.register(&connection).map_err(|duplicate| {
                weft_rpc::sampled!(
                    warn,
                    "registration",
                    chaincode = duplicate.0,
                    "refused a second registration"
                );
                Status::already_exists(duplicate.to_string())
            })?;
            if let Some(launcher) = launcher {
                launcher.on_other_registered(&connection);
            }
        }
        tracing::info!(chaincode = connection.id(), address = connection.address(), "registered");
        serve(shared, connection, inbound).await
    }

    async fn runs_in_pods(&self, package_id: &str) -> bool {
        let Ok(id) = package_id.parse::<PackageId>() else { return false };
        let found = blocking(|| self.shared.pod_type(&id)).await;
        found.is_ok_and(|found| !found.kind.is_empty())
    }

    /// Checks that the client is the announced contract. The certificate is checked before the package, so
    /// that strangers cannot make the peer read packages.
    async fn admit(&self, announced: String) -> Result<Admitted, Refusal> {
        if self.shared.config.development {
            return Ok(Admitted::in_development(announced));
        }
        let Ok(id) = announced.parse::<PackageId>() else {
            return Err(Refusal::NotInstalled(announced));
        };
        let holder = Holder::of(&id, &self.shown)?;
        match blocking(|| builds::reach(&self.shared, &id)).await {
            Ok(reach) => Admitted::registering(holder, &reach),
            Err(StoreError::NotFound(_)) => Err(Refusal::NotInstalled(announced)),
            Err(error) => {
                tracing::error!(chaincode = announced, %error, "failed to read a package");
                Err(Refusal::NotInstalled(announced))
            }
        }
    }
}
