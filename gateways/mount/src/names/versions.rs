//! The snapshots as Samba's module `shadow_copy2` reads them, for the Previous Versions of Windows (ADR 154). At the top of a share's
//! mount, [`VERSIONS_FOLDER`] has a folder for each second in which a snapshot was taken, with the files at their full paths.
//!
//! # Invariants
//! - Snapshots of one second share a folder. Where they overlap, it shows the widest, and of those the newest.
//! - The name exists nowhere else. Samba looks for it in each folder above a file, so a stored one could forge versions.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use gossamer_client::Modified;
use gossamer_client::history::time::format_utc;
use gossamer_proto::name::subfolder;
use gossamer_proto::v1::FolderSnapshot;
use rustix::io::Result;
use tokio::time::Instant;

use super::find::{CACHE_TIME, Freshness};
use super::list::Child;
use super::path;
use crate::Access;
use crate::error::errno_of;
use crate::node::{NodeId, Place, plain_folder};
use crate::state::FileSystem;

/// The name under which Samba finds the snapshots in the mount of a share.
pub const VERSIONS_FOLDER: &str = ".gossamer-versions";
/// How SMB names a previous version.
const TIME_PATTERN: &str = "@GMT-%Y.%m.%d-%H.%M.%S";
const SECOND_MS: u64 = 1000;

/// The snapshots in which the key may read something, and when they were asked for.
pub(crate) type KnownSnapshots = (Instant, Arc<[FolderSnapshot]>);

#[derive(Clone, Copy)]
pub(super) struct Versions<'a>(pub(super) &'a FileSystem);

impl Versions<'_> {
    pub(super) fn is_reserved(self, part: &str) -> bool {
        part == VERSIONS_FOLDER && matches!(self.0.config.access, Access::Within(_))
    }

    pub(super) fn describe_entrance() -> Child {
        Child::new(NodeId::derived(VERSIONS_FOLDER), plain_folder(VERSIONS_FOLDER), Place::Versions)
    }

    pub(super) async fn list_times(self, freshness: Freshness) -> Result<Vec<Child>> {
        let seconds: BTreeSet<u64> = self.fetch(freshness).await?.iter().map(find_second).collect();
        let describe =
            |second| Child { part: format_utc(second * SECOND_MS, TIME_PATTERN), ..describe_way(second, "") };
        Ok(seconds.into_iter().map(describe).collect())
    }

    pub(super) async fn find_time(self, part: &str) -> Result<Option<Child>> {
        for freshness in [Freshness::Recent, Freshness::Current] {
            if let Some(time) = self.list_times(freshness).await?.into_iter().find(|it| it.part == part) {
                return Ok(Some(time));
            }
        }
        Ok(None)
    }

    /// Finds a path at a second. No snapshot of that second has its parent, except one of all buckets.
    pub(super) async fn find(self, second: u64, path: &str) -> Result<Option<Child>> {
        let folder = path::folder(path);
        let all = self.fetch(Freshness::Recent).await?;
        let Some(snapshot) = choose_snapshot(&all, second, &folder) else {
            let is_way = all.iter().any(|it| find_second(it) == second && it.folder.starts_with(&folder));
            return Ok(is_way.then(|| describe_way(second, &folder)));
        };
        self.0.find_past(snapshot.number, &Arc::new(self.0.volume.at(snapshot)), path).await
    }

    /// Lists a folder that [`Versions::find`] has shown as the way to snapshots.
    pub(super) async fn list(self, second: u64, path: &str) -> Result<Vec<Child>> {
        let folder = path::folder(path);
        let all = self.fetch(Freshness::Recent).await?;
        if let Some(snapshot) = choose_snapshot(&all, second, &folder) {
            return self.0.list_past(snapshot.number, &Arc::new(self.0.volume.at(snapshot)), path).await;
        }
        let below = all.iter().filter(|it| find_second(it) == second && it.folder.starts_with(&folder));
        let subfolders: BTreeSet<&str> = below.filter_map(|it| subfolder(&it.folder, &folder)).collect();
        let mut children = Vec::new();
        for name in subfolders {
            children.extend(self.find(second, path::of(name)).await?);
        }
        Ok(children)
    }

    async fn fetch(self, freshness: Freshness) -> Result<Arc<[FolderSnapshot]>> {
        let known = self.0.state().snapshots.clone();
        if let Some((_, all)) =
            known.filter(|(at, _)| freshness == Freshness::Recent && at.elapsed() < CACHE_TIME)
        {
            return Ok(all);
        }
        let asked = Instant::now();
        let all = Box::pin(self.0.volume.client().snapshots()).await;
        let all: Arc<[FolderSnapshot]> = all.map_err(|error| errno_of(VERSIONS_FOLDER)(error.into()))?.into();
        self.0.state().snapshots = Some((asked, all.clone()));
        Ok(all)
    }
}

fn find_second(snapshot: &FolderSnapshot) -> u64 {
    snapshot.created_ms / SECOND_MS
}

/// The snapshot that shows a folder at a second.
fn choose_snapshot<'a>(all: &'a [FolderSnapshot], second: u64, folder: &str) -> Option<&'a FolderSnapshot> {
    let around = all.iter().filter(|it| find_second(it) == second && folder.starts_with(&it.folder));
    around.max_by_key(|it| (Reverse(it.folder.len()), it.number))
}

/// A folder that leads to the snapshots of a second.
fn describe_way(second: u64, folder: &str) -> Child {
    let mut entry = plain_folder(folder);
    entry.metadata.modified = Modified::of_ms(second * SECOND_MS);
    entry.metadata.changed = entry.metadata.modified;
    Child::new(NodeId::derived((VERSIONS_FOLDER, second, folder)), entry, Place::Second(second))
}
