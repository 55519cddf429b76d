//! Says how to merge a git repository that is in conflict.

use std::path::Path;

/// `copy` is a name in the paired folder `root`. `None` unless it is a repository: no other conflict copy is a folder.
pub(super) fn explain_merge(root: &Path, copy: &str) -> Option<String> {
    let path = root.join(copy.strip_suffix('/')?);
    let working_tree = path.parent()?.display();
    let leaf = path.file_name()?.display();
    Some(format!("To merge it, run in {working_tree}: {}", format_command(&format!("./{leaf}"))))
}

/// `name` is a conflict in the paired folder `root`. `None` unless it is a repository that was kept against a deletion.
pub(super) fn explain_kept(root: &Path, name: &str) -> Option<String> {
    let path = root.join(name.strip_suffix('/')?);
    path.ends_with(".git").then(|| {
        format!(
            "{name} was deleted or moved on one side and changed on the other, so it was kept. If the project has moved, run in its new \
             folder: {}",
            format_command(&path.display().to_string())
        )
    })
}

/// Returns the commands that fetch all references of `repository`, and merge its branch. Its new files are in the working tree already,
/// where git would refuse to overwrite them, so they are staged and stashed. Other untracked files must stay, or all laptops would lose them.
fn format_command(repository: &str) -> String {
    let mut words = repository.rsplit(|letter: char| !letter.is_ascii_alphanumeric());
    let prefix = format!("conflict-{}", words.find(|word| !word.is_empty()).unwrap_or_default());
    format!(
        "git fetch --no-tags \"{repository}\" \"+refs/*:refs/{prefix}/*\" +HEAD:refs/{prefix}/HEAD && \
         git diff -z --name-only --no-renames --diff-filter=A HEAD {prefix}/HEAD | git update-index --add --remove -z --stdin && \
         git merge --autostash {prefix}/HEAD"
    )
}
