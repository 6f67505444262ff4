//! `kubectl weft connection-profile`: the peers of an organization as [`weft_cli::profile`] describes
//! them.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt;
use weft_api::Organization;
use weft_cli::profile::{CaSource, PeerSource, Profile, ProfileArgs, Source};
use weft_cli::{CommandError, Output};
use weft_model::node_settings::ca_name;
use weft_objects::names::{self, Group, key, port};

use super::context::Context;
use super::error::ClusterError;
use super::objects::Objects;
use super::secret::Identity;

/// Prints or writes the profile.
pub(crate) async fn profile(
    context: &Context,
    args: ProfileArgs,
    output: Output,
) -> Result<(), CommandError> {
    let objects = Objects::read(context).await?;
    let organization = objects.organization(&args.org)?;
    let roots = tls_roots(context, organization).await?;
    let mut source = source(&objects, organization, roots, &args)?;
    if let Some(user) = &args.user {
        source.identity = Some(Identity::read(context, organization, user).await?.pem()?);
    }
    if let Some(local) = args.local_port {
        let (namespace, peer) = (&context.namespace, &source.first.name);
        eprintln!("forward that port to the peer with:");
        eprintln!("  kubectl port-forward -n {namespace} service/{peer} {local}:{}", port::PEER);
        eprintln!("use it with a gateway client; Discovery names hosts of the cluster");
    }
    Profile::new(source).write(&args, output)
}

async fn tls_roots(context: &Context, organization: &Organization) -> Result<String, ClusterError> {
    let name = Group::Organization(organization.name_any()).msp();
    let object = format!("ConfigMap {}/{name}", context.namespace);
    let found = context.api::<ConfigMap>().get_opt(&name).await;
    let found = found.map_err(ClusterError::at(format!("read {object}")))?;
    let mut data = found.and_then(|map| map.data).unwrap_or_default();
    let missing =
        || ClusterError::NoKey { object: object.clone(), key: key::TLS_CA_CERTS.to_owned() };
    data.remove(key::TLS_CA_CERTS).ok_or_else(missing)
}

fn source(
    objects: &Objects,
    organization: &Organization,
    tls_roots: String,
    args: &ProfileArgs,
) -> Result<Source, ClusterError> {
    let name = organization.name_any();
    if organization.spec.external.is_some() {
        let wish = "a profile of its peers";
        return Err(ClusterError::External { organization: name, wish });
    }
    let group = Group::Organization(name.clone());
    let replicas = organization.spec.peers.replicas;
    // One local port leads to one peer.
    let count = if args.local_port.is_some() { replicas.min(1) } else { replicas };
    let mut peers = (0..count).map(|index| peer(group.node(index), objects, args.local_port));
    let first = peers.next().ok_or_else(|| ClusterError::NoReadyPeer {
        organization: name.clone(),
        namespace: objects.namespace.clone(),
        pods: Vec::new(),
    })?;
    let channels = channels(objects, &name, args.channel.as_deref())?;
    let ca_host = names::service_host(&group.ca_server(), &objects.namespace);
    let ca = organization.spec.ca.server.as_ref().map(|spec| CaSource {
        name: ca_name(&name),
        host: spec.hosts.first().cloned(),
        url: format!("https://{ca_host}:{}", port::CA),
    });
    Ok(Source {
        network: organization.spec.network_ref.clone(),
        msp_id: organization.spec.msp_id.clone(),
        first,
        others: peers.collect(),
        ca: ca.filter(|_| args.local_port.is_none()),
        tls_roots,
        chaincode: channels.first().and_then(|channel| first_contract(objects, channel)),
        channels,
        identity: None,
    })
}

fn channels(
    objects: &Objects,
    organization: &str,
    wanted: Option<&str>,
) -> Result<Vec<String>, ClusterError> {
    let is_member = |channel: &&weft_api::Channel| {
        channel.spec.organizations.iter().any(|member| member == organization)
    };
    let all: Vec<String> =
        objects.channels.iter().filter(is_member).map(ResourceExt::name_any).collect();
    match wanted {
        None => Ok(all),
        Some(name) if all.iter().any(|channel| channel == name) => Ok(vec![name.to_owned()]),
        Some(name) => Err(ClusterError::Unknown {
            what: "channel of the organization",
            name: name.to_owned(),
            namespace: objects.namespace.clone(),
            known: all,
        }),
    }
}

fn first_contract(objects: &Objects, channel: &str) -> Option<String> {
    let on_channel = objects.chaincodes.iter().find(|one| one.spec.channel_ref == channel);
    on_channel.map(super::objects::contract)
}

fn peer(name: String, objects: &Objects, local_port: Option<u16>) -> PeerSource {
    let host = names::service_host(&name, &objects.namespace);
    let address = match local_port {
        Some(port) => format!("127.0.0.1:{port}"),
        None => format!("{host}:{}", port::PEER),
    };
    PeerSource { name, address, server_name: host }
}

#[cfg(test)]
mod tests {
    use super::super::objects::tests::objects;
    use super::*;

    fn args(org: &str, channel: Option<&str>, local_port: Option<u16>) -> ProfileArgs {
        ProfileArgs {
            org: org.into(),
            channel: channel.map(str::to_owned),
            user: None,
            in_cluster: false,
            local_port,
            out: None,
        }
    }

    fn profile(args: &ProfileArgs) -> Result<serde_json::Value, String> {
        let objects = objects();
        let organization = objects.organization(&args.org).unwrap();
        source(&objects, organization, "ROOT".into(), args)
            .map(|source| serde_json::to_value(Profile::new(source)).unwrap())
            .map_err(|error| error.to_string())
    }

    #[test]
    fn in_the_cluster_every_peer_is_named_by_its_service() {
        let found = profile(&args("Org1MSP", Some("supply"), None)).unwrap();
        let roles = serde_json::json!({
            "endorsingPeer": true, "chaincodeQuery": true, "ledgerQuery": true, "eventSource": true,
        });
        let peer = |node: &str| {
            serde_json::json!({
                "url": format!("grpcs://{node}.ledger.svc:7051"),
                "tlsCACerts": {"pem": "ROOT"},
                "grpcOptions": {
                    "ssl-target-name-override": format!("{node}.ledger.svc"),
                    "hostnameOverride": format!("{node}.ledger.svc"),
                },
            })
        };
        let expected = serde_json::json!({
            "name": "net",
            "version": "1.0.0",
            "client": {"organization": "Org1MSP"},
            "organizations": {
                "Org1MSP": {"mspid": "Org1MSP", "peers": ["org1-peer-0", "org1-peer-1"]},
            },
            "channels": {"supply": {"peers": {"org1-peer-0": roles, "org1-peer-1": roles}}},
            "peers": {"org1-peer-0": peer("org1-peer-0"), "org1-peer-1": peer("org1-peer-1")},
            "gateway": {
                "mspId": "Org1MSP",
                "endpoint": "org1-peer-0.ledger.svc:7051",
                "tlsServerName": "org1-peer-0.ledger.svc",
                "tlsCaCert": "ROOT",
                "channel": "supply",
                "chaincode": "asset_v2",
            },
        });
        assert_eq!(found, expected);
    }

    #[test]
    fn a_ca_server_is_named_for_clients_in_the_cluster() {
        let objects = objects();
        let mut organization = objects.organization("org1").unwrap().clone();
        organization.spec.ca.server = serde_json::from_str(r#"{"hosts": ["ca.example"]}"#).unwrap();
        let cas = |port| {
            let found = source(&objects, &organization, "ROOT".into(), &args("org1", None, port));
            serde_json::json!(Profile::new(found.unwrap()))["certificateAuthorities"].take()
        };
        let expected = serde_json::json!({"ca.example": {
            "url": "https://org1-ca-server.ledger.svc:7054",
            "caName": "ca-org1",
            "tlsCACerts": {"pem": "ROOT"},
        }});
        assert_eq!(cas(None), expected);
        assert!(cas(Some(17051)).is_null());
    }

    #[test]
    fn a_local_port_leads_to_the_first_peer_under_its_own_name() {
        let found = profile(&args("org1", None, Some(17051))).unwrap();
        assert_eq!(found["peers"].as_object().unwrap().len(), 1);
        let peer = &found["peers"]["org1-peer-0"];
        assert_eq!(peer["url"], "grpcs://127.0.0.1:17051");
        assert_eq!(peer["grpcOptions"]["ssl-target-name-override"], "org1-peer-0.ledger.svc");
        assert_eq!(found["gateway"]["endpoint"], "127.0.0.1:17051");
        assert_eq!(found["channels"].as_object().unwrap().len(), 2);
    }

    #[test]
    fn a_profile_needs_peers_and_membership() {
        assert!(profile(&args("partner", None, None)).unwrap_err().contains("is external"));
        let error = profile(&args("org2", Some("audit"), None)).unwrap_err();
        assert!(error.contains("there is no channel of the organization \"audit\""), "{error}");
    }
}
