//! The names in a repository, after gitrepository-layout(5). A submodule's repository in `modules/` is part of the outer one.
//!
//! # Invariants
//! - A file that no rule names is [`Role::State`], which is always safe.

use super::split_index::SHARED_PREFIX;
use crate::Name;
use crate::known_bug::{self, KnownBug};

/// How a name takes part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It travels with the rest of the state, and its change is a change of the repository.
    State,
    /// It travels with the state, but reading the repository may change it. So do folders.
    Auxiliary,
    /// Its name stands for its content, so it travels by itself, before the state. Also a folder that holds only such files.
    Object,
    /// Git is at work. It never travels.
    Lock,
    /// It never travels.
    Private,
}

/// The outermost folder `.git/`, or conflict copy of one, that is or holds this name.
pub(crate) fn find_repository(name: &Name) -> Option<&str> {
    if !name.as_str().contains(".git") || known_bug::is_back(KnownBug::RepositoryUnrecognized) {
        return None;
    }
    let mut folders = name.ancestors().chain(name.is_folder().then(|| name.as_str()));
    folders.find(|folder| {
        let leaf = folder[..folder.len() - 1].rsplit('/').next().unwrap_or_default();
        leaf == ".git" || leaf.starts_with(".git (conflict, ") && leaf.ends_with(')')
    })
}

/// The repository of a name, and its role there.
pub(crate) fn locate(name: &Name) -> Option<(&str, Role)> {
    let repository = find_repository(name)?;
    Some((repository, classify(&split(repository, name), name.is_folder())))
}

pub(crate) fn name_head(repository: &str) -> Name {
    Name::of_valid(&format!("{repository}HEAD"))
}

pub(crate) fn name_lock(file: &Name) -> Name {
    Name::of_valid(&format!("{file}.lock"))
}

/// Whether git takes [`name_lock`] before it changes this file.
pub(crate) fn is_locked_by_git(file: &Name) -> bool {
    let parts = list_parts(file);
    let is_reference = parts.contains(&"refs") && !parts.contains(&"logs");
    is_reference
        || matches!(file.leaf(), "HEAD" | "index" | "config" | "packed-refs" | "shallow" | "tables.list")
}

/// Whether this is the folder `objects/` of a repository, of a submodule, or of their large files.
pub(crate) fn is_object_store(folder: &Name) -> bool {
    let parts = list_parts(folder);
    list_tails(&parts).any(|tail| matches!(tail, ["objects"] | ["lfs", "objects"]))
}

/// The folder of the repository, or of the submodule, that this object belongs to.
pub(crate) fn find_git_folder(object: &Name) -> Option<&str> {
    let parts = list_parts(object);
    let tail = list_tails(&parts).find(|tail| classify_tail(tail, false) == Some(Role::Object))?;
    object.as_str().strip_suffix(&tail.join("/"))
}

pub(crate) fn is_shared_index(name: &Name) -> bool {
    name.leaf().starts_with(SHARED_PREFIX) && locate(name).is_some_and(|(_, role)| role == Role::Auxiliary)
}

/// Whether this is `hooks`, or is in there.
pub(crate) fn is_hook(name: &Name) -> bool {
    list_tails(&list_parts(name)).any(|tail| tail.first() == Some(&"hooks"))
}

fn list_parts(name: &Name) -> Vec<&str> {
    find_repository(name).map(|repository| split(repository, name)).unwrap_or_default()
}

fn split<'a>(repository: &str, name: &'a Name) -> Vec<&'a str> {
    name.as_str()[repository.len()..].split_terminator('/').collect()
}

/// What a path may be within its own git folder. The name of a submodule can have slashes, so there are several readings.
fn list_tails<'a>(parts: &'a [&'a str]) -> impl Iterator<Item = &'a [&'a str]> {
    let is_nested = matches!(parts.first(), Some(&("modules" | "worktrees")));
    // Nothing below `refs/` is a git folder, whatever a branch is called.
    let last = parts.iter().skip(2).position(|part| *part == "refs").map_or(parts.len(), |at| at + 2);
    let starts = if is_nested { 2..last + 1 } else { 0..1 };
    starts.filter_map(|start| parts.get(start..))
}

fn classify(parts: &[&str], is_folder: bool) -> Role {
    let role = list_tails(parts).find_map(|tail| classify_tail(tail, is_folder));
    match role {
        Some(Role::Private) => Role::Private,
        _ if !is_folder && parts.last().is_some_and(|leaf| leaf.ends_with(".lock")) => Role::Lock,
        Some(role) => role,
        None if is_folder => Role::Auxiliary,
        None => Role::State,
    }
}

fn classify_tail(tail: &[&str], is_folder: bool) -> Option<Role> {
    let is_hex = |text: &str, lengths: &[usize]| {
        lengths.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    let is_temporary =
        |part: &&str| ["tmp_", ".tmp-", "incoming-"].iter().any(|start| part.starts_with(start));
    let is_of_pack = |leaf: &str| leaf.starts_with("pack-") || leaf.starts_with("loose-");
    Some(match tail {
        ["objects", rest @ ..] if rest.iter().any(is_temporary) => Role::Private,
        ["objects", fan] if is_folder && is_hex(fan, &[2]) => Role::Object,
        ["objects", fan, leaf] if !is_folder && is_hex(fan, &[2]) && is_hex(leaf, &[38, 62]) => Role::Object,
        ["objects", "pack", leaf] if !is_folder && is_of_pack(leaf) => Role::Object,
        ["objects", "info", "alternates" | "http-alternates"] => Role::State,
        ["objects", "info" | "pack", ..] => Role::Auxiliary,
        ["lfs", "objects", ..] => Role::Object,
        ["lfs", "tmp" | "incomplete" | "cache" | "logs", ..] => Role::Private,
        ["gc.pid"] if !is_folder => Role::Lock,
        ["FETCH_HEAD" | "gc.log" | "gitk.cache" | "fsmonitor--daemon.ipc"] if !is_folder => Role::Private,
        ["fsmonitor--daemon", ..] => Role::Private,
        ["refs", "remotes" | "prefetch", ..] | ["logs", "refs", "remotes" | "prefetch", ..] => {
            Role::Auxiliary
        }
        // Only the index says which of them counts.
        [leaf] if !is_folder && leaf.starts_with(SHARED_PREFIX) => Role::Auxiliary,
        ["ORIG_HEAD"] | ["info", "refs"] => Role::Auxiliary,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_in_repositories_and_submodules() {
        let sha1 = format!("objects/ab/{}", "c".repeat(38));
        let sha256 = format!("objects/ab/{}", "c".repeat(62));
        let branch = format!("refs/heads/{sha1}");
        let roles: [(Role, &[&str]); 5] = [
            (
                Role::Object,
                &[&sha1, &sha256, "objects/ab/", "objects/pack/pack-1.idx", "lfs/objects/ab/cd/e"],
            ),
            (
                Role::State,
                &["HEAD", "index", "reftable/tables.list", "objects/info/alternates", "logs/refs/stash"],
            ),
            (
                Role::Auxiliary,
                &["refs/", "objects/", "logs/refs/remotes/origin/a", "objects/pack/multi-pack-index"],
            ),
            (Role::Lock, &["index.lock", "refs/remotes/origin/a.lock", "objects/maintenance.lock", "gc.pid"]),
            (
                Role::Private,
                &["FETCH_HEAD", "objects/ab/tmp_obj_x", "objects/tmp_objdir-a/pack/", "lfs/tmp/a"],
            ),
        ];
        let branches: (Role, &[&str]) =
            (Role::State, &[&branch, "refs/heads/FETCH_HEAD", "refs/heads/lfs/tmp/a"]);
        for repository in [".git/", "a/.git/", "a/.git (conflict, anna, 2027-01-04, 3f2a)/"] {
            for module in ["", "modules/a/", "modules/lib/b/modules/c/"] {
                for (role, path) in roles.iter().chain([&branches]).flat_map(|(role, paths)| {
                    paths.iter().map(|path| (*role, Name::of_valid(&format!("{repository}{module}{path}"))))
                }) {
                    assert_eq!(locate(&path), Some((repository, role)), "{path}");
                }
            }
        }
        for outside in [".git", "a/.git", "bare.git/HEAD", ".github/a", ".gitignore"] {
            assert_eq!(locate(&Name::of_valid(outside)), None, "{outside}");
        }
    }
}
