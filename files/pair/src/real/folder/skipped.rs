//! Looks behind the names that a walk has skipped: for another disk, and for files that were moved to a refused name. All calls block.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};

use gossamer_world::user_file::{self, Kind, Stat};

use super::convert_stamp;
use crate::{Name, Skipped, Stamp};

/// Each name comes with whether it is refused.
pub(super) fn examine(root: &Path, names: &[(Name, bool)]) -> Vec<Skipped> {
    let Ok(top) = Stat::of_path(root) else { return vec![Skipped::Other; names.len()] };
    let device = top.stamp.id.device;
    let mut unspelled = HashMap::new();
    let examine_one = |(name, is_refused): &(Name, bool)| {
        let Ok(folder) = user_file::join(root, name.parent()) else { return Skipped::Other };
        let path = folder.join(name.leaf());
        match Stat::of_path(&path) {
            Ok(stat) if stat.kind == Kind::Folder && stat.stamp.id.device != device => Skipped::MountPoint,
            Ok(_) if *is_refused => Skipped::Files(list_stamps(vec![path], device)),
            Err(_) if name.leaf().contains(char::REPLACEMENT_CHARACTER) => {
                let paths = unspelled.entry(folder).or_insert_with_key(|folder| list_unspelled(folder));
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
fn list_unspelled(folder: &Path) -> HashMap<String, Vec<PathBuf>> {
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
