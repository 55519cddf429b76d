//! Three laptops pair a folder with one store: real engines of `gossamer-pair`, on modelled disks and a modelled store.
//!
//! One thread polls the engines. Every call of theirs yields, so users and faults strike between any two. The seed decides everything.
//!
//! # Invariants
//! 1. Every saved content remains outside trash and undo, unless a user who had it replaced or deleted it (`ledger`).
//! 2. After healing, all sides agree except at paths that are listed for a true reason, and another round does nothing (`agreement`).
//! 3. Without concurrent edits or faults, the folder of who edits is left alone, so no conflict copy appears (`run`).
//! 4. A seed repeats exactly: [`Outcome::trace`] is the same.
//! 5. A refused move or a missing disk deletes nothing, and no other accident spreads (`accidents`).
//! 6. A git repository is whole whenever it is not locked, keeps every commit, and is not changed by reading (`history`).
//!
//! # What it does not guarantee
//! - That the real folder and store keep the contracts of their traits. Tests with real processes check that.

mod accidents;
mod agreement;
mod content;
mod disk;
mod faults;
mod history;
mod laptop;
mod ledger;
mod repositories;
mod run;
mod setup;
mod store;
mod users;
mod violation;
mod world;

pub use self::run::{Outcome, run_seed};
pub use self::violation::Violation;
