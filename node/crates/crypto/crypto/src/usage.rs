//! What a certificate permits its key to do.

/// The permitted uses of a key (RFC 5280, 4.2.1.3) that Weft checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyUsage {
    /// Signing other than of certificates and revocation lists.
    pub digital_signature: bool,
    /// Enciphering of keys.
    pub key_encipherment: bool,
    /// Signing of certificates.
    pub cert_sign: bool,
    /// Signing of revocation lists.
    pub crl_sign: bool,
}

/// The permitted purposes of a certificate (RFC 5280, 4.2.1.12) that Weft checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExtendedKeyUsage {
    /// Any purpose.
    pub any: bool,
    /// The server of a TLS connection.
    pub server_auth: bool,
    /// The client of a TLS connection.
    pub client_auth: bool,
}
