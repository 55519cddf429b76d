//! What a pair has left to do. Each run saves it, so that it can be shown without the cluster and the base.

use std::fs;

use gossamer_world::World;
use serde::{Deserialize, Serialize};

use super::notices::Notices;
use super::{STATUS_FILE, StateFolder};
use crate::{Name, Report, Trouble};

/// The content of the status file.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// When there was last nothing more to do.
    pub synced_ms: Option<u64>,
    /// Why the last attempt since then has failed.
    pub problem: Option<Problem>,
    /// The number of files that are not synced yet.
    /// While there is work.
    pub files_left: u64,
    /// A request was taken, and has no outcome yet.
    pub is_asked: bool,
    /// The outcome of the last round.
    pub remains: Remains,
    /// What the desktop has been told of that.
    pub notices: Notices,
}

/// Why an attempt has failed.
#[derive(Clone, Serialize, Deserialize)]
pub struct Problem {
    /// The exit code.
    pub code: u8,
    /// The error message.
    pub message: String,
}

/// A [`Report`] in JSON. Fields are only ever added.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Remains {
    /// The number of files in the pair.
    pub files: u64,
    /// The conflict copies.
    pub conflicts: Vec<String>,
    /// What could not be synced.
    pub unsynced: Vec<Unsynced>,
    /// Deleted in the store, and kept here until the user confirms.
    pub held_here: Vec<String>,
    /// Deleted here, and kept in the store until the user confirms.
    pub held_there: Vec<String>,
}

/// A name that is not synced.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unsynced {
    /// Its path in the pair.
    pub name: String,
    /// The reason.
    pub why: String,
    /// It will be synced without anybody's help.
    pub passing: bool,
    /// It waits for something, such as a program that has it open.
    pub waiting: bool,
    /// It is a symbolic link that is left out. That is no failure.
    pub skipped: bool,
}

impl Unsynced {
    /// Converts an entry of a report.
    pub fn of(left: &crate::Unsynced) -> Unsynced {
        Unsynced {
            name: left.name.clone(),
            why: left.trouble.to_string(),
            passing: left.trouble == Trouble::Unfinished,
            waiting: !left.trouble.is_failure(),
            skipped: left.trouble.is_skipped_link(),
        }
    }
}

impl Status {
    /// Reads the status file.
    /// A file that is missing or damaged says nothing.
    pub fn read(state: &StateFolder) -> Status {
        let bytes = fs::read(state.path(STATUS_FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }
}

impl Remains {
    /// Converts a report.
    pub fn of(report: &Report) -> Remains {
        let texts = |names: &[Name]| names.iter().map(Name::to_string).collect();
        Remains {
            files: report.files,
            conflicts: texts(&report.conflicts),
            unsynced: report.unsynced.iter().map(Unsynced::of).collect(),
            held_here: texts(&report.held_here),
            held_there: texts(&report.held_there),
        }
    }

    /// What tells two rounds apart. A reason may name a temporary file, which is another at each attempt.
    pub fn without_reasons(&self) -> Remains {
        let mut remains = self.clone();
        remains.unsynced.iter_mut().for_each(|left| left.why.clear());
        remains
    }
}

/// The time of the wall clock, as the status file has it.
pub fn now_ms() -> u64 {
    World::real().clock.unix_ms()
}
