//! How long a block of 500 transactions takes to validate: signatures on all cores, then policies
//! and versions on one.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../tests/support/mod.rs"]
mod support;

use bytes::Bytes;
use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use rayon::prelude::*;
use support::World;
use weft_testkit::draft::CHAINCODE;
use weft_validation::transaction::{self, Checked};
use weft_validation::{CheckedBlock, Validator};

const TRANSACTIONS: usize = 500;
/// As many as a committer's thread checks together.
const CHUNK: usize = 96;

fn block(world: &World) -> Vec<Bytes> {
    let transaction = |number: usize| {
        let mut draft = world.draft();
        draft.set = Default::default();
        draft.set.read(CHAINCODE, &format!("key{number}"), None);
        draft.set.write(CHAINCODE, &format!("key{number}"), &"x".repeat(100));
        draft.raw()
    };
    (0..TRANSACTIONS).map(transaction).collect()
}

fn benches(criterion: &mut Criterion) {
    let world = World::new();
    let raw = block(&world);
    let check_chunk = |raw: &[Bytes]| transaction::check_all(&world.bundle, raw.iter().cloned());
    let check = |raw: &[Bytes]| -> Vec<Checked> {
        raw.par_chunks(CHUNK).flat_map_iter(check_chunk).collect()
    };
    let mut group = criterion.benchmark_group("block of 500");
    group.throughput(Throughput::Elements(TRANSACTIONS as u64));
    group.bench_function("signatures, one core", |bench| {
        bench.iter(|| raw.chunks(CHUNK).flat_map(check_chunk).collect::<Vec<_>>());
    });
    group.bench_function("signatures, all cores", |bench| bench.iter(|| check(&raw)));
    group.bench_function("policies and versions", |bench| {
        let mut validator = Validator::default();
        bench.iter_batched(
            || check(&raw),
            |transactions| {
                let (bundle, transactions) = (&world.bundle, transactions.as_slice());
                let block = CheckedBlock { number: 1, bundle, transactions };
                validator.validate(block, world.before()).unwrap()
            },
            BatchSize::LargeInput,
        );
    });
    group.finish();
}

criterion_group!(validation, benches);
criterion_main!(validation);
