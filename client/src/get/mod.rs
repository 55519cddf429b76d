//! Reads files: first the record (`read`), then the `part`s, from several nodes in parallel. Each part is `fetch`ed, optionally on
//! several `threads`, and `assemble`d in the sink. The client tracks the `pace` of the nodes and replaces a slow one. Gateways read a
//! `range`, and `answer` HTTP requests with it. Many small files are read `together`, with one request, and the client
//! `combine`s concurrent reads in the same way. Mounts fetch single `chunks`, and leave files `patched`.
//! Chunks that are `local` already are not fetched.

pub mod answer;
mod assemble;
mod chunks;
mod combine;
mod error;
mod fetch;
mod local;
mod nodes;
mod pace;
mod part;
mod patched;
mod range;
mod read;
mod threads;
mod together;

pub(crate) use combine::Combiner;
pub use error::GetError;
pub(crate) use pace::Pace;
pub use range::Pieces;
pub use read::Got;
pub(crate) use threads::Threads;
