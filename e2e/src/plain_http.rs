//! HTTP without TLS, to ports of this machine.

use reqwest::redirect::Policy;

/// A client that uses no proxy and follows no redirect. Each request has a connection of its own,
/// because tests restart servers.
///
/// # Errors
/// When the client cannot be set up.
pub fn http_client() -> reqwest::Result<reqwest::Client> {
    let builder = reqwest::Client::builder().no_proxy().redirect(Policy::none());
    builder.pool_max_idle_per_host(0).tls_certs_only([]).build()
}
