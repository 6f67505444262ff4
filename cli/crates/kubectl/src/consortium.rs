//! A namespace as the site of `kubectl weft member` and `proposal`. They change objects, as GitOps
//! could, and the operator does the rest.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::core::ApiResource;
use kube::core::object::HasSpec;
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use weft_api::{
    Chaincode, Channel, DecisionSpec, LedgerNetwork, Organization, OrganizationSpec, Stored,
};
use weft_cli::call::Wanted;
use weft_cli::consortium::{OwnChannel, OwnNode, Present, Service, Site};
use weft_cli::{CommandError, patiently};
use weft_client::{Board, Connection, ConnectionSpec, Orderer};
use weft_config::Endpoint;
use weft_model::Place;
use weft_model::bundle;
use weft_model::manifest::{Manifest, Object};
use weft_model::membership::{Applicant, Nodes};
use weft_objects::conditions::kind;
use weft_objects::names::{self, Group, label, port};
use weft_objects::resources::labels::label_of;
use weft_types::ChannelId;

use super::context::{Context, retrying};
use super::error::ClusterError;
use super::forward::Forward;
use super::objects::Objects;
use super::secret::Identity;
use super::{invoke, pods};

const ADMIN: &str = "admin";
/// As many as a Channel can have.
const MAX_DECISIONS: usize = 100;
/// Answers and carried updates are large, and an API server stores no object above 1.5 MiB.
const MAX_DECISIONS_BYTES: usize = 512 * 1024;
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The manifest is its owner's, who continues with `kubectl apply`. With this manager and this
/// annotation, that removes what is edited out of it, on the server's side and on the client's.
const APPLY_MANAGER: &str = "kubectl";
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The namespace of a context.
pub(crate) struct Cluster(pub(crate) Context);

/// The nodes of one MSP, as the status of their object shows them.
struct Reported<'a> {
    group: Group,
    msp_id: &'a str,
    replicas: u32,
    /// Empty while the status does not describe the present spec.
    endpoints: BTreeMap<String, String>,
    message: Option<String>,
}

impl Site for Cluster {
    const PLACE: Place = Place::Cluster;

    async fn present(&self) -> Result<Present, CommandError> {
        let objects = Objects::read(&self.0).await?;
        let hash = |channel: &Channel| {
            Some((channel.name_any(), channel.status.as_ref()?.genesis_hash.clone()?))
        };
        let is_refused =
            |channel: &&Channel| channel.status.as_ref().is_some_and(|one| one.refused);
        let refused = objects.channels.iter().filter(is_refused);
        Ok(Present {
            refused: refused.map(ResourceExt::name_any).collect(),
            manifest: Manifest {
                networks: specs(&objects.networks),
                organizations: specs(&objects.organizations),
                channels: specs(&objects.channels),
                chaincodes: specs(&objects.chaincodes),
            },
            genesis_hashes: objects.channels.iter().filter_map(hash).collect(),
        })
    }

    fn no_channel(&self) -> CommandError {
        let namespace = self.0.namespace.clone();
        ClusterError::None { what: "channel", namespace, elsewhere: Vec::new() }.into()
    }

    async fn nodes(&self, channel: &OwnChannel) -> Result<Vec<OwnNode>, CommandError> {
        let name = Some(channel.id.to_string());
        let wanted =
            Wanted { channel: name, as_admin: true, any_member: true, ..Wanted::default() };
        let node = match invoke::reach(&self.0, &wanted).await {
            Ok(reached) => OwnNode {
                service: Service::Peer(reached.peer()),
                board: Board::new(reached.connection, reached.signer.clone()),
                admin: reached.signer,
                explain: reached.explain,
            },
            // A company decides also while its peers are down.
            Err(error) => self.orderer(channel).await.ok().flatten().ok_or(error)?,
        };
        Ok(vec![node])
    }

    async fn behind(&self, channel: &OwnChannel) -> Result<Vec<String>, CommandError> {
        let id = channel.id.as_str();
        let objects = Objects::read(&self.0).await?;
        let own = objects.channels.iter().find(|one| one.name_any() == id);
        let own = own.and_then(compared_conditions).ok_or_else(|| {
            format!(
                "failed to compare the manifest with channel {id}: the operator has not compared its \
                 present spec; `kubectl weft status` says why"
            )
        })?;
        let chaincodes = objects.chaincodes.iter().filter(|one| one.spec.channel_ref == id);
        let statuses = chaincodes.filter_map(|one| one.status.as_ref());
        let conditions = own.iter().chain(statuses.flat_map(|status| &status.conditions));
        let lagging = conditions.filter(|one| one.type_ == kind::MANIFEST && one.status == "False");
        Ok(lagging.map(|condition| condition.message.clone()).collect())
    }

    /// The decision to admit stands in the Channel, and keeps the operator from founding it again. The
    /// files that the Channel is applied from are out of reach.
    fn name_ledger(&self, channel: &OwnChannel, hash: &str) -> Result<String, CommandError> {
        Ok(format!(
            "set `genesisHash: \"{hash}\"` in your file of Channel {}: applied to an empty namespace, \
             it then cannot found a second ledger of this name",
            channel.id
        ))
    }

    async fn decide(
        &self,
        channel: &ChannelId,
        decision: DecisionSpec,
    ) -> Result<(), CommandError> {
        let patched = retrying(async || {
            let stored: Stored<Channel> = self.0.get(channel.as_str()).await?;
            // A patch replaces the whole list, so the others need their unknown fields too.
            let earlier = stored.spec["decisions"].as_array().cloned().unwrap_or_default();
            let decisions = appended(earlier, json!(decision));
            Ok(self.0.patch(&stored.object, json!({ "decisions": decisions })).await?)
        });
        if patched.await?.spec.decisions.last() != Some(&decision) {
            return Err(format!(
                "failed to change Channel {channel}: the cluster drops spec.decisions; upgrade the \
                 operator and its CustomResourceDefinitions"
            )
            .into());
        }
        Ok(())
    }

    async fn apply(&self, manifest: &Path) -> Result<(), CommandError> {
        let written = weft_local::read_objects(&[manifest.to_owned()])?.written;
        let kinds = [
            ApiResource::erase::<LedgerNetwork>(&()),
            ApiResource::erase::<Organization>(&()),
            ApiResource::erase::<Channel>(&()),
            ApiResource::erase::<Chaincode>(&()),
        ];
        // With older definitions, a Channel without its invitation would found another ledger.
        let params = PatchParams::apply(APPLY_MANAGER).validation_strict();
        for kind in &kinds {
            let api: Api<DynamicObject> =
                Api::namespaced_with(self.0.client.clone(), &self.0.namespace, kind);
            for raw in written.iter().filter(|raw| raw.id.kind == kind.kind) {
                let mut object: DynamicObject = serde_json::from_value(raw.value.clone())?;
                object.annotations_mut().insert(LAST_APPLIED.to_owned(), raw.value.to_string());
                let applied = api.patch(&raw.id.name, &params, &Patch::Apply(&object)).await;
                applied.map_err(ClusterError::at(format!("apply {}", raw.id)))?;
                eprintln!("{} applied", raw.id);
            }
        }
        Ok(())
    }

    async fn applicant(
        &self,
        channel: &OwnChannel,
        member: &Object<OrganizationSpec>,
        patience: Duration,
    ) -> Result<Applicant, CommandError> {
        let started = Instant::now();
        let waiting = async {
            let peers =
                self.await_nodes(started, patience, async || self.peers(member).await).await?;
            let mut orderers = None;
            if channel.runs_orderers() {
                let read = async || self.orderers(channel).await;
                orderers = Some(self.await_nodes(started, patience, read).await?);
            }
            Ok(Applicant { peers, orderers })
        };
        patiently("waiting for the operator to make CAs and addresses", waiting).await
    }
}

impl Cluster {
    /// A ready orderer of the channel's network.
    async fn orderer(&self, channel: &OwnChannel) -> Result<Option<OwnNode>, CommandError> {
        let Object { name: network, spec } = &channel.network;
        let all = pods::ours(&self.0).await?;
        let serves = |pod: &&Pod| {
            pods::is_orderer(pod)
                && pods::is_ready(pod)
                && label_of(*pod, label::NETWORK) == Some(network.as_str())
        };
        let group = Group::Ordering(network.clone());
        let admin = Identity::of_group(&self.0, &group, &spec.ordering.msp_id, ADMIN).await?;
        let (Some(pod), Some(admin)) = (all.iter().find(serves), admin) else { return Ok(None) };
        let forward = Forward::open(&self.0, &pod.name_any(), port::ORDERER).await?;
        let node = pods::node(pod).unwrap_or_default();
        let connection = Connection::new(&ConnectionSpec {
            address: forward.address(),
            server_name: Some(names::service_host(node, &self.0.namespace)),
            roots: admin.tls_roots()?,
            client: Some(admin.tls()?),
        })?;
        let signer = Arc::new(admin.signer(&self.0).await?);
        Ok(Some(OwnNode {
            service: Service::Orderer(Orderer::new(connection.clone(), signer.clone())),
            board: Board::new(connection, signer.clone()),
            admin: signer,
            explain: Box::new(move |text| invoke::explain(&text, &forward)),
        }))
    }

    async fn peers<'a>(
        &self,
        member: &'a Object<OrganizationSpec>,
    ) -> Result<Reported<'a>, ClusterError> {
        let Organization { metadata, status, .. } = self.0.get(&member.name).await?;
        let status = status.filter(|status| status.observed_generation >= metadata.generation);
        let status = status.unwrap_or_default();
        Ok(Reported {
            group: Group::Organization(member.name.clone()),
            msp_id: &member.spec.msp_id,
            replicas: member.spec.peers.replicas,
            endpoints: status.endpoints,
            message: status.message,
        })
    }

    async fn orderers<'a>(&self, channel: &'a OwnChannel) -> Result<Reported<'a>, ClusterError> {
        let Object { name, spec } = &channel.network;
        let LedgerNetwork { metadata, status, .. } = self.0.get(name).await?;
        let status = status.filter(|status| status.observed_generation >= metadata.generation);
        let status = status.unwrap_or_default();
        Ok(Reported {
            group: Group::Ordering(name.clone()),
            msp_id: &spec.ordering.msp_id,
            replicas: spec.ordering.replicas,
            endpoints: status.endpoints,
            message: status.message,
        })
    }

    async fn await_nodes<'a>(
        &self,
        started: Instant,
        patience: Duration,
        read: impl AsyncFn() -> Result<Reported<'a>, ClusterError>,
    ) -> Result<Nodes, CommandError> {
        loop {
            let reported = read().await?;
            if let Some(nodes) = self.published(&reported).await? {
                return Ok(nodes);
            }
            if started.elapsed() >= patience {
                let why = reported.message.unwrap_or_else(|| "is the operator running?".to_owned());
                return Err(ClusterError::Timeout {
                    what: format!("{} has no CAs and addresses", reported.msp_id),
                    seconds: patience.as_secs(),
                    because: vec![why, "run the command again to go on".to_owned()],
                }
                .into());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// `None` until the operator has made all of it.
    async fn published(&self, reported: &Reported<'_>) -> Result<Option<Nodes>, CommandError> {
        let Reported { group, msp_id, replicas, endpoints, .. } = reported;
        let address = |index: u32| endpoints.get(&group.node(index))?.parse::<Endpoint>().ok();
        let endpoints: Option<Vec<Endpoint>> = (0..*replicas).map(address).collect();
        let map = self.0.api::<ConfigMap>().get_opt(&group.msp()).await;
        let map = map.map_err(ClusterError::at(format!("read ConfigMap {}", group.msp())))?;
        let admin = Identity::of_group(&self.0, group, msp_id, ADMIN).await?;
        let found = (endpoints, map.and_then(|map| map.data), admin.filter(Identity::is_complete));
        let (Some(endpoints), Some(data), Some(admin)) = found else { return Ok(None) };
        let (_, msp) = bundle::parse(&data)?;
        Ok(Some(Nodes { msp, endpoints, admin: Arc::new(admin.signer(&self.0).await?) }))
    }
}

/// A Channel's conditions, if they say whether its present spec is behind. One without other owners has
/// no such condition, and cannot be behind.
fn compared_conditions(channel: &Channel) -> Option<&[Condition]> {
    let conditions = &channel.status.as_ref()?.conditions;
    let find = |kind: &str| conditions.iter().find(|one| one.type_ == kind);
    let in_sync = || find(kind::CONFIG).filter(|one| one.status == "True");
    let found = find(kind::MANIFEST).or_else(in_sync)?;
    let is_current = found.observed_generation == channel.metadata.generation;
    (is_current && found.status != "Unknown").then_some(conditions)
}

fn specs<K: ResourceExt + HasSpec<Spec: Clone>>(objects: &[K]) -> Vec<Object<K::Spec>> {
    let plain = |object: &K| Object { name: object.name_any(), spec: object.spec().clone() };
    objects.iter().map(plain).collect()
}

/// The decisions with one more, and without the oldest where they are too many or too large.
fn appended(mut decisions: Vec<Value>, latest: Value) -> Vec<Value> {
    decisions.push(latest);
    let mut bytes = 0;
    let fits = |decision: &&Value| {
        bytes += decision.to_string().len();
        bytes <= MAX_DECISIONS_BYTES
    };
    let kept = decisions.iter().rev().take(MAX_DECISIONS).take_while(fits).count().max(1);
    decisions.split_off(decisions.len() - kept)
}

#[cfg(test)]
#[path = "consortium_tests.rs"]
mod tests;
