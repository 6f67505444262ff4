//! Signing and verifying on one core.
#![allow(clippy::expect_used, missing_docs)]

use std::hint::black_box;

use criterion::{BatchSize, Criterion, criterion_group, criterion_main};
use weft_crypto::batch::{Signed, verify_all};
use weft_crypto::{PrivateKey, PublicKey, Suite};

fn signatures(c: &mut Criterion) {
    let key = PrivateKey::generate().expect("a key");
    // About the size of a transaction of one endorsement.
    let message = vec![7; 3_000];
    let signature = key.sign(&message).expect("a signature");
    let spki = key.public_key().spki_der().to_vec();
    let mut group = c.benchmark_group("p256");
    group.bench_function("sign", |b| b.iter(|| key.sign(black_box(&message))));
    group.bench_function("verify, known key", |b| {
        b.iter(|| key.public_key().verify(black_box(&message), black_box(&signature)));
    });
    group.bench_function("verify, new key", |b| {
        let new = || PublicKey::from_spki_der(&spki).expect("a key");
        b.iter_batched(new, |key| key.verify(&message, &signature), BatchSize::SmallInput);
    });
    group.bench_function("parse_public_key", |b| {
        b.iter_batched(|| &spki, |der| PublicKey::from_spki_der(der), BatchSize::SmallInput);
    });
    group.finish();
    c.bench_function("hash/3000", |b| b.iter(|| Suite::P256Sha256.hash(black_box(&message))));
}

/// The work of one thread on a block, one by one and together.
fn batches(criterion: &mut Criterion) {
    let suite = Suite::P256Sha256;
    let private = PrivateKey::generate().expect("a key");
    let key = private.public_key();
    let messages = Vec::from_iter((0..64).map(|byte| vec![byte; 3_000]));
    let parts = Vec::from_iter(messages.iter().map(|message| [message.as_slice()]));
    let signatures: Vec<_> =
        messages.iter().map(|message| private.sign(message).expect("a signature")).collect();
    let signed: Vec<_> = (messages.iter().zip(&signatures))
        .map(|(message, signature)| Signed { key, message, signature })
        .collect();
    let mut group = criterion.benchmark_group("64 messages");
    group.bench_function("hash one by one", |bencher| {
        bencher.iter(|| Vec::from_iter(parts.iter().map(|parts| suite.hash_parts(parts))));
    });
    group.bench_function("verify one by one", |bencher| {
        bencher.iter(|| signed.iter().all(|one| key.verify(one.message, one.signature).is_ok()));
    });
    group.bench_function("verify together", |bencher| bencher.iter(|| verify_all(&signed)));
    group.finish();
}

criterion_group!(benches, signatures, batches);
criterion_main!(benches);
