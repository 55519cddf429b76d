//! The operations of a history.

/// The register that an operation is about.
pub type Name = String;

/// Identifies what a put wrote. A put without an answer may be repeated with the same value.
pub type Value = u64;

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// Writes a value, possibly under a condition.
    Put {
        /// The value to write.
        value: Value,
        /// The condition under which it is written.
        condition: Condition,
    },
    /// Reads the register.
    Get,
    /// Deletes the register's content.
    Delete,
    /// Changes nothing, and fails its transaction unless the condition holds.
    Require(Condition),
}

/// The condition of a put, or of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The put always happens.
    None,
    /// The put happens only if the name does not exist.
    IfAbsent,
    /// The put happens only if the name has this version.
    IfVersion(u64),
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Return {
    /// A put succeeded and created this version.
    Written(u64),
    /// A get found a value.
    Found {
        /// The version of the value.
        version: u64,
        /// The value.
        value: Value,
    },
    /// A get or delete found no such name.
    Nothing,
    /// A delete removed this version.
    Removed(u64),
    /// A delete or condition was part of a transaction that succeeded.
    Committed,
    /// The condition of a put or transaction was not met.
    ConditionFailed,
    /// The request certainly had no effect.
    Failed,
    /// The request may have taken effect, or may still do so.
    Unknown,
}

/// One operation. Its times may come from any clock, as long as it is the same for the whole history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The name that it is about.
    pub name: Name,
    /// The request.
    pub call: Call,
    /// The outcome.
    pub outcome: Return,
    /// When the request was sent.
    pub called_at: u64,
    /// When the answer arrived.
    pub returned_at: u64,
}

/// The operations of one transaction, on different names and with the same times. If it was refused, all have [failed](Return::Failed),
/// except the one that caused it.
pub type Transaction = Vec<Operation>;
