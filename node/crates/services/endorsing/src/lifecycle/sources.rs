//! Which installed package runs a chaincode for the peer's organization
//! (Fabric: core/chaincode/lifecycle/cache.go, endorsement_info.go).
//!
//! The chain has the hash of the approved package id. A peer compares it with the ids of its installed
//! packages, so that it needs no private value.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::RwLock;
use weft_ledger::state::{KvState, StateReader};
use weft_package::PackageId;
use weft_types::{ChannelId, MspId};
use weft_validation::lifecycle::layout::{
    Field, LOCAL_PACKAGE, LayoutError, NAMESPACES, PACKAGE_ID, Record, SOURCES, field_key,
    private_name,
};
use weft_validation::lifecycle::state::{AccessError, ReadHashes, SnapshotHashes};
use weft_validation::lifecycle::{
    Definition, DefinitionError, NAMESPACE, definition, implicit_collection,
};

/// The parts of a chaincode's definition and approval that an endorser needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endorsable {
    /// The version of its definition.
    pub version: String,
    /// Whether a first call must initialize it.
    pub init_required: bool,
    /// Id of the package that runs it.
    pub package_id: String,
}

/// A chaincode that this peer cannot run. The messages reach clients, who know Fabric's.
#[derive(Debug, thiserror::Error)]
pub enum SourcesError {
    /// It has no definition.
    #[error("chaincode {0} not found")]
    NotFound(String),
    /// The definition changed during the simulation. A retry can succeed.
    #[error(
        "chaincode cache at sequence {current} but current sequence is {seen}, chaincode definition for '{name}' changed during invoke"
    )]
    Changed {
        /// The chaincode.
        name: String,
        /// The newest sequence.
        current: i64,
        /// The sequence that the simulation saw.
        seen: i64,
    },
    /// The organization has not approved the definition.
    #[error(
        "chaincode definition for '{name}' at sequence {sequence} on channel '{channel}' has not yet been approved by this org"
    )]
    NotApproved {
        /// The chaincode.
        name: String,
        /// The sequence.
        sequence: i64,
        /// The channel.
        channel: String,
    },
    /// The approved package is not installed.
    #[error("chaincode definition for '{0}' exists, but chaincode is not installed")]
    NotInstalled(String),
    /// The definition names a custom plugin. An endorsement could stop the channel at Weft's peers.
    #[error(
        "chaincode definition for '{name}' names the plugin {plugin:?}, and this peer has only the \
         default plugins. Define it with those, or see the peer's setting validation.defaultRulesOn"
    )]
    Plugin {
        /// The chaincode.
        name: String,
        /// The plugin.
        plugin: String,
    },
    /// The definition cannot be read.
    #[error("{0}")]
    Definition(#[source] DefinitionError),
    /// The approval cannot be read.
    #[error("could not get approved chaincode info: {0}")]
    Approval(#[source] LayoutError),
}

/// The installed packages, and the chaincodes that they run.
pub struct Sources {
    msp_id: MspId,
    collection: String,
    development: bool,
    default_rules_on: Vec<String>,
    installed: RwLock<BTreeSet<String>>,
    known: RwLock<HashMap<ChannelId, HashMap<String, Arc<Known>>>>,
}

/// A cached result. It is valid while the definition has this sequence and the approved package this
/// hash: the other parts of an approval cannot change without them.
struct Known {
    sequence: i64,
    package: Bytes,
    endorsable: Arc<Endorsable>,
}

impl Sources {
    /// The installed packages of a peer of the organization `msp_id`.
    #[must_use]
    pub fn new(installed: impl IntoIterator<Item = PackageId>, msp_id: MspId) -> Self {
        let installed = installed.into_iter().map(|id| id.to_string());
        Self {
            collection: implicit_collection(msp_id.as_str()),
            development: false,
            default_rules_on: Vec::new(),
            msp_id,
            installed: RwLock::new(installed.collect()),
            known: RwLock::default(),
        }
    }

    /// In development mode an approved chaincode needs no package: a program that has registered as
    /// [`development_id`] runs it (Fabric: core/chaincode/lifecycle/endorsement_info.go, `UserRunsCC`).
    #[must_use]
    pub fn in_development(self, development: bool) -> Self {
        Self { development, ..self }
    }

    /// On these channels the default plugins stand in for those that a definition names.
    #[must_use]
    pub fn with_default_rules_on(self, default_rules_on: Vec<String>) -> Self {
        Self { default_rules_on, ..self }
    }

    /// The peer's organization.
    #[must_use]
    pub fn msp_id(&self) -> &MspId {
        &self.msp_id
    }

    /// The ids of all installed packages.
    #[must_use]
    pub fn installed(&self) -> Vec<String> {
        self.installed.read().iter().cloned().collect()
    }

    /// Adds an installed package.
    pub fn add(&self, package_id: String) {
        self.installed.write().insert(package_id);
    }

    /// The package that runs `name` at `sequence`, the sequence of its definition in a simulation (0 for
    /// none). `state` is the simulation's snapshot, or newer.
    ///
    /// # Errors
    /// [`SourcesError`] when this peer cannot run it.
    pub fn endorsable(
        &self,
        channel: &ChannelId,
        state: &dyn StateReader,
        name: &str,
        sequence: i64,
    ) -> Result<Arc<Endorsable>, SourcesError> {
        if sequence <= 0 {
            return Err(SourcesError::NotFound(name.to_owned()));
        }
        let package = self.approved_package(state, name, sequence)?;
        if let (Some(known), Some(package)) = (self.known(channel, name), &package)
            && known.sequence == sequence
            && known.package == *package
        {
            return Ok(Arc::clone(&known.endorsable));
        }
        let current = definition(state, name).map_err(SourcesError::Definition)?;
        let current = current.ok_or_else(|| SourcesError::NotFound(name.to_owned()))?;
        if current.sequence != sequence {
            let (name, current) = (name.to_owned(), current.sequence);
            return Err(SourcesError::Changed { name, current, seen: sequence });
        }
        self.check_plugins(channel, &current)?;
        let package_id = match self.package_of(channel, state, &current) {
            Err(SourcesError::NotInstalled(name)) if self.development => {
                let version = current.parameters.version;
                let package_id = development_id(&name, &version);
                let init_required = current.parameters.init_required;
                // Not cached: the package may be installed at any time.
                return Ok(Arc::new(Endorsable { version, init_required, package_id }));
            }
            found => found?,
        };
        let endorsable = Arc::new(Endorsable {
            version: current.parameters.version,
            init_required: current.parameters.init_required,
            package_id,
        });
        if let Some(package) = package {
            let known = Known { sequence, package, endorsable: Arc::clone(&endorsable) };
            let mut all = self.known.write();
            all.entry(channel.clone()).or_default().insert(name.to_owned(), Arc::new(known));
        }
        Ok(endorsable)
    }

    fn check_plugins(&self, channel: &ChannelId, current: &Definition) -> Result<(), SourcesError> {
        if self.default_rules_on.iter().any(|name| name == channel.as_str()) {
            return Ok(());
        }
        match current.parameters.custom_plugins().next() {
            Some(plugin) => {
                Err(SourcesError::Plugin { name: current.name.clone(), plugin: plugin.to_owned() })
            }
            None => Ok(()),
        }
    }

    /// The installed package that the organization approved for a definition.
    ///
    /// # Errors
    /// [`SourcesError`] when there is none.
    pub fn package_of(
        &self,
        channel: &ChannelId,
        state: &dyn StateReader,
        definition: &Definition,
    ) -> Result<String, SourcesError> {
        let private = private_name(&definition.name, definition.sequence);
        let mut hashes = SnapshotHashes { state, collection: &self.collection };
        let differs = definition.parameters.record().mismatches(&mut hashes, NAMESPACES, &private);
        if !differs.map_err(SourcesError::Approval)?.is_empty() {
            return Err(SourcesError::NotApproved {
                name: definition.name.clone(),
                sequence: definition.sequence,
                channel: channel.to_string(),
            });
        }
        let approved = self.approved_package(state, &definition.name, definition.sequence)?;
        let installed = self.installed.read();
        let package =
            installed.iter().find(|id| hashes.is_hash_of(approved.as_ref(), &stored_form(id)));
        package.cloned().ok_or_else(|| SourcesError::NotInstalled(definition.name.clone()))
    }

    /// Leaves out the packages that the organization has approved on a channel: for one of its
    /// `definitions`, for the sequence before or after it, or for a chaincode without a definition.
    ///
    /// # Errors
    /// [`SourcesError::Approval`].
    pub fn without_approved(
        &self,
        state: &KvState,
        definitions: &[Definition],
        mut packages: Vec<PackageId>,
    ) -> Result<Vec<PackageId>, SourcesError> {
        if packages.is_empty() {
            return Ok(packages);
        }
        // No public key names a chaincode without a definition. So every hash in the collection
        // counts, except those of the outdated approvals.
        let suite = state.suite();
        let mut outdated: HashSet<Vec<u8>> = HashSet::new();
        for definition in definitions {
            for sequence in 1..definition.sequence.saturating_sub(1) {
                let key = field_key(SOURCES, &private_name(&definition.name, sequence), PACKAGE_ID);
                outdated.insert(suite.hash(key.as_bytes()).to_vec());
            }
        }
        let unreadable =
            |error| SourcesError::Approval(LayoutError::Access(AccessError::State(error)));
        let mut approved: HashSet<Vec<u8>> = HashSet::new();
        for (key, value) in state.all_hashes(NAMESPACE, &self.collection).map_err(unreadable)? {
            if !outdated.contains(&key[..]) {
                approved.insert(value.to_vec());
            }
        }
        packages.retain(|id| !approved.contains(&suite.hash(&stored_form(&id.to_string()))[..]));
        Ok(packages)
    }

    /// Whether the organization has approved a package for a definition, and this peer lacks it.
    #[must_use]
    pub fn lacks_package(
        &self,
        channel: &ChannelId,
        state: &dyn StateReader,
        definition: &Definition,
    ) -> bool {
        let found = self.package_of(channel, state, definition);
        if self.development || !matches!(found, Err(SourcesError::NotInstalled(_))) {
            return false;
        }
        let approved = self.approved_package(state, &definition.name, definition.sequence);
        let hashes = SnapshotHashes { state, collection: &self.collection };
        // An organization that does not endorse approves the empty id.
        approved
            .is_ok_and(|hash| hash.is_some() && !hashes.is_hash_of(hash.as_ref(), &stored_form("")))
    }

    /// The hash of the approved package's id, as it is stored.
    fn approved_package(
        &self,
        state: &dyn StateReader,
        name: &str,
        sequence: i64,
    ) -> Result<Option<Bytes>, SourcesError> {
        let key = field_key(SOURCES, &private_name(name, sequence), PACKAGE_ID);
        let mut hashes = SnapshotHashes { state, collection: &self.collection };
        hashes.read_hash(&key).map_err(|e| SourcesError::Approval(LayoutError::Access(e)))
    }

    fn known(&self, channel: &ChannelId, name: &str) -> Option<Arc<Known>> {
        self.known.read().get(channel)?.get(name).cloned()
    }
}

/// The name under which a program registers in development mode, in place of a package's id.
#[must_use]
pub fn development_id(chaincode: &str, version: &str) -> String {
    format!("{chaincode}:{version}")
}

impl std::fmt::Debug for Sources {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sources").field("installed", &self.installed()).finish_non_exhaustive()
    }
}

/// The package of an approval, in its stored form.
pub fn source_record(package_id: &str) -> Record {
    Record {
        datatype: LOCAL_PACKAGE,
        fields: vec![(PACKAGE_ID, Field::Text(package_id.to_owned()))],
    }
}

/// The stored value of a package's id.
fn stored_form(package_id: &str) -> Bytes {
    let record = source_record(package_id);
    let value = record.fields.into_iter().next().map(|(_, value)| value);
    value.unwrap_or(Field::Text(String::new())).encode()
}
