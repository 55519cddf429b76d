//! Reads files: first the record ([`read`]), then the [`part`]s, from several nodes in parallel. Each part
//! is [`fetch`]ed, by commands on several [`threads`], and [`assemble`]d in the sink. A node that is slow by the client's [`pace`] is
//! replaced by another. Gateways read a [`range`], and [`answer`] requests by HTTP with it. Many small files are read [`together`], with
//! one request.

pub mod answer;
mod assemble;
mod error;
mod fetch;
mod nodes;
mod pace;
mod part;
mod range;
mod read;
mod threads;
mod together;

pub use error::GetError;
pub(crate) use pace::Pace;
pub use range::Pieces;
pub use read::Got;
pub(crate) use threads::Threads;
