//! Makes one backup.
//!
//! # How the data flows
//! - [`Source`] holds the chunks of a node, and `spool` writes its frozen rows to a temporary file
//! - `reuse` finds what the packs of the target have already; the rest is written as new packs, and then the manifest
//! - `prune` removes surplus backups, and the packs that only they needed
//!
//! # Invariants
//! - A run keeps no state but the target itself. So an interrupted one is resumed by the next, which finds its packs.

mod prune;
mod reuse;
mod source;
mod spool;

use std::collections::BTreeSet;
use std::path::PathBuf;

use bytes::Bytes;
use gossamer_proto::hash::Hash;
use gossamer_proto::name::{self, internal};
use gossamer_proto::token::Token;
use gossamer_world::Random;
use gossamer_world::random::Kernel;
pub use source::Source;

use self::reuse::Stock;
use self::spool::Spool;
use crate::format::pack::{PACK_BYTES, PackId, PackKind, PackWriter, span};
use crate::format::{MANIFESTS, Manifest, Owner, VERSION};
use crate::wanted::{Want, Wanted, each_chunk};
use crate::{Error, Repository, Retention, parallel};

/// What a run needs besides its source and its target.
pub struct Run {
    /// The id of the job.
    pub job: Bytes,
    /// The token of the cluster.
    pub token: Token,
    /// Its epoch.
    pub epoch: u64,
    /// A time at which the source was up to date.
    pub unix_ms: u64,
    /// Which backups stay.
    pub retention: Retention,
    /// A path for a temporary file, with about 150 bytes for each stored file.
    pub spool: PathBuf,
}

/// The result of a run.
pub struct Saved {
    /// The new backup.
    pub manifest: Manifest,
    /// What was written to the target.
    pub written_bytes: u64,
    /// What a person should look at.
    pub warnings: Vec<String>,
}

/// New packs.
#[derive(Default)]
struct Written {
    packs: Vec<PackId>,
    bytes: u64,
}

impl Run {
    /// Makes a backup of the source as it is now.
    pub fn save(&self, source: &Source, repository: &Repository) -> Result<Saved, Error> {
        let (owner, meter) = (Owner::new(&self.token, &self.job, &repository.key), &repository.target.meter);
        repository.check_owner(&owner)?;
        let hold = source.hold()?;
        let spool = Spool::write(source, &self.spool, meter)?;
        let read = |hash| source.chunk(hash, meter);
        let (mut manifest, content) = self.survey(&spool, read)?;

        let mut stock = Stock::take(repository)?;
        let content = stock.lacking(PackKind::Content, content)?;
        let rows = stock.lacking(PackKind::Rows, spool.wanted())?;
        let spare_rows = stock.lacking(PackKind::SpareRows, spool.wanted())?;
        meter.begin([&content, &rows, &spare_rows].into_iter().flatten().map(|want| span(want.length)).sum());

        let mut written = Written { packs: stock.reused.clone(), ..Written::default() };
        let packed =
            written.add(repository, PackKind::Content, &content, |want| read(want.hash)).and_then(|()| {
                written.add(repository, PackKind::Rows, &rows, |page| spool.page(page).map(Some))?;
                written.add(repository, PackKind::SpareRows, &spare_rows, |page| spool.page(page).map(Some))
            });
        if let Err(Error::Full) = packed {
            // The packs of this run would keep the target full, even for a smaller backup. And the retention may be shorter by now.
            let _ = prune::prune(repository, &owner, &self.retention, None);
        }
        packed?;
        let lost = source.lost().clone();
        manifest.lost_files = name_lost(&spool, &lost, read)?;
        manifest.packs = written.packs;
        drop((hold, spool, content));

        repository.check_owner(&owner)?;
        let mut written_bytes = written.bytes;
        for folder in MANIFESTS {
            written_bytes += repository.put_manifest(folder, &manifest)?;
        }
        let mut warnings = Vec::from_iter(stock.warning());
        if let lost @ 1.. = manifest.lost_files {
            warnings.push(format!("files that no node has were left out ({lost}), so all older backups stay; `gossamer backup check` names them"));
        } else if let Err(error) = prune::prune(repository, &owner, &self.retention, Some(manifest.id())) {
            warnings.push(format!("old backups were not removed: {error}"));
        }
        Ok(Saved { manifest, written_bytes, warnings })
    }

    /// Returns the manifest, still without packs, and the chunks of all records.
    fn survey(
        &self,
        spool: &Spool,
        read: impl Fn(Hash) -> Result<Option<Bytes>, Error>,
    ) -> Result<(Manifest, Wanted), Error> {
        let (mut files, mut bytes, mut content) = (0, 0, Wanted::default());
        spool.each_record(|saved| {
            if saved.is_current && !name::is_folder(&saved.name) && !internal::is_internal(&saved.name) {
                files += 1;
                bytes += saved.record.size;
            }
            each_chunk(&saved.record, &read, |want| content.add(want))
        })?;
        let manifest = Manifest {
            format: VERSION,
            level: spool.state.level,
            token: self.token.clone(),
            epoch: self.epoch,
            term: spool.state.at.term,
            leader: spool.state.at.node,
            index: spool.state.at.index,
            unix_ms: self.unix_ms,
            files,
            bytes,
            lost_files: 0,
            packs: Vec::new(),
            pages: spool.pages.iter().map(|page| page.hash).collect(),
        };
        Ok((manifest, content))
    }
}

impl Written {
    /// Writes chunks in their order, several packs at a time.
    fn add(
        &mut self,
        repository: &Repository,
        kind: PackKind,
        wanted: &[Want],
        read: impl Fn(&Want) -> Result<Option<Bytes>, Error> + Sync,
    ) -> Result<(), Error> {
        let mut filled = 0;
        let ends_pack = |want: &Want| {
            filled = if filled >= PACK_BYTES { 0 } else { filled } + span(want.length);
            filled >= PACK_BYTES
        };
        let packs: Vec<&[Want]> = wanted.split_inclusive(ends_pack).collect();
        // Under a limit, more threads would only leave more unfinished packs to an interruption.
        let threads = if repository.target.meter.is_limited() { 2 } else { parallel::pack_threads() };
        for one in parallel::map(&packs, threads, |wanted| write_pack(repository, kind, wanted, &read))? {
            self.packs.extend(one.packs);
            self.bytes += one.bytes;
        }
        Ok(())
    }
}

fn write_pack(
    Repository { target, key }: &Repository,
    kind: PackKind,
    wanted: &[Want],
    read: impl Fn(&Want) -> Result<Option<Bytes>, Error>,
) -> Result<Written, Error> {
    let id = PackId { kind, number: u128::from_be_bytes(Kernel.id()) };
    let mut pack = PackWriter::new(key, id, wanted.iter().map(|want| span(want.length)).sum())?;
    for want in wanted {
        if let Some(chunk) = read(want)? {
            pack.append(want.hash, &chunk)?;
        }
    }
    let (file, index) = pack.finish()?;
    if index.slots.is_empty() {
        return Ok(Written::default());
    }
    let bytes =
        target.put(&id.tar_file(), file)? + target.put(&id.index_file(), key.encrypt(&index.encode())?)?;
    Ok(Written { packs: vec![id], bytes })
}

/// Logs the records that have one of these chunks, and returns their number.
fn name_lost(
    spool: &Spool,
    lost: &BTreeSet<Hash>,
    read: impl Fn(Hash) -> Result<Option<Bytes>, Error>,
) -> Result<u64, Error> {
    let mut count = 0;
    if !lost.is_empty() {
        spool.each_record(|saved| {
            let mut is_lost = false;
            each_chunk(&saved.record, &read, |want| is_lost |= lost.contains(&want.hash))?;
            if is_lost {
                tracing::warn!(
                    name = saved.name,
                    version = saved.record.version,
                    "no node has this file, so the backup lacks it"
                );
                count += 1;
            }
            Ok(())
        })?;
    }
    Ok(count)
}
