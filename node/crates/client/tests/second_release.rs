//! Code as it was written for release 5e2aab0c. `earlier_paths.rs` also builds it as a project.
#![allow(dead_code)]

use std::error::Error;
use std::sync::Arc;

use weft_client::{Connection, ConnectionSpec, Gateway};
use weft_crypto::{Certificate, PrivateKey};
use weft_msp::SigningIdentity;
use weft_rpc::tls::TlsIdentity;
use weft_types::{ChannelId, MspId};

pub fn connect(
    roots: Vec<Certificate>,
    client: Option<TlsIdentity>,
    certificate: Certificate,
    key: PrivateKey,
) -> Result<Gateway, Box<dyn Error>> {
    let address = "localhost:7051".to_owned();
    let spec = ConnectionSpec { address, server_name: None, roots, client };
    let user = SigningIdentity::new(MspId::new("Org1MSP")?, certificate, key)?;
    Ok(Gateway::new(Connection::new(&spec)?, ChannelId::new("supply")?, Arc::new(user)))
}
