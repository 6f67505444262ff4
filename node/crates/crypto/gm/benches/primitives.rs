//! The three primitives on one core, beside RustCrypto's.
#![allow(clippy::expect_used, missing_docs)]

use std::hint::black_box;

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use sm4::cipher::{BlockCipherEncrypt as _, KeyInit as _};
use weft_gm::{
    sm2::{SigningKey, VerifyingKey},
    sm4::Gcm,
};

fn signatures(c: &mut Criterion) {
    let key = SigningKey::new(&[7; 32]).expect("a key");
    // Many, so that the processor does not learn the branches of one.
    let signed: Vec<_> = (0..=255).map(|n| ([n; 32], key.sign(&[n; 32], &[0; 32]))).collect();
    let mut signed = signed.iter().cycle();
    let mut verify = |key: &VerifyingKey| {
        assert!(signed.next().is_some_and(|(digest, signature)| key.verifies(digest, signature)));
    };
    let known = key.verifying_key();
    let mut group = c.benchmark_group("sm2");
    group.throughput(Throughput::Elements(1));
    group.bench_function("sign", |b| b.iter(|| key.sign(black_box(&[1; 32]), &[2; 32])));
    group.bench_function("verify_known_key", |b| b.iter(|| verify(known)));
    group.bench_function("verify_new_key", |b| {
        b.iter(|| verify(&VerifyingKey::new(known.point()).expect("a key")));
    });
}

fn bytes(c: &mut Criterion) {
    for length in [64, 16_384] {
        let mut data = vec![7; length];
        let mut group = c.benchmark_group(format!("{length}"));
        group.throughput(Throughput::Bytes(length as u64));
        group.bench_function("sm3", |b| b.iter(|| weft_gm::sm3::hash(&[black_box(&data)])));
        group.bench_function("sm3_library", |b| {
            b.iter(|| <sm3::Sm3 as sm3::Digest>::digest(black_box(&data)));
        });
        let ours = Gcm::new(&[1; 16]);
        group.bench_function("sm4_gcm", |b| b.iter(|| ours.seal(&[2; 12], b"", &mut data)));
        let (theirs, mut blocks) =
            (sm4::Sm4::new(&[1; 16].into()), vec![[7; 16].into(); length / 16]);
        group.bench_function("sm4_library", |b| b.iter(|| theirs.encrypt_blocks(&mut blocks)));
    }
}

criterion_group!(benches, signatures, bytes);
criterion_main!(benches);
