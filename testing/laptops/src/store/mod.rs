//! The paired folder in the cluster. As in the real one, a version is the index of a log entry, conditions are checked when a write is
//! applied, and nothing keeps a file and a folder from having the same path.

mod connection;
mod feed;
mod transaction;

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_pair::{Attributes, Change, Condition, Modified, Record, StoreError};

pub(crate) use self::connection::Connection;
use self::transaction::Transaction;
use crate::content::Content;
use crate::disk::paths::is_within;
use crate::setup::LAPTOPS;

/// A restored or recovered cluster goes on at a multiple of this index.
const EPOCH_ENTRIES: u64 = 10_000_000_000;

/// A file, or the record of a folder.
#[derive(Clone, Copy)]
pub(crate) struct Stored {
    pub(crate) version: u64,
    pub(crate) content: Content,
    pub(crate) attributes: Attributes,
}

impl Stored {
    fn to_record(self) -> Record {
        let Stored { version, content, attributes } = self;
        Record {
            version,
            size: content.size(),
            hash: content.hash(),
            attributes,
            is_unfinished: content == Content::Half,
        }
    }
}

/// A conditional put, delete or rename.
#[derive(Clone)]
pub(crate) struct Write {
    pub(crate) name: String,
    condition: Condition,
    file: Option<(Content, Attributes)>,
    /// The name that a rename removes, and the version that it must have.
    source: Option<(String, u64)>,
}

/// How the cluster treats one laptop.
#[derive(Default)]
pub(crate) struct Access {
    pub(crate) is_offline: bool,
    /// Calls fail, and answers get lost.
    pub(crate) is_flaky: bool,
    pub(crate) hidden: Option<String>,
    pub(crate) read_only: Option<String>,
    /// There is no room at or below this path.
    pub(crate) full: Option<String>,
    /// A feed that began before this was last raised has a gap.
    pub(crate) gaps: u64,
}

impl Access {
    fn may_read(&self, name: &str) -> bool {
        !self.hidden.as_ref().is_some_and(|top| is_within(name, top))
    }

    fn may_write(&self, name: &str) -> bool {
        self.may_read(name) && !self.read_only.as_ref().is_some_and(|top| is_within(name, top))
    }
}

#[derive(Default)]
pub(crate) struct Cluster {
    pub(crate) files: BTreeMap<String, Stored>,
    pub(crate) access: [Access; LAPTOPS.len()],
    /// Writes whose senders have given up, and which may still be applied.
    pub(crate) late_writes: Vec<Write>,
    pub(crate) late_transactions: Vec<Transaction>,
    pub(crate) index: u64,
    pub(crate) now: Duration,
    /// With the time of each.
    changes: Vec<(Duration, Change)>,
    epoch: u64,
}

impl Cluster {
    pub(crate) fn count_changes(&self) -> usize {
        self.changes.len()
    }

    /// The attributes of a file that is stored without any.
    pub(crate) fn stamp_attributes(&self) -> Attributes {
        Attributes {
            modified: Modified::of_ms(1_800_003_600_000 + self.now.as_millis() as u64),
            executable: false,
        }
    }

    /// Writes or removes a name in the entry at the current index.
    pub(crate) fn set(&mut self, name: &str, file: Option<(Content, Attributes)>) {
        let stored = file.map(|(content, attributes)| Stored { version: self.index, content, attributes });
        match stored {
            Some(stored) => self.files.insert(name.to_owned(), stored),
            None => self.files.remove(name),
        };
        let change =
            Change { index: self.index, name: name.to_owned(), record: stored.map(Stored::to_record) };
        self.changes.push((self.now, change));
    }

    /// Returns the index of the write.
    pub(crate) fn apply(&mut self, write: &Write) -> Result<u64, StoreError> {
        self.index += 1;
        let found = self.files.get(&write.name).map(|file| file.version);
        if write.condition != found.map_or(Condition::IfAbsent, Condition::IfVersion) {
            return Err(StoreError::Changed);
        }
        if let Some((name, version)) = &write.source {
            if self.files.get(name).is_none_or(|file| file.version != *version) {
                return Err(StoreError::Changed);
            }
            self.set(name, None);
        }
        self.set(&write.name, write.file);
        Ok(self.index)
    }

    /// As after `backup restore` or `recover`.
    pub(crate) fn restore(&mut self, files: BTreeMap<String, Stored>) {
        self.epoch += 1;
        self.index = self.epoch * EPOCH_ENTRIES;
        self.files = files;
        self.late_writes.clear();
        self.access.iter_mut().for_each(|access| access.gaps += 1);
    }
}
