//! Resources of a peer, and the policy by which each may be used unless a channel's ACLs name another
//! (Fabric: `core/aclmgmt/resources`, `defaultaclprovider.go`).

/// The policy of a channel's readers.
pub const READERS: &str = "/Channel/Application/Readers";
/// The policy of a channel's writers.
pub const WRITERS: &str = "/Channel/Application/Writers";

/// Proposals for contracts.
pub const PEER_PROPOSE: &str = "peer/Propose";
/// A call from one contract to another.
pub const PEER_CHAINCODE_TO_CHAINCODE: &str = "peer/ChaincodeToChaincode";
/// Events of blocks.
pub const EVENT_BLOCK: &str = "event/Block";
/// Events of filtered blocks.
pub const EVENT_FILTERED_BLOCK: &str = "event/FilteredBlock";
/// The gateway's CommitStatus.
pub const GATEWAY_COMMIT_STATUS: &str = "gateway/CommitStatus";
/// The gateway's ChaincodeEvents.
pub const GATEWAY_CHAINCODE_EVENTS: &str = "gateway/ChaincodeEvents";

/// The rule of a resource unless the channel replaces it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefaultRule {
    /// An administrator of the peer's organization; channels cannot change it.
    LocalAdmins,
    /// A member of the peer's organization; channels cannot change it.
    LocalMembers,
    /// An administrator of the peer's organization, unless the channel names a policy. A channel's
    /// own `Admins` would not do as a default: it takes a majority, and a call has one signer.
    LocalAdminsByDefault,
    /// A policy of the channel, by its path.
    Channel(&'static str),
}

impl DefaultRule {
    /// Whether a channel's ACLs can name a policy in its place.
    #[must_use]
    pub fn is_replaceable(self) -> bool {
        matches!(self, Self::Channel(_) | Self::LocalAdminsByDefault)
    }
}

/// The default of every resource, by name.
const DEFAULTS: &[(&str, DefaultRule)] = &[
    ("_lifecycle/InstallChaincode", DefaultRule::LocalAdmins),
    ("_lifecycle/QueryInstalledChaincode", DefaultRule::LocalAdmins),
    ("_lifecycle/GetInstalledChaincodePackage", DefaultRule::LocalAdmins),
    ("_lifecycle/QueryInstalledChaincodes", DefaultRule::LocalAdmins),
    ("_lifecycle/ApproveChaincodeDefinitionForMyOrg", DefaultRule::LocalAdmins),
    ("_lifecycle/QueryApprovedChaincodeDefinition", DefaultRule::LocalAdmins),
    ("_lifecycle/QueryApprovedChaincodeDefinitions", DefaultRule::LocalAdmins),
    ("_lifecycle/CommitChaincodeDefinition", DefaultRule::Channel(WRITERS)),
    ("_lifecycle/QueryChaincodeDefinition", DefaultRule::Channel(WRITERS)),
    ("_lifecycle/QueryChaincodeDefinitions", DefaultRule::Channel(WRITERS)),
    ("_lifecycle/CheckCommitReadiness", DefaultRule::Channel(WRITERS)),
    ("snapshot/submitrequest", DefaultRule::LocalAdmins),
    ("snapshot/cancelrequest", DefaultRule::LocalAdmins),
    ("snapshot/listpending", DefaultRule::LocalAdmins),
    ("lscc/Install", DefaultRule::LocalAdmins),
    ("lscc/GetInstalledChaincodes", DefaultRule::LocalAdmins),
    ("lscc/ChaincodeExists", DefaultRule::Channel(READERS)),
    ("lscc/GetDeploymentSpec", DefaultRule::Channel(READERS)),
    ("lscc/GetChaincodeData", DefaultRule::Channel(READERS)),
    ("lscc/GetInstantiatedChaincodes", DefaultRule::Channel(READERS)),
    ("lscc/GetCollectionsConfig", DefaultRule::Channel(READERS)),
    ("qscc/GetChainInfo", DefaultRule::Channel(READERS)),
    ("qscc/GetBlockByNumber", DefaultRule::Channel(READERS)),
    ("qscc/GetBlockByHash", DefaultRule::Channel(READERS)),
    ("qscc/GetTransactionByID", DefaultRule::Channel(READERS)),
    ("qscc/GetBlockByTxID", DefaultRule::Channel(READERS)),
    // Fabric lacks these three. They read the state without a contract's checks.
    ("qscc/QueryState", DefaultRule::LocalAdminsByDefault),
    ("qscc/ExplainQuery", DefaultRule::LocalAdminsByDefault),
    ("qscc/ListIndexes", DefaultRule::LocalAdminsByDefault),
    ("cscc/JoinChain", DefaultRule::LocalAdmins),
    ("cscc/JoinChainBySnapshot", DefaultRule::LocalAdmins),
    ("cscc/JoinBySnapshotStatus", DefaultRule::LocalAdmins),
    ("cscc/GetChannels", DefaultRule::LocalMembers),
    ("cscc/GetConfigBlock", DefaultRule::Channel(READERS)),
    ("cscc/GetChannelConfig", DefaultRule::Channel(READERS)),
    (PEER_PROPOSE, DefaultRule::Channel(WRITERS)),
    (PEER_CHAINCODE_TO_CHAINCODE, DefaultRule::Channel(WRITERS)),
    (EVENT_BLOCK, DefaultRule::Channel(READERS)),
    (EVENT_FILTERED_BLOCK, DefaultRule::Channel(READERS)),
    (GATEWAY_COMMIT_STATUS, DefaultRule::Channel(READERS)),
    (GATEWAY_CHAINCODE_EVENTS, DefaultRule::Channel(READERS)),
];

/// The default of a resource; `None` for an unknown name.
#[must_use]
pub fn default_rule(resource: &str) -> Option<DefaultRule> {
    DEFAULTS.iter().find(|(name, _)| *name == resource).map(|(_, rule)| *rule)
}

/// Names of the resources whose policy a channel can replace.
pub fn replaceable() -> impl Iterator<Item = &'static str> {
    DEFAULTS.iter().filter(|(_, rule)| rule.is_replaceable()).map(|(name, _)| *name)
}
