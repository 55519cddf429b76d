//! Gets chunks from other nodes.
//!
//! # Layout
//! - `holder`: fetches chunks from one node that holds them
//! - `holders`: finds and fetches chunks that only some nodes hold; `forms`: those that may be in pieces
//! - `loss`: decides whether chunks are lost
//! - `store`: for uploads, stores what it fetches from one node
//! - `nodes`: for repair, chooses which nodes to ask, one after the other

mod forms;
mod holder;
mod holders;
mod loss;
mod nodes;
mod store;

pub(crate) use forms::{ASK_FORMS_ONLY, InFlightGuard, Reach, SendError};
pub(crate) use holder::held;
pub use holder::{FetchError, FetchOutcome, fetch};
pub use holders::Holders;
pub use loss::{Awaited, Inquiry, Unreadable};
pub(crate) use loss::{Undecided, Unheard, list_lacking};
pub(crate) use nodes::RepairSource;
pub(crate) use store::Fetcher;
