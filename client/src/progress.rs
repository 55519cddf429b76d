//! Reports of the progress of long operations.

/// Receives the progress of an operation. The methods are called often and from within the operation, so
/// they must not block.
pub trait Progress: Send + Sync {
    /// The total number of bytes, once it is known; `None` for a stream of unknown length. Called again
    /// when a read starts over with another version.
    fn total(&self, bytes: Option<u64>);
    /// `bytes` more are done: sent, found to be there already, or written to the sink.
    fn moved(&self, bytes: u64);
    /// Nothing moves for now. `why` is the reason, in words for the user.
    fn waiting(&self, why: &str);
    /// Whether [`Progress::waiting`] reaches anybody. If not, the client asks the cluster for a reason only in time for its error: such
    /// questions add to the load of a busy cluster.
    fn wants_reasons(&self) -> bool {
        true
    }
}

/// Ignores all reports.
pub struct Silent;

impl Progress for Silent {
    fn total(&self, _bytes: Option<u64>) {}
    fn moved(&self, _bytes: u64) {}
    fn waiting(&self, _why: &str) {}
    fn wants_reasons(&self) -> bool {
        false
    }
}
