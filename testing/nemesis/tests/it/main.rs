//! Tests of `gossamer-nemesis`. They are skipped without the rights to mount and to make network namespaces.
// Test helpers may unwrap as tests do; clippy exempts only functions marked as tests.
#![allow(clippy::unwrap_used)]

mod disk;
mod processes;
