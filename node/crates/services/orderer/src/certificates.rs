//! The TLS certificates that an orderer shows, by purpose. All share the roots of the node's own.

use std::time::Duration;

use weft_rpc::tls::{ReloadingTls, WatchGuard};
use weft_settings::{KeyPair, OrdererSettings};

use crate::node::StartError;

/// The certificates for which the settings may name other files than `tls` does.
pub(crate) struct Certificates {
    pub(crate) participation: ReloadingTls,
    pub(crate) cluster_server: ReloadingTls,
    pub(crate) cluster_client: ReloadingTls,
    /// Pick up renewed files until they are dropped.
    pub(crate) watches: Vec<WatchGuard>,
}

impl Certificates {
    pub(crate) fn load(own: &ReloadingTls, settings: &OrdererSettings) -> Result<Self, StartError> {
        let interval: Duration = settings.tls.reload_interval;
        let mut watches = Vec::new();
        let mut load = |default: &ReloadingTls, pair: &KeyPair| {
            let loaded = default.with_certificate(pair);
            let tls = loaded.map_err(|error| StartError::Certificate(Box::new(error)))?;
            watches.extend(pair.is_set().then(|| tls.watch(interval)));
            Ok::<_, StartError>(tls)
        };
        let participation = load(own, &settings.participation.tls)?;
        let cluster_server = load(own, &settings.cluster.server_tls)?;
        let cluster_client = load(&cluster_server, &settings.cluster.client_tls)?;
        Ok(Self { participation, cluster_server, cluster_client, watches })
    }
}
