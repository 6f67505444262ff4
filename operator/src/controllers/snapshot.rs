//! Dereference and validate: the objects of a network, read from the caches, and what they mean.

use std::sync::Arc;

use k8s_openapi::api::core::v1::ConfigMap;
use kube::core::object::HasSpec;
use kube::{Resource, ResourceExt};
use weft_api::{
    Address, Chaincode, ConsensusType, LedgerNetwork, OrderingSpec, PodOptions, RestoreFrom,
    UserSpec,
};
use weft_model::manifest::{Manifest, Object};
use weft_model::{self as model, Network, ObjectId, Problem, Remedy};
use weft_objects::conditions::Finding;
use weft_objects::names::{self, annotation, component, label};
use weft_objects::resources::genesis::block_of;
use weft_objects::resources::labels::{is_set, label_of};
use weft_objects::restore::{Phase, Record};
use weft_settings::AddressOverride;

use super::report::{self, Managed};
use super::stores::{Stores, find, select};

/// A network and the objects that name it, validated.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The namespace of all of them: references do not leave it.
    pub namespace: String,
    /// The network's object; absent when others name one that does not exist.
    pub object: Option<Arc<LedgerNetwork>>,
    /// The valid part; absent when the network itself is invalid.
    pub network: Option<Network>,
    /// The consensus type of its ledgers; absent before the first one, and where another owner orders.
    pub consensus: Option<ConsensusType>,
    /// Every rule that an object breaks.
    pub problems: Vec<Problem>,
    /// The record of its last restore; an empty one if it had none.
    pub restore: Record,
}

impl Snapshot {
    /// Reads the network of that name.
    pub fn of_network(stores: &Stores, namespace: &str, name: &str) -> Snapshot {
        let object = find(&stores.networks, namespace, name);
        let channels = stores.channels_of(namespace, name);
        let is_on = |channel: &str| channels.iter().any(|one| one.name_any() == channel);
        let organizations =
            select(&stores.organizations, namespace, |one| one.spec.network_ref == name);
        let chaincodes = select(&stores.chaincodes, namespace, |one| is_on(&one.spec.channel_ref));
        let mut problems = Vec::new();
        let mut manifest = Manifest {
            networks: oldest_first(understood(object.iter().cloned().collect(), &mut problems)),
            organizations: oldest_first(understood(organizations, &mut problems)),
            chaincodes: oldest_first(understood(chaincodes, &mut problems)),
            channels: oldest_first(understood(channels, &mut problems)),
        };
        let record = find(&stores.config_maps, namespace, &names::restore(name));
        let restore = record.and_then(|map| Record::read(&map)).unwrap_or_default();
        let recorded = object.as_ref().and_then(|one| one.status.as_ref()?.consensus_type());
        let consensus = manifest.networks.first_mut().and_then(|network| {
            let ordering = &mut network.spec.ordering;
            running_consensus(stores, namespace, name, ordering, recorded.or(restore.consensus))
        });
        let (mut networks, invalid) = model::admissible(manifest);
        problems.extend(invalid);
        // The limit is the process's, so it then holds for the operator's other networks too.
        if networks.iter().any(|network| network.library_cryptography) {
            weft_crypto::limit_key_tables(0);
        }
        // Consoles run only in clusters, so only here do they need their users.
        for member in networks.iter_mut().flat_map(|network| &mut network.organizations) {
            let reader =
                member.console.as_ref().and_then(|spec| UserSpec::of_console(spec, &member.users));
            member.users.extend(reader);
        }
        Snapshot {
            namespace: namespace.to_owned(),
            object,
            network: networks.pop(),
            consensus,
            problems,
            restore,
        }
    }

    /// The problems of an object: first the rules that it breaks itself, then the references that it
    /// waits for.
    pub fn problems_of(&self, kind: &str, name: &str) -> Vec<&Problem> {
        let mut found: Vec<&Problem> = self
            .problems
            .iter()
            .filter(|problem| problem.object.kind == kind && problem.object.name == name)
            .collect();
        found.sort_by_key(|problem| problem.remedy == Remedy::Wait);
        found
    }

    /// What a chaincode means, with its network and channel; `None` when they are not valid.
    pub fn chaincode(
        &self,
        object: &Chaincode,
    ) -> Option<(&Network, &model::Channel, &model::Chaincode)> {
        let network = self.network.as_ref()?;
        let on_channel = |one: &&model::Channel| one.id.as_str() == object.spec.channel_ref;
        let channel = network.channels.iter().find(on_channel)?;
        let name = object.spec.name.clone().unwrap_or_else(|| object.name_any());
        let chaincode = channel.chaincodes.iter().find(|one| one.name == name)?;
        Some((network, channel, chaincode))
    }

    /// Why an object is left alone: it is paused (`paused` is its field), or its whole network is, or that
    /// waits for the objects of a backup.
    pub fn hindrance<K: Resource>(&self, object: &K, paused: bool) -> Option<Finding> {
        if paused || is_set(object, annotation::PAUSED) || self.is_paused() {
            return Some(report::paused());
        }
        self.restored()
            .filter(|_| self.awaits_objects() && object.meta().deletion_timestamp.is_none())
    }

    fn awaits_objects(&self) -> bool {
        let from = self.restore_from().filter(|from| from.replace.is_empty());
        self.restore.phase_of(from) == Some(Phase::Reading)
    }

    /// Whether objects or ledgers are still to come from a backup.
    pub fn is_restoring(&self) -> bool {
        self.awaits_objects()
            || self.restore.phase_of(self.restore_from()) == Some(Phase::Filling)
            || !self.restore.suspended.is_empty()
    }

    /// Whether the whole network is paused.
    pub fn is_paused(&self) -> bool {
        self.is_annotated(annotation::PAUSED)
            || self.object.as_ref().is_some_and(|one| one.spec.paused)
    }

    /// Whether the network's pods are to be stopped.
    pub fn is_hibernated(&self) -> bool {
        self.is_annotated(annotation::HIBERNATE)
            || self.object.as_ref().is_some_and(|one| one.spec.hibernate)
    }

    /// Whether the network's channels keep their rules of validation.
    pub fn keeps_rules(&self) -> bool {
        self.is_annotated(annotation::KEEP_RULES)
    }

    /// The condition of the restore that the network asks for.
    pub fn restored(&self) -> Option<Finding> {
        self.restore.condition(self.restore_from())
    }

    /// The restore that the network asks for, or that has begun and is not finished.
    pub fn restore_from(&self) -> Option<&RestoreFrom> {
        self.restore.in_force(self.object.as_ref()?.spec.restore_from.as_ref())
    }

    /// The options that the network gives to all its pods.
    pub fn pod_options(&self) -> Option<&PodOptions> {
        self.object.as_ref()?.spec.node.pod.as_ref()
    }

    /// Where nodes are dialled, if not where they announce.
    pub fn overrides(&self) -> Vec<AddressOverride> {
        let given = self.object.iter().flat_map(|one| one.spec.addresses.clone());
        let given = given.map(|Address { from, to, moved }| AddressOverride { from, to, moved });
        given.chain(self.restore.overrides(&self.namespace)).collect()
    }

    /// Whether the network is being deleted.
    pub fn is_ending(&self) -> bool {
        self.object.as_ref().is_some_and(|one| one.meta().deletion_timestamp.is_some())
    }

    fn is_annotated(&self, annotation: &str) -> bool {
        self.object.as_ref().is_some_and(|one| is_set(one.as_ref(), annotation))
    }
}

/// The consensus type of a network that has ledgers. Its `ordering` then means that type.
fn running_consensus(
    stores: &Stores,
    namespace: &str,
    network: &str,
    ordering: &mut OrderingSpec,
    recorded: Option<ConsensusType>,
) -> Option<ConsensusType> {
    let is_genesis = |map: &ConfigMap| {
        label_of(map, label::NETWORK) == Some(network)
            && label_of(map, label::COMPONENT) == Some(component::GENESIS)
    };
    // The blocks outlast an object that is deleted and applied again, and its status does not.
    let maps = match recorded {
        Some(_) => Vec::new(),
        None => select(&stores.config_maps, namespace, is_genesis),
    };
    model::keep_consensus(ordering, recorded, maps.iter().filter_map(|map| block_of(map)));
    let has_ledgers = recorded.is_some() || !maps.is_empty();
    (has_ledgers && !ordering.is_ordered_elsewhere()).then(|| ordering.consensus_type())
}

/// Leaves out objects with unknown values, like invalid ones: those that name them wait.
fn understood<K: Managed>(mut objects: Vec<Arc<K>>, problems: &mut Vec<Problem>) -> Vec<Arc<K>> {
    objects.retain(|object| {
        let Some(finding) = report::unknown_value(object.as_ref()) else { return true };
        problems.push(Problem {
            object: ObjectId { kind: K::KIND, name: object.name_any() },
            remedy: Remedy::Correct,
            field: "spec".to_owned(),
            message: finding.message,
        });
        false
    });
    objects
}

/// Objects by age: of two that claim the same name, the older one has it.
fn oldest_first<K>(mut found: Vec<Arc<K>>) -> Vec<Object<K::Spec>>
where
    K: Resource + HasSpec<Spec: Clone>,
{
    found.sort_by_key(|one| {
        let created = one.meta().creation_timestamp.as_ref().map(|time| time.0);
        (created, one.meta().name.clone())
    });
    found.iter().map(|one| Object { name: one.name_any(), spec: one.spec().clone() }).collect()
}
