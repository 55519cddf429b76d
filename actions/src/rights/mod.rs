//! Rights of keys and links.

mod typed;

pub use typed::{TypedRights, date, scope};
