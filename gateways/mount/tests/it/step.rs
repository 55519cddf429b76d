//! The system calls of the test, and their answers. A step prints as the Rust that [`kept`](crate::kept) takes.

use std::collections::BTreeMap;

use gossamer_client::Bytes;
use gossamer_mount::stand_in::Sharing;
use rustix::fs::FileType;

/// One of the two mounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Side {
    Left,
    Right,
}

impl Side {
    pub(crate) const BOTH: [Side; 2] = [Side::Left, Side::Right];

    pub(crate) fn other(self) -> Side {
        if self == Side::Left { Side::Right } else { Side::Left }
    }
}

/// Relative to the mounted folder, which is the empty one.
pub(crate) type Path = &'static str;

/// The number of an open file. Each side has its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fd(pub(crate) u8);

pub(crate) type Step = (Side, Call);

#[derive(Clone, Copy, Debug)]
pub(crate) enum Call {
    /// With `O_RDWR | O_CREAT`.
    Open(Fd, Path, IfExists),
    Write(Fd, Position, Data),
    /// A write and an `fsync`, of which either may report an error.
    WriteAndSync(Fd, Position, Data),
    /// `copy_file_range` from the first file to the second.
    CopyRange(Fd, Fd, Span),
    Truncate(Fd, usize),
    /// From this offset to the end.
    Read(Fd, usize),
    Fsync(Fd),
    /// `None` unlocks.
    Flock(Fd, Option<Sharing>),
    Close(Fd),
    MakeFolder(Path),
    MakeLink(Path, Data),
    MakeHardLink(Path, Path),
    Rename(Path, Path),
    /// `unlink` or `rmdir`.
    Remove(Path),
    ChangeMode(Path, u32),
    /// `None` removes it.
    ChangeXattr(Path, &'static str, Option<Data>),
    /// Looks at the attributes, and then at the content of a file, the target of a link or the names in a folder.
    Inspect(Path),
    /// Longer than anything may lag or stay unstored.
    Pause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum IfExists {
    Keep,
    /// `O_TRUNC`.
    Empty,
    /// `O_EXCL`.
    Fail,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Position {
    At(usize),
    /// `O_APPEND`.
    End,
}

/// What is copied. The source may end earlier.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) length: usize,
}

/// Bytes that count up from `first`. They are never zero, and their period divides no size of a chunk.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Data {
    pub(crate) first: u8,
    pub(crate) length: usize,
}

impl Data {
    pub(crate) fn to_bytes(self) -> Bytes {
        (1..=u8::MAX).cycle().skip_while(|byte| *byte < self.first).take(self.length).collect()
    }
}

/// What a call shows. Whatever it does not look at is empty.
#[derive(Default, PartialEq)]
pub(crate) struct Answer {
    pub(crate) attributes: Option<Attributes>,
    /// Each with whether it is a folder.
    pub(crate) names: BTreeMap<String, bool>,
    pub(crate) content: Bytes,
    /// The link count, unless it is a folder.
    pub(crate) links: Option<u32>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Attributes {
    pub(crate) kind: FileType,
    pub(crate) permissions: u32,
    pub(crate) xattrs: BTreeMap<String, Bytes>,
}

impl Answer {
    /// Says how this differs from what was expected, without printing a whole file.
    pub(crate) fn describe_difference(&self, expected: &Answer) -> String {
        let common =
            self.content.iter().zip(&expected.content).take_while(|(one, other)| one == other).count();
        let [found, expected] = [self, expected].map(|Answer { attributes, names, content, links }| {
            let next = &content[common..content.len().min(common + 8)];
            format!(
                "{attributes:?}, {links:?} links, names {names:?}, {} bytes with {next:?} at {common}",
                content.len()
            )
        });
        format!("   found {found}\nexpected {expected}")
    }
}
