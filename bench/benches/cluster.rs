//! Uploads and downloads with three machines. They run in this process, so that a profiler sees them all at once.
#![allow(missing_docs, reason = "criterion's macros make undocumented functions")]

use std::time::Duration;

use bytes::Bytes;
use criterion::measurement::WallTime;
use criterion::{
    BatchSize, BenchmarkGroup, Criterion, SamplingMode, Throughput, criterion_group, criterion_main,
};
use futures_util::future::try_join_all;
use gossamer_bench::content::Contents;
use gossamer_client::{Client, GetError, PutError, PutOptions};
use gossamer_in_process::Machine;
use tokio::runtime::Runtime;

const LARGE_BYTES: usize = 64 << 20;
const MEDIUM_BYTES: usize = 1 << 20;
const SMALL_BYTES: usize = 4 << 10;
/// Number of small files at a time. Sequential puts would each wait for an fdatasync; concurrent puts share one.
const CONCURRENT_FILES: usize = 32;

async fn put(client: &Client, name: &str, content: Bytes) -> Result<(), PutError> {
    client.put_bytes(name, content, PutOptions::default()).await.map(drop)
}

async fn get(client: &Client, name: &str, length: usize) -> Result<(), GetError> {
    let (_, content) = client.get_bytes(name, length as u64).await?;
    assert_eq!(content.len(), length);
    Ok(())
}

fn cluster(criterion: &mut Criterion) {
    let runtime = Runtime::new().expect("a runtime");
    let first = Machine::start(tempfile::tempdir().expect("a folder")).expect("a machine");
    let _others = first.add_two_voters().expect("three voters");
    let client = &first.client;
    let mut contents = Contents::new(1);
    let mut group = criterion.benchmark_group("cluster");
    group.sampling_mode(SamplingMode::Flat).sample_size(10);
    group.warm_up_time(Duration::from_secs(1)).measurement_time(Duration::from_secs(5));
    for (label, length) in [("64 MiB", LARGE_BYTES), ("1 MiB", MEDIUM_BYTES)] {
        single_files(&mut group, &runtime, client, &mut contents, label, length);
    }
    concurrent_files(&mut group, &runtime, client, &mut contents);
    group.finish();
}

/// Measures one file at a time.
fn single_files(
    group: &mut BenchmarkGroup<'_, WallTime>,
    runtime: &Runtime,
    client: &Client,
    contents: &mut Contents,
    label: &str,
    length: usize,
) {
    group.throughput(Throughput::Bytes(length as u64));
    group.bench_function(format!("put/{label}"), |bench| {
        let upload = |content| runtime.block_on(put(client, label, content)).expect("a put");
        bench.iter_batched(|| contents.next(length), upload, BatchSize::PerIteration);
    });
    // A bench that is selected by its name runs alone, so nothing has been put yet.
    runtime.block_on(put(client, label, contents.next(length))).expect("a put");
    group.bench_function(format!("get/{label}"), |bench| {
        bench.iter(|| runtime.block_on(get(client, label, length)).expect("a get"));
    });
}

/// Measures many small files concurrently.
fn concurrent_files(
    group: &mut BenchmarkGroup<'_, WallTime>,
    runtime: &Runtime,
    client: &Client,
    contents: &mut Contents,
) {
    let names: Vec<String> = (0..CONCURRENT_FILES).map(|number| format!("small/{number}")).collect();
    let put_all = |all: Vec<Bytes>| {
        let puts = names.iter().zip(all).map(|(name, content)| put(client, name, content));
        runtime.block_on(try_join_all(puts)).expect("puts");
    };
    let mut all = || (0..CONCURRENT_FILES).map(|_| contents.next(SMALL_BYTES)).collect::<Vec<_>>();
    group.throughput(Throughput::Elements(CONCURRENT_FILES as u64));
    group.bench_function(format!("put/4 KiB x {CONCURRENT_FILES}"), |bench| {
        bench.iter_batched(&mut all, put_all, BatchSize::PerIteration);
    });
    put_all(all());
    group.bench_function(format!("get/4 KiB x {CONCURRENT_FILES}"), |bench| {
        bench.iter(|| {
            let gets = names.iter().map(|name| get(client, name, SMALL_BYTES));
            runtime.block_on(try_join_all(gets)).expect("gets");
        });
    });
}

criterion_group!(benches, cluster);
criterion_main!(benches);
