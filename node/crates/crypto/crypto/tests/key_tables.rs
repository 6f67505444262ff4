//! Verification of P-256 with a key's table, compared with AWS-LC and Wycheproof. `WEFT_CASES` sets the
//! number of random cases. Each case meets both sizes of table, alone and in a batch.
#![allow(clippy::unwrap_used, missing_docs)]

use std::process::Command;

use aws_lc_rs::digest::{Digest, SHA256};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use p256::ecdsa::Signature;
use p256::elliptic_curve::{PrimeField as _, ops::Reduce};
use p256::elliptic_curve::{point::AffineCoordinates as _, sec1::ToSec1Point as _};
use p256::{FieldBytes, ProjectivePoint, Scalar};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use weft_crypto::batch::{self, Signed, verify_all};
use weft_crypto::fingerprint::FingerprintKey;
use weft_crypto::{KeyAlgorithm, PrivateKey, PublicKey, limit_key_tables, sha256};
use weft_curve::{Claim, EcdsaKey, MIN_BATCH, TableSize, Verdict, decide_all};
use wycheproof::TestResult;
use wycheproof::ecdsa::{TestName, TestSet};

/// A digest, a signature, and whether the signature is valid.
type Case = ([u8; 32], Signature, bool);

const SIZES: [TableSize; 2] = [TableSize::Small, TableSize::Large];

/// The table's answer, for which the key is used until it has one.
fn by_table(key: &EcdsaKey, digest: [u8; 32], signature: &Signature) -> bool {
    (0..100_000).find_map(|_| key.verifies(&|| digest, signature)).unwrap()
}

/// The verdicts on `count` claims, which repeat the cases. They must be right if a table gave them.
fn verdicts(key: &EcdsaKey, cases: &[Case], count: usize) -> Vec<Verdict> {
    let repeated = cases.iter().cycle().take(count);
    let claims = repeated.clone().map(|&(digest, signature, _)| Claim { key, digest, signature });
    let verdicts = decide_all(&Vec::from_iter(claims));
    assert_eq!(verdicts.len(), count);
    for (verdict, case) in verdicts.iter().zip(repeated) {
        assert_eq!(
            verdict.is_accepted,
            case.2 && verdict.table.is_some(),
            "{verdict:?} {case:02x?}"
        );
    }
    verdicts
}

/// A key that was used until it got a table of this size.
fn key_with_table(point: &[u8], size: TableSize) -> EcdsaKey {
    // Or another test's key could take the table away.
    limit_key_tables(usize::MAX);
    let key = EcdsaKey::new(point).unwrap();
    let invalid = [(*sha256(point).as_bytes(), Signature::from_slice(&[1; 64]).unwrap(), false)];
    let has_table = || verdicts(&key, &invalid, 24)[23].table == Some(size);
    assert!((0..1000).any(|_| has_table()), "the key got no {size:?} table");
    key
}

/// Puts the cases to a table of this size, alone and in batches of `batch_length`. Returns the number
/// of cases that the vector code decided.
fn assert_table(point: &[u8], size: TableSize, cases: &[Case], batch_length: usize) -> usize {
    let mut key = key_with_table(point, size);
    for case in cases.chunks(1) {
        let verdict = verdicts(&key, case, 1)[0];
        assert_eq!((verdict.table, verdict.is_batched), (Some(size), false));
    }
    let mut batched = 0;
    let mut pending = Vec::from_iter(cases.chunks(batch_length));
    while let Some(batch) = pending.pop() {
        if size == TableSize::Small {
            // More uses would give the key a large table.
            key = key_with_table(point, size);
        }
        let verdicts = verdicts(&key, batch, batch.len().max(MIN_BATCH));
        assert!(verdicts.iter().all(|verdict| verdict.table == Some(size)));
        if verdicts.iter().all(|verdict| verdict.is_batched) {
            batched += batch.len();
        } else if batch.len() > 1 {
            // One sum that meets equal or opposite points takes its whole batch off the vector code.
            pending.extend(batch.chunks(batch.len().div_ceil(2)));
        }
    }
    batched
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
        for size in SIZES {
            let batch_length = random.random_range(MIN_BATCH..=batch.len());
            assert_eq!(assert_table(point, size, &batch, batch_length), batch.len(), "{size:?}");
        }
    }
}

/// Signatures for chosen factors u and v of u·G + v·P, with keys that are small multiples of G: the sum
/// meets equal and opposite points, empty columns of the tables, and the point at infinity. Batches
/// give many of those up, so one more key is unrelated to G.
#[test]
fn extreme_factors_get_the_librarys_answer() {
    let power = |bits| (0..bits).fold(Scalar::ONE, |power, _| power + power);
    let powers = [0, 1, 12, 15, 16, 128, 132, 255].map(power);
    let edges: Vec<_> = powers.iter().flat_map(|&one| [one, one - Scalar::ONE, -one]).collect();
    let unrelated = Scalar::from_repr((*sha256(b"key").as_bytes()).into()).unwrap();
    for d in [Scalar::ONE, -Scalar::ONE, power(1), power(128), unrelated] {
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
        for size in SIZES {
            let batched = assert_table(point.as_bytes(), size, &batch, batch.len());
            println!("{size:?} table: {batched} of {} extreme cases in vectors", batch.len());
            let least = if d == unrelated { batch.len() } else { 1 };
            assert!(batched >= least, "{d:?}");
        }
    }
}

/// Each case is put to the table itself, and to a public key before and after it has one.
#[test]
fn wycheproofs_cases_get_their_answers() {
    let set = TestSet::load(TestName::EcdsaSecp256r1Sha256).unwrap();
    assert!(set.number_of_tests > 400);
    let mut well_formed = 0;
    let mut batched = [0; SIZES.len()];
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
        well_formed += batch.len();
        for (size, count) in SIZES.into_iter().zip(&mut batched) {
            *count += assert_table(&group.key.key, size, &batch, group.tests.len());
        }
        let signed = (group.tests.iter()).map(|test| Signed {
            key: &used,
            message: &test.msg,
            signature: &test.sig,
        });
        assert_eq!(verify_all(&Vec::from_iter(signed)), answers);
    }
    println!("{SIZES:?} tables: {batched:?} of {well_formed} cases of Wycheproof in vectors");
    assert!(batched.iter().all(|count| *count > well_formed * 9 / 10));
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

/// The limit belongs to the process, so the test runs again in a process of its own.
#[test]
fn a_limit_of_zero_leaves_signatures_and_fingerprints_to_the_library() {
    const IS_ALONE: &str = "WEFT_TEST_IS_ALONE";
    if std::env::var_os(IS_ALONE).is_none() {
        let mut again = Command::new(std::env::current_exe().unwrap());
        again.args([std::thread::current().name().unwrap(), "--exact"]).env(IS_ALONE, "1");
        let output = String::from_utf8(again.output().unwrap().stdout).unwrap();
        assert!(output.contains("ok. 1 passed"), "{output}");
        return;
    }
    let table_accepts_busy_key = || {
        let private = PrivateKey::generate().unwrap();
        let signature = private.sign(b"message").unwrap();
        let valid =
            Signed { key: private.public_key(), message: b"message", signature: &signature };
        // Enough uses for a large table.
        for _ in 0..24 {
            assert_eq!(verify_all(&[valid; 100]), [true; 100]);
        }
        assert_eq!(verify_all(&[Signed { message: b"another", ..valid }]), [false]);
        batch::accept_all(&[valid])[0]
    };
    let secret = FingerprintKey::generate().unwrap();
    let by_ghash = secret.fingerprint(&[b"message"]);
    assert!(table_accepts_busy_key());

    // A table that was given keeps its slot, and the next key must not inherit it.
    limit_key_tables(0);
    assert!(!table_accepts_busy_key());
    assert!(secret.fingerprint(&[b"message"]) != by_ghash);
}
