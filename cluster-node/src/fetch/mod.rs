//! Gets chunks from other nodes.
//!
//! # Layout
//! - `holder`: fetches chunks from one node that holds them
//! - `store`: for uploads, stores what it fetches from one node
//! - `nodes`: for repair, chooses which nodes to ask, one after the other

mod holder;
mod nodes;
mod store;

pub(crate) use holder::held;
pub use holder::{FetchError, FetchOutcome, fetch};
pub use nodes::RepairSource;
pub(crate) use store::Fetcher;
