//! Handles many files concurrently. Failures are collected and reported at the end, while the remaining files go on.

use futures_util::StreamExt;
use futures_util::stream::{self, FuturesUnordered};
use gossamer_proto::limits::CHUNK_BYTES;
use serde::Serialize;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::args::Common;
use crate::cause;
use crate::failure::{FAILED, Failure, Item, REFUSED, UNAVAILABLE, combine};
use crate::show::{self, tell, tell_safe};

/// How many small files are stored at a time: enough for the leader to fill whole batches from one client.
pub(crate) const WRITE_CONCURRENCY: usize = 128;
/// How many small files are fetched at a time. This is fewer than are stored: reads have no batches to fill, and files in flight when a
/// command is killed have to be fetched again.
pub(crate) const FETCH_CONCURRENCY: usize = 32;
/// How many names that were typed one by one are looked up at a time, before anything is copied.
pub(crate) const LOOKUP_CONCURRENCY: usize = 16;

/// How many failures are kept, at a few hundred bytes each, so that `--json` and `-v` can name them. Further ones are only counted.
const MAX_KEPT_FAILURES: usize = 100_000;
/// How many lines of failures are printed without `-v`.
const MAX_FAILURE_LINES: usize = 100;

/// Bytes of content that all files in flight may hold in memory: enough for one large file and some smaller ones.
const BUDGET_BYTES: u64 = 96 << 20;
/// Bytes of a single file that may be in memory at most, however large it is.
const MAX_BYTES_PER_FILE: u64 = 64 << 20;

/// Memory for a file that is being stored, as a multiple of what it sends at a time, which is at most a chunk. All
/// files together then send a dozen chunks at a time. This fills any link, and on a slow one each file still makes
/// progress.
const STORE_MEMORY_FACTOR: u64 = 8;
/// Memory for small files that are fetched with one request, as a multiple of their size. All such requests together then
/// fetch 5 MiB at a time. On links of 10 Mbit/s, more would arrive too late for the queue server.
const BATCH_FETCH_MEMORY_FACTOR: u64 = 20;

/// The memory budget for files in flight: many small ones, or one or two large ones.
pub(crate) struct Budget(Semaphore);

impl Default for Budget {
    fn default() -> Self {
        Budget(Semaphore::new(kib(BUDGET_BYTES) as usize))
    }
}

impl Budget {
    /// Waits until the budget has room for a file of this many bytes, and reserves that room until the permit is dropped.
    pub(crate) async fn room(&self, bytes: u64) -> SemaphorePermit<'_> {
        let permits = kib(bytes.min(MAX_BYTES_PER_FILE)) + 1;
        self.0.acquire_many(permits).await.expect("it is never closed")
    }

    /// Waits until there is room for small files that are fetched together, see [`BATCH_FETCH_MEMORY_FACTOR`].
    pub(crate) async fn room_together(&self, bytes: u64) -> SemaphorePermit<'_> {
        self.room(BATCH_FETCH_MEMORY_FACTOR * bytes).await
    }

    /// Waits until there is room for a file that is to be stored, see [`STORE_MEMORY_FACTOR`].
    pub(crate) async fn room_to_store(&self, bytes: u64) -> SemaphorePermit<'_> {
        self.room(bytes.max(STORE_MEMORY_FACTOR * bytes.min(CHUNK_BYTES as u64))).await
    }
}

fn kib(bytes: u64) -> u32 {
    (bytes >> 10) as u32
}

/// Failures that were collected while the rest went on.
#[derive(Default)]
pub(crate) struct Failures {
    kept: Vec<Failure>,
    /// Whether one of them makes it pointless to go on.
    ends_all: bool,
    more: usize,
    /// Items that were not tried, because it was pointless to go on.
    left_out: usize,
}

impl Failures {
    /// Keeps a failure for the end.
    pub(crate) fn add(&mut self, failure: Failure) {
        // The first failure that makes it pointless to go on is always kept, as it decides what follows.
        let ends_all = is_final(failure.code);
        if self.kept.len() < MAX_KEPT_FAILURES || ends_all && !self.ends_all {
            self.kept.push(failure);
        } else {
            self.more += 1;
        }
        self.ends_all |= ends_all;
    }

    /// Adds the failures of another part of the work.
    pub(crate) fn append(&mut self, other: Failures) {
        self.more += other.more;
        self.left_out += other.left_out;
        other.kept.into_iter().for_each(|failure| self.add(failure));
    }

    /// How many there are.
    pub(crate) fn count(&self) -> usize {
        self.kept.len() + self.more
    }

    /// Whether it is pointless to go on.
    pub(crate) fn is_final(&self) -> bool {
        self.ends_all
    }

    /// The failures that were kept.
    pub(crate) fn kept(&self) -> &[Failure] {
        &self.kept
    }

    /// Prints the failures, each cause once or, with `-v`, each failure. The last line includes `done`, which says what
    /// happened to the rest. The exit code is 1, or that of the failure that made it pointless to go on.
    pub(crate) fn end(&self, common: &Common, done: &str) -> Result<(), Failure> {
        let count = self.count();
        if count == 0 {
            return Ok(());
        }
        let mut more = self.more;
        if common.verbose > 0 {
            self.kept.iter().for_each(Failure::tell);
        } else {
            let causes = cause::lines(&self.kept);
            more += causes.len().saturating_sub(MAX_FAILURE_LINES);
            causes.iter().take(MAX_FAILURE_LINES).for_each(|line| tell_safe(&format!("gossamer: {line}")));
        }
        if more > 0 {
            tell!("gossamer: and {more} more like these");
        }
        let code = self.kept.iter().map(|failure| failure.code).find(|code| is_final(*code));
        let failures = if count == 1 { "1 failure".to_owned() } else { format!("{count} failures") };
        let left_out = match self.left_out {
            0 => String::new(),
            left_out => format!("; {left_out} more were not tried; run the same command again for them"),
        };
        Err(Failure::new(code.unwrap_or(FAILED), format!("{failures}; {done}{left_out}")))
    }
}

/// A failure in JSON. Fields are only ever added.
#[derive(Serialize)]
pub(crate) struct FailureJson<'a> {
    #[serde(flatten)]
    item: &'a Item,
    error: &'a str,
    exit_code: u8,
}

impl<'a> FailureJson<'a> {
    /// The JSON form of a failure: what failed, and why.
    pub(crate) fn of(failure: &'a Failure) -> Self {
        FailureJson { item: &failure.item, error: &failure.message, exit_code: failure.code }
    }
}

/// With `--json -v`, prints a line for each failure: `{"failed":{"name":…}}`. This is for commands that print a line for
/// each file. Without `-v` it prints nothing, as scripts may expect a file in every line.
pub(crate) fn say_failed(common: &Common, failures: &[Failure]) -> Result<(), Failure> {
    #[derive(Serialize)]
    struct Line<'a> {
        failed: FailureJson<'a>,
    }
    if !common.json || common.verbose == 0 {
        return Ok(());
    }
    let mut lines = failures.iter().map(|failure| Line { failed: FailureJson::of(failure) });
    show::unless_closed(lines.try_for_each(|line| show::json(&line)))
}

/// Applies `each` to the names that were typed, one after the other, and prints the results. The exit code is that of [`combine`]. If the
/// cluster is unavailable, the remaining names are skipped. A refusal skips nothing, because a key may have rights for the next name.
pub(crate) async fn one_by_one<T>(
    common: &Common,
    names: &[String],
    each: impl AsyncFn(&str) -> Result<T, Failure>,
    mut print: impl FnMut(&str, T) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (mut failures, mut left) = (Vec::new(), names.iter());
    while failures.last().is_none_or(|failure: &Failure| failure.code != UNAVAILABLE)
        && let Some(name) = left.next()
    {
        match each(name).await {
            Ok(done) => print(name, done)?,
            Err(failure) => failures.push(failure.named(Some(name), None)),
        }
    }
    if names.len() > 1 {
        say_failed(common, &failures)?;
    }
    let combined = combine(&failures);
    if left.len() > 0 {
        tell!("gossamer: {} more were not tried", left.len());
    }
    combined
}

/// Whether the next item would fail in the same way, because there is no cluster or it refuses this client.
pub(crate) fn is_final(code: u8) -> bool {
    matches!(code, UNAVAILABLE | REFUSED)
}

/// Applies `each` to all `items`, at most `width` at a time. After a failure that the other items would share, in this call or an earlier
/// one, no new item is started, and the skipped items are counted.
pub(crate) async fn many<T, F>(
    items: impl IntoIterator<Item = T>,
    width: usize,
    failures: &mut Failures,
    each: impl Fn(T) -> F,
) where
    F: Future<Output = Result<(), Failure>>,
{
    let mut items = stream::iter(items);
    let mut running = FuturesUnordered::new();
    loop {
        while !failures.is_final()
            && running.len() < width
            && let Some(item) = items.next().await
        {
            running.push(each(item));
        }
        match running.next().await {
            Some(Ok(())) => {}
            Some(Err(failure)) => failures.add(failure),
            None => break,
        }
    }
    while items.next().await.is_some() {
        failures.left_out += 1;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use clap::Parser;

    use super::*;
    use crate::args::Arguments;

    /// At most `width` items run at a time, and every failure is kept. A failure that all would share ends the work,
    /// and what was not tried is counted.
    #[tokio::test]
    async fn side_by_side() {
        let (running, most, tried) = (Cell::new(0), Cell::new(0), Cell::new(0));
        let each = |item: u32| {
            let (running, most, tried) = (&running, &most, &tried);
            async move {
                running.set(running.get() + 1);
                most.set(most.get().max(running.get()));
                tokio::task::yield_now().await;
                running.set(running.get() - 1);
                tried.set(tried.get() + 1);
                match item {
                    50 => Err(Failure::new(5, "no cluster")),
                    item if item < 50 && item % 10 == 0 => Err(Failure::new(1, item)),
                    _ => Ok(()),
                }
            }
        };
        let mut failures = Failures::default();
        many(0..1000, 7, &mut failures, each).await;
        assert_eq!(most.get(), 7);
        assert_eq!(tried.get() + failures.left_out, 1000);
        many(0..5, 7, &mut failures, each).await;
        let left_out = failures.left_out;
        assert_eq!(tried.get() + left_out, 1005, "nothing new is begun");
        assert!((51..=50 + 2 * 7).contains(&tried.get()), "{}", tried.get());
        assert_eq!(failures.count(), 6);
        let common = Arguments::parse_from(["gossamer", "ls"]).common;
        let failure = failures.end(&common, "the rest was done").unwrap_err();
        let expected = format!("6 failures; the rest was done; {left_out} more were not tried");
        assert!(failure.code == 5 && failure.message.starts_with(&expected), "{}", failure.message);
        assert!(Failures::default().end(&common, "all of it").is_ok());
    }
}
