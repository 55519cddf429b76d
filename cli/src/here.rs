//! Checks of local paths, as they were typed.

use std::path::Path;

use crate::failure::{Failure, USAGE};

/// Refuses what only a mistake in a script gives: an empty path, which would mean the current folder, and a `~` that
/// the shell did not expand, which would become a new folder of that name.
pub(crate) fn check(path: &Path) -> Result<(), Failure> {
    let shown = path.display();
    if path.as_os_str().as_encoded_bytes().trim_ascii().is_empty() {
        let why = format!("\"{shown}\" is not a path: is a variable empty? The current folder is `.`");
        return Err(Failure::new(USAGE, why));
    }
    if path.starts_with("~") {
        let why = format!(
            "{shown}: the shell has not replaced ~ with your home folder; it does so only without quotes and at the \
             beginning. Use $HOME, or ./{shown} for a folder named ~"
        );
        return Err(Failure::new(USAGE, why));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Empty paths, blank ones and an unexpanded `~` are refused; paths that only look similar are not.
    #[test]
    fn slips() {
        for path in ["", " ", "\t ", "~", "~/photos", "~/"] {
            assert!(check(Path::new(path)).is_err_and(|failure| failure.code == USAGE), "{path:?}");
        }
        for path in [".", "/", "./~", "./ ", "~$report.docx", "~ann", "a/~", " a"] {
            assert!(check(Path::new(path)).is_ok(), "{path:?}");
        }
    }
}
