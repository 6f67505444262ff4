//! Every rule of a manifest, and the networks that follow from a valid one.
//!
//! What concerns a single value is in the schema of its kind, and was checked when the object was read.
//! [`validate`] checks what the CRDs check with CEL (a local run has no API server, and old API
//! servers do not enforce CEL), what only the whole set of objects can show (references, membership,
//! quorums, names in policies), and what a node would refuse. It reports every problem at once, each with
//! its object and field. The result has parsed types, and nothing after it checks again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use weft_api::{self as api, BatchSpec, CertificateSpec, CryptoSuite, UserRole, UserSpec};
use weft_config::KafkaConfig;
use weft_crypto::Suite;
use weft_msp::policy::application::DEFAULT_ENDORSEMENT;
use weft_settings::{AddressOverride, duration};
use weft_types::{ChannelId, MspId};

use crate::manifest::{Manifest, Object, Reading};
use crate::network::{
    Batch, Certificates, Chaincode, Channel, Network, NodeKind, Organization, suite_of,
};
use crate::problem::{
    CHAINCODE, CHANNEL, NETWORK, ORGANIZATION, ObjectId, Problem, Problems, Remedy,
};

mod addresses;
mod checker;
mod collections;
mod console;
mod cryptography;
mod indexes;
mod join;
mod nodes;
mod ordering;
mod policies;
mod program;
mod sharing;
mod signer;
mod storage;

use checker::Checker;
use nodes::Level;
pub use nodes::merge as inherit_node;
use policies::ChannelMembers;

/// Name that no `Organization` may have: the orderers' own.
pub const RESERVED_NAME: &str = "ordering";

/// Checks every rule and returns the networks, each with the objects that name it.
///
/// # Errors
/// [`Problems`]: all of them, each with its object and field.
pub fn validate(manifest: &Manifest) -> Result<Vec<Network>, Problems> {
    let mut checker = Checker::default();
    let networks =
        manifest.networks.iter().filter_map(|network| checker.network(manifest, network)).collect();
    checker.references(manifest);
    if checker.problems.is_empty() { Ok(networks) } else { Err(Problems(checker.problems)) }
}

/// Checks every rule of what was read from files, that of the schemas included.
///
/// # Errors
/// As [`validate`]. Nothing waits for an object that is there and could not be read.
pub fn check(reading: &Reading) -> Result<Vec<Network>, Problems> {
    let (networks, found) = match validate(&reading.manifest) {
        Ok(networks) => (networks, Vec::new()),
        Err(Problems(found)) => (Vec::new(), found),
    };
    let mut problems = reading.problems.clone();
    for problem in found {
        let is_reported =
            |one: &Problem| one.object == problem.object && one.field == problem.field;
        let is_certain = !reading.is_partial || problem.remedy == Remedy::Correct;
        if is_certain && !reading.problems.iter().any(is_reported) {
            problems.push(problem);
        }
    }
    if problems.is_empty() { Ok(networks) } else { Err(Problems(problems)) }
}

/// The networks without the objects that break rules, and the problems. An object that depends on
/// one that is left out is left out as well, and waits for it.
pub fn admissible(mut manifest: Manifest) -> (Vec<Network>, Vec<Problem>) {
    let mut problems = Vec::new();
    // Every round leaves out at least one object: there are no more rounds than objects.
    while let Err(Problems(found)) = validate(&manifest) {
        leave_out(&mut manifest, &found.iter().map(|problem| problem.object.clone()).collect());
        problems.extend(found);
    }
    (validate(&manifest).unwrap_or_default(), problems)
}

fn leave_out(manifest: &mut Manifest, faulty: &BTreeSet<ObjectId>) {
    manifest.networks.retain(|one| !faulty.contains(&ObjectId::new(NETWORK, &one.name)));
    manifest.organizations.retain(|one| !faulty.contains(&ObjectId::new(ORGANIZATION, &one.name)));
    manifest.channels.retain(|one| !faulty.contains(&ObjectId::new(CHANNEL, &one.name)));
    manifest.chaincodes.retain(|one| !faulty.contains(&ObjectId::new(CHAINCODE, &one.name)));
}

/// Names that contracts cannot have (Fabric: `core/scc`, and the plugins of old definitions).
const SYSTEM_CHAINCODES: [&str; 5] = ["cscc", "escc", "lscc", "qscc", "vscc"];
/// Longest name of an object: names of pods and labels derive from it and end at 63 characters.
const MAX_NAME: usize = 40;
/// Longest name of a channel: its genesis block's object adds to it and ends at 253 characters.
const MAX_CHANNEL: usize = 245;

impl Checker {
    /// Names of Services, pods and labels derive from an object's name (RFC 1035 label). Those of an
    /// organization with dots derive from it without them.
    fn name(&mut self, object: &ObjectId) {
        let name = &object.name;
        let inner = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        let is_label = |part: &str| {
            !part.is_empty() && part.bytes().all(inner) && part.trim_matches('-') == part
        };
        let has_dots = object.kind == ORGANIZATION;
        let is_name = if has_dots { name.split('.').all(is_label) } else { is_label(name) };
        if !is_name || name.len() > MAX_NAME || !name.starts_with(|c: char| c.is_ascii_lowercase())
        {
            let marks = if has_dots { "dots and dashes" } else { "dashes" };
            let message = format!(
                "must start with a letter and hold at most {MAX_NAME} of a-z, 0-9 and inner {marks}"
            );
            self.problem(object, "metadata.name", message);
        }
    }

    fn destination(&mut self, object: &ObjectId, destination: &api::Destination) {
        const FIELD: &str = "spec.restoreFrom.destination";
        let buckets = destination.buckets();
        let others =
            usize::from(destination.oci.is_some()) + usize::from(destination.volume.is_some());
        if buckets.len() + others != 1 {
            self.problem(object, FIELD, "set exactly one of s3, azure, gcs, oci and volume");
        }
        for bucket in buckets.into_iter().filter(|bucket| !bucket.has_one_login()) {
            let field = format!("{FIELD}.{}", bucket.field());
            self.problem(object, field, api::CloudBucket::ONE_LOGIN);
        }
    }

    fn network(
        &mut self,
        manifest: &Manifest,
        network: &Object<api::LedgerNetworkSpec>,
    ) -> Option<Network> {
        let name = network.name.clone();
        let object = ObjectId::new(NETWORK, &network.name);
        self.name(&object);
        let certificates = self.certificates(&object, &network.spec, &network.spec.certificates);
        self.library_cryptography(&object, &network.spec);
        let ordering = self.ordering(&object, &network.spec, certificates);
        let batch = self.batch(&object, &network.spec.batch);
        if let Some(from) = &network.spec.restore_from {
            self.destination(&object, &from.destination);
        }
        if let Some(from) = &network.spec.restore_from
            && from.if_found
            && (from.backup.is_some() || !from.replace.is_empty())
        {
            self.problem(
                &object,
                "spec.restoreFrom",
                "ifFound takes the newest backup for a new network: leave out backup and replace",
            );
        }
        let members: Vec<_> =
            manifest.organizations.iter().filter(|o| o.spec.network_ref == name).collect();
        self.unique_msp_ids(&network.spec.ordering.msp_id, &members);
        self.addresses(network, &members);
        let organizations: Vec<_> = members
            .iter()
            .map(|member| self.organization(manifest, network, member, certificates))
            .collect();
        let channels: Vec<_> = manifest
            .channels
            .iter()
            .filter(|channel| channel.spec.network_ref == name)
            .map(|channel| self.channel(manifest, network, &members, channel, batch))
            .collect();
        let dialled = |api::Address { from, to, moved }| AddressOverride { from, to, moved };
        Some(Network {
            name,
            ordering: ordering?,
            library_cryptography: network.spec.library_cryptography,
            addresses: network.spec.addresses.iter().cloned().map(dialled).collect(),
            organizations: organizations.into_iter().collect::<Option<_>>()?,
            channels: channels.into_iter().collect::<Option<_>>()?,
        })
    }

    fn duration(&mut self, object: &ObjectId, field: &str, text: &str) -> Option<Duration> {
        let parsed = self.take(object, field, duration::parse(text))?;
        if parsed.is_zero() {
            self.problem(object, field, "must be longer than 0");
        }
        Some(parsed)
    }

    fn certificates(
        &mut self,
        object: &ObjectId,
        network: &api::LedgerNetworkSpec,
        spec: &CertificateSpec,
    ) -> Option<Certificates> {
        let field = "spec.certificates";
        let duration = self.duration(object, &format!("{field}.duration"), &spec.duration);
        let before = self.duration(object, &format!("{field}.renewBefore"), &spec.renew_before);
        let ca = self.duration(object, &format!("{field}.caDuration"), &spec.ca_duration);
        if spec.encryption && network.crypto != CryptoSuite::Gm {
            let message = "double certificates are for networks whose spec.crypto is GM";
            self.problem(object, format!("{field}.encryption"), message);
        }
        let tls = if network.standard_tls { CryptoSuite::P256 } else { network.crypto };
        let certificates = Certificates {
            suite: suite_of(network.crypto),
            tls_suite: suite_of(tls),
            encryption: spec.encryption,
            duration: duration?,
            renew_before: before?,
            ca_duration: ca?,
        };
        if certificates.renew_before >= certificates.duration {
            let message = "must be shorter than duration, or a certificate is never fresh";
            self.problem(object, format!("{field}.renewBefore"), message);
        }
        if certificates.ca_duration <= certificates.duration {
            let message = "must be longer than duration: no leaf outlives its CA";
            self.problem(object, format!("{field}.caDuration"), message);
        }
        Some(certificates)
    }

    fn batch(&mut self, object: &ObjectId, spec: &BatchSpec) -> Option<Batch> {
        let timeout = self.duration(object, "spec.batch.timeout", &spec.timeout);
        if spec.preferred_max_bytes > spec.absolute_max_bytes {
            let message = "must not be larger than absoluteMaxBytes";
            self.problem(object, "spec.batch.preferredMaxBytes", message);
        }
        Some(Batch {
            timeout: timeout?,
            max_message_count: spec.max_message_count,
            absolute_max_bytes: spec.absolute_max_bytes,
            preferred_max_bytes: spec.preferred_max_bytes,
        })
    }

    fn unique_msp_ids(&mut self, orderer: &str, members: &[&Object<api::OrganizationSpec>]) {
        let mut seen = BTreeMap::from([(orderer, "the ordering service".to_owned())]);
        for member in members {
            let object = ObjectId::new(ORGANIZATION, &member.name);
            if let Some(other) = seen.insert(&member.spec.msp_id, object.to_string()) {
                let message = format!("{:?} is already the MSP id of {other}", member.spec.msp_id);
                self.problem(&object, "spec.mspId", message);
            }
        }
    }

    fn organization(
        &mut self,
        manifest: &Manifest,
        network: &Object<api::LedgerNetworkSpec>,
        organization: &Object<api::OrganizationSpec>,
        inherited: Option<Certificates>,
    ) -> Option<Organization> {
        let name = organization.name.clone();
        let object = ObjectId::new(ORGANIZATION, &organization.name);
        self.name(&object);
        let spec = &organization.spec;
        let msp_id = self.take(&object, "spec.mspId", MspId::new(&spec.msp_id));
        let networks = manifest.networks.iter().map(|one| &one.name);
        if let Some(network) = networks.map(|one| format!("{one}-orderer")).find(|one| *one == name)
        {
            let message =
                format!("{network:?} is reserved: objects of a network's orderers start with it");
            self.problem(&object, "metadata.name", message);
        }
        if name == RESERVED_NAME {
            let message = format!("{RESERVED_NAME:?} is the organization of the orderers");
            self.problem(&object, "metadata.name", message);
        }
        let peers = self.peers_here(&object, spec);
        let certificates = match &spec.certificates {
            Some(own) => self.certificates(&object, &network.spec, own),
            None => inherited,
        };
        let users = self.users(&object, &spec.users, network.spec.crypto);
        let above = ObjectId::new(NETWORK, &network.name);
        let above = Level { object: &above, field: "spec.node", spec: &network.spec.node };
        let own = Level { object: &object, field: "spec.peers.node", spec: &spec.peers.node };
        let mut node = self.node(NodeKind::Peer, &above, &own);
        if network.spec.library_cryptography {
            self.without_key_tables(&own, &mut node);
        }
        if storage::exposes_blocks(&spec.peers, &node) {
            let message =
                "needs a keySecretRef, because these peers encrypt their blocks (`scope: All`)";
            self.problem(&object, "spec.peers.node.storage.archive", message);
        }
        let snapshot_join = self.snapshot_join(&object, &spec.peers);
        self.console(&object, spec, &users);
        self.users_at_signer(&object, spec);
        let with_attributes = spec.users.iter().position(|user| !user.attributes.is_empty());
        if let Some(index) = with_attributes.filter(|_| spec.ca.external.is_some()) {
            let message = "others run the CAs, so they set attributes: leave them out";
            self.problem(&object, format!("spec.users[{index}].attributes"), message);
        }
        Some(Organization {
            snapshot_join,
            block_source: spec.peers.block_source.unwrap_or_default(),
            name,
            msp_id: msp_id?,
            peers,
            users,
            certificates: certificates?,
            node,
            encryption: spec.peers.encryption.clone(),
            external: spec.external.clone(),
            ca: self.ca(&object, "spec.ca", &spec.ca, network.spec.crypto),
            console: spec.console.clone(),
        })
    }

    fn users(
        &mut self,
        object: &ObjectId,
        specs: &[UserSpec],
        crypto: CryptoSuite,
    ) -> Vec<UserSpec> {
        let needs_gm =
            |user: &UserSpec| user.crypto == Some(CryptoSuite::Gm) && crypto != CryptoSuite::Gm;
        for (index, _) in specs.iter().enumerate().filter(|(_, user)| needs_gm(user)) {
            let message =
                "a key of SM2 needs a CA of SM2, and so a network whose spec.crypto is GM";
            self.problem(object, format!("spec.users[{index}].crypto"), message);
        }
        let admin = UserSpec::new("admin", UserRole::Admin);
        for (index, _) in specs.iter().enumerate().filter(|(_, user)| user.name == admin.name) {
            let message = "\"admin\" is always there: leave it out";
            self.problem(object, format!("spec.users[{index}].name"), message);
        }
        std::iter::once(admin).chain(specs.iter().cloned()).collect()
    }

    fn channel(
        &mut self,
        manifest: &Manifest,
        network: &Object<api::LedgerNetworkSpec>,
        members: &[&Object<api::OrganizationSpec>],
        channel: &Object<api::ChannelSpec>,
        inherited: Option<Batch>,
    ) -> Option<Channel> {
        let name = channel.name.clone();
        let object = ObjectId::new(CHANNEL, &channel.name);
        let id = self.take(&object, "metadata.name", ChannelId::new(&name));
        if name.len() > MAX_CHANNEL {
            let message = format!("must be at most {MAX_CHANNEL} characters long");
            self.problem(&object, "metadata.name", message);
        }
        if let Some(kafka) = &network.spec.ordering.kafka {
            let most = KafkaConfig::MAX_TOPIC.saturating_sub(kafka.topic.len() + 1);
            if name.len() > most {
                let message =
                    format!("must be at most {most} characters long, for its Kafka topic");
                self.problem(&object, "metadata.name", message);
            }
        }
        for (index, organization) in channel.spec.organizations.iter().enumerate() {
            if !members.iter().any(|member| member.name == *organization) {
                let network = &channel.spec.network_ref;
                let message =
                    format!("no Organization {organization:?} names the network {network:?}");
                self.waits(&object, format!("spec.organizations[{index}]"), message);
            }
        }
        let crypto = channel.spec.crypto.unwrap_or(network.spec.crypto);
        if (crypto, network.spec.crypto) == (CryptoSuite::Gm, CryptoSuite::P256) {
            let message = format!(
                "a GM channel accepts only identities of SM2, and the nodes of network {:?} have \
                 keys of P-256: it needs a network whose spec.crypto is GM",
                network.name
            );
            self.problem(&object, "spec.crypto", message);
        }
        let batch = match &channel.spec.batch {
            Some(own) => self.batch(&object, own),
            None => inherited,
        };
        if let Some(batch) = batch {
            self.message_limits(network, (&object, &channel.spec), members, batch);
        }
        let sharing = self.sharing(&object, &channel.spec, network, members);
        let members = ChannelMembers::new(channel, &network.spec.ordering, members);
        self.policies(&object, &channel.spec, &members);
        let chaincodes = self.chaincodes(manifest, &name, &members, suite_of(network.spec.crypto));
        Some(Channel {
            id: id?,
            suite: suite_of(crypto),
            organizations: channel.spec.organizations.clone(),
            batch: batch?,
            policies: channel.spec.policies.clone(),
            acls: channel.spec.acls.clone(),
            sharing: sharing?,
            chaincodes: chaincodes?,
        })
    }

    fn chaincodes(
        &mut self,
        manifest: &Manifest,
        channel: &str,
        members: &ChannelMembers<'_>,
        package_suite: Suite,
    ) -> Option<Vec<Chaincode>> {
        let mut names = BTreeSet::new();
        let mut all = Vec::new();
        for chaincode in manifest.chaincodes.iter().filter(|c| c.spec.channel_ref == channel) {
            let object = ObjectId::new(CHAINCODE, &chaincode.name);
            self.name(&object);
            let parsed = self.chaincode(&object, members, chaincode, package_suite);
            if let Some(parsed) = &parsed
                && !names.insert(parsed.name.clone())
            {
                let message = format!("channel {channel:?} already has a {:?}", parsed.name);
                self.problem(&object, "spec.name", message);
            }
            all.push(parsed);
        }
        all.into_iter().collect()
    }

    fn chaincode(
        &mut self,
        object: &ObjectId,
        members: &ChannelMembers<'_>,
        chaincode: &Object<api::ChaincodeSpec>,
        package_suite: Suite,
    ) -> Option<Chaincode> {
        let spec = &chaincode.spec;
        let name = spec.name.as_ref().unwrap_or(&chaincode.name);
        if SYSTEM_CHAINCODES.contains(&name.as_str()) {
            let field = if spec.name.is_some() { "spec.name" } else { "metadata.name" };
            let message = format!("{name:?} is the name of a system chaincode");
            self.problem(object, field, message);
        }
        let program = self.program(object, spec);
        let link = self.link(object, spec);
        let endorsement = spec.endorsement_policy.as_deref().unwrap_or(DEFAULT_ENDORSEMENT);
        let endorsement = self.policy(object, "spec.endorsementPolicy", members, endorsement);
        let collections = self.collections(object, members, &spec.collections);
        let indexes = self.indexes(object, spec);
        let startup_timeout = self.duration(object, "spec.startupTimeout", &spec.startup_timeout);
        let env = spec
            .env
            .iter()
            .map(|variable| (variable.name.clone(), variable.value.clone().unwrap_or_default()))
            .collect();
        Some(Chaincode {
            name: name.clone(),
            version: spec.version.clone(),
            package_suite,
            // An address is that of one program, and a package without one is the same for all.
            shared: spec.shared || !program::is_started_service(spec),
            program: program?,
            link: link?,
            prebuilt: spec.prebuilt,
            working_dir: spec.working_dir.clone(),
            startup_timeout: startup_timeout?,
            env,
            endorsement: endorsement?,
            init_required: spec.init_required || !spec.init.is_empty(),
            init: spec.init.clone(),
            collections: collections?,
            indexes,
            drops_leftover_indexes: spec.drop_leftover_indexes,
            replicas: spec.replicas,
        })
    }

    /// References to objects that do not exist.
    fn references(&mut self, manifest: &Manifest) {
        let networks: BTreeSet<_> = manifest.networks.iter().map(|one| &one.name).collect();
        let channels: BTreeSet<_> = manifest.channels.iter().map(|one| &one.name).collect();
        let organizations = manifest.organizations.iter();
        let network_refs = organizations
            .map(|one| (ObjectId::new(ORGANIZATION, &one.name), &one.spec.network_ref))
            .chain(
                manifest
                    .channels
                    .iter()
                    .map(|one| (ObjectId::new(CHANNEL, &one.name), &one.spec.network_ref)),
            );
        for (object, reference) in network_refs {
            if !networks.contains(reference) {
                let message = format!("there is no LedgerNetwork {reference:?}");
                self.waits(&object, "spec.networkRef", message);
            }
        }
        for chaincode in &manifest.chaincodes {
            if !channels.contains(&chaincode.spec.channel_ref) {
                let object = ObjectId::new(CHAINCODE, &chaincode.name);
                let message = format!("there is no Channel {:?}", chaincode.spec.channel_ref);
                self.waits(&object, "spec.channelRef", message);
            }
        }
    }
}

#[cfg(test)]
mod tests;
