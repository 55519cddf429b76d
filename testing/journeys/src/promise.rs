//! What the manual promises. A failure names one promise, so that shrinking and the search for a known bug stay with the same fault.

use std::fmt::Debug;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Promise {
    #[error("an allowed operation succeeds")]
    Succeeds,
    #[error("all interfaces show what was stored")]
    SameFiles,
    #[error("a transaction changes all of its files if its conditions hold, and otherwise none")]
    AllOrNothing,
    #[error("undo of a file gives its previous save")]
    PreviousSave,
    #[error(
        "undo of a folder gives all that was deleted, and no journal that came and went since the moment"
    )]
    DeletedFilesReturn,
    #[error("undo with --replace gives each file as it was before its first change")]
    StateBeforeChanges,
    #[error("undo with --replace counts the added files that stay")]
    DifferencesAreReported,
    #[error("a rollback makes the folder equal to the moment")]
    RollbackEqualsMoment,
    #[error("a restore gives the last backup that was written")]
    NewestBackup,
    #[error("pruning obeys the last policy")]
    Retention,
    #[error("the count of a bucket equals its listing")]
    Counted,
    #[error("a quota refuses what would exceed it, with the usual error of each interface")]
    QuotaRefuses,
    #[error("without room, the call that needs it fails, and all that was accepted is stored")]
    AcceptedIsStored,
    #[error("links and keys read what was shared")]
    SharedAccess,
    #[error("links and keys read nothing else")]
    NoOtherAccess,
}

impl Promise {
    /// Fails with this promise as the cause, unless the two are equal.
    pub(crate) fn compare<T: PartialEq + Debug>(
        self,
        what: &str,
        seen: T,
        expected: T,
    ) -> anyhow::Result<()> {
        if seen == expected {
            return Ok(());
        }
        Err(anyhow::Error::new(self).context(format!("{what}: {seen:?}, but expected {expected:?}")))
    }

    /// Any error that no comparison has caused means that an operation has failed.
    pub(crate) fn broken_by(error: &anyhow::Error) -> Promise {
        error.downcast_ref().copied().unwrap_or(Promise::Succeeds)
    }
}
