//! Changes of what undo and snapshots retain, with their consequences.
//!
//! # Layout
//! - `period`: how far undo reaches back; [`schedule`]: snapshots on a schedule
//!
//! # What it does not guarantee
//! - Figures come from the counters of the buckets. They are upper bounds: shared content counts once for each version.

mod period;
pub mod schedule;

pub use period::assess_bucket_period;
pub(crate) use period::{assess_period, sum_undo};
