//! Says how to merge a git repository that is in conflict.

use std::path::Path;

/// `copy` is a name in the paired folder `root`. `None` unless it is a repository: no other conflict copy is a folder.
pub(super) fn explain_merge(root: &Path, copy: &str) -> Option<String> {
    let path = root.join(copy.strip_suffix('/')?);
    let (working_tree, leaf) = (path.parent()?.display(), path.file_name()?.display());
    Some(format!(
        "To merge it, run in {working_tree}: git fetch \"./{leaf}\" && git stash -u && git merge FETCH_HEAD"
    ))
}

/// `name` is a conflict in the paired folder `root`. `None` unless it is a repository that was kept against a deletion.
pub(super) fn explain_kept(root: &Path, name: &str) -> Option<String> {
    let path = root.join(name.strip_suffix('/')?);
    path.ends_with(".git").then(|| {
        format!(
            "{name} was deleted or moved on one side and changed on the other, so it was kept. If the project has moved, run in its new \
             folder: git fetch \"{}\" && git stash -u && git merge FETCH_HEAD",
            path.display()
        )
    })
}
