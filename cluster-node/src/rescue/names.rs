//! The names of the files: the catalogue after the last entry of a log, plus the files that the last entries replaced or deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use gossamer_client::Info;
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::name::{self, internal};
use gossamer_proto::v1::{self, command::Kind, history_change};

use super::RescueError;
use super::dead::DeadFolder;
use super::state::{Selection, SelectionError, State};
use super::store::{NoChunkRefs, copy_store, open_store};
use crate::storage::catalogue::past::PastError;
use crate::storage::catalogue::{Catalogue, Entry, Payload};
use crate::storage::kv::backend::{Backend, BackendError};
use crate::storage::position::Position;
use crate::storage::snapshot::Snapshots;

/// Suffix of a file that was replaced or deleted.
const REPLACED_SUFFIX: &str = ".~before";

/// Names with their former records.
type ReplacedFiles = Vec<(String, v1::FileRecord)>;

/// The files that can be recovered, by the names under which they will be written.
pub(super) struct Names {
    pub(super) state: State,
    /// Files that are written under another name than in the catalogue, or that are no longer in it.
    apart: BTreeMap<String, v1::FileRecord>,
    /// Files of the catalogue that are in `apart` under another name.
    moved: BTreeSet<String>,
    /// Why the catalogue may lack something.
    pub(super) damage: Option<String>,
    /// Whether entries are missing in the middle of the log.
    is_patched: bool,
}

impl Names {
    pub(super) fn new(catalogue: Catalogue) -> Self {
        let (apart, moved) = Default::default();
        Names { state: State::latest(Arc::new(catalogue)), apart, moved, damage: None, is_patched: false }
    }

    /// Collects the names that a folder knows. Entries up to `committed` are certain.
    pub(super) async fn of(dead: &DeadFolder, committed: Option<Position>) -> Result<Names, RescueError> {
        let (catalogue, damage) = catalogue(dead).await?;
        let mut names = Names { damage, ..Names::new(catalogue) };
        let certain = committed.max(names.state.catalogue.applied().at).map_or(0, |at| at.index + 1);
        names.apply(dead, certain).await?;
        let replaced = names.apply_rest(dead).await?;
        let completed = dead.world.blocking.run(move || names.with(replaced)).await;
        completed.map_err(|error| RescueError::damaged(&dead.dir, error))
    }

    /// Adds files that were replaced or deleted, and gives each file a name that is possible on disk.
    pub(super) fn with(mut self, replaced: ReplacedFiles) -> Result<Names, PastError> {
        let mut known = BTreeSet::new();
        for (name, record) in replaced {
            let now = self.state.file(&name)?;
            let is_new = known.insert((name.clone(), record.blake3.clone()));
            if is_new && !now.is_some_and(|now| is_same(&now, &record)) {
                self.set_apart(&name, REPLACED_SUFFIX, record)?;
            }
        }
        self.part_files_from_folders()?;
        Ok(self)
    }

    /// Goes from the latest files to the selected ones.
    pub(super) fn select(mut self, selection: Selection) -> Result<Names, SelectionError> {
        let catalogue = self.state.catalogue.clone();
        let state = match selection {
            Selection::Latest => return Ok(self),
            Selection::Versions => {
                for (name, record) in
                    self.state.old_records()?.into_iter().filter(|(it, _)| !name::is_folder(it))
                {
                    self.set_apart(&name, &format!(".~{}", record.version), record)?;
                }
                return Ok(self);
            }
            Selection::Snapshot(name) => State::of_snapshot(catalogue, name)?,
            Selection::Time(unix_ms) => State::at_time(catalogue, unix_ms)?,
        };
        Ok(Names { state, apart: BTreeMap::new(), moved: BTreeSet::new(), ..self }.with(Vec::new())?)
    }

    /// Applies entries before `end`, in large groups.
    async fn apply(&mut self, dead: &DeadFolder, end: u64) -> Result<(), RescueError> {
        self.apply_each(dead, end, |catalogue, entries| catalogue.apply(entries).map(|_| Vec::new()))
            .await
            .map(drop)
    }

    /// Applies the remaining entries one by one, and returns the files that they replaced or deleted, in that order.
    async fn apply_rest(&mut self, dead: &DeadFolder) -> Result<ReplacedFiles, RescueError> {
        self.apply_each(dead, dead.journal.end(), apply_one_by_one).await
    }

    async fn apply_each(
        &mut self,
        dead: &DeadFolder,
        end: u64,
        apply: fn(&Catalogue, Vec<Entry>) -> Result<ReplacedFiles, BackendError>,
    ) -> Result<ReplacedFiles, RescueError> {
        let (mut next, end) = (next(&self.state.catalogue), end.min(dead.journal.end()));
        let mut replaced = Vec::new();
        if next < dead.journal.begins() {
            // Files written in this gap are lost, but later ones need not be.
            next = dead.journal.begins();
            self.is_patched = true;
        }
        while next < end {
            let mut entries = dead.journal.entries(next, end).await;
            next += entries.len() as u64;
            if entries.is_empty() {
                self.damage.get_or_insert_with(|| format!("entry {next} of the log cannot be read"));
                break;
            }
            if self.is_patched {
                entries = assume_membership(&self.state.catalogue, entries);
            }
            let catalogue = self.state.catalogue.clone();
            let applied = dead.world.blocking.run(move || apply(&catalogue, entries)).await;
            replaced.extend(applied.map_err(|error| RescueError::damaged(&dead.dir, error))?);
        }
        Ok(replaced)
    }

    /// Adds a file under the first free name that resembles its own.
    fn set_apart(&mut self, name: &str, mark: &str, record: v1::FileRecord) -> Result<(), PastError> {
        // The folder that contained the file may have been replaced by a file.
        let mut end = name.len();
        for (at, _) in name.match_indices('/') {
            let above = &name[..at];
            if self.state.file(above)?.is_some() && !self.moved.contains(above) {
                end = at;
                break;
            }
        }
        let (itself, below) = name.split_at(end);
        for number in 1u64.. {
            let suffix = if number == 1 { String::new() } else { format!("-{number}") };
            let changed = format!("{itself}{mark}{suffix}");
            let free = format!("{changed}{below}");
            if !self.is_taken(&changed, &free)? {
                self.apart.insert(free, record);
                break;
            }
        }
        Ok(())
    }

    /// Returns whether the name `free`, which is `changed` or lies below it, would conflict with an existing file or folder.
    fn is_taken(&self, changed: &str, free: &str) -> Result<bool, PastError> {
        let inside = format!("{changed}/");
        let in_apart = if free == changed {
            let next = self.apart.range(inside.clone()..).next();
            next.is_some_and(|(name, _)| name.starts_with(&inside))
        } else {
            self.apart.contains_key(changed)
        };
        Ok(in_apart
            || self.apart.contains_key(free)
            || self.state.file(changed)?.is_some()
            || !self.state.list(&inside, "", 1)?.is_empty())
    }

    /// Renames files that have the same name as a folder. That is impossible on a disk but possible in the store, if two clients wrote
    /// both at the same time.
    fn part_files_from_folders(&mut self) -> Result<(), PastError> {
        let (mut after, mut more, mut files) = (String::new(), true, BTreeSet::new());
        while more {
            let page = self.state.list("", &after, LIST_PAGE)?;
            more = !page.is_empty();
            for listed in page {
                let same =
                    after.bytes().zip(listed.name.bytes()).take_while(|(one, other)| one == other).count();
                // Only folders that did not contain the previous name.
                for (at, _) in listed.name.match_indices('/').filter(|(at, _)| *at >= same) {
                    if self.state.file(&listed.name[..at])?.is_some() {
                        files.insert(listed.name[..at].to_owned());
                    }
                }
                after = listed.name;
            }
        }
        for name in files {
            if let Some(record) = self.state.file(&name)? {
                self.set_apart(&name, REPLACED_SUFFIX, record)?;
                self.moved.insert(name);
            }
        }
        Ok(())
    }

    /// Returns the record of the file that will be written under a name.
    pub(super) fn record(&self, name: &str) -> Result<Option<v1::FileRecord>, PastError> {
        match self.apart.get(name) {
            Some(record) => Ok(Some(record.clone())),
            None => self.state.file(name),
        }
    }

    /// Calls `each` for every file and folder, in the order of names.
    pub(super) fn each(&self, mut each: impl FnMut(Info, Option<v1::Posix>)) -> Result<(), PastError> {
        let mut apart = self.apart.iter().peekable();
        let (mut after, mut more) = (String::new(), true);
        while more {
            let page = self.state.list("", &after, LIST_PAGE)?;
            more = !page.is_empty();
            for file in page {
                after.clone_from(&file.name);
                while let Some((name, record)) = apart.next_if(|(name, _)| **name < file.name) {
                    Info::of_record(name, record).into_iter().for_each(|info| each(info, record.posix));
                }
                if !self.moved.contains(&file.name) {
                    let posix = file.posix;
                    Info::of_listed(file).into_iter().for_each(|info| each(info, posix));
                }
            }
        }
        for (name, record) in apart {
            Info::of_record(name, record).into_iter().for_each(|info| each(info, record.posix));
        }
        Ok(())
    }
}

fn next(catalogue: &Catalogue) -> u64 {
    catalogue.applied().at.map_or(0, |at| at.index + 1)
}

fn is_same(one: &v1::FileRecord, other: &v1::FileRecord) -> bool {
    (one.size, &one.blake3) == (other.size, &other.blake3)
}

/// Returns the catalogue to which the log is to be applied, and a description of any damage. Uses the catalogue of the snapshot. If
/// snapshot and log do not yield everything, uses the node's own catalogue, provided that it is undamaged and yields more.
async fn catalogue(dead: &DeadFolder) -> Result<(Catalogue, Option<String>), RescueError> {
    let (begins, end) = (dead.journal.begins(), dead.journal.end());
    let (snapshots, scratch) = (dead.snapshots.clone(), dead.scratch.clone());
    let of_snapshot = dead.world.blocking.run(move || of_snapshot(snapshots.as_deref(), &scratch)).await;
    let (catalogue, damage) = of_snapshot.map_err(|error| RescueError::damaged(&dead.dir, error))?;
    // A log that begins early enough needs no snapshot.
    let gap = || damage.unwrap_or_else(|| "the log does not continue where the snapshot ends".to_owned());
    let damage = (next(&catalogue) < begins).then(gap).or_else(|| dead.journal.damage.clone());
    let Some(damage) = damage else { return Ok((catalogue, None)) };
    let (world, kept, copy) = (dead.world.clone(), dead.dir.join("catalogue"), dead.scratch.join("kept"));
    let left = move || -> Result<Catalogue, BackendError> { whole(copy_store(&*world.files, &kept, &copy)?) };
    // Compares whether the log continues the catalogue, and up to which entry it can then be applied.
    let reach = |catalogue: &Catalogue| (next(catalogue) >= begins, next(catalogue).max(end));
    match dead.world.blocking.run(left).await {
        Ok(left) if reach(&left) > reach(&catalogue) => {
            // This catalogue contains all that was damaged, except possibly the end of the log.
            let lacks = dead.journal.damage.is_some() || next(&left) < begins;
            Ok((left, lacks.then_some(damage)))
        }
        left => {
            if let Err(error) = left {
                tracing::warn!(%error, "the node's own catalogue cannot be used");
            }
            Ok((catalogue, Some(damage)))
        }
    }
}

/// Returns the catalogue of the snapshot. If the snapshot cannot be used, returns an empty one and the reason.
fn of_snapshot(
    snapshots: Option<&Snapshots>,
    scratch: &Path,
) -> Result<(Catalogue, Option<String>), BackendError> {
    let open = |name| Catalogue::open(open_store(&scratch.join(name)), Arc::new(NoChunkRefs));
    let catalogue = open("catalogue")?;
    match snapshots.map_or(Ok(()), |snapshots| snapshots.restore(&catalogue, false)) {
        Ok(()) => Ok((catalogue, None)),
        Err(error) => Ok((open("empty")?, Some(error.to_string()))),
    }
}

/// Opens a store and checks its rows against their digest.
fn whole(store: Arc<dyn Backend>) -> Result<Catalogue, BackendError> {
    let catalogue = Catalogue::open(store, Arc::new(NoChunkRefs))?;
    if catalogue.is_half_replaced() {
        return Err(BackendError::Replacing);
    }
    let (_, found, kept) = catalogue.recompute_digest()?;
    if found == kept {
        Ok(catalogue)
    } else {
        Err(BackendError::Row("they do not match their digest".to_owned()))
    }
}

/// Rewrites entries that follow a gap in the log. The Commit of a large file takes effect only under the membership in which a majority
/// confirmed its chunks. If that membership is unknown because entries are missing, the current one is assumed.
fn assume_membership(catalogue: &Catalogue, mut entries: Vec<Entry>) -> Vec<Entry> {
    let mut present = catalogue.applied().membership_at;
    if let (None, Some(first)) = (present, entries.first()) {
        let at = Position { index: first.at.index.saturating_sub(1), ..first.at };
        entries.insert(0, Entry { at, payload: Payload::Membership(v1::Membership::default()) });
    }
    for entry in &mut entries {
        match &mut entry.payload {
            Payload::Membership(_) => present = Some(entry.at),
            Payload::Batch(batch) => {
                for command in batch.commands.iter_mut().flat_map(v1::Command::changes_mut) {
                    if let Some(Kind::Commit(commit)) = &mut command.kind {
                        commit.sealed_under = present.map(Into::into);
                    }
                }
            }
            Payload::Blank | Payload::Raise(_) => {}
        }
    }
    entries
}

/// Applies entries one by one, and returns the files that each replaced or deleted.
pub(super) fn apply_one_by_one(
    catalogue: &Catalogue,
    entries: Vec<Entry>,
) -> Result<ReplacedFiles, BackendError> {
    let mut replaced = Vec::new();
    for entry in entries {
        let mut before = Vec::new();
        for name in changed(&entry) {
            before.extend(catalogue.file(&name)?.map(|record| (name, record)));
        }
        catalogue.apply(vec![entry])?;
        for (name, record) in before {
            if !catalogue.file(&name)?.is_some_and(|now| is_same(&now, &record)) {
                replaced.push((name, record));
            }
        }
    }
    Ok(replaced)
}

/// Returns the names of files that an entry may replace or delete.
fn changed(entry: &Entry) -> BTreeSet<String> {
    let Payload::Batch(batch) = &entry.payload else { return BTreeSet::new() };
    let names =
        batch.commands.iter().flat_map(v1::Command::changes).flat_map(|command| match &command.kind {
            Some(Kind::Put(put)) => vec![&put.name],
            Some(Kind::Commit(commit)) => vec![&commit.name],
            Some(Kind::Remove(remove)) => vec![&remove.name],
            Some(Kind::CopyFile(copy)) => vec![&copy.from, &copy.to],
            Some(Kind::Mount(v1::MountChange { kind: Some(v1::mount_change::Kind::HardLink(link)) })) => {
                vec![&link.to]
            }
            Some(Kind::History(change)) => match &change.kind {
                Some(history_change::Kind::RemoveVersion(remove)) => vec![&remove.name],
                Some(history_change::Kind::DropLost(lost)) => vec![&lost.name],
                _ => Vec::new(),
            },
            _ => Vec::new(),
        });
    let is_file = |name: &&String| !name::is_folder(name) && !internal::is_internal(name);
    names.filter(is_file).cloned().collect()
}
