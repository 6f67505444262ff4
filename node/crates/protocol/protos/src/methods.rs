//! The methods of all services, from their descriptors.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::bound::descriptors;

/// The request side of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requests {
    /// One message.
    One,
    /// A stream of messages.
    Many,
}

/// A method by its path, such as `/gateway.Gateway/Endorse`: a copy of the path that outlives the
/// call, and the request side. `None` if there is no such method.
#[must_use]
pub fn find(path: &str) -> Option<(&'static str, Requests)> {
    static METHODS: LazyLock<HashMap<String, Requests>> = LazyLock::new(all);
    METHODS.get_key_value(path).map(|(path, requests)| (path.as_str(), *requests))
}

fn all() -> HashMap<String, Requests> {
    let mut methods = HashMap::new();
    for file in &descriptors().file {
        for service in &file.service {
            for method in &service.method {
                let path = format!("/{}.{}/{}", file.package(), service.name(), method.name());
                let requests = match method.client_streaming() {
                    true => Requests::Many,
                    false => Requests::One,
                };
                methods.insert(path, requests);
            }
        }
    }
    methods
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_method_is_known() {
        let requests = |path| find(path).map(|(_, requests)| requests);
        assert_eq!(requests("/gateway.Gateway/Endorse"), Some(Requests::One));
        assert_eq!(requests("/orderer.AtomicBroadcast/Broadcast"), Some(Requests::Many));
        assert_eq!(requests("/gossip.Gossip/GossipStream"), Some(Requests::Many));
        assert_eq!(requests("/gateway.Gateway/ChaincodeEvents"), Some(Requests::One));
        assert_eq!(requests("/gateway.Gateway/None"), None);
    }
}
