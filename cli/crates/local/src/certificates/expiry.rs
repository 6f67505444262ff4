//! The CAs of a local network that expire soon. Unlike other certificates, Weft does not renew them.

use std::fmt;

use serde::Serialize;
use weft_crypto::Certificate;
use weft_model::{Network, pki};
use weft_types::Timestamp;

use crate::directory::layout::Layout;
use crate::manifest::owners::own_msps;

const DAY_SECONDS: u64 = 24 * 3600;

/// A CA certificate that expires soon, or has expired.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ExpiringCa {
    /// The organization's name, or `ordering`.
    pub organization: String,
    /// The certificate's common name.
    pub subject: String,
    /// When it expires, RFC 3339.
    pub expires: String,
    /// Whole days until then; `None` once it has expired.
    pub days_left: Option<u64>,
}

impl fmt::Display for ExpiringCa {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ExpiringCa { organization, subject, expires, days_left } = self;
        write!(f, "the CA {subject:?} of {organization} ")?;
        match days_left {
            None => write!(f, "expired at {expires}")?,
            Some(0 | 1) => write!(f, "expires at {expires}")?,
            Some(days) => write!(f, "expires in {days} days, at {expires}")?,
        }
        write!(f, ": start a rollover with `weft ca rollover {organization}`")
    }
}

/// Reads the CAs that each organization's MSP trusts. An MSP that cannot be read is reported where it
/// is used.
pub fn expiring_cas(layout: &Layout, network: &Network, now: Timestamp) -> Vec<ExpiringCa> {
    let mut expiring = Vec::new();
    for (organization, msp_id) in own_msps(network) {
        let directory = layout.organization(organization).join("msp");
        let Ok(msp) = weft_msp_folder::load_definition(&directory, msp_id) else { continue };
        let identity = [msp.root_certs, msp.intermediate_certs];
        let tls = [msp.tls_root_certs, msp.tls_intermediate_certs];
        let files = identity.into_iter().chain(tls).flatten();
        let cas = files.filter_map(|pem| Certificate::from_pem(str::from_utf8(&pem).ok()?).ok());
        expiring.extend(cas.filter(|ca| pki::ca_expires_soon(ca, now)).map(|ca| ExpiringCa {
            organization: organization.to_owned(),
            subject: ca.subject_cn().unwrap_or_default().to_owned(),
            expires: ca.not_after().to_string(),
            days_left: ca.not_after().since(now).map(|left| left.as_secs() / DAY_SECONDS),
        }));
    }
    expiring
}
