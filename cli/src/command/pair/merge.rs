//! Says how to merge the conflict copy of a git repository.

use std::path::Path;

/// `copy` is a name in the paired folder `root`. `None` unless it is a repository: no other conflict copy is a folder.
pub(super) fn explain_merge(root: &Path, copy: &str) -> Option<String> {
    let path = root.join(copy.strip_suffix('/')?);
    let (working_tree, leaf) = (path.parent()?.display(), path.file_name()?.display());
    Some(format!(
        "To merge it, run in {working_tree}: git fetch \"./{leaf}\" && git stash -u && git merge FETCH_HEAD"
    ))
}
