//! `gossamer backup refill`: gives a running cluster the chunks that none of its machines has.
//!
//! # Invariants
//! - No record changes. A chunk is found by its hash, so it may come from any backup in the target, and from a file of any name.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::sync::Arc;

use gossamer_backup::Reader;
use gossamer_client::Client;
use gossamer_client::history::Unreadable;
use gossamer_proto::hash::Hash;
use gossamer_proto::name::internal;
use gossamer_proto::report::outage::leader;
use gossamer_proto::v1::FileRecord;
use gossamer_sync::many::many;
use gossamer_sync::{Error, Failures};
use gossamer_world::World;
use serde::Serialize;

use super::opened::Opened;
use crate::args::{BackupAccess, Common};
use crate::command::client_of_folder;
use crate::failure::{FAILED, Failure, UNAVAILABLE};
use crate::failures;
use crate::show::progress::Bar;
use crate::show::{self, size, tell};

/// Number of chunks that are read together, and so at most this many MiB.
const BATCH_CHUNKS: usize = 64;
/// Number of chunks that are stored at a time.
const CONCURRENT_CHUNKS: usize = 16;
/// A hash list has to be back before the cluster knows which chunks it names.
const ROUNDS: usize = 2;

/// The result in JSON. Fields are only ever added.
#[derive(Default, Serialize)]
struct Refilled {
    chunks: Cell<u64>,
    bytes: Cell<u64>,
    /// The files that still lack content, or of which an old version does.
    unreadable: BTreeSet<String>,
}

pub(super) async fn run(common: &Common, target: &str, access: &BackupAccess) -> Result<(), Failure> {
    let (opened, repository) = Opened::typed(common, target, access).await?;
    // This fails if the key is wrong, or if this is no target.
    let repository = opened.blocking("listing", move || repository.backups().map(|_| repository)).await?;
    let client = client_of_folder(common, access.dir.as_deref()).await?;
    let (cluster, mut refilled) = (Unreadable(&client), Refilled::default());
    let mut wanted = cluster.list_chunks().await?;
    if !wanted.is_empty() {
        Box::pin(check_machines(&client)).await?;
        let reader = Arc::new(opened.blocking("listing", move || Reader::open(repository)).await?);
        let mut tried = BTreeSet::new();
        for round in 1..=ROUNDS {
            tried.extend(&wanted);
            refill_chunks(common, cluster, (&opened, &reader), wanted, &refilled).await?;
            wanted = if round < ROUNDS { &cluster.list_chunks().await? - &tried } else { BTreeSet::new() };
        }
        let records = cluster.list_records().await?.into_iter().filter_map(|record| record.file);
        refilled.unreadable = records.map(|file| internal::owner(&file.name).to_owned()).collect();
    }
    refilled.report(common)
}

/// Fails if no large write could be acknowledged, as after `recover` has left one machine of a cluster with fewer copies or parity.
async fn check_machines(client: &Client) -> Result<(), Failure> {
    let description = client.describe().await?;
    if leader(&description).and_then(|leader| leader.spread.as_ref()).is_some_and(|spread| !spread.can_seal) {
        let why = "too few machines or zones are available to store large files: start or add machines first, and run this again once \
                   `gossamer status` shows them; nothing was changed";
        return Err(Failure::new(UNAVAILABLE, why));
    }
    Ok(())
}

/// Stores those of the chunks that the target has.
async fn refill_chunks(
    common: &Common,
    cluster: Unreadable<'_>,
    (opened, reader): (&Opened, &Arc<Reader>),
    wanted: BTreeSet<Hash>,
    refilled: &Refilled,
) -> Result<(), Failure> {
    let mut wanted = Vec::from_iter(wanted);
    // Neighbours in a pack are fetched and decrypted together.
    wanted.sort_by_cached_key(|hash| {
        reader.position(&FileRecord { chunks: Hash::join(&[*hash]), ..Default::default() })
    });
    let (bar, mut failures) = (Bar::new("refilling", common.quiet), Failures::default());
    for batch in wanted.chunks(BATCH_CHUNKS) {
        let (reader, batch) = (reader.clone(), batch.to_vec());
        let chunks = World::real().blocking.run(move || reader.chunks(&batch)).await;
        let chunks = chunks.map_err(|error| opened.failure(&error))?;
        let store = async |chunk: bytes::Bytes| {
            let length = chunk.len() as u64;
            let stored = cluster.refill(chunk).await;
            stored.map_err(|error| Error::new(error.kind(), &error).with(None, None))?;
            refilled.chunks.set(refilled.chunks.get() + 1);
            refilled.bytes.set(refilled.bytes.get() + length);
            gossamer_client::Progress::moved(&bar, length);
            Ok(())
        };
        many(chunks.into_iter().flatten(), CONCURRENT_CHUNKS, &mut failures, store).await;
        if failures.count() > 0 {
            break;
        }
    }
    drop(bar);
    failures::end(common, &failures, &format!("{}; run the same command again to resume", refilled.line()))
}

impl Refilled {
    fn line(&self) -> String {
        format!("refilled {} in {} chunks", size::bytes(self.bytes.get()), size::count(self.chunks.get()))
    }

    fn report(&self, common: &Common) -> Result<(), Failure> {
        if common.json {
            show::unless_closed(show::json(self))?;
        }
        if !self.unreadable.is_empty() {
            self.unreadable.iter().for_each(|name| tell!("unreadable: {name}"));
            let next = "Try another target, store the same content again, or give them up: `gossamer verify --drop-lost`";
            let what = format!(
                "{}; the target lacks content of these files, or of their old versions. {next}",
                self.line()
            );
            return Err(Failure::new(FAILED, what));
        }
        match self.chunks.get() {
            _ if common.json || common.quiet => {}
            0 => tell!("gossamer: no content is known to be missing. `gossamer verify` looks for damage"),
            _ => tell!("gossamer: {}; all files can be read", self.line()),
        }
        Ok(())
    }
}
