//! Addresses that other companies probably cannot reach.

use std::net::IpAddr;

use weft_base::address::HostPort;
use weft_model::sharing::Newcomer;
use weft_model::text::escaped;

/// The warning about the addresses that lead to one machine or into one cluster.
pub(super) fn warning(addresses: &[String]) -> Option<String> {
    let inner: Vec<&str> = addresses.iter().map(String::as_str).filter(|at| is_inner(at)).collect();
    (!inner.is_empty()).then(|| {
        escaped(&format!(
            "a company on another machine or in another cluster probably cannot reach {}: the \
             nodes' owner has to set `address` in their `node`",
            inner.join(", ")
        ))
    })
}

/// The same about a newcomer, if the channel's `orderers` have public addresses.
pub(super) fn warning_about(newcomer: &Newcomer, orderers: &[String]) -> Option<String> {
    let peers = newcomer.member.anchor_peers.iter().map(|peer| peer.address());
    let own_orderers = newcomer.ordering.iter().flat_map(|ordering| &ordering.endpoints);
    let addresses: Vec<String> = peers.chain(own_orderers.map(ToString::to_string)).collect();
    warning(&addresses).filter(|_| !orderers.iter().all(|at| is_inner(at)))
}

fn is_inner(address: &str) -> bool {
    HostPort::parse(address).is_some_and(|HostPort { host, .. }| {
        let is_loopback = host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        is_loopback || host == "localhost" || host.ends_with(".svc") || host.contains(".svc.")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_one_machine_or_cluster_get_a_warning() {
        for inner in
            ["localhost:1", "127.0.0.2:1", "[::1]:1", "a.b.svc:1", "a.b.svc.cluster.local:1"]
        {
            let found = warning(&["peer.example.com:443".to_owned(), inner.to_owned()]).unwrap();
            assert!(found.contains(&format!("reach {inner}: ")), "{found}");
        }
        assert_eq!(warning(&["svc.example.com:443".to_owned(), "192.0.2.1:7051".to_owned()]), None);
    }
}
