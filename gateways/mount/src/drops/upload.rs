//! Stores the spool of a dropped file. If its name is taken, it gets the time, as in `scan (2027-01-10 14.05.09).pdf`.

use gossamer_client::Condition;
use gossamer_client::history::time::format_utc;
use gossamer_client::mount::{MountError, WriteOnly};
use gossamer_proto::limits::NAME_BYTES;
use rustix::io::{Errno, Result};

use super::spool::Spool;
use crate::error::errno_of;
use crate::names::path::{self, PART_BYTES};
use crate::node::now;
use crate::refusal::refuse;
use crate::state::FileSystem;

/// Names with a random number that are tried after the one with the time alone.
const RANDOM_NAMES: usize = 3;
/// A longer ending belongs to the stem.
const MAX_EXTENSION_BYTES: usize = 12;

/// A version that this mount has stored.
#[derive(Clone)]
pub(super) struct Uploaded {
    name: String,
    version: u64,
    pub(super) size: u64,
}

/// The content of a spool, while the caller has the turn of its node.
pub(super) struct Upload<'a> {
    pub(super) fs: &'a FileSystem,
    pub(super) spool: Spool,
    pub(super) size: u64,
}

impl Upload<'_> {
    /// Replaces the former version. If there is none, or somebody has moved or changed it, adds a file at the path or beside it.
    pub(super) async fn store(&self, path: &str, former: Option<Uploaded>) -> Result<Uploaded> {
        let replacing = former.map(|former| (former.name, Condition::IfVersion(former.version)));
        let time = format_utc(now().seconds.unsigned_abs() * 1000, "%Y-%m-%d %H.%M.%S");
        let draw_label = |_| format!("{time} {:06}", self.fs.volume.new_inode().0 % 1_000_000);
        let labels: Vec<String> = (0..RANDOM_NAMES).map(draw_label).collect();
        let others = [&time].into_iter().chain(&labels).map(|label| label_name(path, label));
        let adding = [path.to_owned()].into_iter().chain(others).map(|name| (name, Condition::IfAbsent));
        let attempts: Vec<(String, Condition)> = replacing.into_iter().chain(adding).collect();
        let session = self.fs.session().await?;
        for (name, condition) in attempts {
            let mut source = self.spool.open_source(self.size);
            let stored = Box::pin(WriteOnly(&session).put(&name, &mut source, condition)).await;
            match stored {
                Ok(version) => return Ok(Uploaded { name, version, size: self.size }),
                Err(MountError::Conflict) => {}
                Err(error) => return Err(errno_of(&name)(error)),
            }
        }
        Err(refuse(path, "no free name was found for this file", Errno::IO))
    }
}

impl Uploaded {
    pub(super) async fn remove(&self, fs: &FileSystem) -> Result<()> {
        remove_version(fs, &self.name, self.version).await
    }
}

/// Removes a file or folder, unless somebody else has moved, changed or filled it. The caller does not learn which.
pub(super) async fn remove_version(fs: &FileSystem, name: &str, version: u64) -> Result<()> {
    let session = fs.session().await?;
    match Box::pin(WriteOnly(&session).remove(name, version)).await {
        Ok(()) | Err(MountError::Conflict | MountError::NotFound | MountError::NotEmpty) => Ok(()),
        Err(error) => Err(errno_of(name)(error)),
    }
}

/// Puts a label before the extension. A name that would get too long loses the end of its stem.
fn label_name(name: &str, label: &str) -> String {
    let (folder, part) = path::split(name);
    let dot = part.rfind('.').filter(|at| *at > 0 && part.len() - at <= MAX_EXTENSION_BYTES + 1);
    let (stem, extension) = part.split_at(dot.unwrap_or(part.len()));
    let end = format!(" ({label}){extension}");
    let room = PART_BYTES.min(NAME_BYTES.saturating_sub(folder.len() + 1)).saturating_sub(end.len());
    format!("{folder}/{}{end}", &stem[..stem.floor_char_boundary(room)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_keep_the_extension_and_the_limit() {
        assert_eq!(label_name("in/a.b/scan.1.pdf", "noon"), "in/a.b/scan.1 (noon).pdf");
        assert_eq!(label_name("in/.profile", "noon"), "in/.profile (noon)");
        let long = label_name(&format!("in/{}.tiff", "é".repeat(125)), "noon");
        assert_eq!(long, format!("in/{} (noon).tiff", "é".repeat(121)));
    }
}
