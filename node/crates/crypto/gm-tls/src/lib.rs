//! TLS 1.3 in China's national cryptography (RFC 8998), as a [`provider`] for rustls.
//!
//! | Part | Name | Number |
//! | --- | --- | --- |
//! | records and key schedule | `TLS_SM4_GCM_SM3` | 0x00c6 |
//! | key exchange | `curveSM2` | 41 |
//! | signatures | `sm2sig_sm3` | 0x0708 |
//!
//! The protocol itself is rustls's, and the primitives are `weft-gm`'s. The provider has these three
//! and nothing else, so a handshake uses all of them or fails. The RFC's second suite,
//! `TLS_SM4_CCM_SM3`, is absent.

mod exchange;
mod hash;
mod record;
mod signature;

use rustls::crypto::tls13::HkdfUsingHmac;
use rustls::crypto::{CipherSuiteCommon, CryptoProvider, aws_lc_rs};
use rustls::{CipherSuite, SupportedCipherSuite, Tls13CipherSuite};

pub use exchange::CURVE_SM2;
pub use signature::{ALGORITHMS, SM2SIG_SM3, has_sm2_key};

/// The cipher suite (RFC 8998, 2).
pub const TLS_SM4_GCM_SM3: CipherSuite = CipherSuite::Unknown(0x00c6);

static SUITE: Tls13CipherSuite = Tls13CipherSuite {
    common: CipherSuiteCommon {
        suite: TLS_SM4_GCM_SM3,
        hash_provider: &hash::Sm3,
        // Records under one key, after which rustls updates it. The bound of RFC 8446, 5.5, follows
        // from GCM and the size of a block, which SM4 shares with AES.
        confidentiality_limit: 1 << 24,
    },
    hkdf_provider: &HkdfUsingHmac(&hash::Sm3),
    aead_alg: &record::Sm4Gcm,
    quic: None,
};

/// The algorithms of RFC 8998. It loads private keys of SM2, as PKCS#8 or SEC 1.
#[must_use]
pub fn provider() -> CryptoProvider {
    CryptoProvider {
        cipher_suites: vec![SupportedCipherSuite::Tls13(&SUITE)],
        kx_groups: vec![&exchange::CurveSm2],
        signature_verification_algorithms: ALGORITHMS,
        secure_random: aws_lc_rs::default_provider().secure_random,
        key_provider: &signature::Keys,
    }
}
