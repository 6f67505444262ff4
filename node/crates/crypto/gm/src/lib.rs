//! China's national cryptography (国密, GM): the signature [`sm2`], the hash [`sm3`] and the cipher
//! [`sm4`].
//!
//! These are the primitives alone, on bytes. Keys, certificates and their encodings are in
//! `weft-crypto`. Randomness is an input.
//!
//! No branch and no address in memory depends on a key, a nonce or a plaintext. Nothing here is a
//! certified cryptographic module: `docs/operate/gm.md` says what was verified, and by what.

pub mod sm2;
pub mod sm3;
pub mod sm4;
