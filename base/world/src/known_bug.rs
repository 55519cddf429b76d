//! Bugs that this or other systems had. They are put back on purpose, to check that the simulation or the journeys find them.
//!
//! Without the cargo feature `known-bugs`, which only these tests turn on, [`is_back`] is `false` at compile time. With
//! the feature there is no bug either until [`bring_back`] names one, for the rest of the process.

/// A known bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KnownBug {
    /// The log reports entries as durable before it has synced them.
    AcknowledgedBeforeSync,
    /// A read uses a barrier that was requested before the read was claimed.
    BarrierBeforeClaim,
    /// A commit applies although it was sealed under another membership.
    SealedUnderAnotherMembership,
    /// A commit applies although chunks may have been collected since they were confirmed.
    CollectedUnderUncommitted,
    /// A node gets the id of a node that was removed.
    IdUsedTwice,
    /// A queue server accepts a result under an expired lease, and nodes deliver such results on their next stream.
    LateResultAccepted,
    /// A leader writes an entry of the next level although a member's program does not know that level, and the program skips the entry.
    NewBeforeLevel,
    /// A node whose disk hangs or is full keeps leading, because it still sends heartbeats.
    LeadsWithoutDisk,
    /// A node confirms chunks although their disk was taken out between the look-up and the end of the sync.
    ConfirmedOnFailedDisk,
    /// A write of a mount applies although its session has ended.
    WriteOfEndedSession,
    /// The leader takes a lease from a silent mount that still trusts it.
    TwoLeaseOwners,
    /// A copy of a file shares the references of its source, but is not counted. Deleting it frees the chunks of both.
    CopyInheritsOwner,
    /// A node drops a chunk on answers that are older than its own last confirmation of it.
    PinKeepsPendingDrop,
    /// An assignee permits a drop although it has yet to apply Collects that free its own copy.
    ConfirmedBeforeApplied,
    /// A node confirms chunks to one that has an older placement.
    ConfirmedUnderAnotherPlacement,
    /// A commit applies although it was sealed under another placement.
    SealedUnderAnotherPlacement,
    /// A chunk is dropped although its shard has fewer assignees than there should be copies.
    DroppedBelowCopies,
    /// An assignee permits a drop while its copy is only in the page cache.
    DroppedBeforeSync,
    /// Nodes that have just started drop chunks by a former placement.
    DroppedDuringReplay,
    /// A folder that has a new id confirms under a placement that lists its former id.
    FolderCountedTwice,
    /// A node passes as drained because it has no shards.
    DrainedWithoutPlacement,
    /// An arbiter that misses nothing counts as holding everything when the voters change.
    ArbiterCountedAsWhole,
    /// A new chunk is sealed on K pieces, which no loss may touch.
    SealedWithoutSparePiece,
    /// An assignee drops its whole copy before it has its own piece.
    DroppedBeforeOwnPiece,
    /// A piece counts for its position although it belongs to another K.
    PiecesOfTwoCodesMixed,
    /// A node keeps its former position in a row that has shifted.
    ShiftedRowUnnoticed,
    /// A chunk that a record names is sealed again on fewer than K pieces.
    DeduplicatedAgainstTornSet,
    /// A whole copy is dropped for parity that matches its own checksum, but not the chunk.
    WrongParityTrusted,
    /// A node with any piece of a chunk counts as having its own.
    AnyPieceCountsAsHealthy,
    /// The only voter commits an entry that its partner has not synced.
    CommittedWithoutPartner,
    /// The only voter stops waiting for its partner, although its log has no release.
    ReleasedOnlyInMemory,
    /// A commit applies although it was sealed before the pairing.
    SealedBeforePairing,
    /// A voter whose log ends paired leads after a start, although its partner has not answered.
    LeadsWithoutPartner,
    /// The changes of a transaction that precede a refused one stay applied.
    TransactionAppliedInPart,
    /// Undo since a moment takes the empty record with which a mount creates a file for that file's earlier state.
    UnfinishedSaveIsFirstState,
    /// Undo of a file brings back what a mount has stored in the middle of a save.
    UnfinishedSaveIsPrevious,
    /// Undo since a moment brings back journals that a mount has made and removed since.
    JournalsRevived,
    /// Undo since a moment does not count the files that were added since, and stay.
    AddedFilesUncounted,
    /// A rollback leaves the files that were added since its moment.
    RollbackKeepsAddedFiles,
    /// The backup with the highest log index counts as the newest, although a rehearsed restore has made it.
    BackupsOrderedByIndex,
    /// A new backup job prunes by the defaults, and not by the policy of the backups in its target.
    RetentionForgotten,
    /// The link to a deleted file shows the next file of that name.
    LinkOutlivesFile,
}

impl KnownBug {
    /// Those that the simulation has to find. The others are listed in `testing/journeys/`.
    pub const SIMULATED: [KnownBug; 34] = [
        KnownBug::AcknowledgedBeforeSync,
        KnownBug::BarrierBeforeClaim,
        KnownBug::SealedUnderAnotherMembership,
        KnownBug::CollectedUnderUncommitted,
        KnownBug::IdUsedTwice,
        KnownBug::LateResultAccepted,
        KnownBug::NewBeforeLevel,
        KnownBug::LeadsWithoutDisk,
        KnownBug::WriteOfEndedSession,
        KnownBug::TwoLeaseOwners,
        KnownBug::CopyInheritsOwner,
        KnownBug::ConfirmedOnFailedDisk,
        KnownBug::PinKeepsPendingDrop,
        KnownBug::ConfirmedBeforeApplied,
        KnownBug::ConfirmedUnderAnotherPlacement,
        KnownBug::SealedUnderAnotherPlacement,
        KnownBug::DroppedBelowCopies,
        KnownBug::DroppedBeforeSync,
        KnownBug::DroppedDuringReplay,
        KnownBug::FolderCountedTwice,
        KnownBug::DrainedWithoutPlacement,
        KnownBug::ArbiterCountedAsWhole,
        KnownBug::SealedWithoutSparePiece,
        KnownBug::DroppedBeforeOwnPiece,
        KnownBug::PiecesOfTwoCodesMixed,
        KnownBug::ShiftedRowUnnoticed,
        KnownBug::DeduplicatedAgainstTornSet,
        KnownBug::WrongParityTrusted,
        KnownBug::AnyPieceCountsAsHealthy,
        KnownBug::CommittedWithoutPartner,
        KnownBug::ReleasedOnlyInMemory,
        KnownBug::SealedBeforePairing,
        KnownBug::LeadsWithoutPartner,
        KnownBug::TransactionAppliedInPart,
    ];
}

#[cfg(feature = "known-bugs")]
static ACTIVE_BUG: std::sync::OnceLock<KnownBug> = std::sync::OnceLock::new();

/// Puts a bug back. Has no effect if one is back already.
#[cfg(feature = "known-bugs")]
pub fn bring_back(bug: KnownBug) {
    ACTIVE_BUG.get_or_init(|| bug);
}

/// Whether this bug is back.
#[cfg(feature = "known-bugs")]
pub fn is_back(bug: KnownBug) -> bool {
    ACTIVE_BUG.get() == Some(&bug)
}

/// Always `false`: without the feature, no bug can be put back.
#[cfg(not(feature = "known-bugs"))]
pub const fn is_back(_bug: KnownBug) -> bool {
    false
}
