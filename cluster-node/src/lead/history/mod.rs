//! The leader's part in undo, snapshots, S3 versions and object locks.
//!
//! # Layout
//! - `change`: proposes the changes that clients ask for

mod change;

pub(super) use change::change;
