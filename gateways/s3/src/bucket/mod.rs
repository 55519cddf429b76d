//! Buckets. A bucket exists if it has settings, files or versioning, so buckets made from the command line are visible, too.
//!
//! # Layout
//! - this file: the settings of buckets; `history`: their versioning and object lock; `make`: creates and deletes them
//! - `list`: objects in a bucket, and all buckets; `cors`: which web pages may use it; `settings`: requests about the other settings
//! - `policy`, `block`: its policy and public access block; `unset`: settings that no bucket has; `encoding`: names in lists
//! - `folders`: empty folders that become buckets; `list_metadata`: headers and tags in lists
//! - `freshness`: when the cache of settings must not show; `region`: the one that a bucket reports
//!
//! # What it does not guarantee
//! - A bucket that is deleted on another machine may still accept objects here for two seconds. It then exists again, with default
//!   settings. In MinIO mode, this ends before the deletion is confirmed.

pub(crate) mod block;
pub(crate) mod cors;
pub(crate) mod encoding;
pub(crate) mod folders;
pub(crate) mod freshness;
mod history;
pub(crate) mod list;
mod list_metadata;
pub(crate) mod make;
pub(crate) mod policy;
mod region;
pub(crate) mod settings;
pub(crate) mod unset;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::try_join3;
use gossamer_client::{BytesSource, Client, Condition, Kind, ObjectOptions, StatError};
use gossamer_proto::limits::INLINE_BYTES;
use gossamer_proto::name::{self, internal};
use gossamer_proto::setting::{OFF, TextSetting};
use gossamer_proto::v1::{DefaultRetention, List, Versioning};
use gossamer_s3_policy::BucketAccess;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::error::S3Error;
use crate::lifecycle::rule::Rule;
use crate::overload::{Cached, Lookups};

/// How long settings are used before the cluster is asked again.
const CACHE_TTL: Duration = Duration::from_secs(2);
/// Maximum number of buckets whose settings are cached.
const MAX_CACHED_BUCKETS: usize = 1024;
/// How many buckets' settings are read at a time, when many are needed.
pub(crate) const CONCURRENT_LOOKUPS: usize = 32;

/// The settings of a bucket. Stored as JSON, to which fields are only ever added.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Settings {
    /// Unix time in milliseconds; 0 if the bucket exists only through its files.
    pub(crate) made_ms: u64,
    /// The key that has made it; empty for the token.
    pub(crate) owner: String,
    #[serde(flatten)]
    pub(crate) access: BucketAccess,
    /// The region that was asked for when the bucket was created.
    pub(crate) location: String,
    pub(crate) tags: Vec<(String, String)>,
    pub(crate) cors: Vec<cors::Rule>,
    pub(crate) lifecycle: Vec<Rule>,
    /// The key that has set the lifecycle rules; empty for the token. Rules that release 0.2.0 has stored have none.
    pub(crate) lifecycle_by: Option<String>,
    /// What was sent with the rules as the least size for transitions, unless it is the default. It is only returned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) transition_size: Option<String>,
    /// This and the next are copied from the catalogue. [`Buckets::stored`] leaves them out.
    #[serde(skip)]
    pub(crate) versioning: Versioning,
    /// Set if versions can be locked.
    #[serde(skip)]
    pub(crate) locking: Option<DefaultRetention>,
}

impl Settings {
    /// Whether versioning is enabled or suspended.
    pub(crate) fn is_versioned(&self) -> bool {
        self.versioning != Versioning::Off
    }
}

/// A cache of the settings of recently used buckets.
pub(crate) struct Buckets {
    member: Client,
    known: Mutex<BTreeMap<String, (Instant, Arc<Settings>)>>,
    /// When [`Buckets::exists`] did not find these.
    missing: Mutex<BTreeMap<String, Instant>>,
    lookups: Lookups,
    /// How often this gateway has changed a bucket. Settings that were read during a change are not cached.
    changes: AtomicU64,
}

impl Buckets {
    /// `member` may read everything.
    pub(crate) fn new(member: Client) -> Self {
        let (known, missing, lookups, changes) = Default::default();
        Buckets { member, known, missing, lookups, changes }
    }

    /// The settings of a bucket. Fails if the bucket does not exist.
    pub(crate) async fn settings(&self, bucket: &str) -> Result<Arc<Settings>, S3Error> {
        let recent =
            || self.known.lock().get(bucket).filter(|(since, _)| since.elapsed() < CACHE_TTL).cloned();
        match self.lookups.find(bucket, recent).await {
            Cached::Hit((_, settings)) => Ok(settings),
            Cached::Miss(_lookup) => Box::pin(self.current(bucket)).await,
        }
    }

    /// The same, but never from the cache.
    pub(crate) async fn current(&self, bucket: &str) -> Result<Arc<Settings>, S3Error> {
        // The age counts from before the read, so no cache outlasts a change by more than `CACHE_TTL`.
        let (changes, asked) = (self.changes.load(Ordering::SeqCst), Instant::now());
        let Some((_, settings)) = self.find(bucket).await? else {
            self.known.lock().remove(bucket);
            return Err(S3Error::no_bucket(bucket));
        };
        let settings = Arc::new(settings);
        let mut known = self.known.lock();
        if known.len() >= MAX_CACHED_BUCKETS {
            known.clear();
        }
        let has_newer = known.get(bucket).is_some_and(|(since, _)| *since > asked);
        if self.changes.load(Ordering::SeqCst) == changes && !has_newer {
            known.insert(bucket.to_owned(), (asked, settings.clone()));
        }
        Ok(settings)
    }

    /// The settings of a bucket if it exists now, and their version if any are stored.
    pub(crate) async fn find(&self, bucket: &str) -> Result<Option<(Option<u64>, Settings)>, S3Error> {
        if name::check_record(&internal::settings(bucket)).is_err() {
            return Ok(None);
        }
        let (stored, history, ignores_acls) =
            Box::pin(try_join3(self.stored(bucket), self.history(bucket), self.ignores_acls())).await?;
        let (version, stored) = stored.unzip();
        let mut settings = Settings {
            versioning: history.versioning(),
            locking: history.locking,
            ..stored.unwrap_or_default()
        };
        settings.access.cluster_ignores_acls = ignores_acls;
        let exists = version.is_some() || settings.is_versioned() || self.has_files(bucket).await?;
        Ok(exists.then_some((version, settings)))
    }

    /// Asks the cluster, because a machine that has just joined does not know the setting yet.
    async fn ignores_acls(&self) -> Result<bool, S3Error> {
        let all = self.member.settings().await?;
        Ok(all.iter().any(|setting| setting.key == TextSetting::S3PublicAcls.key() && setting.text == OFF))
    }

    pub(crate) async fn exists(&self, bucket: &str) -> Result<bool, S3Error> {
        if name::check_record(&internal::settings(bucket)).is_err() {
            return Ok(false);
        }
        match self.settings(bucket).await {
            Err(error) if error.code == S3Error::no_bucket("").code => {
                let mut missing = self.missing.lock();
                if missing.len() >= MAX_CACHED_BUCKETS {
                    missing.clear();
                }
                missing.insert(bucket.to_owned(), Instant::now());
                Ok(false)
            }
            found => found.map(|_| true),
        }
    }

    /// Whether [`Buckets::exists`] has said no a moment ago.
    pub(crate) fn was_missing(&self, bucket: &str) -> bool {
        self.missing.lock().get(bucket).is_some_and(|since| since.elapsed() < CACHE_TTL)
    }

    /// The settings as they are now, and their version.
    pub(crate) async fn stored(&self, bucket: &str) -> Result<Option<(u64, Settings)>, S3Error> {
        match self.member.object(&internal::settings(bucket), true).await {
            Ok(found) => {
                let settings = serde_json::from_slice(&found.data().unwrap_or_default());
                Ok(Some((found.info.version, settings.unwrap_or_default())))
            }
            Err(StatError::NotFound(_)) => Ok(None),
            Err(error) if error.kind() == Kind::Usage => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    async fn has_files(&self, bucket: &str) -> Result<bool, S3Error> {
        let list = List { prefix: format!("{bucket}/"), limit: 1, ..List::default() };
        match self.member.list_objects(list).await {
            Ok((files, _)) => Ok(!files.is_empty()),
            Err(error) if error.kind() == Kind::Usage => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    /// Changes the settings of a bucket, as `client`, which has to own it.
    pub(crate) async fn change(
        &self,
        client: &Client,
        bucket: &str,
        change: impl Fn(&mut Settings) + Sync,
    ) -> Result<(), S3Error> {
        let change = |settings: &mut Settings| {
            change(settings);
            Ok(())
        };
        self.try_change(client, bucket, change).await
    }

    /// The same, for a change that the current settings may forbid.
    pub(crate) async fn try_change(
        &self,
        client: &Client,
        bucket: &str,
        change: impl Fn(&mut Settings) -> Result<(), S3Error>,
    ) -> Result<(), S3Error> {
        loop {
            let (version, mut settings) =
                self.find(bucket).await?.ok_or_else(|| S3Error::no_bucket(bucket))?;
            let condition = version.map_or(Condition::IfAbsent, Condition::IfVersion);
            change(&mut settings)?;
            if self.store(client, bucket, &settings, condition).await? {
                return Ok(());
            }
        }
    }

    /// Stores settings. Returns false if the condition does not hold, because another request was quicker.
    pub(crate) async fn store(
        &self,
        client: &Client,
        bucket: &str,
        settings: &Settings,
        condition: Condition,
    ) -> Result<bool, S3Error> {
        let json = serde_json::to_vec(settings).map_err(|error| S3Error::invalid(error.to_string()))?;
        // Longer settings would not be stored inline in the record, and would be read as empty.
        if json.len() > INLINE_BYTES {
            return Err(S3Error::invalid("the policy, rules and tags of a bucket may have 64 KiB in total"));
        }
        let options = ObjectOptions { condition: Some(condition), ..Default::default() };
        let stored =
            client.put_object(&internal::settings(bucket), BytesSource::new(json.into()), options).await;
        match stored.map_err(S3Error::from) {
            Ok(_) => self.forget(bucket),
            Err(error) if error.code == S3Error::condition().code => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Asks the cluster again when this bucket is used next.
    pub(crate) fn forget(&self, bucket: &str) {
        self.changes.fetch_add(1, Ordering::SeqCst);
        self.known.lock().remove(bucket);
        self.missing.lock().remove(bucket);
    }
}
