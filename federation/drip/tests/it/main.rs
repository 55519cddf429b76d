//! Tests of the state machine, of the entries and of the log.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod entries;
mod every;
mod log;
mod random;
