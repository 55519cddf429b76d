//! What a file holds. Only identity, size and hash matter, so there are no bytes.

use std::fmt;

use gossamer_pair::Hash;

/// The content of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Content {
    /// Also what a power cut leaves of a new file.
    Empty,
    /// What a mount has stored in the middle of a save.
    Half,
    /// What a user has saved. No two saves have the same number.
    Saved(u32),
    /// A SQLite database after the commits with this number.
    Database(u32),
    /// The write-ahead log that makes a database into the one with this number.
    Log(u32),
    Git(GitFile),
}

/// A file in a git repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum GitFile {
    /// `HEAD`, or a lock of git.
    Plain,
    /// It names this commit.
    Reference(u32),
    /// It has the files of a commit, and the times of a `git status`.
    Index {
        commit: u32,
        refresh: u32,
    },
    Object(u32),
    Pack(u32),
    PackIndex(u32),
    /// `objects/info/packs`, which names this pack.
    PackList(u32),
    /// What an engine has created, by its size and hash.
    Created(u64, Hash),
}

impl GitFile {
    /// The engine parses an index, so that is a real one, with one entry. So is a pack list.
    pub(crate) fn to_bytes(self) -> Vec<u8> {
        if let GitFile::PackList(pack) = self {
            return format!("P pack-{pack}.pack\n\n").into_bytes();
        }
        let GitFile::Index { commit, refresh } = self else { return format!("{self:?}").into_bytes() };
        let times = refresh.to_be_bytes().repeat(6);
        let id = commit.to_be_bytes().repeat(5);
        [&b"DIRC\0\0\0\x02\0\0\0\x01"[..], &times, &[0; 16], &id, b"\0\x01a\0", &[0; 20]].concat()
    }
}

impl Content {
    /// Most contents have the same size, so that it does not give an edit away. The others take the engine's way for large files.
    pub(crate) fn size(self) -> u64 {
        match self {
            Content::Empty => 0,
            Content::Saved(number) if number % 7 == 0 => 2 << 20,
            Content::Half | Content::Saved(_) | Content::Log(_) => 100,
            Content::Database(_) => 4096,
            Content::Git(GitFile::Created(size, _)) => size,
            Content::Git(GitFile::Pack(_)) => 2 << 20,
            Content::Git(file) => file.to_bytes().len() as u64,
        }
    }

    /// Its first bytes.
    pub(crate) fn start(self) -> Vec<u8> {
        match self {
            Content::Empty => Vec::new(),
            Content::Half | Content::Saved(_) => b"text".to_vec(),
            Content::Database(_) => b"SQLite format 3\0".to_vec(),
            Content::Log(_) => vec![0x37, 0x7f, 0x06, 0x82],
            Content::Git(file) => file.to_bytes(),
        }
    }

    pub(crate) fn hash(self) -> Hash {
        match self {
            Content::Empty => Hash::of(b""),
            Content::Half => Hash::of(b"half"),
            Content::Saved(number) | Content::Database(number) => Hash::of(&u64::from(number).to_le_bytes()),
            Content::Log(number) => Hash::of(&number.to_le_bytes()),
            Content::Git(GitFile::Created(_, hash)) => hash,
            Content::Git(file) => Hash::of(&file.to_bytes()),
        }
    }
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Content::Empty => f.write_str("<empty>"),
            Content::Half => f.write_str("<half>"),
            Content::Saved(number) | Content::Database(number) => write!(f, "<{number}>"),
            Content::Log(number) => write!(f, "<log for {number}>"),
            Content::Git(file) => write!(f, "<{file:?}>"),
        }
    }
}
