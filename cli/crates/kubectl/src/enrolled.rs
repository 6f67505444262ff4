//! Those who enrolled at an organization's CA server, which is reached through a forwarded port.

use std::time::Duration;

use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Secret};
use kube::ResourceExt;
use tokio::time::{Instant, sleep};
use weft_api::Organization;
use weft_cli::answer::{CommandError, patiently};
use weft_cli::identity::{CaServer, Gap, ServerError, Trust, unlisted};
use weft_crypto::{Certificate, Crl};
use weft_objects::names::{Group, key, port, service_host};

use super::context::Context;
use super::error::ClusterError;
use super::forward::Forward;

/// Time for the server's pod to come back. Every change of `spec.users` restarts it.
pub(super) const RESTART: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The certificates of the server that can sign now; none without a server.
pub(super) async fn acting(
    context: &Context,
    organization: &Organization,
) -> Result<Vec<Certificate>, CommandError> {
    let ask = async {
        let Some(server) = Server::read(context, organization).await? else {
            return Ok(Vec::new());
        };
        let all = server.ask(RESTART, async |client| client.certificates().await).await?;
        Ok::<_, CommandError>(server.trust.accepted(all))
    };
    ask.await.map_err(|error| unlisted(&error))
}

/// As [`CaServer::revoke`]; `None` also without a server.
pub(super) async fn revoke(
    context: &Context,
    organization: &Organization,
    user: &str,
    patience: Duration,
) -> Result<Option<Vec<String>>, CommandError> {
    let Some(server) = Server::read(context, organization).await? else { return Ok(None) };
    let name = organization.name_any();
    server.ask(patience, async |client| client.revoke(&name, user).await).await
}

/// The certificates that are out of reach. A removed server is known by the volume that it leaves, to
/// a caller who may read that.
pub(super) async fn gaps(context: &Context, organization: &Organization) -> Vec<Gap> {
    let ca = &organization.spec.ca;
    let is_foreign = ca.external.is_some() || ca.identity_secret_ref.is_some();
    let claim = Group::Organization(organization.name_any()).ca_server();
    let is_removed =
        ca.server.is_none() && context.api::<PersistentVolumeClaim>().get(&claim).await.is_ok();
    let gaps = [is_foreign.then_some(Gap::ForeignCa), is_removed.then_some(Gap::RemovedServer)];
    gaps.into_iter().flatten().collect()
}

/// What it takes to ask a server.
struct Server<'a> {
    context: &'a Context,
    /// The name of its Service, StatefulSet and Secret.
    name: String,
    password: String,
    tls_roots: Vec<Certificate>,
    trust: Trust,
}

impl<'a> Server<'a> {
    async fn read(
        context: &'a Context,
        organization: &Organization,
    ) -> Result<Option<Server<'a>>, CommandError> {
        if organization.spec.ca.server.is_none() {
            return Ok(None);
        }
        let group = Group::Organization(organization.name_any());
        let name = group.ca_server();
        let object = format!("Secret {}/{name}", context.namespace);
        let secret = context.api::<Secret>().get(&name).await;
        let secret = secret.map_err(ClusterError::at(format!("read {object}")))?;
        let password = secret.data.unwrap_or_default().remove(key::PASSWORD);
        let password =
            password.ok_or(ClusterError::NoKey { object, key: key::PASSWORD.to_owned() })?;

        let step = format!("read ConfigMap {}/{}", context.namespace, group.msp());
        let msp = context.api::<ConfigMap>().get(&group.msp()).await;
        let msp = msp.map_err(ClusterError::at(step))?.data.unwrap_or_default();
        let text = |key: &str| msp.get(key).map_or("", String::as_str);
        let cas = [text(key::CA_CERTS), text(key::INTERMEDIATE_CERTS)].concat();
        Ok(Some(Server {
            context,
            name,
            password: String::from_utf8(password.0)?,
            tls_roots: Certificate::all_from_pem(text(key::TLS_CA_CERTS))?,
            trust: Trust {
                cas: Certificate::all_from_pem(&cas)?,
                lists: Crl::all_from_pem(text(key::CRLS))?,
            },
        }))
    }

    /// Asks again while the pod is away, but never after a refusal: wrong secrets lock the registrar.
    async fn ask<T>(
        &self,
        patience: Duration,
        call: impl AsyncFn(&CaServer) -> Result<T, ServerError>,
    ) -> Result<T, CommandError> {
        let deadline = Instant::now() + patience;
        let host = service_host(&self.name, &self.context.namespace);
        let once = async || {
            let forward =
                Forward::open(self.context, &format!("{}-0", self.name), port::CA).await?;
            let url = format!("https://{}", forward.address());
            let client = CaServer::new(&url, &host, &self.tls_roots, &self.password);
            Ok::<_, CommandError>(call(&client).await?)
        };
        let repeated = async {
            loop {
                match once().await {
                    Err(error) if is_away(&error) && Instant::now() < deadline => {
                        sleep(POLL_INTERVAL).await;
                    }
                    outcome => return outcome,
                }
            }
        };
        patiently("waiting for the CA server", repeated).await
    }
}

fn is_away(error: &CommandError) -> bool {
    match error.downcast_ref() {
        Some(ClusterError::Forbidden { .. } | ClusterError::Unauthorized { .. }) => false,
        Some(_) => true,
        None => matches!(error.downcast_ref(), Some(ServerError::Unreachable(_))),
    }
}
