//! The names that MinIO's policies and groups get here. One whose name is invalid, or stands for something else here, gets another name.
//! That derives from its content, so every run finds it again.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_client::Hash;
use gossamer_proto::user::{MAX_TEXT_BYTES, is_policy_name};

use super::item::{ItemKind, Obstacle};

/// Digits of the hash at the end of a derived name.
const DIGEST_DIGITS: usize = 8;

/// What the cluster has under a name, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Slot {
    Equal,
    Free,
    Taken,
}

/// The names here of the imported policies or groups, by their names in MinIO.
pub(super) struct Names {
    kind: ItemKind,
    stored: BTreeMap<String, String>,
}

impl Names {
    pub(super) fn new(kind: ItemKind) -> Names {
        Names { kind, stored: BTreeMap::new() }
    }

    /// `stored` is none if it was skipped.
    pub(super) fn add(&mut self, name: &str, stored: Option<String>) {
        self.stored.extend(stored.map(|stored| (name.to_owned(), stored)));
    }

    /// Returns the names here, sorted. Fails if one was skipped, because it may have a `Deny`.
    pub(super) fn translate(&self, names: &[&str]) -> Result<Vec<String>, Obstacle> {
        let mut all = BTreeSet::new();
        for &name in names {
            let stored = self.stored.get(name).ok_or_else(|| Obstacle::Lacks(self.kind, name.to_owned()))?;
            all.insert(stored.clone());
        }
        Ok(Vec::from_iter(all))
    }
}

/// Returns a name that is free, or has this content already. `exported` are all that need a name.
pub(super) fn choose_name<T>(
    name: &str,
    content: &str,
    exported: &BTreeMap<String, T>,
    inspect: impl Fn(&str) -> Slot,
) -> Result<(String, Slot), Obstacle> {
    let derived = derive_name(name, content);
    let own_slot = if is_policy_name(name) { inspect(name) } else { Slot::Taken };
    let derived_slot = if exported.contains_key(&derived) { Slot::Taken } else { inspect(&derived) };
    if own_slot.min(derived_slot) == Slot::Taken {
        Err(Obstacle::NameTaken(derived))
    } else if own_slot <= derived_slot {
        Ok((name.to_owned(), own_slot))
    } else {
        Ok((derived, derived_slot))
    }
}

fn derive_name(name: &str, content: &str) -> String {
    let letters = name.chars().map(|it| if it.is_ascii_graphic() && it != ',' { it } else { '-' });
    let stem: String = letters.take(MAX_TEXT_BYTES - DIGEST_DIGITS - 1).collect();
    let hash = Hash::of(format!("{name}\n{content}").as_bytes());
    format!("{stem}-{}", gossamer_proto::hex(&hash.as_bytes()[..DIGEST_DIGITS / 2]))
}
