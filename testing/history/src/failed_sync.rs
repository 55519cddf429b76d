//! What a node may do after a failed sync.

use std::ffi::OsStr;
use std::path::Path;

/// Whether this is the file `terms` or `voters`, or its `.new` version. A node may carry on after a failed sync of such a file: it only
/// helps to detect that a data folder is an older copy, and is soon written again.
pub fn is_soon_rewritten(file: &Path) -> bool {
    let name = file.file_name().and_then(OsStr::to_str).unwrap_or_default();
    ["terms", "voters"].contains(&name.trim_end_matches(".new"))
}
