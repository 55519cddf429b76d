//! What happens when clients ask for more than the machine can do at once (ADR 69).
//!
//! # Layout
//! - `connections`: how many are served, and the answer to the others
//! - `lookups`: one request renews a cached value for all
//! - `turns`: requests wait in line for memory
//!
//! # Invariants
//! - One address gets at most three quarters of anything.
//! - The body of a waiting request stays with its sender and in the kernel, apart from what came with its head.
//!
//! # What it does not guarantee
//! - Room for a third address while two others take all that they may.

mod connections;
mod lookups;
mod turns;

pub(crate) use connections::{Admission, Connections, refuse};
pub(crate) use lookups::{Cached, Lookups};
pub(crate) use turns::{Turn, Turns};

/// The part of a limit that one address may use.
fn share_of_one(all: usize) -> usize {
    all * 3 / 4
}
