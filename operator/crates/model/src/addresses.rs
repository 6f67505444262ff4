//! The public addresses of nodes, and the shortcuts by which one owner's nodes dial each other.
//!
//! A channel's config names an address for as long as no update has replaced it. So a node keeps its
//! former addresses, in its certificate and in the shortcuts, and none passes to another orderer.

use std::collections::BTreeSet;
use std::net::IpAddr;

use weft_api::NodeSpec;
use weft_config::Endpoint;
use weft_crypto::{Certificate, SubjectAltName};
use weft_settings::AddressOverride;

/// The most former addresses that a node keeps: a mistyped one must not displace the one in use.
const MAX_FORMER: usize = 3;

/// The public addresses of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addresses {
    /// The address that the manifest gives it.
    pub present: Option<Endpoint>,
    /// Those that it had before, the latest first.
    pub former: Vec<Endpoint>,
}

/// An orderer is given the address that another one had.
#[derive(Debug, thiserror::Error)]
#[error(
    "{node} cannot take the address {address}, by which channels may still name {holder}: give it \
     another one"
)]
pub struct AddressTaken {
    /// The orderer.
    pub node: String,
    /// The address.
    pub address: Endpoint,
    /// The orderer that had it.
    pub holder: String,
}

impl Addresses {
    /// The address that a valid spec gives to the node with this name and index.
    pub fn of(spec: &NodeSpec, name: &str, index: u32) -> Addresses {
        let present = text_of(spec, name, index).and_then(|text| text.parse().ok());
        Addresses { present, former: Vec::new() }
    }

    /// Takes the former addresses from the node's last [`record`](Self::record).
    pub fn remember(&mut self, record: &str) {
        let recorded = record.split(' ').filter_map(|text| text.parse::<Endpoint>().ok());
        let former = recorded.filter(|address| self.present.as_ref() != Some(address));
        self.former = former.take(MAX_FORMER).collect();
    }

    /// The text to store for the node; `None` if it never had an address.
    pub fn record(&self) -> Option<String> {
        let all: Vec<String> = self.all().map(Endpoint::to_string).collect();
        (!all.is_empty()).then(|| all.join(" "))
    }

    /// The present address, then the former ones.
    pub fn all(&self) -> impl Iterator<Item = &Endpoint> {
        self.present.iter().chain(&self.former)
    }

    /// The former hosts that stay in the node's TLS certificate. One that its CA refused never got there.
    pub fn former_hosts(&self, certificate: &Certificate) -> Vec<&str> {
        let hosts = self.former.iter().map(|address| address.host.as_str());
        hosts.filter(|host| names_host(certificate, host)).collect()
    }
}

/// Checks that no orderer takes a former address of another. Each is given with its name.
///
/// # Errors
/// [`AddressTaken`]: the shortcuts would lead to the wrong consenter until the configs have changed.
pub fn check_reuse(orderers: &[(&str, &Addresses)]) -> Result<(), AddressTaken> {
    for (node, addresses) in orderers {
        let Some(address) = &addresses.present else { continue };
        if let Some((holder, _)) = orderers.iter().find(|(_, other)| other.former.contains(address))
        {
            return Err(AddressTaken {
                node: (*node).to_owned(),
                address: address.clone(),
                holder: (*holder).to_owned(),
            });
        }
    }
    Ok(())
}

/// The overrides that lead every address of these nodes to the endpoint at which their owner dials
/// them. `patterns` cover whole groups; only the addresses that they miss get an override of their own.
pub fn shortcuts(
    nodes: &[(Endpoint, &Addresses)],
    patterns: Vec<AddressOverride>,
) -> Vec<AddressOverride> {
    let mut present = Vec::new();
    let mut former = Vec::new();
    for (direct, addresses) in nodes {
        present.extend(addresses.present.iter().map(|address| (address, direct)));
        former.extend(addresses.former.iter().map(|address| (address, direct)));
    }
    let mut seen = BTreeSet::new();
    let mut overrides = Vec::new();
    for (address, direct) in present.into_iter().chain(former) {
        let way = AddressOverride::way(&patterns, &address.host, address.port);
        let dialled = way.map_or_else(|| address.to_string(), |way| way.address);
        let to = direct.to_string();
        if seen.insert(address) && dialled != to {
            overrides.push(AddressOverride { from: address.to_string(), to, moved: true });
        }
    }
    overrides.extend(patterns);
    overrides
}

/// The override for all nodes that a template can describe. `name` and `direct` are a node's name and
/// its `host:port` for the owner, with [`AddressOverride::NUMBER`] for its index.
pub fn pattern(template: &str, name: &str, direct: String) -> Option<AddressOverride> {
    let from = fill(template, name, AddressOverride::NUMBER);
    let has_one_number = from.matches(AddressOverride::NUMBER).count() == 1;
    has_one_number.then_some(AddressOverride { from, to: direct, moved: true })
}

/// Whether a TLS certificate has exactly this host among its names.
pub fn names_host(certificate: &Certificate, host: &str) -> bool {
    certificate.sans().contains(&SubjectAltName::host(host))
}

/// Whether a host is reached only from its own machine.
pub fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// The address of a node as the spec writes it, with name and index filled in.
pub(crate) fn text_of(spec: &NodeSpec, name: &str, index: u32) -> Option<String> {
    let template = spec.address_by_index.get(index as usize).or(spec.address.as_ref())?;
    Some(fill(template, name, &index.to_string()))
}

/// A template of addresses, for one node.
pub fn fill(template: &str, name: &str, index: &str) -> String {
    template.replace("{name}", name).replace("{index}", index)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node that is given these addresses one after the other; an empty one stands for none.
    fn given(history: &[&str]) -> Addresses {
        let mut addresses = Addresses::default();
        for address in history {
            let record = addresses.record().unwrap_or_default();
            addresses.present = address.parse().ok();
            addresses.remember(&record);
        }
        addresses
    }

    #[test]
    fn a_node_remembers_its_last_addresses() {
        assert_eq!(given(&[""]).record(), None);
        for (history, expected) in [
            (&["a:1", "a:1"][..], "a:1"),
            (&["a:1", "typo:1", "b:1", "b:1"][..], "b:1 typo:1 a:1"),
            (&["a:1", "b:1", "a:1"][..], "a:1 b:1"),
            (&["[fd00::1]:1", ""][..], "[fd00::1]:1"),
            (&["a:1", "b:1", "c:1", "d:1", "e:1"][..], "e:1 d:1 c:1 b:1"),
        ] {
            assert_eq!(given(history).record().as_deref(), Some(expected), "{history:?}");
        }
    }

    #[test]
    fn orderers_cannot_exchange_their_addresses() {
        let first = given(&["a:1", "b:1"]);
        let second = given(&["b:1", "a:1"]);
        let taken = check_reuse(&[("first", &first), ("second", &second)]).unwrap_err();
        assert_eq!([taken.node, taken.holder], ["first", "second"]);
        let second = given(&["c:1", "d:1"]);
        check_reuse(&[("first", &first), ("second", &second)]).unwrap();
    }

    #[test]
    fn shortcuts_lead_every_address_to_its_node() {
        let patterns = Vec::from_iter(pattern("edge:3005{index}", "n", "orderer-{n}:1".to_owned()));
        let covered = given(&["old:1", "edge:30050"]);
        let within_pattern = given(&["edge:30057"]);
        let successor = given(&["old:1"]);
        let local = given(&["localhost:4"]);
        let nodes = [
            (Endpoint::new("orderer-0", 1), &covered),
            (Endpoint::new("peer-0", 2), &within_pattern),
            (Endpoint::new("peer-1", 3), &successor),
            (Endpoint::new("localhost", 4), &local),
        ];
        let found = shortcuts(&nodes, patterns);
        let found: Vec<[&str; 2]> =
            found.iter().map(|found| [found.from.as_str(), found.to.as_str()]).collect();
        let expected =
            [["edge:30057", "peer-0:2"], ["old:1", "peer-1:3"], ["edge:3005{n}", "orderer-{n}:1"]];
        assert_eq!(found, expected);
    }
}
