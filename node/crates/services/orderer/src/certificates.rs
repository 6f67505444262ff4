//! The TLS certificates that an orderer shows, by purpose. All share the roots of the node's own.

use weft_rpc::tls::{ReloadingTls, TlsError, WatchGuard};
use weft_settings::{KeyPair, OrdererSettings};

/// The certificates for which the settings may name other files than `tls` does.
pub(crate) struct Certificates {
    pub(crate) participation: ReloadingTls,
    pub(crate) cluster_server: ReloadingTls,
    pub(crate) cluster_client: ReloadingTls,
    /// Pick up renewed files until they are dropped.
    pub(crate) watches: Vec<WatchGuard>,
}

impl Certificates {
    pub(crate) fn load(own: &ReloadingTls, settings: &OrdererSettings) -> Result<Self, TlsError> {
        let interval = settings.tls.reload_interval;
        let mut watches = Vec::new();
        let mut load = |default: &ReloadingTls, pair: &KeyPair| {
            let tls = default.with_certificate(pair)?;
            watches.extend(pair.is_set().then(|| tls.watch(interval)));
            Ok::<_, TlsError>(tls)
        };
        let participation = load(own, &settings.participation.tls)?;
        let cluster_server = load(own, &settings.cluster.server_tls)?;
        let cluster_client = load(&cluster_server, &settings.cluster.client_tls)?;
        Ok(Self { participation, cluster_server, cluster_client, watches })
    }
}
