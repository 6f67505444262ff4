//! The plan of a change in a cluster, from the functions by which the operator validates, builds pods
//! and updates channels. Pure.

use std::collections::BTreeMap;

use bytes::Bytes;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use weft_api::ChaincodeSpec;
use weft_config::{Bundle, Endpoint};
use weft_model::channel_config::{DesiredChannel, DesiredMember, DesiredOrderer};
use weft_model::manifest::{Manifest, Object};
use weft_model::pki::{self, RootUse};
use weft_model::text::report;
use weft_model::{self as model, Channel, Fixed, Network, Organization, Place, Problem};
use weft_msp::SigningIdentity;
use weft_objects::names::port;
use weft_objects::resources::node::{self as build, RunOptions};
use weft_objects::topology::Node;
use weft_plan::preview::{Effect, Plan};
use weft_plan::signatures::Signatories;
use weft_protos::lifecycle::QueryChaincodeDefinitionResult;
use weft_protos::msp::FabricMspConfig;
use weft_types::{ChannelId, MspId, Timestamp};

/// What the cluster has of a network besides its objects.
pub(super) struct Facts {
    namespace: String,
    now: Timestamp,
    /// The MSPs that are published.
    pub msps: BTreeMap<MspId, FabricMspConfig>,
    /// The administrators whose keys are here.
    pub admins: BTreeMap<MspId, SigningIdentity>,
    /// The channels that were created, or why they cannot be read.
    pub ledgers: BTreeMap<ChannelId, Result<Ledger, String>>,
}

/// A channel as a peer has it.
pub(super) struct Ledger {
    pub config: Bundle,
    /// The committed definitions, by name.
    pub definitions: BTreeMap<String, QueryChaincodeDefinitionResult>,
}

impl Facts {
    pub(super) fn at(namespace: &str, now: Timestamp) -> Facts {
        let (msps, admins, ledgers) = Default::default();
        Facts { namespace: namespace.to_owned(), now, msps, admins, ledgers }
    }
}

/// The objects after `kubectl apply`, which deletes none.
pub(super) fn applied(live: &Manifest, given: Manifest) -> Manifest {
    fn put<S: Clone>(live: &[Object<S>], given: Vec<Object<S>>) -> Vec<Object<S>> {
        let mut all = live.to_vec();
        for object in given {
            match all.iter_mut().find(|one| one.name == object.name) {
                Some(known) => *known = object,
                None => all.push(object),
            }
        }
        all
    }
    Manifest {
        networks: put(&live.networks, given.networks),
        organizations: put(&live.organizations, given.organizations),
        channels: put(&live.channels, given.channels),
        chaincodes: put(&live.chaincodes, given.chaincodes),
    }
}

/// The networks that the operator would act on. What it or the API server would refuse goes into the
/// plan, unless that is so without the change as well.
pub(super) fn admit(
    plan: &mut Plan,
    live: &Manifest,
    committed: &BTreeMap<String, Fixed>,
    next: &Manifest,
) -> Vec<Network> {
    let problems_of = |manifest: &Manifest| -> Vec<Problem> {
        [model::misplaced(manifest, Place::Cluster), model::admissible(manifest.clone()).1].concat()
    };
    let known = problems_of(live);
    let mut problems = model::changes(live, committed, next);
    problems.extend(problems_of(next).into_iter().filter(|problem| !known.contains(problem)));
    for Problem { object, field, message, .. } in &problems {
        plan.add(&object.to_string(), Effect::Refused, format!("{field}: {message}"));
    }
    if problems.is_empty() { model::admissible(next.clone()).0 } else { Vec::new() }
}

/// Adds what happens to the nodes and ledgers of a network.
pub(super) fn network(plan: &mut Plan, before: Option<&Network>, after: &Network, facts: &Facts) {
    for one in after.organizations.iter().filter(|one| one.external.is_none()) {
        let subject = format!("organization {}", one.name);
        match before.and_then(|network| network.organization(&one.name)) {
            None => plan.change(&subject, "issue its certificates"),
            Some(was) if was.ca != one.ca => plan.change(&subject, "follow the new spec.ca"),
            Some(was) if was.users != one.users => {
                plan.change(&subject, "follow the new spec.users")
            }
            Some(_) => {}
        }
    }
    if before.is_some_and(|was| was.ordering.ca != after.ordering.ca) {
        plan.change(&format!("network {}", after.name), "follow the new spec.ordering.ca");
    }
    let earlier = before.map(|network| all_nodes(network, facts)).unwrap_or_default();
    nodes(plan, &earlier, &all_nodes(after, facts));
    for one in &after.channels {
        channel(plan, after, one, facts);
    }
}

fn all_nodes(network: &Network, facts: &Facts) -> Vec<Node> {
    let peers = network.organizations.iter().flat_map(|one| peers(network, one, facts));
    orderers(network, facts).into_iter().chain(peers).collect()
}

fn orderers(network: &Network, facts: &Facts) -> Vec<Node> {
    (0..network.ordering.replicas)
        .map(|index| Node::orderer(network, &facts.namespace, index))
        .collect()
}

fn peers(network: &Network, organization: &Organization, facts: &Facts) -> Vec<Node> {
    let count = if organization.external.is_some() { 0 } else { organization.peers };
    (0..count)
        .map(|index| Node::peer(&network.name, organization, &facts.namespace, index))
        .collect()
}

fn nodes(plan: &mut Plan, before: &[Node], after: &[Node]) {
    let owner = OwnerReference::default();
    let set_of = |node: &Node| {
        let settings = build::settings(node, &owner).map_err(|error| report(&error))?;
        let options =
            RunOptions { settings_hash: build::settings_hash(&settings), ..RunOptions::default() };
        build::stateful_set(node, &options, &owner).map_err(|error| report(&error))
    };
    for node in after {
        let was = before.iter().find(|one| one.name == node.name);
        match (set_of(node), was.map(set_of)) {
            (Err(why), _) => plan.add(&node.name, Effect::Refused, why),
            (Ok(_), None) => plan.change(&node.name, "start"),
            (set, Some(earlier)) if set != earlier => {
                plan.change(&node.name, "restart in its turn")
            }
            _ => {}
        }
        if was.is_some_and(|was| was.spec.storage != node.spec.storage) {
            plan.change(&node.name, "have its volume follow the new storage");
        }
    }
    for node in before.iter().filter(|node| after.iter().all(|one| one.name != node.name)) {
        plan.change(&node.name, "remove it once the channels have changed");
    }
}

fn channel(plan: &mut Plan, network: &Network, channel: &Channel, facts: &Facts) {
    let subject = format!("channel {}", channel.id);
    let ledger = match facts.ledgers.get(&channel.id) {
        Some(Err(why)) => return plan.add(&subject, Effect::Unknown, why),
        Some(Ok(ledger)) => Some(ledger),
        None => None,
    };
    match ledger {
        None => {
            plan.change(&subject, format!("create it for {}", channel.organizations.join(", ")))
        }
        // Its config is another owner's.
        Some(_) if network.ordering.external.is_some() => {}
        Some(ledger) => match desired(network, channel, facts) {
            Ok(desired) => {
                let signers =
                    std::iter::once(&network.ordering.msp_id).chain(desired.members.keys());
                let admins = signers.filter_map(|msp_id| facts.admins.get(msp_id)).collect();
                plan.update_channel(
                    &ledger.config,
                    &desired,
                    &Signatories { admins, now: facts.now },
                );
            }
            Err(msp_id) => {
                plan.add(&subject, Effect::Unknown, format!("there is no MSP of {msp_id} yet"))
            }
        },
    }
    for chaincode in &channel.chaincodes {
        let committed = ledger.and_then(|ledger| ledger.definitions.get(&chaincode.name));
        plan.define_chaincode(
            &format!("chaincode {}.{}", channel.id, chaincode.name),
            chaincode,
            committed,
        );
    }
}

/// The channel as it should be, without the certificates of its orderers: a manifest changes none.
///
/// # Errors
/// The id of an MSP that is missing.
pub(super) fn desired(
    network: &Network,
    channel: &Channel,
    facts: &Facts,
) -> Result<DesiredChannel, MspId> {
    let ordering = &network.ordering;
    let endpoint = |node: &Node| Endpoint::new(node.host(), port::grpc(node.kind));
    let mut members = BTreeMap::new();
    for one in channel.organizations.iter().filter_map(|name| network.organization(name)) {
        let msp = facts.msps.get(&one.msp_id).cloned().or_else(|| stand_in(one, facts.now));
        let msp = msp.ok_or_else(|| one.msp_id.clone())?;
        let own = peers(network, one, facts);
        let member = DesiredMember::new(msp, own.iter().map(endpoint), one.external.as_ref());
        members.insert(one.msp_id.clone(), member);
    }
    let orderer = |node: &Node| DesiredOrderer {
        endpoint: endpoint(node),
        tls_cert: Bytes::new(),
        identity: Bytes::new(),
        stake: ordering.stakes.get(node.index as usize).copied().unwrap_or_default(),
    };
    let orderer_msp = facts.msps.get(&ordering.msp_id).ok_or_else(|| ordering.msp_id.clone())?;
    let orderers = orderers(network, facts).iter().map(orderer).collect();
    Ok(DesiredChannel::new(ordering, channel, orderer_msp.clone(), orderers, members))
}

/// An MSP in place of the one that the operator will make for a new organization.
fn stand_in(organization: &Organization, now: Timestamp) -> Option<FabricMspConfig> {
    let Organization { msp_id, certificates, external: None, .. } = organization else {
        return None;
    };
    let root = |use_| pki::make_root(pki::ca_name(msp_id, use_, 0), use_, now, certificates).ok();
    pki::define_msp(msp_id, &pki::msp_parts(&root(RootUse::Identity)?, &root(RootUse::Tls)?)).ok()
}

/// Adds what happens to the pods of a network's contracts.
pub(super) fn programs(plan: &mut Plan, network: &Network, live: &Manifest, next: &Manifest) {
    let is_own = |one: &&Object<ChaincodeSpec>| {
        network.channels.iter().any(|channel| channel.id.as_str() == one.spec.channel_ref)
    };
    for Object { name, spec } in next.chaincodes.iter().filter(is_own) {
        let subject =
            format!("chaincode {}.{}", spec.channel_ref, spec.name.as_ref().unwrap_or(name));
        let was = live.chaincodes.iter().find(|one| one.name == *name).map(|one| &one.spec);
        let program = |of: &ChaincodeSpec| {
            (of.version.clone(), of.image.clone(), of.package.clone(), of.shared)
        };
        let pods = |of: &ChaincodeSpec| {
            (of.env.clone(), of.resources.clone(), of.pod.clone(), of.indexes.clone())
        };
        match was {
            _ if spec.image.is_none() && spec.package.is_none() => {}
            None => plan.change(&subject, "start its programs"),
            Some(was) if program(was) != program(spec) => {
                plan.change(
                    &subject,
                    "start new programs; the earlier ones serve until those are approved",
                );
            }
            Some(was) if pods(was) != pods(spec) => {
                plan.change(&subject, "replace its pods one by one")
            }
            Some(was) if was.replicas != spec.replicas => {
                plan.change(&subject, format!("scale its programs to {}", spec.replicas));
            }
            Some(_) => {}
        }
    }
}
