//! Bugs that other programs for two-way sync had. They are put back on purpose, to check that the simulation finds them.
//!
//! Without the cargo feature `known-bugs`, which only the simulation turns on, [`is_back`] is `false` at compile time.

/// A known bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KnownBug {
    /// A put replaces whatever version the store has by then.
    UnconditionalPut,
    /// Of two edits, the one with the later time replaces the other.
    NewestTimeWins,
    /// A download replaces the local file without a look at it, and without the trash.
    UnscannedEditOverwritten,
    /// A deletion takes the file that has the name in another spelling, so a rename that changes only the case deletes the file.
    CaseRenameDeletes,
    /// What a restored cluster lacks counts as deleted, and its older versions count as edits.
    EpochIgnored,
    /// What cannot be read, on either side, counts as deleted.
    UnknownIsAbsent,
    /// The base is committed although the files that it describes are not flushed.
    BaseBeforeFlush,
    /// A file in the trash is never compared with the content that it should have.
    TrashUnchecked,
    /// A folder without its state folder, or with a copy of it, is synced as usual.
    MarkerIgnored,
    /// A database and its journal are synced like any two files.
    DatabaseUnrecognized,
    /// The former name of a moved file is deleted although the new one was refused.
    HalfMove,
    /// A mount point whose disk is missing counts as emptied.
    MountPointForgotten,
    /// The files of a backup that is put over the folder count as edits.
    OldFilesSpread,
    /// An edit stays under the former name of a renamed folder, and nobody is told.
    EditStranded,
    /// After a conflict, the save of an editor that has not reloaded the file counts as an edit of the other version.
    StaleEditor,
    /// The files of a git repository are synced one by one.
    RepositoryUnrecognized,
    /// `git status` changes a repository.
    ReadingIsAChange,
    /// If both sides have changed a repository, the state of the store replaces the local one without a copy.
    StoredStateWins,
    /// Objects are deleted in the store although another laptop is about to send a state that needs them.
    PruningUnannounced,
}

impl KnownBug {
    /// All of them.
    pub const ALL: [KnownBug; 19] = [
        KnownBug::HalfMove,
        KnownBug::MountPointForgotten,
        KnownBug::OldFilesSpread,
        KnownBug::EditStranded,
        KnownBug::StaleEditor,
        KnownBug::UnconditionalPut,
        KnownBug::NewestTimeWins,
        KnownBug::UnscannedEditOverwritten,
        KnownBug::CaseRenameDeletes,
        KnownBug::EpochIgnored,
        KnownBug::UnknownIsAbsent,
        KnownBug::BaseBeforeFlush,
        KnownBug::TrashUnchecked,
        KnownBug::MarkerIgnored,
        KnownBug::DatabaseUnrecognized,
        KnownBug::RepositoryUnrecognized,
        KnownBug::ReadingIsAChange,
        KnownBug::StoredStateWins,
        KnownBug::PruningUnannounced,
    ];
}

#[cfg(feature = "known-bugs")]
thread_local! {
    static ACTIVE_BUG: std::cell::Cell<Option<KnownBug>> = const { std::cell::Cell::new(None) };
}

/// Puts one bug back, or none, for the engines that run on this thread.
#[cfg(feature = "known-bugs")]
pub fn bring_back(bug: Option<KnownBug>) {
    ACTIVE_BUG.set(bug);
}

/// Whether this bug is back.
#[cfg(feature = "known-bugs")]
pub fn is_back(bug: KnownBug) -> bool {
    ACTIVE_BUG.get() == Some(bug)
}

/// Always `false`: without the feature, no bug can be put back.
#[cfg(not(feature = "known-bugs"))]
pub const fn is_back(_bug: KnownBug) -> bool {
    false
}
