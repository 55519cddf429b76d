//! Turns what the cluster says about a name into a [`Record`], and knows what a record cannot say: that a name is a link or a device,
//! and its mode.

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::time::Instant;

use gossamer_client::{Info, Object};
use gossamer_proto::health::clocks;
use gossamer_proto::mount::{FOLDER, REGULAR, TYPE_BITS};
use gossamer_proto::v1::{Description, Posix};
use gossamer_sync::rule::Mode;

use super::links::SYMLINK;
use crate::link::hash_link;
use crate::{Attributes, Hash, Record, StoreError};

/// Content that has stayed this long counts as saved, as it does for undo (ADR 86).
const MAX_UNFINISHED_MS: u64 = 60_000;
/// What a new file gets under the usual umask.
const USUAL_BITS: u32 = 0o644;

#[derive(Default)]
pub(super) struct Records {
    /// The cluster's time in milliseconds, and when it was heard. The laptop's own clock may be far off.
    cluster_time: Cell<Option<(u64, Instant)>>,
    /// The hashes of the symbolic links that were seen, with their full names. A record says no more than its hash.
    links: RefCell<HashMap<String, HashSet<Hash>>>,
    /// The versions of the devices, pipes and sockets that mounts have stored, by their full names.
    special: RefCell<HashMap<String, u64>>,
    /// The modes that give less than [`USUAL_BITS`], with their versions, by full names.
    modes: RefCell<HashMap<String, (u64, Mode)>>,
}

/// What the cluster says beyond an [`Info`].
#[derive(Clone, Copy)]
pub(super) struct Marks {
    pub(super) posix: Option<Posix>,
    pub(super) is_unfinished: bool,
}

impl Records {
    pub(super) fn note_clocks(&self, description: &Description) {
        if let Some(unix_ms) = clocks::median(&clocks::of_nodes(description)) {
            self.cluster_time.set(Some((unix_ms, Instant::now())));
        }
    }

    pub(super) fn convert(&self, info: &Info, marks: Marks) -> Record {
        let kind = marks.posix.map_or(0, |posix| posix.mode & TYPE_BITS);
        if kind == SYMLINK {
            self.note_link(&info.name, hash_link(info.blake3));
        } else if ![0, REGULAR, FOLDER].contains(&kind) {
            self.special.borrow_mut().insert(info.name.clone(), info.version);
        }
        self.note_mode(&info.name, info.version, Mode::stored(marks.posix));
        let now_ms =
            self.cluster_time.get().map(|(unix_ms, heard)| unix_ms + heard.elapsed().as_millis() as u64);
        let has_stayed = now_ms.is_some_and(|now_ms| now_ms.abs_diff(info.modified_ms) >= MAX_UNFINISHED_MS);
        Record {
            version: info.version,
            size: info.size,
            hash: if kind == SYMLINK { hash_link(info.blake3) } else { info.blake3 },
            attributes: Attributes { modified: info.modified(), executable: info.is_executable() },
            is_unfinished: marks.is_unfinished && !has_stayed,
        }
    }

    pub(super) fn note_link(&self, name: &str, hash: Hash) {
        self.links.borrow_mut().entry(name.to_owned()).or_default().insert(hash);
    }

    /// Whether some version of a name was seen to be a link.
    pub(super) fn was_link(&self, name: &str) -> bool {
        self.links.borrow().contains_key(name)
    }

    pub(super) fn is_link(&self, name: &str, record: Record) -> bool {
        self.links.borrow().get(name).is_some_and(|hashes| hashes.contains(&record.hash))
    }

    /// A name that is removed counts as open. News of an earlier version opens nothing.
    pub(super) fn note_mode(&self, name: &str, version: u64, mode: Mode) {
        let mut modes = self.modes.borrow_mut();
        let is_limited = mode.bits() & USUAL_BITS != USUAL_BITS;
        match modes.get_mut(name) {
            Some((known, limit)) if version < *known => *limit = limit.within(mode),
            _ if is_limited => drop(modes.insert(name.to_owned(), (version, mode))),
            _ => drop(modes.remove(name)),
        }
    }

    pub(super) fn find_mode(&self, name: &str) -> Mode {
        self.modes.borrow().get(name).map_or(Mode::OPEN, |(_, mode)| *mode)
    }

    pub(super) fn of_object(&self, object: Object) -> Result<Record, StoreError> {
        let info = object.info.clone();
        let stored = object.into_record();
        let record =
            self.convert(&info, Marks { posix: stored.posix, is_unfinished: stored.is_unfinished() });
        self.check_ordinary(&info.name, info.version).map(|()| record)
    }

    /// Fails for a version that was seen to be a device, a pipe or a socket.
    pub(super) fn check_ordinary(&self, name: &str, version: u64) -> Result<(), StoreError> {
        if self.special.borrow().get(name) == Some(&version) {
            let why = "in the store, it is a device, a pipe or a socket; --exclude it";
            return Err(StoreError::Unsupported(why.to_owned()));
        }
        Ok(())
    }

    /// A listing is going to show them all again.
    pub(super) fn forget_special(&self) {
        self.special.borrow_mut().clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The minute is that of the cluster, whose clock is in 1970 here.
    #[test]
    fn unfinished_for_a_minute() {
        let records = Records::default();
        records.cluster_time.set(Some((1_000_000, Instant::now())));
        let is_unfinished = |modified_ms| {
            let info = Info {
                name: "docs/a".into(),
                size: 0,
                version: 1,
                blake3: Hash::of(b""),
                modified_ms,
                attributes: None,
            };
            records.convert(&info, Marks { posix: None, is_unfinished: true }).is_unfinished
        };
        assert_eq!([1_000_000, 940_000].map(is_unfinished), [true, false]);
    }
}
