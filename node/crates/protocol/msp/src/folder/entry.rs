//! Names of the entries of an MSP directory.

/// Root certificates.
pub const CA_CERTS: &str = "cacerts";
/// Intermediate certificates.
pub const INTERMEDIATE_CERTS: &str = "intermediatecerts";
/// Certificates of administrators.
pub const ADMIN_CERTS: &str = "admincerts";
/// Revocation lists.
pub const CRLS: &str = "crls";
/// Root certificates of TLS.
pub const TLS_CA_CERTS: &str = "tlscacerts";
/// Intermediate certificates of TLS.
pub const TLS_INTERMEDIATE_CERTS: &str = "tlsintermediatecerts";
/// Organizational units.
pub const CONFIG: &str = "config.yaml";
/// The certificate of the identity to sign as.
pub const SIGN_CERTS: &str = "signcerts";
/// Its private key.
pub const KEYSTORE: &str = "keystore";
