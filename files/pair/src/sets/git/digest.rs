//! Files of the state that change although nobody has changed the repository. Their *digest* covers only the rest of their content.
//!
//! # Invariants
//! - Content that is not understood counts byte by byte.

use super::digest_index;
use super::layout::{Role, is_hook, locate};
use crate::known_bug::{self, KnownBug};
use crate::{Hash, Name, STATE_FOLDER};

/// A kind of file whose digest is not its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// `git status` refreshes the times in it.
    Index,
    /// `git fetch --prune` removes remote-tracking references from it.
    PackedReferences,
    /// `pair` adds its state folder to it.
    Exclusions,
}

impl Format {
    pub(crate) fn of(name: &Name) -> Option<Format> {
        let format = match name.leaf() {
            "index" => Format::Index,
            "packed-refs" => Format::PackedReferences,
            "exclude" if name.parent().ends_with("/info/") => Format::Exclusions,
            _ => return None,
        };
        let (repository, role) = locate(name)?;
        let is_reference = name.as_str()[repository.len()..].split('/').any(|part| part == "refs");
        let is_known = role == Role::State && !is_reference && !is_hook(name);
        (is_known && !known_bug::is_back(KnownBug::ReadingIsAChange)).then_some(format)
    }

    /// The digest of a missing file, and of one that says no more than that.
    pub(crate) fn digest_nothing() -> Hash {
        Hash::of(b"")
    }

    /// A split index also needs its shared index.
    pub(crate) fn digest(self, content: &[u8], shared: Option<&[u8]>) -> Hash {
        match self {
            Format::Index => digest_index(content, shared).unwrap_or_else(|| Hash::of(content)),
            Format::PackedReferences => {
                let mut is_kept = false;
                digest_lines(content, |line| {
                    // A line with `^` belongs to the tag above it.
                    if !line.starts_with(b"^") {
                        let reference = line.splitn(2, |byte| *byte == b' ').nth(1).unwrap_or_default();
                        is_kept = !line.starts_with(b"#")
                            && !reference.starts_with(b"refs/remotes/")
                            && !reference.starts_with(b"refs/prefetch/");
                    }
                    is_kept
                })
            }
            Format::Exclusions => {
                let own = format!("/{STATE_FOLDER}/");
                digest_lines(content, |line| !line.is_empty() && line != own.as_bytes())
            }
        }
    }
}

fn digest_lines(content: &[u8], mut is_kept: impl FnMut(&[u8]) -> bool) -> Hash {
    let mut hasher = blake3::Hasher::new();
    for line in content.split(|byte| *byte == b'\n').filter(|line| !line.is_empty() && is_kept(line)) {
        hasher.update(line).update(b"\n");
    }
    Hash::from(*hasher.finalize().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_own_references_and_exclusions_count() {
        let packed = |text: &str| Format::PackedReferences.digest(text.as_bytes(), None);
        let own = "1 refs/heads/main\n2 refs/tags/v1\n^3\n";
        let fetched =
            "# pack-refs with: sorted\n1 refs/heads/main\n4 refs/remotes/o/a\n^5\n2 refs/tags/v1\n^3\n";
        assert_eq!(packed(own), packed(fetched));
        assert_ne!(packed(own), packed(&own.replace("^3", "^4")));
        assert_ne!(packed(own), packed(&own.replace("1 refs", "4 refs")));
        assert_eq!(packed("# pack-refs\n4 refs/remotes/o/a\n"), Format::digest_nothing());

        let excluded = |text: &str| Format::Exclusions.digest(text.as_bytes(), None);
        assert_eq!(excluded("*.o"), excluded("*.o\n/.gossamer-pair/\n"));
        assert_ne!(excluded("*.o\n"), excluded("*.o\n*.a\n"));
    }
}
