//! Files that belong together (ADR 124). The planner decides each name by itself; a set may then keep that step from being taken.
//!
//! - `git`: the names and formats in a repository, which is planned as a whole instead
//! - `sqlite`: a database, and the files that SQLite keeps beside it

pub(crate) mod git;
mod sqlite;

pub(crate) use self::sqlite::{Databases, list_journals, list_members};
