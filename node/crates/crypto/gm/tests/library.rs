//! Random cases, compared with RustCrypto. `WEFT_CASES` sets their number.
#![allow(clippy::unwrap_used, missing_docs)]

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use sm2::{
    dsa::signature::{Signer as _, Verifier as _},
    elliptic_curve::{point::AffineCoordinates as _, sec1::ToSec1Point as _},
};
use sm4::cipher::{BlockCipherEncrypt as _, KeyInit as _};
use weft_gm::{
    sm2::{Id, SigningKey, VerifyingKey},
    sm4::{Gcm, cbc_decrypt, cbc_encrypt},
};

/// A generator for each `batch` cases. Its seed is the number of the first.
fn batches(batch: usize) -> impl Iterator<Item = (u64, StdRng)> {
    let cases = std::env::var("WEFT_CASES").map_or(640, |text| text.parse().unwrap());
    (0..cases).step_by(batch).map(|seed| (seed, StdRng::seed_from_u64(seed)))
}

fn bytes(random: &mut StdRng, most: usize) -> Vec<u8> {
    let mut bytes = vec![0; random.random_range(0..=most)];
    random.fill(&mut bytes[..]);
    bytes
}

/// Each key is used without its table, then with it.
#[test]
fn signatures_verify_both_ways() {
    for (seed, mut random) in batches(32) {
        let d: [u8; 32] = random.random();
        let name = if seed % 64 == 0 { "1234567812345678".to_owned() } else { seed.to_string() };
        let id = Id::new(name.as_bytes()).unwrap();
        let ours = SigningKey::new(&d).unwrap();
        let theirs = sm2::dsa::SigningKey::from_slice(&name, &d).unwrap();
        let public =
            VerifyingKey::new(theirs.verifying_key().to_sec1_point(false).as_bytes()).unwrap();
        assert_eq!(ours.verifying_key().point(), public.point(), "seed {seed}");
        for case in 0..32 {
            let message = bytes(&mut random, 200);
            let digest = public.digest(id, &message);
            let mut signature = if case % 2 == 0 {
                let made = ours.sign(&digest, &random.random());
                let read = sm2::dsa::Signature::from_slice(made.as_flattened()).unwrap();
                assert!(theirs.verifying_key().verify(&message, &read).is_ok(), "seed {seed}");
                made
            } else {
                let made: sm2::dsa::Signature = theirs.sign(&message);
                [made.r_bytes().into(), made.s_bytes().into()]
            };
            assert!(public.verifies(&digest, &signature), "seed {seed}");
            signature.as_flattened_mut()[random.random_range(0..64)] ^= 1 << (case % 8);
            assert!(!public.verifies(&digest, &signature), "seed {seed}");
        }
    }
}

#[test]
fn both_sides_agree_on_the_library_s_secret() {
    let [a, b] = [[1; 32], [2; 32]];
    let scalar = |d: [u8; 32]| *sm2::SecretKey::from_slice(&d).unwrap().to_nonzero_scalar();
    let expected = (sm2::ProjectivePoint::GENERATOR * (scalar(a) * scalar(b))).to_affine().x();
    let [a, b] = [a, b].map(|d| SigningKey::new(&d).unwrap());
    assert_eq!(a.agree(b.verifying_key()).unwrap()[..], expected[..]);
    assert_eq!(b.agree(a.verifying_key()).unwrap()[..], expected[..]);
}

#[test]
fn hashes_are_equal_however_the_input_is_cut() {
    for (seed, mut random) in batches(1) {
        let parts = [(); 3].map(|()| bytes(&mut random, 150));
        let expected = <sm3::Sm3 as sm3::Digest>::digest(parts.concat());
        let parts = parts.each_ref().map(Vec::as_slice);
        assert_eq!(weft_gm::sm3::hash(&parts)[..], expected[..], "seed {seed}");
    }
}

/// Every lane and every entry of the S-box is used many times over.
#[test]
fn ciphertexts_are_equal() {
    for (seed, mut random) in batches(1) {
        let (key, nonce): ([u8; 16], [u8; 12]) = random.random();
        let theirs = sm4::Sm4::new(&key.into());
        let encrypt = |block: &[u8]| {
            let mut block = block.try_into().unwrap();
            theirs.encrypt_block(&mut block);
            block
        };
        let plain = bytes(&mut random, if seed % 16 == 0 { 4_000 } else { 64 });
        let stream = (2_u32..).flat_map(|n| encrypt(&[&nonce[..], &n.to_be_bytes()].concat()));
        let expected: Vec<u8> = plain.iter().zip(stream).map(|(a, b)| a ^ b).collect();
        let (gcm, mut data) = (Gcm::new(&key), plain.clone());
        let tag = gcm.seal(&nonce, &key, &mut data);
        assert_eq!(data, expected, "seed {seed}");
        gcm.open(&nonce, &key, &mut data, &tag).unwrap();
        assert_eq!(data, plain, "seed {seed}");

        let block: [u8; 16] = random.random();
        let chain = cbc_encrypt(&key, &[0; 16], &block);
        assert_eq!(chain[..16], encrypt(&block)[..], "seed {seed}");
        assert_eq!(*cbc_decrypt(&key, &[0; 16], &chain).unwrap(), block, "seed {seed}");
    }
}
