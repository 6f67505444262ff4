//! What a CA server has revoked.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use weft_client::ClientError;
use weft_crypto::{Certificate, Crl};
use weft_model::pki::MAX_REVOKED;
use weft_rpc::https::{Client, ClientOptions};
use weft_rpc::tls::{ReloadingTls, RootSet};

use crate::CALL;

/// The list of the server at `address`, whose certificate names `host` under one of `roots`. The list's
/// signature is not verified yet.
///
/// # Errors
/// [`ClientError`], also for a list of more than [`MAX_REVOKED`] certificates.
pub async fn fetch(address: &str, host: &str, roots: &[Certificate]) -> Result<Crl, ClientError> {
    let trusted = RootSet::new();
    trusted.set(host, roots.iter().map(|root| root.der().to_vec().into()).collect());
    let options = ClientOptions { timeout: CALL, ..ClientOptions::default() };
    let client = Client::new(ReloadingTls::from_parts(None, trusted, RootSet::new()), options);
    let response =
        client.with_server_name(host).get(&format!("https://{address}/api/v1/crl")).await;
    let response = response
        .map_err(|error| ClientError::Https { node: host.to_owned(), source: error.into() })?;

    let body = response.json().unwrap_or_default();
    let pem =
        STANDARD.decode(body["result"]["CRL"].as_str().unwrap_or_default()).unwrap_or_default();
    let what = match Crl::from_pem(&String::from_utf8_lossy(&pem)) {
        Ok(list) if list.entries().len() <= MAX_REVOKED => return Ok(list),
        Ok(_) => format!(
            "it has revoked more than {MAX_REVOKED} certificates: name further ones in spec.ca.revoked"
        ),
        Err(_) => format!("HTTP {} without a revocation list", response.status),
    };
    Err(ClientError::Answer { node: host.to_owned(), what })
}
