//! What users do with the store, once for the command line and the page (ADR 81). This crate prints nothing, and asks nobody.
//!
//! # Layout
//! - [`copy`], [`remove`], [`undo`], [`rollback`]: each makes a `Plan`, which the caller shows or confirms, and then runs it. An
//!   [`Observer`] gets each step, and the [`Outcome`] has the failures
//! - [`versions`]: those of a file, also under its former names; [`purge`]: drops old ones
//! - [`Consequences`]: what any other change would do, and the question that a harmful one needs answered
//! - [`unfinished`]: lists, resumes and discards uploads in parts
//! - [`folder`]: makes an empty one; [`other_name`]: what to call something whose name is taken
//! - `names`: reads many names; `clash`: finds files that would have the name of a folder; [`condition`]: checks one for a dry run
//! - [`health`], [`quota`], [`settings`], [`rights`]: the texts that people read about the cluster, and the input that they type
//! - [`retention`]: undo periods, purges and the schedules of snapshots
//! - [`access`]: who can do what in a place, why, and what ends it
//! - [`machines`]: what draining or removing one means, and retiring a disk
//! - [`alerts`]: adds, lists and tests their receivers, and mutes concerns; [`audit`]: the audit log in words
//! - [`shares`]: adds and removes them; [`applications`]: lists and moves them
//! - [`smb_setup`], [`webdav_setup`]: what a person is told with a new password for programs
//! - [`text`]: names, sizes and durations, as they are typed and shown; [`look_alike`]: names that look like a missing one
//!
//! # Invariants
//! - Making a plan changes nothing.
//! - Memory does not grow with the number of files in a folder.
//! - A run stops when its future is dropped. The same action then does the rest.
//!
//! # What it does not guarantee
//! - A run is not atomic, unless it moves one folder in one step.

pub mod access;
pub mod alerts;
pub mod applications;
pub mod audit;
mod clash;
pub mod condition;
mod consequences;
pub mod copy;
pub mod folder;
pub mod health;
pub mod look_alike;
pub mod machines;
mod names;
pub mod other_name;
mod outcome;
pub mod purge;
pub mod quota;
pub mod remove;
pub mod retention;
pub mod rights;
pub mod rollback;
pub mod settings;
pub mod shares;
pub mod smb_setup;
pub mod text;
pub mod undo;
pub mod unfinished;
pub mod versions;
pub mod webdav_setup;

pub use consequences::Consequences;
pub use gossamer_sync::{Error, Failures};
pub use outcome::{Observer, Outcome};

/// The error for input that can never work.
fn usage(why: impl std::fmt::Display) -> Error {
    Error::new(gossamer_client::Kind::Usage, why)
}
