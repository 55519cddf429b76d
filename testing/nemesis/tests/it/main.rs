//! Tests of `gossamer-nemesis`. They need root; without it they print SKIPPED, or fail if `CI` is set.
// Test helpers may unwrap as tests do; clippy exempts only functions marked as tests.
#![allow(clippy::unwrap_used)]

mod disk;
mod processes;
