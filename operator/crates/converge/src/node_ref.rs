//! A node, and the identity that calls it.

use std::sync::Arc;

use weft_config::Endpoint;
use weft_model::NodeKind;
use weft_msp::SigningIdentity;
use weft_rpc::tls::TlsIdentity;
use weft_types::MspId;

/// An identity that signs requests and shows a certificate on connections. `Debug` does not show
/// its keys.
#[derive(Clone, Debug)]
pub struct Actor {
    /// The identity that signs.
    pub signer: Arc<SigningIdentity>,
    /// The certificate shown on connections.
    pub tls: TlsIdentity,
}

/// A running node: its addresses and its identity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeRef {
    /// Its name.
    pub name: String,
    /// What it does.
    pub kind: NodeKind,
    /// The organization that runs it: the name under which [`Access`](crate::Access) has its TLS roots and
    /// administrator.
    pub organization: String,
    /// Its MSP.
    pub msp_id: MspId,
    /// Where it serves, as channel configs name it.
    pub endpoint: Endpoint,
    /// `host:port` at which its gRPC services are dialled from here.
    pub address: String,
    /// The name that its TLS certificate must hold.
    pub server_name: String,
    /// `host:port` of an orderer's participation API.
    pub participation: Option<String>,
    /// `host:port` of its operations, which serve plain HTTP here.
    pub operations: Option<String>,
}

impl NodeRef {
    /// The address at which the other nodes of its owner dial it.
    pub(crate) fn inner_address(&self) -> Endpoint {
        let port =
            self.address.parse().map_or(self.endpoint.port, |dialled: Endpoint| dialled.port);
        Endpoint::new(&self.server_name, port)
    }
}
