//! Copies buckets from a running S3 store, the *source*, into a cluster (ADR 67).
//!
//! # How the data flows
//! 1. `survey` says what there is to do, and changes nothing; `settings` reads those of the bucket, and `left_behind` what is not imported
//! 2. `copy` stores what differs, from its `content`; `delete` removes what the source no longer has
//! 3. `compare` looks at both sides again
//!
//! Each step lists the source, and makes a `pair` of each key and the file with its name. The caller gets a `report`; nothing is printed.
//!
//! [`iam`] copies the users of MinIO, and has invariants of its own.
//!
//! # Invariants
//! - The source gets only GET and HEAD requests.
//! - There is no state besides the two stores, so an import can be killed at any time, and run again.
//! - An object appears with all its content, headers and tags, or not at all.
//! - What was written here, and not imported, is lost only with [`Options::overwrite`].
//! - Memory does not grow with sizes, and of all keys only with those that begin with a slash.
//!
//! # What it does not guarantee
//! - A copy of one moment. The source has to be idle during the last run.

mod compare;
mod content;
mod copy;
mod delete;
mod error;
pub mod iam;
mod left_behind;
mod pair;
mod report;
mod settings;
mod survey;

use std::cell::RefCell;
use std::collections::HashMap;

use gossamer_client::memory::Memory;
use gossamer_client::{Client, Hash};
use gossamer_s3::import::Bucket;
use gossamer_s3_client::{Entry, Store};

pub use compare::Depth;
pub use error::Error;
pub use report::{Changes, Comparison, Count, Observer, Plan};

/// How many objects are worked on at a time. Each has memory for a chunk of 1 MiB.
const CONCURRENT_OBJECTS: usize = 32;
/// Further chunks that all objects share, so that a single large one is fast.
const SPARE_CHUNKS: usize = 32;

/// What an import may do besides adding and updating.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Remove imported objects, and settings, that the source does not have.
    pub delete: bool,
    /// Treat objects that were written here like imported ones.
    pub overwrite: bool,
}

/// The two sides of an import.
pub struct Import {
    /// The store that is read.
    pub source: Store,
    /// The cluster that is written.
    pub client: Client,
    /// The name of the client's key; empty for the token.
    pub key_name: String,
    /// What may be done.
    pub options: Options,
}

/// The import of one bucket.
pub struct BucketImport<'a> {
    source: &'a Store,
    client: &'a Client,
    options: Options,
    name: String,
    made_ms: u64,
    target: Bucket,
    settings: settings::SourceSettings,
    memory: Memory,
    /// For each name that differs from its key: the key that has got it. Both are hashed.
    renamed: RefCell<HashMap<Hash, Hash>>,
}

impl Import {
    /// Reads the settings of a bucket of the source.
    pub async fn open(&self, bucket: &Entry) -> Result<BucketImport<'_>, Error> {
        Ok(BucketImport {
            source: &self.source,
            client: &self.client,
            options: self.options,
            name: bucket.key.clone(),
            made_ms: bucket.modified_ms,
            target: Bucket::new(&self.client, &self.key_name, &bucket.key)?,
            settings: settings::SourceSettings::read(self, &bucket.key).await?,
            memory: Memory::new(CONCURRENT_OBJECTS, SPARE_CHUNKS),
            renamed: RefCell::default(),
        })
    }
}
