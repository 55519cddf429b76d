//! What people do. Each act tells the ledger which content it saves, and which it replaces or deletes.

mod database;
mod git;
mod local;
mod remote;

pub(crate) use self::database::DatabaseUser;
pub(crate) use self::git::{Command, GitUser};
pub(crate) use self::local::LocalUser;
pub(crate) use self::remote::RemoteUser;
