//! Reads the ignore file and its conflict copies from the disk. All calls block, and none follows a link.

use std::path::Path;
use std::{fs, io};

use gossamer_world::text_file;
use gossamer_world::user_file::{Kind, Stat};

use crate::ignore::{IgnoreRules, is_ignore_file};
use crate::{IGNORE_FILE, MAX_IGNORE_FILE_BYTES};

/// `assumed` is the content that counts if there is no ignore file.
pub(super) fn read_rules(root: &Path, assumed: &[u8]) -> IgnoreRules {
    let content = read_content(&root.join(IGNORE_FILE)).unwrap_or_else(|| Ok(assumed.to_vec()));
    let mut rules = IgnoreRules::parse(content);
    for copy in list_copies(root) {
        if let Some(content) = read_content(&root.join(&copy)) {
            rules.add_copy(&copy, IgnoreRules::parse(content));
        }
    }
    rules
}

/// If the top cannot be read, nothing is synced anyway.
fn list_copies(root: &Path) -> Vec<String> {
    let entries = fs::read_dir(root).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let mut copies: Vec<String> = names.filter(|name| name != IGNORE_FILE && is_ignore_file(name)).collect();
    copies.sort();
    copies
}

/// `None` if nothing is there.
fn read_content(path: &Path) -> Option<io::Result<Vec<u8>>> {
    match Stat::of_path(path) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => None,
        Err(error) => Some(Err(error)),
        Ok(stat) if stat.kind == Kind::File => Some(text_file::bytes(path, MAX_IGNORE_FILE_BYTES)),
        Ok(_) => Some(Err(io::Error::other("it is not an ordinary file"))),
    }
}
