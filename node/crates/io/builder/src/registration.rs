//! How a contract's process learns its peer and its certificate.

use std::path::Path;
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use weft_package::PackageId;

use crate::error::BuildError;
use crate::files;

/// What a contract's process needs to register with its peer.
pub struct Registration {
    /// Its package.
    pub package_id: PackageId,
    /// The peer's `host:port`.
    pub peer_address: String,
    /// The MSP id of the peer's organization.
    pub msp_id: String,
    /// The CAs of the peer's TLS certificate, PEM.
    pub root_cert: String,
    /// The process's TLS certificate, PEM.
    pub client_cert: String,
    /// Its key, PEM.
    pub client_key: String,
}

/// Sets the variables of Fabric's contract containers (Fabric: core/container/dockercontroller).
pub(crate) fn pass_registration(
    command: &mut Command,
    registration: &Registration,
    dir: &Path,
) -> Result<(), BuildError> {
    let Registration { root_cert, client_cert, client_key, .. } = registration;
    let certificates = [
        ("CORE_PEER_TLS_ROOTCERT_FILE", "peer.crt", root_cert.clone()),
        ("CORE_TLS_CLIENT_CERT_FILE", "client_pem.crt", client_cert.clone()),
        ("CORE_TLS_CLIENT_KEY_FILE", "client_pem.key", client_key.clone()),
        ("CORE_TLS_CLIENT_CERT_PATH", "client.crt", STANDARD.encode(client_cert)),
        ("CORE_TLS_CLIENT_KEY_PATH", "client.key", STANDARD.encode(client_key)),
    ];
    for (variable, name, content) in certificates {
        let path = dir.join(name);
        files::write(&path, content.as_bytes())?;
        command.env(variable, path);
    }
    command.envs([
        ("CORE_CHAINCODE_ID_NAME", registration.package_id.to_string().as_str()),
        ("CORE_PEER_ADDRESS", registration.peer_address.as_str()),
        ("CORE_PEER_LOCALMSPID", registration.msp_id.as_str()),
        ("CORE_PEER_TLS_ENABLED", "true"),
        ("CORE_CHAINCODE_LOGGING_LEVEL", "info"),
        ("CORE_CHAINCODE_LOGGING_SHIM", "warning"),
    ]);
    Ok(())
}
