//! Takes and removes snapshots during the faults, and afterwards compares each with a model of the files at its index.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use gossamer_client::history::SetBucket;
use gossamer_client::{AskError, Client};
use gossamer_cluster_node::storage::catalogue::{Applied, Entry, Payload};
use gossamer_proto::hash::Hash;
use gossamer_proto::history::DAY_MS;
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::v1::{self, command::Kind, history_change, mount_change};
use rand::RngExt;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;

use crate::ledger::Ledger;
use crate::workload::{Phase, RunState};

/// Longest pause between two commands.
const MAX_PAUSE_MS: u64 = 2000;

/// The version and hash of each file.
pub type Files = BTreeMap<String, (u64, Bytes)>;

/// The files as the commands in the log define them, with a full copy for each snapshot.
#[derive(Default)]
pub struct Model {
    files: Files,
    /// The two names of the one file that has a hard link, and whether it has ever had one.
    linked: Vec<String>,
    was_linked: bool,
    /// By number.
    snapshots: BTreeMap<u64, Files>,
    removed: BTreeSet<u64>,
}

impl Model {
    /// Follows the entry with this index. A repeated command has the result of its first time, and changes nothing.
    pub fn apply(&mut self, index: u64, batch: &v1::Batch, results: &[Applied]) {
        for (command, result) in batch.commands.iter().zip(results) {
            match (&command.kind, result) {
                (
                    Some(
                        Kind::Put(v1::PutSmall { name, blake3, revision, .. })
                        | Kind::Commit(v1::Commit { name, blake3, revision, .. }),
                    ),
                    Applied::Written { version, .. },
                ) if *version == index => {
                    let patch = revision.as_ref().filter(|it| it.kind() == v1::RevisionKind::Patch);
                    let blake3 = patch.map_or(blake3, |patch| &patch.blake3);
                    let others = self.linked.iter().filter(|_| self.linked.contains(name));
                    for name in others.chain([name]) {
                        self.files.insert(name.clone(), (index, Bytes::copy_from_slice(blake3)));
                    }
                }
                (
                    Some(Kind::Mount(v1::MountChange { kind: Some(mount_change::Kind::HardLink(link)) })),
                    Applied::Written { version, .. },
                ) if *version == index => {
                    let file = (index, self.files[&link.from].1.clone());
                    if !std::mem::replace(&mut self.was_linked, true) {
                        self.files.insert(link.from.clone(), file.clone());
                    }
                    self.files.insert(link.to.clone(), file);
                    self.linked = vec![link.from.clone(), link.to.clone()];
                }
                (Some(Kind::CopyFile(copy)), Applied::Written { version, .. }) if *version == index => {
                    self.files.insert(copy.to.clone(), (index, self.files[&copy.from].1.clone()));
                }
                (Some(Kind::Remove(remove)), Applied::Removed { version }) => {
                    self.files.retain(|name, (written, _)| (name, &*written) != (&remove.name, version));
                    self.linked.retain(|name| self.files.contains_key(name));
                }
                (Some(Kind::History(change)), Applied::Configured) => {
                    if let Some(history_change::Kind::RemoveSnapshot(remove)) = &change.kind {
                        self.removed.insert(remove.number);
                    }
                }
                _ => {}
            }
        }
        for result in results {
            if let Applied::SnapshotAdded(moment) = result {
                self.snapshots.entry(moment.snapshot).or_insert_with(|| self.files.clone());
            }
        }
    }

    /// If an entry has applied a transaction, returns it with each change as a further command, which has the result that it would have
    /// had alone.
    pub fn unpack_transaction(&self, entry: &Entry, results: &[Applied]) -> Option<(Entry, Vec<Applied>)> {
        let (Payload::Batch(batch), &[Applied::Transacted { version, modified_ms, .. }]) =
            (&entry.payload, results)
        else {
            return None;
        };
        let changes = batch.commands.first().filter(|_| version == entry.at.index)?.changes();
        let result_alone = |change: &v1::Command| match &change.kind {
            Some(Kind::Remove(remove)) => {
                Applied::Removed { version: self.files.get(&remove.name).map_or(0, |file| file.0) }
            }
            _ => Applied::Written { version, modified_ms },
        };
        let results = results.iter().cloned().chain(changes.iter().map(result_alone)).collect();
        let batch = v1::Batch { commands: [&batch.commands[..], changes].concat(), ..batch.clone() };
        Some((Entry { at: entry.at, payload: Payload::Batch(batch) }, results))
    }

    /// Returns what each existing snapshot has to show.
    pub fn snapshots(&self) -> BTreeMap<u64, Files> {
        let mut existing = self.snapshots.clone();
        existing.retain(|number, _| !self.removed.contains(number));
        existing
    }
}

/// Changes snapshots and what undo retains, as long as the run is in [`Phase::Working`].
pub async fn administer(client: Client, state: &RunState, mut random: SmallRng) {
    state.working.set(state.working.get() + 1);
    state.reaches(Phase::Working).await;
    while state.phase.get() == Phase::Working {
        tokio::time::sleep(Duration::from_millis(random.random_range(1..MAX_PAUSE_MS))).await;
        // The model learns from the log what has happened.
        if let Err(error) = change(&client, &mut random).await {
            tracing::info!(%error, "the history may be unchanged");
        }
    }
    state.working.set(state.working.get() - 1);
}

async fn change(client: &Client, random: &mut SmallRng) -> Result<(), AskError> {
    match random.random_range(0..8) {
        0..4 => {
            let folder = if random.random() { "" } else { "files/" };
            client.add_snapshot(&format!("s{}", random.random::<u32>()), folder, None).await.map(drop)
        }
        4 => match client.snapshots().await?.choose(random) {
            Some(snapshot) => client.remove_snapshot(snapshot).await,
            None => Ok(()),
        },
        5 => client.purge("").await.map(drop),
        _ => {
            let keep_ms = [0, 1000, DAY_MS].choose(random).copied();
            client.set_bucket(SetBucket { bucket: "files".to_owned(), keep_ms, ..SetBucket::default() }).await
        }
    }
}

/// Reads every file of every snapshot, and compares it with the model.
pub async fn check(client: &Client, ledger: &Ledger, state: &RunState) -> Result<()> {
    let mut expected = ledger.snapshots();
    let snapshots = client.snapshots().await?;
    ensure!(
        snapshots.iter().map(|it| &it.number).eq(expected.keys()),
        "the snapshots are {snapshots:?}, not {expected:?}"
    );
    for (snapshot, expected) in snapshots.iter().zip(expected.values_mut()) {
        expected.retain(|name, _| name.starts_with(&snapshot.folder));
        let (past, mut found) = (client.at(snapshot.moment()), Files::new());
        for file in past.list(&snapshot.folder, "", LIST_PAGE).await?.0 {
            let (info, content) = past.get_bytes(&file.name, file.size).await?;
            found.insert(info.name, (info.version, Bytes::copy_from_slice(Hash::of(&content).as_bytes())));
        }
        ensure!(found == *expected, "{snapshot:?} shows {found:?}, not {expected:?}");
        state.counter.happened("snapshot of files compared");
    }
    Ok(())
}
