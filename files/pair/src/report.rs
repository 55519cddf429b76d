//! What the engine tells its caller. It prints nothing itself.

use crate::link::SkippedLink;
use crate::{BaseError, Name, StoreError};

/// Something that was done, or that a dry run would do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action {
    /// The side that is changed.
    pub side: Side,
    /// The file or folder.
    pub name: Name,
    /// What happens to it.
    pub verb: Verb,
}

/// One of the two sides of a pair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The local folder.
    Here,
    /// The store.
    There,
}

/// What happens to a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verb {
    /// It is made or replaced.
    Write {
        /// The content that is sent. None is for a folder, for attributes, and for content that the side has already.
        sent_bytes: u64,
    },
    /// It takes the place of another name.
    Move {
        /// The former name.
        from: Name,
    },
    /// It is deleted. A local file goes to the trash.
    Delete,
    /// What it held becomes a conflict copy.
    Conflict {
        /// The name of the copy.
        copy: Name,
    },
}

/// A name that is not synced. For a folder, this includes all that it holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unsynced {
    /// It need not be a valid [`Name`].
    pub name: String,
    /// Why not.
    pub trouble: Trouble,
}

/// Why a name is not synced. Each text ends with a remedy, or says that none is needed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Trouble {
    /// It is a link or the like, or a name that this disk cannot hold. The text has its own remedy.
    #[error("{0}")]
    Unsupported(String),
    /// It is a symbolic link that is not synced, or lies behind one.
    #[error("{0}")]
    Link(SkippedLink),
    /// It differs only in case or Unicode form from a name on this disk.
    #[error("this disk treats it as the same name as an existing file; rename one of the two in the store")]
    Twin,
    /// The store refuses it.
    #[error("{0}; ask an owner of the folder for the right, or --exclude it")]
    Denied(String),
    /// A mount is in the middle of saving it.
    #[error("it is still being saved in the store, and will be synced afterwards")]
    Unfinished,
    /// It belongs to a SQLite database that has to wait. A [`Report`] lists the database.
    #[error("{cause}")]
    Database {
        /// The name of the database.
        name: Name,
        /// What it waits for.
        cause: Wait,
    },
    /// It is a side file of a SQLite database, without anything that the database lacks. No [`Report`] lists it.
    #[error("it belongs to a SQLite database, which does not need it")]
    SideFile,
    /// Syncing it could spread an accident.
    #[error("{0}")]
    Held(Hold),
    /// The ignore file is invalid, for this reason. A [`Report`] lists that file, and not the names that wait for it.
    #[error("{0}. Nothing is uploaded until this file is corrected")]
    IgnoreFile(String),
    /// It is a git repository that has to wait.
    #[error("{0}")]
    Repository(RepositoryWait),
    /// It is a git repository, and the cluster is below level 5.
    #[error(
        "a git repository is sent only when the cluster has reached level 5; `gossamer status` shows what that waits for"
    )]
    NoTransactions,
    /// It has changed during each of several attempts.
    #[error("it keeps changing; close the program that writes it, or --exclude it")]
    Restless,
    /// Reading or writing it has failed.
    #[error("{0}. It is retried automatically, unless you --exclude it")]
    Failed(String),
}

/// Why a change that may not be meant waits for the user.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Hold {
    /// The store has ignore rules that may apply to it.
    #[error("it waits until {} has been downloaded", crate::IGNORE_FILE)]
    IgnoreFile,
    /// It was moved on the disk, and the store lacks the new name.
    #[error(
        "it was moved to {to}, and stays in the store until that is synced; if that is refused, move it back"
    )]
    MovedHere {
        /// The new name, or the refused folder that holds it.
        to: String,
    },
    /// It was moved in the store, and the disk lacks the new name.
    #[error(
        "it was moved to {to} in the store, and stays here until that is synced; if that is refused, rename it there"
    )]
    MovedThere {
        /// The new name.
        to: String,
    },
    /// It may have been moved with its folder, and edited.
    #[error("it was in one folder with {file}, whose move is not synced, and stays until that is")]
    MovedWith {
        /// The former name of a file whose new name is known.
        file: Name,
    },
    /// Another disk was mounted on this folder, and is not any more.
    #[error(
        "the disk that was mounted here is missing; mount it, or let --refetch fetch its files, or let --yes delete \
         them in the store"
    )]
    MissingDisk,
    /// It seems to come from a backup that was put over the folder.
    #[error(
        "it seems to come from a backup, as several files have gone back in time; --yes sends it, and --refetch moves \
         it to .gossamer-pair/rejected/ and restores what the store has"
    )]
    OldFile,
}

impl Trouble {
    /// Whether a step has failed, or cannot be taken. Any other trouble is a wait.
    pub fn is_failure(&self) -> bool {
        use Trouble::{Denied, Failed, Held, IgnoreFile, Link, NoTransactions, Twin, Unsupported};
        matches!(self, Unsupported(_) | Twin | Denied(_) | IgnoreFile(_) | NoTransactions | Failed(_))
            || matches!(self, Link(_) | Held(Hold::MissingDisk | Hold::OldFile))
    }

    /// Whether it is a symbolic link that is not synced. A run succeeds all the same.
    pub fn is_skipped_link(&self) -> bool {
        matches!(self, Trouble::Link(_))
    }
}

/// What a SQLite database waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Wait {
    /// A program on this laptop has it open, or has left a journal.
    #[error(
        "this SQLite database is in use, and will be synced when it is closed; if no program has it open, open and close it once"
    )]
    InUseHere,
    /// The store has a journal for it.
    #[error(
        "the store has a journal of this SQLite database, which will be synced when it is closed in the mount that \
         uses it, or closed and synced on the laptop that does"
    )]
    InUseThere,
    /// A program in a mount holds a lock on it.
    #[error("this SQLite database is in use in a mount, and will be synced when it is closed there")]
    LockedThere,
}

/// What a git repository waits for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RepositoryWait {
    /// This lock is on the disk.
    #[error(
        "this git repository is locked, and will be synced when git has finished; if no git is running, delete {0}"
    )]
    LockedHere(Name),
    /// This lock is in the store.
    #[error(
        "this git repository is locked in the store, and will be synced when git has finished there; if no git is running \
         in a mount, delete {0} with `gossamer rm`"
    )]
    LockedThere(Name),
    /// A side is not at rest.
    #[error("this git repository keeps changing {}, and will be synced after two quiet seconds", describe_side(*.0))]
    Busy(Side),
    /// This name in it is not synced.
    #[error("this git repository is synced only as a whole, and waits for {0}")]
    Member(Name),
    /// A side has only a part of it, and lacks this name.
    #[error("this git repository has no {name} {}; restore that, or delete the rest", describe_side(*.side))]
    Incomplete {
        /// Where it is missing.
        side: Side,
        /// A file or folder that a repository has.
        name: Name,
    },
}

fn describe_side(side: Side) -> &'static str {
    match side {
        Side::Here => "on this computer",
        Side::There => "in the store",
    }
}

/// The state of a pair when there is nothing more to do for now.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// How many files both sides have had in common.
    pub files: u64,
    /// The conflict copies in the folder, whoever has made them.
    pub conflicts: Vec<Name>,
    /// What is left out, in the order of names.
    pub unsynced: Vec<Unsynced>,
    /// Files that were deleted in the store, and stay here until an [`Order`](crate::Order) comes.
    pub held_here: Vec<Name>,
    /// Files that were deleted here, and stay in the store until an [`Order`](crate::Order) comes.
    pub held_there: Vec<Name>,
}

/// What a run would do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Preview {
    /// In the order of names.
    pub actions: Vec<Action>,
    /// What it would leave.
    pub report: Report,
}

/// News from a run.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// Something was done.
    Did(&'a Action),
    /// Work has begun or advanced.
    Progress {
        /// The names that are still to be compared or sent.
        names_left: u64,
        /// Their size.
        bytes_left: u64,
    },
    /// Nothing is running, and no deletion waits for its quiet seconds. Follows all work, and each listing of the store.
    Settled(&'a Report),
    /// These names are not synced, while a watch has other work. It comes every few seconds, and lacks those that are being tried again.
    Troubled(&'a [Unsynced]),
    /// The base no longer describes a side. What differs is kept on both, and nothing is deleted.
    Joined(Join),
}

/// Why the sides are joined anew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Join {
    /// The state folder is a copy.
    CopiedState,
    /// The cluster was restored, recovered or rolled back.
    RestoredStore,
}

/// Why a run has ended early. Nothing is lost, and a later run goes on.
#[derive(Debug, thiserror::Error)]
pub enum Stop {
    /// The state folder is gone, or is another one. Open the base anew before the next run.
    #[error("the folder is not there, or its disk is not mounted")]
    Unmounted,
    /// The base belongs to another cluster or folder.
    #[error("the folder is paired with {paired}, and not with {found}")]
    OtherPlace {
        /// The place in the base.
        paired: String,
        /// The place that has answered.
        found: String,
    },
    /// The store cannot be reached or listed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The top of the folder cannot be read, or its state folder cannot be written.
    #[error("the folder cannot be used: {0}")]
    Folder(#[from] crate::FolderError),
    /// The base cannot be read or written. Open it anew before the next run.
    #[error(transparent)]
    Base(#[from] BaseError),
}
