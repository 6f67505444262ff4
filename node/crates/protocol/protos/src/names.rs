//! Reserved names of the protocol.

/// The namespace, and system chaincode, that holds the definitions of chaincodes.
pub const LIFECYCLE: &str = "_lifecycle";

/// Prefix of the name of an organization's implicit collection, followed by its MSP id. Every
/// chaincode has one for every organization, without a definition.
pub const IMPLICIT_COLLECTION: &str = "_implicit_org_";

/// The function of `qscc` that answers a rich query; see [`inspection`](crate::inspection).
pub const QUERY_STATE: &str = "QueryState";
/// The function of `qscc` that says how a rich query is answered.
pub const EXPLAIN_QUERY: &str = "ExplainQuery";
/// The function of `qscc` that lists the indexes of rich queries.
pub const LIST_INDEXES: &str = "ListIndexes";
/// The function of `cscc` that drops an index which its chaincode's package lacks.
pub const DROP_INDEX: &str = "DropIndex";

/// The function of `qscc` that lists a peer's snapshots; see [`snapshots`](crate::snapshots).
pub const LIST_SNAPSHOTS: &str = "ListSnapshots";
/// `qscc`: the peer's report on a channel, in JSON.
pub const GET_REPORT: &str = "GetReport";
/// The function of `qscc` that returns a part of a snapshot's file.
pub const READ_SNAPSHOT: &str = "ReadSnapshot";
/// The function of `cscc` that deletes a snapshot, by channel and block.
pub const DELETE_SNAPSHOT: &str = "DeleteSnapshot";
/// The function of `cscc` that joins a channel by another peer's snapshot.
pub const JOIN_FROM_PEER: &str = "JoinChainFromPeer";
/// The function of `cscc` that says how a channel's join by a snapshot goes.
pub const GET_SNAPSHOT_JOIN: &str = "GetSnapshotJoin";

/// The function of `cscc` that lists the keys for which a channel's transactions wait.
pub const GET_HOT_KEYS: &str = "GetHotKeys";
