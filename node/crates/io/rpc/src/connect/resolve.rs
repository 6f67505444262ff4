//! The addresses of a `host:port`.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

/// The addresses of a `host:port`, by the system's resolver. `localhost` is the loopback address
/// (RFC 6761, 6.3) also on a minimal system, which has no `/etc/hosts`.
///
/// # Errors
/// Fails for an unknown name, and when the name service does not answer.
pub async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    match tokio::net::lookup_host(address).await {
        Ok(found) => Ok(found.collect()),
        Err(error) => loopback(address).map(|loopback| vec![loopback]).ok_or(error),
    }
}

fn loopback(address: &str) -> Option<SocketAddr> {
    let port: u16 = address.strip_prefix("localhost:")?.parse().ok()?;
    Some((Ipv4Addr::LOCALHOST, port).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_localhost_falls_back_to_the_loopback_address() {
        assert_eq!(loopback("localhost:7051"), Some(([127, 0, 0, 1], 7051).into()));
        for other in ["localhost", "localhost:65536", "localhost.example:7051", "peer0:7051"] {
            assert_eq!(loopback(other), None, "{other}");
        }
    }
}
