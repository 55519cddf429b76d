//! An ordered map with atomic batches, in which the catalogue keeps its rows and the extents their index.
//!
//! # Layout
//! - [`backend`]: the map, and what it promises; implemented by [`sled_backend`] and [`memory`]
//! - [`write_behind`]: combines many batches into one; [`runs`]: keeps rows in sorted runs, so that sled has less to do; `packed`: the
//!   encoding of rows that `write_behind` and `runs` share; `gaps`: lets the scans of both jump over removed rows; `newest_rows`: sorts
//!   the rows that wait
//! - [`gate`]: closes the map at shutdown; `shrinking`: returns the space of sled's file; `before_write`: prepares each write
//! - [`transaction`]: a batch that can read its own writes; `overlay`: merges pending writes into what a store holds
//!
//! # What it does not guarantee
//! - The map may not survive a machine crash. Everything in it can be rebuilt.

pub mod backend;
pub(crate) mod before_write;
mod gaps;
pub mod gate;
pub mod memory;
mod newest_rows;
mod overlay;
pub(crate) mod packed;
pub mod runs;
mod shrinking;
pub mod sled_backend;
pub mod transaction;
pub mod write_behind;
