//! Ephemeral Diffie-Hellman on the curve of SM2 (RFC 8998, 3.3.1), not SM2's own key exchange protocol.

use rustls::crypto::{ActiveKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::ffdhe_groups::FfdheGroup;
use rustls::{Error, NamedGroup, PeerMisbehaved, ProtocolVersion};
use weft_gm::sm2::{SigningKey, VerifyingKey};

/// The group (RFC 8998, 2).
pub const CURVE_SM2: NamedGroup = NamedGroup::Unknown(41);

#[derive(Debug)]
pub(crate) struct CurveSm2;

impl SupportedKxGroup for CurveSm2 {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let key = weft_crypto::sm2::generate().map_err(|_| Error::FailedToGetRandomBytes)?;
        Ok(Box::new(Ephemeral(key)))
    }

    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }

    fn name(&self) -> NamedGroup {
        CURVE_SM2
    }

    fn usable_for_version(&self, version: ProtocolVersion) -> bool {
        version == ProtocolVersion::TLSv1_3
    }
}

struct Ephemeral(SigningKey);

impl ActiveKeyExchange for Ephemeral {
    /// A share must be an uncompressed point of the curve (RFC 8446, 4.2.8.2). The cofactor is 1.
    fn complete(self: Box<Self>, share: &[u8]) -> Result<SharedSecret, Error> {
        let secret = VerifyingKey::new(share).and_then(|other| self.0.agree(&other));
        Ok(secret.ok_or(PeerMisbehaved::InvalidKeyShare)?.as_slice().into())
    }

    fn pub_key(&self) -> &[u8] {
        self.0.verifying_key().point()
    }

    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }

    fn group(&self) -> NamedGroup {
        CURVE_SM2
    }
}

#[cfg(test)]
mod tests {
    use rustls::crypto::aws_lc_rs::kx_group::SECP256R1;

    use super::*;

    #[test]
    fn both_sides_come_to_one_secret() {
        let [one, other] = [(); 2].map(|()| CurveSm2.start().unwrap());
        let shares = [one.pub_key().to_vec(), other.pub_key().to_vec()];
        assert_ne!(shares[0], shares[1]);
        let (one, other) = (one.complete(&shares[1]).unwrap(), other.complete(&shares[0]).unwrap());
        assert_eq!((one.secret_bytes(), 32), (other.secret_bytes(), one.secret_bytes().len()));
    }

    #[test]
    fn a_share_that_is_no_uncompressed_point_of_the_curve_is_refused() {
        let point = CurveSm2.start().unwrap().pub_key().to_vec();
        let parity = point[64] & 1;
        for (what, share) in [
            ("empty", vec![]),
            ("infinity", vec![0]),
            ("zeros", [&[4], &[0; 64][..]].concat()),
            ("above the prime", [&[4], &[0xff; 64][..]].concat()),
            ("off the curve", [&point[..64], &[point[64] ^ 1]].concat()),
            ("of P-256", SECP256R1.start().unwrap().pub_key().to_vec()),
            ("compressed", [&[2 + parity], &point[1..33]].concat()),
            ("hybrid", [&[6 + parity], &point[1..]].concat()),
            ("short", point[..64].to_vec()),
            ("long", [&point[..], &[0]].concat()),
        ] {
            let refusal = CurveSm2.start().unwrap().complete(&share).err();
            assert_eq!(refusal, Some(PeerMisbehaved::InvalidKeyShare.into()), "{what}");
        }
    }
}
