//! Tests of storage on disks that fail, and under changing placements.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod log;
mod share;
