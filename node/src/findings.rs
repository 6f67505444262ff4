//! Settings of Fabric that a node does not honour. It starts nevertheless, as 0.1.0 did with them.

use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;

use weft_crypto::Certificate;
use weft_ops::health::Health;
use weft_rpc::tls::ReloadingTls;
use weft_settings::{KeyPair, OrdererSettings, PeerSettings, Problem, Tls};

/// Each such setting, with the remedy.
pub struct Findings(Vec<Problem>);

impl Findings {
    /// Those that the settings' text shows.
    pub fn new(findings: Vec<Problem>) -> Self {
        Self(findings)
    }

    /// Puts the node's own certificate in place of others that cannot be used.
    pub fn drop_unusable_certificates(
        &mut self,
        settings: &mut OrdererSettings,
        own: &ReloadingTls,
    ) {
        self.drop_unusable(settings.key_pairs_mut(), own);
    }

    /// The same for a peer.
    pub fn drop_unusable_client_certificate(
        &mut self,
        settings: &mut PeerSettings,
        own: &ReloadingTls,
    ) {
        self.drop_unusable([("clientTls", &mut settings.client_tls)], own);
    }

    /// Leaves out the CAs of address overrides that cannot be read. They follow the peer's own.
    pub fn drop_unusable_roots(&mut self, tls: &mut Tls) {
        let is_unusable = |path: &mut PathBuf| {
            let found = Certificate::all_from_pem(&fs::read_to_string(path).unwrap_or_default());
            found.unwrap_or_default().is_empty()
        };
        let own = tls.root_cas.len().min(1);
        for path in tls.root_cas.extract_if(own.., is_unusable) {
            let reason = format!("{} has no certificate that can be read", path.display());
            self.0.push(Problem { path: "tls.rootCas".to_owned(), reason });
        }
    }

    /// Turns a cluster listener off whose address this machine does not give.
    pub fn drop_unusable_listener(&mut self, settings: &mut OrdererSettings) {
        let address = &mut settings.cluster.listen;
        if let Some(Err(error)) = (!address.is_empty()).then(|| TcpListener::bind(&*address)) {
            let reason = format!("nothing listens at {address}: {error}");
            self.0.push(Problem { path: "cluster.listen".to_owned(), reason });
            address.clear();
        }
    }

    fn drop_unusable<const N: usize>(
        &mut self,
        pairs: [(&str, &mut KeyPair); N],
        own: &ReloadingTls,
    ) {
        for (path, pair) in pairs {
            if let Err(error) = own.with_certificate(pair) {
                let reason = format!("the node shows its own certificate instead: {error}");
                self.0.push(Problem { path: path.to_owned(), reason });
                *pair = KeyPair::default();
            }
        }
    }

    /// Logs each as an error, and shows it in `/healthz` for as long as the node runs.
    pub fn show(self, health: &Health) {
        for Problem { path, reason } in &self.0 {
            tracing::error!(setting = %path, "a setting of Fabric is not honoured: {reason}");
        }
        health.register_parts("settings", move || {
            let part = |one: &Problem| (one.path.clone(), format!("not honoured: {}", one.reason));
            self.0.iter().map(part).collect()
        });
    }
}
