//! Mutual TLS with a contract's service, made of what the peer has and not of what a package has.

use std::net::SocketAddr;

use weft_rpc::connect::{ConnectOptions, Connector, Endpoint, EndpointTls, Roots};
use weft_rpc::tls::{ReloadingTls, RootSet, TlsError, certificates_from_pem};
use weft_types::MspId;

use crate::package::{Connection, PeerRoots};

/// The TLS material with which a peer dials contracts. Each connection takes what is current.
#[derive(Debug, Clone)]
pub struct PeerTls {
    /// The certificate for calls to other nodes, and the CAs of those nodes.
    pub node: ReloadingTls,
    /// The CAs of the organization's contracts.
    pub contract_roots: RootSet,
}

impl PeerTls {
    /// What connects to the service of a package.
    pub(crate) fn connector(
        &self,
        target: &Connection,
        roots: &PeerRoots,
        options: ConnectOptions,
    ) -> Result<Connector, TlsError> {
        let roots = match (target.root_cert.trim(), roots) {
            ("", PeerRoots::Organization) => self.contract_roots.clone(),
            ("", PeerRoots::Member(_)) => self.node.server_roots().clone(),
            (pem, _) => RootSet::fixed(certificates_from_pem(pem.as_bytes(), "root_cert")?)?,
        };
        let tls = ReloadingTls::from_parts(self.node.identity(), roots, RootSet::new());
        Ok(Connector::new(tls, options))
    }
}

/// An instance of a package's service, whose certificate must have the package's name.
pub(crate) fn instance(address: SocketAddr, target: &Connection) -> Endpoint {
    let roots = match &target.peer_tls {
        Some(PeerRoots::Member(id)) => Roots::Of(Vec::from_iter(MspId::new(id))),
        Some(PeerRoots::Organization) | None => Roots::Node,
    };
    let server_name = Some(target.domain.clone());
    let tls = EndpointTls { server_name, roots, ..EndpointTls::default() };
    Endpoint { address: address.to_string(), tls: Some(tls) }
}
