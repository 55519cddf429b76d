//! A few thousand small files.

use futures_util::{StreamExt, TryStreamExt, stream};
use gossamer_client::{Client, PutOptions};
use tokio::time::Instant;

use super::{Narrator, broken};
use crate::command::noise;
use crate::failure::Failure;

const FILE_COUNT: u64 = 3000;
/// How many files are put or got at a time.
const CONCURRENCY: usize = 32;

/// The number of each file and the version that was acknowledged.
pub(super) struct SmallFiles {
    versions: Vec<(u64, u64)>,
}

fn name(number: u64) -> String {
    format!("demo/small/{:02}/{number:05}", number % 50)
}

/// The content of a file: 1 to 16 KiB, with a different length for each number.
fn file(number: u64) -> bytes::Bytes {
    noise::bytes(number, (1024 + (number * 7919) % (15 * 1024)) as usize)
}

pub(super) async fn put(narrator: &Narrator, client: &Client) -> Result<SmallFiles, Failure> {
    let began = Instant::now();
    let puts = stream::iter(0..FILE_COUNT).map(|number| async move {
        let stored = client.put_bytes(&name(number), file(number), PutOptions::default()).await;
        stored
            .map(|stored| (number, stored.version))
            .map_err(|error| Failure::of(name(number), error.kind(), &error))
    });
    let versions: Vec<(u64, u64)> = puts.buffer_unordered(CONCURRENCY).try_collect().await?;
    let rate = FILE_COUNT as f64 / began.elapsed().as_secs_f64();
    narrator
        .tell(format_args!("{FILE_COUNT} small files stored, {CONCURRENCY} at a time: {rate:.0} a second"));
    Ok(SmallFiles { versions })
}

pub(super) async fn get(narrator: &Narrator, client: &Client, small: &SmallFiles) -> Result<(), Failure> {
    let began = Instant::now();
    let gets = stream::iter(small.versions.iter().copied()).map(|(number, version)| async move {
        let expected = file(number);
        let got = client.get_bytes(&name(number), expected.len() as u64 + 1).await;
        let (info, got) = got.map_err(|error| Failure::of(name(number), error.kind(), &error))?;
        if got != expected || info.version != version {
            return Err(broken(format_args!("the fetched {} differs", name(number))));
        }
        Ok(())
    });
    gets.buffer_unordered(CONCURRENCY).try_collect::<Vec<()>>().await?;
    let rate = FILE_COUNT as f64 / began.elapsed().as_secs_f64();
    narrator.tell(format_args!(
        "{FILE_COUNT} small files fetched and compared, {CONCURRENCY} at a time: {rate:.0} a second"
    ));
    Ok(())
}
