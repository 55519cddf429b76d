//! The kinds of errors: all that a program needs for its exit code.

use gossamer_proto::v1::Code;

/// The kind of an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The operation failed, and nothing was changed.
    Failed,
    /// The request can never succeed, because of a bad name or a bad address for example.
    Usage,
    /// No file has this name.
    NotFound,
    /// The condition (if-absent or if-version) was not met.
    Condition,
    /// There was no cluster, or no quorum, within the time limit; nothing was changed.
    Unavailable,
    /// The cluster refused the request.
    Refused,
    /// The change may or may not have happened.
    Unknown,
}

impl Kind {
    /// The process exit code for this kind: 1 failed or unknown, 2 usage, 3 not found, 4 condition, 5 no cluster,
    /// 6 refused.
    pub fn exit_code(self) -> u8 {
        match self {
            Kind::Failed | Kind::Unknown => 1,
            Kind::Usage => 2,
            Kind::NotFound => 3,
            Kind::Condition => 4,
            Kind::Unavailable => 5,
            Kind::Refused => 6,
        }
    }

    /// The kind of a failure that ends an operation.
    pub(crate) fn of(code: Code) -> Self {
        match code {
            Code::Invalid => Kind::Usage,
            Code::NotFound => Kind::NotFound,
            Code::Condition => Kind::Condition,
            Code::Full | Code::Unavailable | Code::Deadline => Kind::Unavailable,
            Code::Refused | Code::Removed => Kind::Refused,
            Code::Unknown | Code::Expired | Code::Parked => Kind::Unknown,
            Code::NoSpace | Code::Gone | Code::Corrupt | Code::Internal | Code::Unspecified => Kind::Failed,
        }
    }
}
