//! Reads the ignore file from the disk.

use std::io;
use std::path::Path;

use gossamer_world::text_file;
use gossamer_world::user_file::{Kind, Stat};

use crate::ignore::IgnoreRules;
use crate::{IGNORE_FILE, MAX_IGNORE_FILE_BYTES};

/// `None` if there is no ignore file. A link is not followed. Blocks.
pub(super) fn read_rules(root: &Path) -> Option<IgnoreRules> {
    let path = root.join(IGNORE_FILE);
    let content = match Stat::of_path(&path) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            return None;
        }
        Err(error) => Err(error),
        Ok(stat) if stat.kind == Kind::File => text_file::bytes(&path, MAX_IGNORE_FILE_BYTES),
        Ok(_) => Err(io::Error::other("it is not an ordinary file")),
    };
    Some(IgnoreRules::parse(content))
}
