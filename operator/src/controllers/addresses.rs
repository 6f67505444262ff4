//! What the cluster knows of the public addresses of a network's nodes: their former ones, and which
//! pods have the shortcuts for them.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use weft_objects::names::{annotation, component, label};
use weft_objects::resources::labels::{self, label_of};
use weft_objects::resources::node::recorded_addresses;
use weft_objects::shortcuts;
use weft_objects::topology::Node;

use super::stores::{Stores, find, select};

/// The nodes with the former addresses that their Services record.
pub(super) fn with_former(stores: &Stores, mut nodes: Vec<Node>) -> Vec<Node> {
    for node in &mut nodes {
        if let Some(service) = find(&stores.services, &node.namespace, &node.name) {
            node.addresses.remember(recorded_addresses(&service));
        }
    }
    nodes
}

/// The nodes whose pods were made without the present shortcuts to these orderers.
pub(super) fn unaware(stores: &Stores, orderers: &[Node]) -> Vec<String> {
    let Some((first, wanted)) = orderers.first().zip(shortcuts::fingerprint(orderers)) else {
        return Vec::new();
    };
    let network = labels::value(&first.network);
    let pods = select(&stores.pods, &first.namespace, |pod: &Pod| {
        matches!(label_of(pod, label::COMPONENT), Some(component::ORDERER | component::PEER))
            && label_of(pod, label::NETWORK) == Some(network.as_str())
            && pod.annotations().get(annotation::SHORTCUTS_HASH) != Some(&wanted)
    });
    pods.iter().filter_map(|pod| label_of::<Pod>(pod, label::NODE)).map(str::to_owned).collect()
}

/// Whether a channel of the network has had another owner. A manifest that lags does not say so.
pub(super) fn is_shared(stores: &Stores, namespace: &str, network: &str) -> bool {
    stores.channels_of(namespace, network).iter().any(|channel| {
        let record = channel.status.as_ref().and_then(|status| status.record.as_ref());
        record.is_some_and(|record| record.shared)
    })
}
