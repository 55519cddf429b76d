//! The names of conflict copies, such as `plan (conflict, anna-laptop, 2027-01-04, 3f2a).txt`.
//!
//! # Invariants
//! - A disk that can hold a name can hold that of its copy: the last part is never too long, and gets no character that Windows refuses.

use gossamer_proto::input::date;

use crate::{Hash, Modified, Name};

const MARK: &str = " (conflict, ";
/// What common file systems allow for one part of a path.
const MAX_LEAF_BYTES: usize = 255;
const MAX_DEVICE_BYTES: usize = 40;
/// What follows the last dot is an extension up to this length.
const MAX_EXTENSION_BYTES: usize = 16;
/// How many names are tried for one copy.
const MAX_CANDIDATES: u32 = 100;

pub(crate) fn is_copy(name: &Name) -> bool {
    name.leaf().contains(MARK)
}

/// The name of which a file is a conflict copy. It is wrong if that name had to be shortened.
pub(crate) fn find_original(copy: &Name) -> Option<Name> {
    if copy.is_folder() || !is_copy(copy) {
        return None;
    }
    let (stem, rest) = copy.as_str().rsplit_once(MARK)?;
    let (_, extension) = rest.split_once(')')?;
    Name::parse(&format!("{stem}{extension}")).ok()
}

/// The day in UTC, as in `2027-01-04`.
pub(crate) fn format_day(now: Modified) -> String {
    date::of_seconds(now.seconds).unwrap_or_else(|| date::of_ms(0)).date().to_string()
}

/// Names the copies that one laptop makes today.
pub(crate) struct CopyNames {
    device_and_day: String,
}

impl CopyNames {
    pub(crate) fn new(device: &str, now: Modified) -> CopyNames {
        let is_plain = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
        let device: String =
            device.chars().map(|letter| if is_plain(letter) { letter } else { '-' }).collect();
        let device = &device[..device.floor_char_boundary(MAX_DEVICE_BYTES)];
        CopyNames { device_and_day: format!("{device}, {}", format_day(now)) }
    }

    /// The names for a copy of `file` with this content, the best one first.
    pub(crate) fn list(&self, file: &Name, hash: Hash) -> impl Iterator<Item = Name> {
        (1..=MAX_CANDIDATES).map(move |number| self.name_copy(file, hash, number))
    }

    pub(crate) fn name_copy(&self, file: &Name, hash: Hash, number: u32) -> Name {
        let [first, second, ..] = *hash.as_bytes();
        let number = if number == 1 { String::new() } else { format!("-{number}") };
        mark_name(file, &format!("{MARK}{}, {first:02x}{second:02x}{number})", self.device_and_day))
    }
}

/// Puts a mark before the extension of a file.
pub(crate) fn mark_name(file: &Name, mark: &str) -> Name {
    let leaf = file.leaf();
    let dot = leaf.rfind('.').filter(|dot| *dot > 0 && leaf.len() - dot <= MAX_EXTENSION_BYTES);
    let (stem, extension) = leaf.split_at(dot.unwrap_or(leaf.len()));
    let stem = &stem[..stem.floor_char_boundary(MAX_LEAF_BYTES - mark.len() - extension.len())];
    Name::of_valid(&format!("{}{stem}{mark}{extension}", file.parent()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_keep_the_extension_and_fit_a_disk() {
        let names = CopyNames::new("anna's/laptop", Modified { seconds: 1_799_020_800, nanos: 0 });
        let copy =
            |name: &str, number| names.name_copy(&Name::parse(name).unwrap(), Hash::from([0x3f; 32]), number);
        assert_eq!(
            copy("a.b/plan.txt", 1).as_str(),
            "a.b/plan (conflict, anna-s-laptop, 2027-01-04, 3f3f).txt"
        );
        assert_eq!(copy(".profile", 2).as_str(), ".profile (conflict, anna-s-laptop, 2027-01-04, 3f3f-2)");
        for original in ["a.b/plan.txt", ".profile", copy("a.txt", 1).as_str()] {
            assert_eq!(find_original(&copy(original, 2)), Name::parse(original).ok());
        }
        let long = copy(&format!("{}.jpg", "é".repeat(125)), 100);
        assert!(
            long.leaf().len() <= MAX_LEAF_BYTES && long.leaf().ends_with(").jpg") && is_copy(&long),
            "{long}"
        );
    }
}
