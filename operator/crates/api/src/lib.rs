//! The kinds of `weft.dev/v1alpha1`: what a user writes.
//!
//! One set of types serves both ways to run a network: the operator reads them from the API
//! server, and `weft up` reads them from a YAML file. This crate owns the schema: fields,
//! defaults, CEL rules, printer columns. Rules that need more than one object (references,
//! quorums) are checked by `weft-model`; CEL cannot see them.
//!
//! The feature `kube` (on by default) makes each `…Spec` a custom resource with a `status`.
//! `weft` for one machine is built without it, and so without a Kubernetes client.
//!
//! The schemas refuse unknown fields, and manifests are checked against them. The types ignore
//! unknown fields, because an API server may have newer definitions than the program that reads it.
//!
//! Field descriptions are written for `kubectl explain`.

mod access;
#[cfg(feature = "kube")]
mod backup;
mod buckets;
mod ca;
mod chaincode;
mod channel;
mod console;
mod consortium;
pub mod container;
mod destination;
mod engines;
mod network;
mod organization;
pub mod patterns;
mod pod;
mod pruning;
mod references;
mod rules;
mod schema;
mod shared;
mod signer;
#[cfg(feature = "kube")]
mod status;
#[cfg(feature = "kube")]
mod stored;
#[cfg(feature = "kube")]
mod update;

pub use access::{Address, EgressSpec, GatewayOptions, ServiceOptions, ServiceType};
pub use buckets::{AzureDestination, CloudBucket, GcsDestination, S3Destination};
pub use ca::{
    CaServerSpec, CaSpec, EnrollmentSpec, ExternalCaSpec, FabricCa, IssuerRef, RolloverSpec,
};
pub use chaincode::{ChaincodeSpec, CollectionSpec, ContractTls, IndexSpec};
pub use channel::{ChannelSpec, PolicyOverrides};
pub use console::{
    ConsoleDatabase, ConsoleLimits, ConsoleOidc, ConsolePermission, ConsoleRole, ConsoleSpec,
    ConsoleStorage, ConsoleToken, ConsoleWebhooks,
};
pub use consortium::{
    ChannelCapability, DecisionSpec, InvitationSpec, ManifestRecord, PendingEdit, ProposalStatus,
    RecordedApproval, RecordedChange, RecordedItem, StandingConsent,
};
pub use destination::{Destination, OciDestination, RestoreFrom, VolumeDestination};
pub use engines::{KafkaOptions, KafkaSasl, KafkaTls, PaxosOptions, SaslMechanism, WorkOptions};
pub use network::{
    BftOptions, ConsensusType, ExternalOrdering, LedgerNetworkSpec, OrderingSpec, RaftOptions,
    StakeOptions,
};
pub use organization::{
    BindingSpec, BlockSource, EncryptionScope, EncryptionSpec, ExternalOrganization, JoinFrom,
    JoinSpec, OrganizationSpec, PeersSpec, UserRole, UserSpec,
};
pub use pod::{PodOptions, PullPolicy, PullSecret, Verbatim};
pub use pruning::{ArchiveSpec, ArchiveVolume, KeepSpec};
pub use rules::{NUMBER_OR_TEXT, RULES, Transition, transition};
pub use schema::schema_of;
pub use shared::{
    BatchSpec, CertificateSpec, ConfigMapRef, CryptoSuite, DeletionPolicy, NodeSpec, SecretRef,
    StorageSpec,
};
pub use signer::{Pkcs11Spec, SignerSpec, VaultSpec};

#[cfg(feature = "kube")]
pub use self::{
    backup::{
        LedgerBackup, LedgerBackupSpec, LedgerBackupStatus, ListedBackup, ScheduledLedgerBackup,
        ScheduledLedgerBackupSpec, ScheduledLedgerBackupStatus,
    },
    chaincode::Chaincode,
    channel::Channel,
    network::LedgerNetwork,
    organization::Organization,
    status::{
        ChaincodeStatus, ChannelStatus, Condition, LedgerMember, LedgerNetworkStatus,
        OrganizationStatus,
    },
    stored::{Stored, unknown_value},
    update::{ChannelUpdate, ChannelUpdateSpec, ChannelUpdateStatus},
};

/// API group of every kind.
pub const GROUP: &str = "weft.dev";
/// `apiVersion` of every document: `weft.dev/v1alpha1`.
pub const API_VERSION: &str = "weft.dev/v1alpha1";

/// The CustomResourceDefinitions, in the order in which `crds/` holds them.
#[cfg(feature = "kube")]
pub fn crds()
-> Vec<k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition>
{
    use kube::CustomResourceExt;
    let mut all = vec![
        Chaincode::crd(),
        Channel::crd(),
        ChannelUpdate::crd(),
        LedgerBackup::crd(),
        LedgerNetwork::crd(),
        Organization::crd(),
        ScheduledLedgerBackup::crd(),
    ];
    let versions = all.iter_mut().flat_map(|crd| &mut crd.spec.versions);
    let schemas =
        versions.filter_map(|version| version.schema.as_mut()?.open_api_v3_schema.as_mut());
    // Helm and Flux take an object without a status for ready, and wait for one whose status is old.
    for status in schemas.filter_map(|schema| schema.properties.as_mut()?.get_mut("status")) {
        status.default = Some(serde_json::json!({"observedGeneration": -1}).into());
    }
    all
}

#[cfg(all(test, feature = "kube"))]
mod tests;
