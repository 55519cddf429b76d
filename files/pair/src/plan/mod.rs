//! Decides what to do, from what is known of the base, the disk and the store. Pure: it makes no call, and is told the time.
//!
//! # Invariants
//! - What it knows of a side is only a hint. Each step names what it expects to find, and the batch that runs it checks that.
//! - A name is in at most one running batch, and is not planned meanwhile.
//! - A change costs work for its own name and the folders above it, and never a pass over all names.

mod contents;
mod decide;
mod deletions;
mod dispatcher;
mod half_moves;
mod ignore_file;
mod last_copy_guard;
mod marks;
pub(crate) mod mount_points;
mod moved_edits;
mod old_files;
mod open_editors;
mod planner;
mod renames;
pub(crate) mod repository;
mod row;
mod slot;
mod task;
#[cfg(test)]
mod tests;
mod tree;
mod troubles;
mod work_queue;

pub(crate) use self::ignore_file::find_ignore_files;
pub(crate) use self::marks::{Mark, MarkChange};
pub(crate) use self::planner::{Load, Planner};
pub(crate) use self::row::{Agreed, Content, Here, Local, Synced, There};
pub(crate) use self::task::{Displaced, Fact, Fate, Source, Step, StepError, Task};
pub(crate) use self::tree::{Loader, Tree};
pub(crate) use self::work_queue::Lane;
