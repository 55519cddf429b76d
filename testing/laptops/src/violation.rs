//! How a seed can fail.

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// Invariant 1, with the name that the content has in the trace.
    #[error("{0} is lost, although no user has replaced or deleted it")]
    Lost(String),
    /// Invariant 1, although another copy may have remained.
    #[error("an engine has removed {0}, although nobody has replaced, deleted or renamed it")]
    Removed(String),
    /// Invariant 5.
    #[error("after an accident, {0} is missing where it belongs")]
    Displaced(String),
    /// Invariant 2.
    #[error("after healing, {0}")]
    Disagreement(String),
    /// Invariant 2: the engines go on and on, or a fresh run finds work.
    #[error("the laptops do not come to rest: {0}")]
    Restless(String),
    /// Invariant 3.
    #[error("although no two users changed the same file at once and nothing failed, {0}")]
    Meddled(String),
    /// Invariant 6.
    #[error("a git repository is damaged: {0}")]
    Repository(String),
    /// Content from the middle of a mount's save is in a laptop's folder.
    #[error("half a file has reached {0}")]
    HalfFile(String),
    /// A run has ended with an error that no fault explains, or has panicked.
    #[error("a run has failed without a cause: {0}")]
    Stopped(String),
}
