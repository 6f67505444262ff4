//! HTTP requests that the console makes: to an OpenID Connect provider, and for webhooks.

use std::path::Path;
use std::time::Duration;

use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Url};
use weft_base::address::unbracket;

use crate::error::ConsoleError;
use crate::files;

const TIMEOUT: Duration = Duration::from_secs(10);

/// A client that follows no redirect, so that it calls only the address that was checked.
pub(crate) fn client(ca: Option<&Path>) -> Result<Client, ConsoleError> {
    let roots = files::roots(ca)?;
    let roots = roots.iter().filter_map(|root| Certificate::from_der(root).ok());
    let builder = Client::builder().timeout(TIMEOUT).redirect(Policy::none()).tls_certs_only(roots);
    let agent = concat!("weft-console/", env!("CARGO_PKG_VERSION"));
    builder.user_agent(agent).build().map_err(ConsoleError::step("set up an HTTP client"))
}

/// Reads an `http` or `https` URL without a user or a fragment.
pub(crate) fn parse(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let is_plain =
        url.username().is_empty() && url.password().is_none() && url.fragment().is_none();
    (matches!(url.scheme(), "http" | "https") && is_plain).then_some(url)
}

/// The URL, if it is one of `allowed` or lies below one.
pub(crate) fn allowed(text: &str, allowed: &[String]) -> Option<Url> {
    let url = parse(text)?;
    // Some servers decode these before they resolve `..`.
    let path = url.path().to_ascii_lowercase();
    let is_ambiguous = ["%2f", "%5c", "..;"].iter().any(|part| path.contains(part));
    let is_below = |base: Url| {
        let rest = url.path().strip_prefix(base.path().trim_end_matches('/'));
        base.origin() == url.origin()
            && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    (!is_ambiguous && allowed.iter().filter_map(|base| parse(base)).any(is_below)).then_some(url)
}

/// Whether a host name or address, without a port, means this machine.
pub(crate) fn is_loopback(host: &str) -> bool {
    let address = unbracket(host).parse::<std::net::IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_urls_at_or_below_an_allowed_one_pass() {
        let list = ["https://erp.example/hooks/".to_owned(), "http://127.0.0.1:9000".to_owned()];
        for url in [
            "https://erp.example/hooks",
            "https://ERP.example:443/hooks/a?b",
            "http://127.0.0.1:9000/x",
        ] {
            assert!(allowed(url, &list).is_some(), "{url}");
        }
        let refused = [
            "https://erp.example/hooksmith",
            "https://erp.example/hooks/../admin",
            "https://erp.example/hooks/%2e%2e/admin",
            "https://erp.example/hooks/..%2Fadmin",
            "https://erp.example.test/hooks",
            "https://erp.example@other.example/hooks",
            "https://ada@erp.example/hooks",
            "http://erp.example/hooks",
            "http://127.0.0.1:900/",
            "file:///hooks",
        ];
        for url in refused {
            assert!(allowed(url, &list).is_none(), "{url}");
        }
        assert!(allowed("https://erp.example/hooks", &[]).is_none());
    }
}
