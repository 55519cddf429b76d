//! Looks behind the names that a walk has skipped: for another disk, and for files that were moved to a refused name. All calls block.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};

use gossamer_world::user_file::{self, Kind, Stat};

use super::convert_stamp;
use super::mounts::is_mount_point;
use crate::{Name, Skipped, Stamp};

/// A name that a walk has skipped.
pub(super) enum SkippedName {
    /// It cannot be synced, whatever is there.
    Refused(Name),
    /// What is there cannot be synced.
    Unknown(Name),
}

pub(super) fn examine(root: &Path, names: &[SkippedName]) -> Vec<Skipped> {
    let Ok(top) = Stat::of_path(root) else { return vec![Skipped::Other; names.len()] };
    let device = top.stamp.id.device;
    let mut non_utf8 = HashMap::new();
    let examine_one = |skipped: &SkippedName| {
        let (SkippedName::Refused(name) | SkippedName::Unknown(name)) = skipped;
        let Ok(folder) = user_file::join(root, name.parent()) else { return Skipped::Other };
        let path = folder.join(name.leaf());
        match Stat::of_path(&path) {
            Ok(stat)
                if stat.kind == Kind::Folder && (stat.stamp.id.device != device || is_mount_point(&path)) =>
            {
                Skipped::MountPoint
            }
            Ok(_) if matches!(skipped, SkippedName::Refused(_)) => {
                Skipped::Files(list_stamps(vec![path], device))
            }
            Err(_) if name.leaf().contains(char::REPLACEMENT_CHARACTER) => {
                let paths = non_utf8.entry(folder).or_insert_with_key(|folder| list_non_utf8(folder));
                paths
                    .remove(name.leaf())
                    .map_or(Skipped::Other, |paths| Skipped::Files(list_stamps(paths, device)))
            }
            _ => Skipped::Other,
        }
    };
    names.iter().map(examine_one).collect()
}

/// The entries of a folder whose names are not UTF-8, by the names that a walk gives them.
fn list_non_utf8(folder: &Path) -> HashMap<String, Vec<PathBuf>> {
    let mut paths: HashMap<String, Vec<PathBuf>> = HashMap::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let leaf = entry.file_name();
        if leaf.to_str().is_none() {
            paths.entry(leaf.to_string_lossy().into_owned()).or_default().push(entry.path());
        }
    }
    paths
}

/// The files at and below these paths. It follows no link, and stays on the disk.
fn list_stamps(mut paths: Vec<PathBuf>, device: u64) -> Vec<Stamp> {
    let mut stamps = Vec::new();
    while let Some(path) = paths.pop() {
        match Stat::of_path(&path) {
            Ok(stat) if stat.kind == Kind::Folder && stat.stamp.id.device == device => {
                paths.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
            }
            Ok(stat) if stat.kind != Kind::Folder => stamps.push(convert_stamp(stat.stamp)),
            _ => {}
        }
    }
    stamps
}
