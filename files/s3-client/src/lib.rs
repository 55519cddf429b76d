//! A small client of any S3 store, for backups, `gossamer import` and `mc`. `object_store` signs its requests, and `reqwest` sends them.
//!
//! # Layout
//! - `endpoint`: the address of a store, and a key for it; `request`: what is asked; `store`: signs and repeats it; `presign`: signs for others
//! - `transport`: HTTP, TLS and timeouts; `pace`: the rate of uploads, and the pauses between attempts
//! - `list`: buckets, objects and versions; `download`, `upload`: content; [`xml`]: documents; `error`: what can fail
//!
//! # Invariants
//! - Only the given endpoint is contacted, with the given key. There are no redirects, no proxies and no search for credentials.
//! - A key of an object is sent byte for byte, or not at all.
//! - A download never mixes two states of an object.
//!
//! # What it does not guarantee
//! - That stores work which need the bucket in the host name, or Signature 2.

mod download;
mod endpoint;
mod error;
mod list;
mod pace;
mod presign;
mod request;
mod store;
#[cfg(test)]
mod tests;
mod transport;
mod upload;
pub mod xml;

pub use download::{Download, Head};
pub use endpoint::{Credentials, Endpoint, EndpointError};
pub use error::{Code, Error, Flaw, Outage, Refusal};
pub use list::{Entry, EntryKind, Listing};
pub use pace::{Pacer, Patience};
pub use presign::{FormKeys, Presigner};
pub use request::Request;
pub use reqwest::header::HeaderMap;
pub use reqwest::{Method, StatusCode, Url};
pub use store::{Config, Store};
pub use transport::{Timeouts, Trust};

/// Reads arbitrary bytes as everything that comes from outside.
#[doc(hidden)]
pub fn fuzz(bytes: &[u8]) {
    let _ = Endpoint::parse(&String::from_utf8_lossy(bytes));
    let _ = Refusal::read(StatusCode::BAD_REQUEST, &HeaderMap::new(), bytes);
    for listing in [Listing::Objects, Listing::Versions] {
        let _ = list::Page::read(bytes, listing);
    }
}
