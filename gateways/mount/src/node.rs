//! A file or folder that the kernel knows.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;
use std::time::SystemTime;

use gossamer_client::mount::{Entry, File, Inode, Metadata, Volume};
use gossamer_client::{Hash, Modified};
use gossamer_proto::v1::LinkedFile;
use rustix::fs::FileType;
use rustix::io::Errno;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::content::draft::Draft;
use crate::names::find::CACHE_TIME;
use crate::names::path;

/// The inode number that programs see. It is the stored one wherever that is unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct NodeId(pub(crate) u64);

impl NodeId {
    pub(crate) const ROOT: NodeId = NodeId(1);

    pub(crate) fn of(entry: &Entry) -> NodeId {
        NodeId(entry.metadata.inode.0)
    }

    /// An id that no stored inode has.
    pub(crate) fn derived(from: impl std::hash::Hash) -> NodeId {
        let mut hasher = DefaultHasher::new();
        from.hash(&mut hasher);
        NodeId(hasher.finish() | 1 << 63)
    }
}

/// Where the record of a node is.
#[derive(Clone)]
pub(crate) enum Place {
    /// Under its path, unless another client has changed that.
    Stored,
    /// Nowhere yet: an exclusive mount stores a new file together with its content.
    Delayed,
    /// Under an internal name, because it was removed while it was open.
    Kept,
    Removed,
    /// Nowhere: this is `.snapshots`.
    Snapshots,
    /// In the snapshot with this number. With 0, it is a file of the present that a folder covers.
    Past(u64, Arc<Volume>),
    /// Nowhere: this is the folder of [previous versions](crate::names::versions).
    Versions,
    /// Nowhere: this leads to the snapshots that were taken in this second of Unix time.
    Second(u64),
    /// In a [drop folder](crate::drops), from which the key cannot read it.
    Dropped,
}

impl Place {
    pub(crate) fn is_read_only(&self) -> bool {
        matches!(self, Place::Snapshots | Place::Past(..) | Place::Versions | Place::Second(_))
    }

    /// Whether no other mount can lock the node, or give it a name.
    pub(crate) fn is_private(&self) -> bool {
        self.is_read_only() || matches!(self, Place::Dropped)
    }
}

pub(crate) struct Node {
    pub(crate) path: String,
    /// The newest version at which it is known to have had this path.
    pub(crate) named: u64,
    pub(crate) place: Place,
    /// The newest version that is known; that of `file`, if there is one.
    pub(crate) entry: Entry,
    /// Set if it has or had hard links. `path` is then any one of its names.
    pub(crate) linked: Option<LinkedFile>,
    /// The name that this mount has last linked to it. It may be gone.
    pub(crate) last_link: Option<Box<str>>,
    /// What reads and the draft build on.
    pub(crate) file: Option<File>,
    /// A version, and the number of its chunks that have patches.
    pub(crate) patched_chunks: Option<(u64, u64)>,
    pub(crate) draft: Option<Box<Draft>>,
    pub(crate) turn: Arc<Mutex<()>>,
    /// While this is set, a newer version may be the draft itself, and must not become its base.
    pub(crate) is_committing: bool,
    /// Batches of chunks that are on their way to the cluster.
    pub(crate) staging: usize,
    /// How often a draft was dropped, and the last reason.
    pub(crate) losses: (u64, Errno),

    pub(crate) lookups: u64,
    pub(crate) handles: usize,
    /// Handles for writing whose first `close` is still to come.
    pub(crate) writers: usize,
    /// The content that the kernel was last given.
    pub(crate) content: Option<Hash>,
    pub(crate) has_old_pages: bool,
    /// When another client was seen to rename it, or a hard link came or went. For a folder: to move out the last name that has left it.
    pub(crate) moved: Option<Instant>,
    /// What `named` was when no move in steps explained why it is gone.
    pub(crate) sought: Option<u64>,
    /// When a name in this folder last came or went, as this mount [guesses](crate::names::times).
    pub(crate) touched: Option<Modified>,
}

impl Node {
    pub(crate) fn new(entry: Entry, place: Place) -> Node {
        Node {
            path: path::of(&entry.name).to_owned(),
            named: 0,
            place,
            entry,
            linked: None,
            last_link: None,
            file: None,
            patched_chunks: None,
            draft: None,
            turn: Arc::default(),
            is_committing: false,
            staging: 0,
            losses: (0, Errno::IO),
            lookups: 0,
            handles: 0,
            writers: 0,
            content: None,
            has_old_pages: false,
            moved: None,
            sought: None,
            touched: None,
        }
    }

    /// Whether an entry at its path is a version of this node. The inode of a folder may change when it gets a record, or is renamed.
    pub(crate) fn is(&self, entry: &Entry) -> bool {
        let may_differ = self.entry.version == 0 || path::of(&self.entry.name) != self.path;
        self.entry.is_folder() == entry.is_folder()
            && (self.entry.metadata.inode == entry.metadata.inode || (entry.is_folder() && may_differ))
    }

    /// Whether this is a folder that the store loses with its last file, although nobody has removed or renamed it.
    pub(crate) fn is_implied(&self) -> bool {
        self.entry.is_folder() && self.entry.version == 0 && self.moved.is_none() && !path::is_top(&self.path)
    }

    /// Whether the kernel can only have reached it by its path. It may have taken another hard link, a name that is gone, or a snapshot,
    /// which shows its folder at another depth.
    pub(crate) fn has_one_place(&self) -> bool {
        matches!(self.place, Place::Stored | Place::Delayed)
            && self.linked.is_none()
            && !self.has_just_moved()
    }

    /// Whether the kernel may still know it by a former name.
    pub(crate) fn has_just_moved(&self) -> bool {
        self.moved.is_some_and(|at| at.elapsed() < 2 * CACHE_TIME)
    }

    /// Notes a version of a node that needs no content.
    pub(crate) fn note(&mut self, entry: &Entry) {
        if self.file.is_none() && entry.version > self.entry.version {
            // A rename leaves the stored time as it is.
            self.touched.take_if(|_| entry.name == self.entry.name);
            self.entry = entry.clone();
        }
    }

    /// Notes how many names it has.
    pub(crate) fn note_links(&mut self, file: LinkedFile) {
        let known = self.linked.filter(|known| known.id == file.id);
        if known.is_some_and(|known| known.index > file.index) {
            return;
        }
        if known.is_some_and(|known| known != file) {
            // The kernel may still lead a name here that belongs to another file by now.
            self.moved = Some(Instant::now());
        }
        self.linked = Some(file);
    }

    /// The number of its names, while it has any.
    pub(crate) fn names(&self) -> u32 {
        self.linked.map_or(1, |file| file.names)
    }

    pub(crate) fn size(&self) -> u64 {
        self.draft.as_ref().map_or(self.entry.size, |draft| draft.content.size())
    }

    pub(crate) fn metadata(&self) -> Metadata {
        let mut metadata = self.entry.metadata;
        if let Some(touched) = self.touched {
            (metadata.modified, metadata.changed) = (touched, touched.max(metadata.changed));
        }
        if let Some(file) = self.linked {
            metadata.changed = metadata.changed.max(Modified::of_ms(file.changed_ms));
        }
        self.draft.as_ref().map_or(metadata, |draft| draft.metadata(metadata))
    }
}

/// A folder without a record.
pub(crate) fn plain_folder(name: &str) -> Entry {
    let (mode, never) = (FileType::Directory.as_raw_mode() | 0o755, Modified::of_ms(0));
    let inode = Inode(NodeId::derived(name).0 >> 1);
    let metadata = Metadata { inode, mode, uid: None, gid: None, modified: never, changed: never };
    Entry { name: format!("{}/", path::of(name)), size: 0, version: 0, metadata }
}

pub(crate) fn now() -> Modified {
    time_of(SystemTime::now())
}

pub(crate) fn time_of(time: SystemTime) -> Modified {
    const SECOND_NANOS: i128 = 1_000_000_000;
    let nanos = match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(after) => after.as_nanos() as i128,
        Err(before) => -(before.duration().as_nanos() as i128),
    };
    Modified { seconds: nanos.div_euclid(SECOND_NANOS) as i64, nanos: nanos.rem_euclid(SECOND_NANOS) as u32 }
}
