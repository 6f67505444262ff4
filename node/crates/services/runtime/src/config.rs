//! Settings of the chaincode runtime.

use std::time::Duration;

use weft_settings::PeerSettings;

/// Settings of the chaincode runtime.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuntimeConfig {
    /// Time for a contract to answer one invocation.
    pub execute_timeout: Duration,
    /// Time for a contract to connect and register.
    pub startup_timeout: Duration,
    /// Time after which a service's name is resolved again, to find the instances that have come or
    /// are going. A pod that is deleted outlives its address by a few of these.
    pub resolve_interval: Duration,
    /// Interval of KEEPALIVE messages to a contract. None by default: fabric-shim for Node exits on that
    /// message, and HTTP/2 pings find lost connections without it.
    pub keepalive: Option<Duration>,
    /// Depth of calls from contract to contract; 0 allows none.
    pub max_call_depth: usize,
    /// Most results of one query.
    pub total_query_limit: usize,
    /// Largest message to or from a contract, bytes.
    pub max_message_bytes: usize,
    /// Most streams of contracts that register.
    pub max_registrations: usize,
    /// Whether any client may register under any id (`name:version`), installed or not, without a
    /// certificate (Fabric: peer `--peer-chaincodedev`).
    pub development: bool,
}

impl Default for RuntimeConfig {
    fn default() -> Self {
        Self {
            execute_timeout: Duration::from_secs(30),
            startup_timeout: Duration::from_secs(10),
            resolve_interval: Duration::from_secs(2),
            keepalive: None,
            max_call_depth: 16,
            total_query_limit: 100_000,
            max_message_bytes: 100 * 1024 * 1024,
            max_registrations: 1024,
            development: false,
        }
    }
}

impl RuntimeConfig {
    /// The runtime's part of a peer's settings.
    #[must_use]
    pub fn from_settings(settings: &PeerSettings) -> Self {
        let chaincode = &settings.chaincode;
        Self {
            execute_timeout: chaincode.execute_timeout,
            startup_timeout: chaincode.startup_timeout,
            keepalive: Some(chaincode.keepalive).filter(|d| !d.is_zero()),
            max_call_depth: chaincode.max_call_depth,
            development: chaincode.development,
            total_query_limit: settings.ledger.total_query_limit,
            ..Self::default()
        }
    }
}
