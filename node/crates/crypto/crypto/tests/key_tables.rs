//! Verification of P-256 with a key's table, compared with AWS-LC and Wycheproof. `WEFT_CASES` sets the
//! number of random cases.
#![allow(clippy::unwrap_used, missing_docs)]

use aws_lc_rs::digest::{Digest, SHA256};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use p256::ecdsa::Signature;
use p256::elliptic_curve::{PrimeField as _, ops::Reduce};
use p256::elliptic_curve::{point::AffineCoordinates as _, sec1::ToSec1Point as _};
use p256::{FieldBytes, ProjectivePoint, Scalar};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use weft_crypto::batch::{Signed, verify_all};
use weft_crypto::{KeyAlgorithm, PrivateKey, PublicKey, sha256};
use weft_curve::{Claim, EcdsaKey, accept_all};
use wycheproof::TestResult;
use wycheproof::ecdsa::{TestName, TestSet};

/// The table's answer, for which the key is used until it has one.
fn by_table(key: &EcdsaKey, digest: [u8; 32], signature: &Signature) -> bool {
    (0..100_000).find_map(|_| key.verifies(&|| digest, signature)).unwrap()
}

/// Puts digests and signatures to a key's table together, repeated until they make a batch.
fn assert_batch(key: &EcdsaKey, cases: &[([u8; 32], Signature, bool)]) {
    let cases = || cases.iter().cycle().take(cases.len().max(32));
    let claims = cases().map(|&(digest, signature, _)| Claim { key, digest, signature });
    let expected: Vec<bool> = cases().map(|case| case.2).collect();
    assert_eq!(accept_all(&Vec::from_iter(claims)), expected);
}

fn by_library(point: &[u8], digest: [u8; 32], signature: &Signature) -> bool {
    let digest = Digest::import_less_safe(&digest, &SHA256).unwrap();
    let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, point);
    key.verify_digest(&digest, signature.to_der().as_bytes()).is_ok()
}

/// Half of the signatures are valid. In the others one bit of the hash, of r or of s is changed.
#[test]
fn random_signatures_get_the_librarys_answer() {
    let cases = std::env::var("WEFT_CASES").map_or(2000, |text| text.parse().unwrap());
    for seed in (0..cases).step_by(200) {
        let mut random = StdRng::seed_from_u64(seed);
        let private = PrivateKey::generate().unwrap();
        let point = private.public_key().bits();
        let key = EcdsaKey::new(point).unwrap();
        let mut batch = Vec::new();
        for case in 0..200 {
            let message: [u8; 16] = random.random();
            let signature = Signature::from_der(&private.sign(&message).unwrap()).unwrap();
            let s = if random.random() { -signature.s() } else { signature.s() };
            let (r, s) = (signature.r().to_repr().into(), s.to_repr().into());
            let mut numbers: [[u8; 32]; 3] = [*sha256(&message).as_bytes(), r, s];
            numbers.as_flattened_mut()[random.random_range(0..96)] ^=
                (case % 2) << random.random_range(0..8);
            let [digest, r, s] = numbers;
            let Ok(signature) = Signature::from_scalars(r, s) else { continue };
            let answers =
                [by_table(&key, digest, &signature), by_library(point, digest, &signature)];
            assert_eq!(answers, [case % 2 == 0; 2], "{point:02x?} {numbers:02x?}");
            batch.push((digest, signature, case % 2 == 0));
        }
        assert_batch(&key, &batch);
    }
}

/// Signatures for chosen factors u and v of u·G + v·P, with keys that are small multiples of G: the sum
/// meets equal and opposite points, empty columns of the tables, and the point at infinity.
#[test]
fn extreme_factors_get_the_librarys_answer() {
    let power = |bits| (0..bits).fold(Scalar::ONE, |power, _| power + power);
    let powers = [0, 1, 12, 15, 16, 128, 132, 255].map(power);
    let edges: Vec<_> = powers.iter().flat_map(|&one| [one, one - Scalar::ONE, -one]).collect();
    for d in [Scalar::ONE, -Scalar::ONE, power(1), power(128)] {
        let point = (ProjectivePoint::GENERATOR * d).to_affine().to_sec1_point(false);
        let key = EcdsaKey::new(point.as_bytes()).unwrap();
        let mut batch = Vec::new();
        for (&u, &v) in edges.iter().flat_map(|u| edges.iter().map(move |v| (u, v))) {
            let Some(inverse) = v.invert().into_option() else { continue };
            let is_valid = u + v * d != Scalar::ZERO;
            let x = (ProjectivePoint::GENERATOR * (u + v * d)).to_affine().x();
            let r = if is_valid { <Scalar as Reduce<FieldBytes>>::reduce(&x) } else { Scalar::ONE };
            let signature = Signature::from_scalars(r, r * inverse).unwrap();
            let digest = (u * r * inverse).to_repr().into();
            let theirs = by_library(point.as_bytes(), digest, &signature);
            assert_eq!(
                [by_table(&key, digest, &signature), theirs],
                [is_valid; 2],
                "{d:?} {u:?} {v:?}"
            );
            batch.push((digest, signature, is_valid));
        }
        assert_batch(&key, &batch);
    }
}

/// Each case is put to the table itself, and to a public key before and after it has one.
#[test]
fn wycheproofs_cases_get_their_answers() {
    let set = TestSet::load(TestName::EcdsaSecp256r1Sha256).unwrap();
    assert!(set.number_of_tests > 400);
    for group in set.test_groups {
        let key = EcdsaKey::new(&group.key.key).unwrap();
        let public = || PublicKey::from_bits(KeyAlgorithm::P256, &group.key.key).unwrap();
        let (used, any) = (public(), Signature::from_slice(&[1; 64]).unwrap().to_der());
        (0..100).for_each(|_| assert!(used.verify(b"", any.as_bytes()).is_err()));
        let mut batch = Vec::new();
        let mut answers = Vec::new();
        for test in &group.tests {
            let (is_valid, id) = (test.result == TestResult::Valid, test.tc_id);
            let signature = Signature::from_der(&test.sig).ok();
            let digest = *sha256(&test.msg).as_bytes();
            assert_eq!(signature.is_some_and(|one| by_table(&key, digest, &one)), is_valid, "{id}");
            let is_low = signature.is_some_and(|one| one.normalize_s() == one);
            let answer = used.verify(&test.msg, &test.sig);
            assert_eq!(answer, public().verify(&test.msg, &test.sig), "{id}");
            assert_eq!(answer.is_ok(), is_valid && is_low, "{id}");
            batch.extend(signature.map(|signature| (digest, signature, is_valid)));
            answers.push(answer.is_ok());
        }
        assert_batch(&key, &batch);
        let signed = (group.tests.iter()).map(|test| Signed {
            key: &used,
            message: &test.msg,
            signature: &test.sig,
        });
        assert_eq!(verify_all(&Vec::from_iter(signed)), answers);
    }
}

/// A key without a table, among others with one, is neither accepted by theirs nor refused in the end.
#[test]
fn a_batch_has_an_answer_for_each_key() {
    let keys = [(); 3].map(|()| PrivateKey::generate().unwrap());
    let signatures = keys.each_ref().map(|key| key.sign(b"message").unwrap());
    let signed = |key: usize, by: usize| Signed {
        key: keys[key].public_key(),
        message: b"message",
        signature: &signatures[by],
    };
    let mut pairs = [(0, 0), (1, 0), (1, 1), (0, 1)].repeat(20);
    pairs.splice(7..7, [(2, 2), (2, 0)]);
    let all: Vec<_> = pairs.iter().map(|&(key, by)| signed(key, by)).collect();
    let expected: Vec<_> = pairs.iter().map(|(key, by)| key == by).collect();
    // The first round gives the two busy keys their tables.
    for _ in 0..2 {
        assert_eq!(verify_all(&all), expected);
    }
}
