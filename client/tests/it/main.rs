//! Tests the client with a simulated cluster that fails on demand.

#![allow(clippy::unwrap_used, reason = "a test that unwraps an error has failed")]

mod bandwidth;
mod combined_puts;
mod fake;
mod files;
mod holders;
mod lists;
mod older_copies;
mod queue_servers;
mod reads;
mod released;
mod watches;
mod writes;
