//! What is known of one name: in the base, on the disk, and in the store.

use std::sync::Arc;

use crate::{Attributes, Hash, LocalFile, Modified, Record, Trouble};

/// No disk that we support has a coarser clock.
const TICK_NS: u128 = 2_000_000_000;
/// The change time of a row that has come with a copy of the state folder. No real file has it.
const COPIED_NS: i64 = i64::MIN + 1;

/// The three states of a name. A path has two rows, one as a file and one as a folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) base: Option<Agreed>,
    pub(crate) here: Here,
    pub(crate) there: There,
}

/// What both sides had when they last agreed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Agreed {
    /// With the version of its record. Without one, the store had the folder only for what it held.
    Folder(Option<u64>),
    File(Synced),
}

/// A file that both sides had.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Synced {
    pub(crate) version: u64,
    pub(crate) file: LocalFile,
    pub(crate) content: Content,
}

/// What a local file held under a certain stamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Content {
    pub(crate) hash: Hash,
    /// The stamp was so young that another write may have left it the same. The next look reads the file again.
    pub(crate) is_racy: bool,
}

/// A name on the disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Here {
    #[default]
    Absent,
    Folder,
    File(Local),
    /// This covers both rows of the path, and all below it.
    Unknown(Arc<Trouble>),
}

/// A file on the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Local {
    pub(crate) file: LocalFile,
    /// `None` until it has been read.
    pub(crate) content: Option<Content>,
}

/// A name in the store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum There {
    #[default]
    Absent,
    Present(Record),
    /// The store has to be asked, for example because a listing has left the name out.
    Unconfirmed,
    Unknown(Arc<Trouble>),
}

impl Row {
    pub(crate) fn synced(&self) -> Option<Synced> {
        match self.base {
            Some(Agreed::File(synced)) => Some(synced),
            _ => None,
        }
    }

    pub(crate) fn record(&self) -> Option<Record> {
        match self.there {
            There::Present(record) => Some(record),
            _ => None,
        }
    }

    /// The hash of the local file, if it has been read.
    pub(crate) fn local_hash(&self) -> Option<Hash> {
        match self.here {
            Here::File(local) => local.content.map(|content| content.hash),
            _ => None,
        }
    }

    /// Whether the store has the very record that the base has noted.
    pub(crate) fn is_same_there(&self) -> bool {
        match (self.base, self.record()) {
            (Some(Agreed::File(synced)), Some(record)) => {
                synced.version == record.version && synced.content.hash == record.hash
            }
            (Some(Agreed::Folder(version)), Some(record)) => version == Some(record.version),
            _ => false,
        }
    }

    /// Whether the store has a record that cannot have followed the one in the base.
    pub(crate) fn has_fallen(&self) -> bool {
        let noted = self.base.and_then(Agreed::version);
        self.record().is_some_and(|record| Some(record.version) <= noted) && !self.is_same_there()
    }

    /// A file that was just looked at, with its content if an earlier stamp vouches for it.
    pub(crate) fn recognize(&self, file: LocalFile) -> Local {
        let earlier = match self.here {
            Here::File(local) => Some(local),
            _ => None,
        };
        let mut known = earlier.into_iter().chain(self.synced().map(Synced::local));
        let content = known.find_map(|local| {
            local.content.filter(|content| !content.is_racy && local.file.stamp == file.stamp)
        });
        Local { file, content }
    }
}

impl Agreed {
    pub(crate) fn version(self) -> Option<u64> {
        match self {
            Agreed::Folder(version) => version,
            Agreed::File(synced) => Some(synced.version),
        }
    }
}

impl Synced {
    pub(crate) fn local(self) -> Local {
        Local { file: self.file, content: Some(self.content) }
    }

    /// Whether the row was written in another state folder. It then proves only that a file with its content is unedited.
    pub(super) fn is_copied(self) -> bool {
        self.file.stamp.changed_ns == COPIED_NS
    }

    pub(super) fn to_copied(self) -> Synced {
        let stamp = crate::Stamp { inode: 0, changed_ns: COPIED_NS, ..self.file.stamp };
        Synced { file: LocalFile { stamp, ..self.file }, ..self }
    }

    /// The record that the store had, given its attributes.
    pub(crate) fn record(self, attributes: Attributes) -> Record {
        Record {
            version: self.version,
            size: self.file.stamp.size,
            hash: self.content.hash,
            attributes,
            is_unfinished: false,
        }
    }
}

impl Content {
    /// Of a file whose reading began at `now`.
    pub(crate) fn read(hash: Hash, file: LocalFile, now: Modified) -> Content {
        let is_young = |time_ns: i128| nanos(now).abs_diff(time_ns) < TICK_NS;
        Content {
            hash,
            is_racy: is_young(file.stamp.changed_ns.into()) || is_young(nanos(file.stamp.modified)),
        }
    }
}

pub(super) fn nanos(time: Modified) -> i128 {
    i128::from(time.seconds) * 1_000_000_000 + i128::from(time.nanos)
}

impl LocalFile {
    /// What is stored with it, in place of this record.
    pub(crate) fn attributes(self, replaced: Option<Record>) -> Attributes {
        let stored = replaced.is_some_and(|record| record.attributes.executable);
        Attributes { modified: self.stamp.modified, executable: self.executable.unwrap_or(stored) }
    }

    /// Whether it has these attributes, as far as its disk keeps them.
    pub(crate) fn has(self, attributes: Attributes) -> bool {
        self.stamp.modified.is_same(attributes.modified)
            && self.executable.is_none_or(|bit| bit == attributes.executable)
    }

    /// Stands for a file with this record that nobody has looked at. No real file has its stamp.
    pub(crate) fn unseen(record: Record) -> LocalFile {
        let stamp = crate::Stamp {
            inode: 0,
            size: record.size,
            modified: record.attributes.modified,
            changed_ns: i64::MIN,
        };
        LocalFile { stamp, executable: Some(record.attributes.executable) }
    }
}

impl Record {
    /// That of a folder, of which only the version matters.
    pub(crate) fn of_folder(version: u64) -> Record {
        let attributes = Attributes { modified: Modified { seconds: 0, nanos: 0 }, executable: false };
        Record { version, size: 0, hash: Hash::from([0; Hash::BYTES]), attributes, is_unfinished: false }
    }
}

impl From<Option<Record>> for There {
    fn from(record: Option<Record>) -> There {
        record.map_or(There::Absent, There::Present)
    }
}
