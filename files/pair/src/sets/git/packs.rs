//! The *pack list*, `objects/info/packs`, in which git names the packs that remain after it has repacked.

use super::layout::{Role, locate};
use crate::Name;

const PATH: &str = "objects/info/packs";

/// `folder` is that of a repository, or of a submodule.
pub(crate) fn name_pack_list(folder: &str) -> Name {
    Name::of_valid(&format!("{folder}{PATH}"))
}

pub(crate) fn is_pack_list(name: &Name) -> bool {
    name.as_str().ends_with(PATH) && locate(name).is_some_and(|(_, role)| role == Role::Auxiliary)
}

/// The packs in a list, without their extension.
pub(crate) fn read_pack_list(content: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(content);
    text.lines()
        .filter_map(|line| line.strip_prefix("P ")?.strip_suffix(".pack"))
        .map(str::to_owned)
        .collect()
}

/// The files without which git cannot use a pack.
pub(crate) fn name_pack_files(folder: &str, pack: &str) -> [String; 2] {
    ["pack", "idx"].map(|extension| format!("{folder}objects/pack/{pack}.{extension}"))
}
