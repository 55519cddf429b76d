//! Translates what another S3 store says about its buckets and objects into what the gateway stores, for `gossamer import`.
//!
//! # Layout
//! - `object`: names, headers, tags and locks; `setting`: reads the settings of a bucket; `bucket`: compares and stores them
//!
//! # Invariants
//! - Everything is read by the parsers that read requests. So what the gateway would refuse is refused here, with the same words.

mod bucket;
mod object;
mod setting;

use gossamer_client::{Client, Kind};
use hyper::StatusCode;

pub use bucket::Bucket;
pub use object::{Description, name_of};
pub use setting::{BucketSettings, Setting};

use crate::access::level;
use crate::error::S3Error;

/// Why something cannot be stored.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.message)]
pub struct Error(S3Error);

impl From<S3Error> for Error {
    fn from(error: S3Error) -> Self {
        Error(error)
    }
}

impl Error {
    /// What a caller can do about it.
    pub fn kind(&self) -> Kind {
        match self.0.status {
            StatusCode::SERVICE_UNAVAILABLE => Kind::Unavailable,
            StatusCode::FORBIDDEN => Kind::Refused,
            _ => Kind::Failed,
        }
    }
}

/// Fails unless the cluster has the level that a policy needs. Older machines would deny everything under it.
pub async fn require_level(client: &Client, needed: u32) -> Result<(), Error> {
    Ok(level::require(client, needed).await?)
}
