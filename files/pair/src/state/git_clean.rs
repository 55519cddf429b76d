//! Keeps the state folder from `git clean -fdx` and `git stash --all`, if the paired folder is itself a repository.
//!
//! Both leave nested repositories alone, so the state folder gets an empty one. `git add -A` would fail on that, and no `.gitignore` within
//! the state folder can hide it. So it exists only while `.git/info/exclude` names the state folder.
//!
//! # Invariants
//! - Colleagues can write all of `.git`. So no link and no `gitdir:` file is followed, and git is not run.
//! - `info/exclude` is created only in a repository that is synced. In another, it may be yet to arrive, and would then conflict.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use gossamer_sync::Pattern;
use gossamer_world::text_file;

use super::StateFolder;
use crate::{Report, STATE_FOLDER};

/// The empty repository in the state folder.
pub(super) const NESTED_REPOSITORY: &str = ".git";
/// The line in `.git/info/exclude`.
const EXCLUDE_LINE: &str = "/.gossamer-pair/";
/// Longer lists of git are not read.
const MAX_LIST_BYTES: usize = 1 << 20;

/// Makes or removes the nested repository, as the folder needs it now. Call it only while no batch runs. A failure holds up no sync.
///
/// `settled` is the report of the pair, unless it has yet to sync.
pub fn protect_state(state: &StateFolder, settled: Option<&Report>) {
    let nested = state.path(NESTED_REPOSITORY);
    let done = match exclude_state(state.root(), settled) {
        Ok(true) => make_repository(&nested),
        _ if nested.exists() => fs::remove_dir_all(&nested),
        excluded => excluded.map(drop),
    };
    if let Err(error) = done {
        tracing::debug!(%error, "the state of the pair is not protected from git clean");
    }
}

/// Says whether the folder is a repository that now ignores the state folder.
fn exclude_state(root: &Path, settled: Option<&Report>) -> io::Result<bool> {
    let git = root.join(".git");
    if !is_folder(&git) || !git.join("HEAD").is_file() || is_included(&read_list(&root.join(".gitignore"))?) {
        return Ok(false);
    }
    let info = git.join("info");
    let path = info.join("exclude");
    let is_synced =
        settled.is_some_and(|report| report.unsynced.iter().all(|left| !left.name.starts_with(".git/")));
    if !is_synced && !path.exists() {
        return Ok(false);
    }
    make_folder(&info)?;
    let list = read_list(&path)?;
    if !list.lines().any(|line| line == EXCLUDE_LINE) {
        let start = if list.is_empty() || list.ends_with('\n') { "" } else { "\n" };
        let mut file = File::options().append(true).create(true).open(&path)?;
        file.write_all(format!("{start}{EXCLUDE_LINE}\n").as_bytes())?;
    }
    Ok(true)
}

/// Whether a `.gitignore` overrides the exclusion, as `!*/` does.
fn is_included(list: &str) -> bool {
    let exceptions = list.lines().filter_map(|line| line.trim_end().strip_prefix('!'));
    exceptions.filter_map(|text| Pattern::new(text.trim_matches('/')).ok()).any(|it| it.fits(STATE_FOLDER))
}

/// A list that does not exist is empty.
fn read_list(path: &Path) -> io::Result<String> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
        Ok(found) if !found.is_file() => Err(io::Error::other("a list of git is not an ordinary file")),
        _ => Ok(String::from_utf8_lossy(&text_file::bytes(path, MAX_LIST_BYTES)?).into_owned()),
    }
}

/// Makes the least that git takes for a repository.
fn make_repository(git: &Path) -> io::Result<()> {
    let head = git.join("HEAD");
    if fs::metadata(&head).is_ok_and(|found| found.len() > 0) {
        return Ok(());
    }
    for folder in [git, &git.join("objects"), &git.join("refs")] {
        make_folder(folder)?;
    }
    fs::write(head, "ref: refs/heads/main\n")
}

fn make_folder(path: &Path) -> io::Result<()> {
    if is_folder(path) { Ok(()) } else { fs::create_dir(path) }
}

fn is_folder(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| found.is_dir())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Trouble, Unsynced};

    #[test]
    fn a_half_fetched_repository_gets_no_new_file() {
        let dir = tempfile::tempdir().unwrap();
        make_repository(&dir.path().join(".git")).unwrap();
        let unsynced = vec![Unsynced { name: ".git/".to_owned(), trouble: Trouble::Restless }];
        for settled in [None, Some(&Report { unsynced, ..Report::default() })] {
            assert!(!exclude_state(dir.path(), settled).unwrap() && !dir.path().join(".git/info").exists());
        }
        assert!(exclude_state(dir.path(), Some(&Report::default())).unwrap());
        assert!(exclude_state(dir.path(), None).unwrap());
    }
}
