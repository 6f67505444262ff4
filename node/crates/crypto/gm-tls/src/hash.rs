//! SM3 for the transcript, and its HMAC for the key schedule (RFC 8998, 3.4).

use rustls::crypto::hash::{Context, Hash, HashAlgorithm, Output};
use rustls::crypto::hmac::{Hmac, Key, Tag};
use weft_gm::sm3;
use zeroize::Zeroizing;

pub(crate) struct Sm3;

impl Hash for Sm3 {
    fn start(&self) -> Box<dyn Context> {
        Box::new(Transcript(sm3::Sm3::new()))
    }

    fn hash(&self, data: &[u8]) -> Output {
        Output::new(&sm3::hash(&[data]))
    }

    fn output_len(&self) -> usize {
        sm3::LEN
    }

    /// SM3 has no number in TLS. This one is never sent; rustls only compares it with other hashes'.
    fn algorithm(&self) -> HashAlgorithm {
        HashAlgorithm::Unknown(7)
    }
}

struct Transcript(sm3::Sm3);

impl Context for Transcript {
    fn fork_finish(&self) -> Output {
        self.fork().finish()
    }

    fn fork(&self) -> Box<dyn Context> {
        Box::new(Self(self.0.clone()))
    }

    fn finish(self: Box<Self>) -> Output {
        Output::new(&self.0.finish())
    }

    fn update(&mut self, data: &[u8]) {
        self.0.update(data);
    }
}

impl Hmac for Sm3 {
    fn with_key(&self, key: &[u8]) -> Box<dyn Key> {
        Box::new(Keyed(sm3::Hmac::new(key)))
    }

    fn hash_output_len(&self) -> usize {
        sm3::LEN
    }
}

struct Keyed(sm3::Hmac);

impl Key for Keyed {
    fn sign_concat(&self, first: &[u8], middle: &[&[u8]], last: &[u8]) -> Tag {
        Tag::new(&*Zeroizing::new(self.0.tag(&[&[first], middle, &[last]].concat())))
    }

    fn tag_len(&self) -> usize {
        sm3::LEN
    }
}
