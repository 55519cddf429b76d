//! What every laptop leaves out: the files that desktops and editors make for themselves, and the patterns in `.gossamerignore`.
//!
//! # Invariants
//! - The conflict copies of the ignore file apply too, because a conflict must not upload what one of its sides has ignored.
//! - No pattern ignores the ignore file or those copies.
//! - A pattern ignores a `.git` folder wholly or not at all. One such as `logs/` or `*.idx` would otherwise damage a repository.

use std::io;

use gossamer_sync::{Exclude, exclude_list};
use gossamer_world::text_file;

use crate::Name;
use crate::sets::git;

/// The file at the top of a pair with the patterns that all laptops share.
pub const IGNORE_FILE: &str = ".gossamerignore";
/// A longer one is invalid.
pub const MAX_IGNORE_FILE_BYTES: usize = 1 << 20;

/// What the names of its conflict copies begin with.
pub(crate) const COPY_PREFIX: &str = ".gossamerignore (conflict, ";

/// Whether a name is the ignore file, or a conflict copy of it.
pub(crate) fn is_ignore_file(name: &str) -> bool {
    name == IGNORE_FILE || name.starts_with(COPY_PREFIX) && !name.contains('/')
}

/// The rules of one version of the ignore file, with the default ones.
#[derive(Default)]
pub(crate) struct IgnoreRules {
    pub(crate) patterns: Vec<String>,
    /// Why the file is invalid. Its valid lines apply all the same.
    pub(crate) fault: Option<String>,
    exclude: Exclude,
}

impl IgnoreRules {
    /// Takes the content of the file, or the reason why it cannot be read.
    pub(crate) fn parse(content: io::Result<Vec<u8>>) -> IgnoreRules {
        let text = match content.and_then(|bytes| text_file::text(&bytes)) {
            Ok(text) => text,
            Err(error) => return IgnoreRules { fault: Some(error.to_string()), ..IgnoreRules::default() },
        };
        let (patterns, fault) = match exclude_list(&text) {
            Ok(patterns) => (patterns, None),
            Err(error) => {
                let valid = text.lines().filter_map(|line| exclude_list(line).ok());
                (valid.flatten().collect(), Some(error.to_string()))
            }
        };
        // Each pattern has been parsed before.
        let exclude = Exclude::of_saved(&patterns).unwrap_or_default();
        IgnoreRules { patterns, fault, exclude }
    }

    /// Adds the rules of the conflict copy with this name.
    pub(crate) fn add_copy(&mut self, name: &str, copy: IgnoreRules) {
        self.patterns.extend(copy.patterns);
        self.exclude = Exclude::of_saved(&self.patterns).unwrap_or_default();
        if self.fault.is_none() {
            self.fault = copy.fault.map(|fault| format!("{name}: {fault}"));
        }
    }

    pub(crate) fn ignores(&self, name: &Name) -> bool {
        if !name.is_folder() && is_ignored_by_default(name.leaf()) {
            return true;
        }
        if self.patterns.is_empty() || is_ignore_file(name.as_str()) {
            return false;
        }
        self.exclude.fits(git::find_repository(name).unwrap_or(name.as_str()))
    }
}

/// The lock files of office programs are synced, because they warn colleagues.
fn is_ignored_by_default(leaf: &str) -> bool {
    let is_desktops =
        [".DS_Store", "Thumbs.db", "desktop.ini"].iter().any(|it| leaf.eq_ignore_ascii_case(it));
    let is_swap = leaf.starts_with('.')
        && [".swp", ".swo", ".swn", ".swx", ".kate-swp"].iter().any(|ending| leaf.ends_with(ending));
    let is_emacs = leaf.starts_with(".#") || leaf.len() > 2 && leaf.starts_with('#') && leaf.ends_with('#');
    is_desktops || is_swap || is_emacs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_spare_the_file_itself_and_the_inside_of_repositories() {
        let rules = IgnoreRules::parse(Ok("\u{feff}logs/\r\n.gos*\r\n!keep\r\n/old/.git\r\n".into()));
        assert!(rules.fault.as_ref().is_some_and(|fault| fault.starts_with("line 3: ")));
        for name in ["a/logs/b", "logs/.git/HEAD", "old/.git/HEAD", "a/.gossamerignore", "a/.b.swp", ".#a"] {
            assert!(rules.ignores(&Name::parse(name).unwrap()), "{name}");
        }
        for name in [IGNORE_FILE, ".git/logs/HEAD", "a/.git/logs/", "keep", "~$a.docx", ".~lock.a.odt#"] {
            assert!(!rules.ignores(&Name::parse(name).unwrap()), "{name}");
        }
    }
}
