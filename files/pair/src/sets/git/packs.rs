//! The names of packs and loose objects, and the *pack list*, `objects/info/packs`, in which git names the packs that remain after it has
//! repacked.

use super::layout::{Role, locate};
use super::pack_index::ObjectId;
use crate::Name;

const PATH: &str = "objects/info/packs";

/// What a file among the objects holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Holding {
    Loose(ObjectId),
    /// It is a file of the pack with this index.
    Pack(Name),
}

/// `None` for a file of Git LFS. `folder` is that of its repository, or of its submodule.
pub(crate) fn read_holding(folder: &str, object: &Name) -> Option<Holding> {
    let (subfolder, leaf) =
        object.as_str().strip_prefix(folder)?.strip_prefix("objects/")?.split_once('/')?;
    if subfolder == "pack" {
        let (pack, _) = leaf.rsplit_once('.')?;
        return Some(Holding::Pack(Name::of_valid(&format!("{}{pack}.idx", object.parent()))));
    }
    let digits = format!("{subfolder}{leaf}");
    let mut id = ObjectId::default();
    for (at, byte) in id.iter_mut().enumerate() {
        *byte = u8::from_str_radix(digits.get(2 * at..2 * at + 2)?, 16).ok()?;
    }
    Some(Holding::Loose(id))
}

/// Whether git may delete this file of a pack that stays.
pub(crate) fn is_optional_in_pack(file: &Name) -> bool {
    matches!(file.leaf().rsplit('.').next(), Some("bitmap" | "rev" | "keep"))
}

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
