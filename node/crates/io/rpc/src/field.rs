//! Names shared by metrics' labels and traces' fields.

/// gRPC service, such as `gateway.Gateway`.
pub const SERVICE: &str = "service";
/// gRPC method, such as `Endorse`.
pub const METHOD: &str = "method";
/// gRPC status code, such as `OK` or `NOT_FOUND`.
pub const CODE: &str = "code";
/// Channel id.
pub const CHANNEL: &str = "channel";
/// Contents of a Deliver stream: `block`, `filtered_block` or `block_and_pvtdata`.
pub const DATA_TYPE: &str = "data_type";
/// Status that ended a request, such as `SUCCESS`.
pub const STATUS: &str = "status";
/// The exhausted resource, such as `calls` or `deliver_streams`.
pub const REASON: &str = "reason";
/// Kind of caller: `organization` or `stranger`.
pub const CALLER: &str = "caller";
