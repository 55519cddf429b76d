//! Which symbolic links are synced. The engine treats such a link as a file whose content is its target.
//!
//! # Invariants
//! - A target that passes is relative, goes up only at its start, and no further than to the top of the pair. A link always lies in an
//!   ordinary folder, so no chain of such links leaves the pair or enters a state folder.
//! - No file has the hash of a link. So the planner tells them apart, and never takes one for a copy of the other.

use gossamer_proto::name::pair_state;

use crate::Hash;

/// The longest target that Linux takes.
pub(crate) const MAX_TARGET_BYTES: usize = 4095;
/// What the text of each [`SkippedLink`] begins with.
const PREFIX: &str = "it is a symbolic link";

/// Why a link is not synced. That is listed, but is no failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SkippedLink {
    /// Its target may be outside the pair.
    #[error(
        "{PREFIX} that may lead out of the folder; give it a relative target with .. only at the start, or --exclude it"
    )]
    Outside,
    /// Its target is in a folder of Gossamer.
    #[error("{PREFIX} into a folder that Gossamer keeps for itself; --exclude it")]
    Own,
    /// Its target is no path.
    #[error("{PREFIX} whose target is no valid path; --exclude it")]
    Invalid,
    /// It is in a git repository.
    #[error("{PREFIX} in the .git folder of a repository; --exclude it")]
    InRepository,
    /// This system syncs no links.
    #[error("{PREFIX}, and those are not synced on Windows; --exclude it")]
    Windows,
}

/// The hash that stands for a link whose target has this one.
pub(crate) fn hash_link(target: Hash) -> Hash {
    Hash::from(blake3::derive_key("gossamer pair: symbolic link", target.as_bytes()))
}

/// The path within the pair that a link names, as its parts. Does not touch the disk.
pub(crate) fn resolve_target(link: &str, target: &[u8]) -> Result<Vec<String>, SkippedLink> {
    let target = str::from_utf8(target).map_err(|_| SkippedLink::Invalid)?;
    if target.is_empty() || target.len() > MAX_TARGET_BYTES || target.contains('\0') {
        return Err(SkippedLink::Invalid);
    }
    if target.starts_with('/') {
        return Err(SkippedLink::Outside);
    }
    let mut path: Vec<&str> = link.split('/').collect();
    path.pop();
    if path.contains(&".git") {
        return Err(SkippedLink::InRepository);
    }
    let mut parts = target.split('/').filter(|part| !matches!(*part, "" | ".")).peekable();
    while parts.next_if_eq(&"..").is_some() {
        path.pop().ok_or(SkippedLink::Outside)?;
    }
    for part in parts {
        // The part before it may be a link to a folder at any depth.
        if part == ".." {
            return Err(SkippedLink::Outside);
        }
        if pair_state::is_folder(part) {
            return Err(SkippedLink::Own);
        }
        path.push(part);
    }
    Ok(path.into_iter().map(str::to_owned).collect())
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;

    use rand::rngs::StdRng;
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};

    use super::*;
    use crate::STATE_FOLDER;

    /// The kernel is the judge: it follows random links that have passed, through each other.
    #[test]
    fn no_chain_of_accepted_links_leads_out() {
        let links = ["l", "m", "a/l", "a/m", "a/a/l", "a/a/m"];
        let parts = ["..", "..", ".", "", "a", "l", "m", STATE_FOLDER];
        let mut random = StdRng::seed_from_u64(1);
        let mut followed = 0;
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap().join("a");
        ["a/a", STATE_FOLDER].iter().for_each(|folder| fs::create_dir_all(root.join(folder)).unwrap());
        for _ in 0..3000 {
            let link = links.choose(&mut random).unwrap();
            let length = random.random_range(1..5);
            let target = Vec::from_iter((0..length).map(|_| *parts.choose(&mut random).unwrap())).join("/");
            if resolve_target(link, target.as_bytes()).is_err() {
                continue;
            }
            let _ = fs::remove_file(root.join(link));
            std::os::unix::fs::symlink(&target, root.join(link)).unwrap();
            for real in links.iter().filter_map(|link| root.join(link).canonicalize().ok()) {
                assert!(real.starts_with(&root) && !real.ends_with(STATE_FOLDER), "{link} -> {target}");
                followed += 1;
            }
        }
        assert!(followed > 1000, "{followed}");
    }
}
