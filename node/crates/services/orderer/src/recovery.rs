//! The exceptions for a network whose certificates have expired.

use weft_ops::health::Health;
use weft_rpc::tls::{ReloadingTls, RootSet};
use weft_settings::Recovery;

const REMINDER: &str =
    "expired certificates are accepted; remove the setting once they are replaced";

/// Shifts the clocks of the roots, and shows each exception so that none is forgotten.
pub(crate) fn apply(recovery: &Recovery, tls: &ReloadingTls, admins: &RootSet, health: &Health) {
    tls.server_roots().set_time_shift(recovery.tls_time_shift);
    tls.client_roots().set_time_shift(recovery.tls_time_shift);
    admins.set_time_shift(recovery.admin_tls_time_shift);
    let all = [
        ("acceptExpiredIdentities", recovery.accept_expired_identities),
        ("tlsTimeShift", !recovery.tls_time_shift.is_zero()),
        ("adminTlsTimeShift", !recovery.admin_tls_time_shift.is_zero()),
    ];
    let set: Vec<&str> =
        all.into_iter().filter_map(|(name, is_set)| is_set.then_some(name)).collect();
    for name in &set {
        tracing::warn!(setting = format!("recovery.{name}"), "{REMINDER}");
    }
    health.register_parts("recovery", move || {
        set.iter().map(|name| ((*name).to_owned(), REMINDER.to_owned())).collect()
    });
}
