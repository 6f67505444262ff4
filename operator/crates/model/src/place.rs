//! Fields that only one of the two places has where a network can run.

use std::net::SocketAddr;

use weft_api::CaSpec;
use weft_base::address::host_of;

use crate::addresses::is_loopback;
use crate::manifest::Manifest;
use crate::problem::{CHAINCODE, NETWORK, ORGANIZATION, ObjectId, Problem};

/// What a cluster reports about `spec.source`.
pub const SOURCE_NEEDS_MACHINE: &str = "a cluster cannot read a directory of your machine: upload \
                                        it with `kubectl weft chaincode deploy DIRECTORY`";

/// Where a network runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// On one machine, as processes of `weft up`.
    Machine,
    /// In a Kubernetes cluster, with the operator.
    Cluster,
}

/// What a manifest asks for and the place does not have, with what to do instead.
pub fn misplaced(manifest: &Manifest, place: Place) -> Vec<Problem> {
    match place {
        Place::Machine => needs_cluster(manifest),
        Place::Cluster => needs_machine(manifest),
    }
}

fn needs_machine(manifest: &Manifest) -> Vec<Problem> {
    let mut problems = Vec::new();
    for chaincode in &manifest.chaincodes {
        let object = ObjectId::new(CHAINCODE, &chaincode.name);
        if chaincode.spec.command.is_some() {
            let message = "a cluster runs contracts from images: set spec.image, or spec.address if \
                           the contract already runs";
            problems.push(Problem::new(&object, "spec.command", message));
        }
        if chaincode.spec.source.is_some() {
            problems.push(Problem::new(&object, "spec.source", SOURCE_NEEDS_MACHINE));
        }
    }
    let of_networks = manifest.networks.iter().flat_map(|one| {
        let levels =
            [("spec.node", &one.spec.node), ("spec.ordering.node", &one.spec.ordering.node)];
        levels.map(|(field, node)| (ObjectId::new(NETWORK, &one.name), field, node))
    });
    let of_peers = manifest.organizations.iter().map(|one| {
        (ObjectId::new(ORGANIZATION, &one.name), "spec.peers.node", &one.spec.peers.node)
    });
    for (object, field, node) in of_networks.chain(of_peers) {
        let listen = node.config.get("listen").and_then(|text| text.parse::<SocketAddr>().ok());
        if listen.is_some_and(|address| address.ip().is_loopback()) {
            let message = "no other pod can reach a loopback address: remove the setting";
            problems.push(Problem::new(&object, format!("{field}.config[\"listen\"]"), message));
        }
        let lists =
            [("address", node.address.as_slice()), ("addressByIndex", &node.address_by_index[..])];
        for (name, addresses) in lists {
            if addresses.iter().any(|address| is_loopback(host_of(address))) {
                let message = "no other owner can reach a loopback address: give a public one";
                problems.push(Problem::new(&object, format!("{field}.{name}"), message));
            }
        }
    }
    problems
}

fn needs_cluster(manifest: &Manifest) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut refuse = |object: &ObjectId, field: &str, instead: &str| {
        let message = format!("needs a Kubernetes cluster; {instead}");
        problems.push(Problem::new(object, field, message));
    };
    for organization in &manifest.organizations {
        let object = ObjectId::new(ORGANIZATION, &organization.name);
        let external = organization.spec.external.as_ref();
        if external.is_some_and(|external| external.bundle_ref.is_some()) {
            let instead = "write `external: {}`, and add the member with `weft member invite`";
            refuse(&object, "spec.external.bundleRef", instead);
        }
    }
    for (object, field, name, ca) in cas(manifest) {
        if ca.signer.is_some() {
            let instead = "put the URI of a key in place of each key file";
            refuse(&object, &format!("{field}.signer"), instead);
        }
        for (secret, folder, is_set) in [
            ("identitySecretRef", "ca", ca.identity_secret_ref.is_some()),
            ("tlsSecretRef", "tlsca", ca.tls_secret_ref.is_some()),
            ("issuerRef", "ca", ca.issuer_ref.is_some()),
            ("external", "ca", ca.external.is_some()),
        ] {
            if is_set {
                let instead = format!(
                    "put ca.pem and key.pem into {name}/{folder} of the network's folder before the first run"
                );
                refuse(&object, &format!("{field}.{secret}"), &instead);
            }
        }
    }
    for network in &manifest.networks {
        let (object, spec) = (ObjectId::new(NETWORK, &network.name), &network.spec);
        if spec.ordering.external.is_some() {
            let instead = "join another owner's channel with `weft member join`";
            refuse(&object, "spec.ordering.external", instead);
        }
        if spec.restore_from.is_some() {
            refuse(&object, "spec.restoreFrom", "leave it out to run the network here");
        }
        let Some(kafka) = &network.spec.ordering.kafka else { continue };
        for (part, is_set, settings) in [
            ("tls", kafka.tls.is_some(), "kafka.tls.enabled and kafka.tls.rootCertificates"),
            ("sasl", kafka.sasl.is_some(), "kafka.sasl.mechanism, usernameFile and passwordFile"),
        ] {
            if is_set {
                let instead =
                    format!("set {settings} in spec.ordering.node.config, with absolute paths");
                refuse(&object, &format!("spec.ordering.kafka.{part}"), &instead);
            }
        }
    }
    for chaincode in &manifest.chaincodes {
        let object = ObjectId::new(CHAINCODE, &chaincode.name);
        if chaincode.spec.image.is_some() {
            let instead = "name the contract's program in spec.command to run it here";
            refuse(&object, "spec.image", instead);
        }
        if chaincode.spec.package.is_some() {
            let instead = "name the contract's directory in spec.source to run it here";
            refuse(&object, "spec.package", instead);
        }
        for (index, variable) in chaincode.spec.env.iter().enumerate() {
            if variable.value_from.is_some() {
                let instead = "set the value itself to run it here";
                refuse(&object, &format!("spec.env[{index}].valueFrom"), instead);
            }
        }
    }
    problems
}

/// Where CAs come from: object, field, the folder on a machine, and what the manifest says.
fn cas(manifest: &Manifest) -> impl Iterator<Item = (ObjectId, &'static str, &str, &CaSpec)> {
    let ordering = manifest.networks.iter().map(|one| {
        let object = ObjectId::new(NETWORK, &one.name);
        (object, "spec.ordering.ca", "ordering", &one.spec.ordering.ca)
    });
    let organizations = manifest.organizations.iter().map(|one| {
        let object = ObjectId::new(ORGANIZATION, &one.name);
        (object, "spec.ca", one.name.as_str(), &one.spec.ca)
    });
    ordering.chain(organizations)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_on_loopback_is_for_one_machine() {
        let manifest = Manifest::parse(
            "apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org1}\nspec:\n  \
             {networkRef: n, mspId: A, peers: {node: {config: {listen: '[::1]:7051'}}}}\n",
        );
        let manifest = manifest.unwrap();
        assert_eq!(misplaced(&manifest, Place::Machine), []);
        let found = misplaced(&manifest, Place::Cluster);
        assert_eq!(found[0].field, "spec.peers.node.config[\"listen\"]");
    }

    #[test]
    fn everything_that_needs_a_cluster_is_named_at_once() {
        let manifest = Manifest::parse(
            "apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org1}\nspec:\n  \
             {networkRef: n, mspId: A, ca: {tlsSecretRef: {name: s}}, external: {bundleRef: {name: b}}}\n\
             ---\napiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {name: n}\nspec:\n  \
             {ordering: {ca: {identitySecretRef: {name: s}}, kafka: {brokers: ['a:1'], topic: t, \
             sasl: {mechanism: PLAIN, secretRef: {name: s}}}}}\n\
             ---\napiVersion: weft.dev/v1alpha1\nkind: Chaincode\nmetadata: {name: a}\nspec:\n  \
             {channelRef: c, version: '1', image: a/b, env: [{name: A, value: b}, \
             {name: B, valueFrom: {secretKeyRef: {name: s, key: k}}}]}\n",
        );
        let manifest = manifest.unwrap();
        let fields: Vec<_> =
            misplaced(&manifest, Place::Machine).into_iter().map(|one| one.field).collect();
        let expected = [
            "spec.external.bundleRef",
            "spec.ordering.ca.identitySecretRef",
            "spec.ca.tlsSecretRef",
            "spec.ordering.kafka.sasl",
            "spec.image",
            "spec.env[1].valueFrom",
        ];
        assert_eq!(fields, expected);
        assert_eq!(misplaced(&manifest, Place::Cluster), []);
    }

    #[test]
    fn a_machine_has_partners_without_bundles_and_dials_them_at_other_addresses() {
        let manifest = Manifest::parse(
            "apiVersion: weft.dev/v1alpha1\nkind: Organization\nmetadata: {name: org2}\nspec:\n  \
             {networkRef: net, mspId: B, external: {}}\n\
             ---\napiVersion: weft.dev/v1alpha1\nkind: LedgerNetwork\nmetadata: {name: net}\nspec:\n  \
             {ordering: {shared: true}, addresses: [{from: b.example.com, to: '127.0.0.1:7050'}]}\n",
        );
        assert_eq!(misplaced(&manifest.unwrap(), Place::Machine), []);
    }

    #[test]
    fn a_cluster_starts_no_commands() {
        let text = include_str!("../../../../examples/basic.yaml");
        let found = misplaced(&Manifest::parse(text).unwrap(), Place::Cluster);
        assert_eq!(found[0].field, "spec.command");
    }
}
