//! What happens when clients ask for more than the machine can do at once (ADR 69).
//!
//! # Layout
//! - `connections`: how many are served, and the answer to the others
//! - `listings`: how many pages of names are in memory
//! - `lookups`: one request renews a cached value for all
//! - [`gossamer_proto::serving::turns`]: requests wait in line for memory, whose size is in [`gossamer_proto::budget`]
//!
//! # Invariants
//! - One address gets at most three quarters of anything. Behind a listed proxy, that is the address which the proxy names.
//! - The body of a waiting request stays with its sender and in the kernel, apart from what came with its head.
//!
//! # What it does not guarantee
//! - Room for a third address while two others take all that they may.

mod connections;
mod listings;
mod lookups;

pub(crate) use connections::{Admission, Connections, count_proxied_share, refuse};
pub(crate) use listings::list_in_turn;
pub(crate) use lookups::{Cached, Lookups};
