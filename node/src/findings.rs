//! Settings of Fabric that a node does not honour. It starts nevertheless, as 0.1.0 did with them.

use weft_ops::health::Health;
use weft_rpc::tls::ReloadingTls;
use weft_settings::{KeyPair, OrdererSettings, Problem};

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
        for (path, pair) in settings.key_pairs_mut() {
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
