//! Creates the bucket of an import, and stores its settings.

use gossamer_client::{Client, Condition};
use gossamer_proto::name::{self, internal};
use gossamer_proto::v1::{DefaultRetention, SetBucket, Versioning, history_change};

use super::setting::{spare_private, spares_private};
use super::{BucketSettings, Error, Setting};
use crate::access::level;
use crate::bucket::{Buckets, Settings};
use crate::error::S3Error;

/// A bucket of the cluster, which need not exist yet.
pub struct Bucket {
    client: Client,
    buckets: Buckets,
    name: String,
    by: String,
}

impl Bucket {
    /// `by` is the name of the client's key, and empty for the token. Fails if no bucket can have this name.
    pub fn new(client: &Client, by: &str, name: &str) -> Result<Self, Error> {
        name::check_record(&internal::settings(name)).map_err(|error| S3Error::invalid(error.to_string()))?;
        Ok(Bucket {
            client: client.clone(),
            buckets: Buckets::new(client.clone()),
            name: name.to_owned(),
            by: by.to_owned(),
        })
    }

    /// Its settings as they are now; `None` if it does not exist.
    pub async fn settings(&self) -> Result<Option<BucketSettings>, Error> {
        Ok(self.buckets.find(&self.name).await?.map(|(_, settings)| BucketSettings(settings)))
    }

    /// Creates it with this date, unless it exists. Fails if the client does not own it.
    pub async fn create(&self, made_ms: u64) -> Result<(), Error> {
        let settings = Settings { made_ms, owner: self.by.clone(), ..Settings::default() };
        self.buckets.store(&self.client, &self.name, &settings, Condition::IfAbsent).await?;
        Ok(())
    }

    /// Enables object lock without a default retention.
    pub async fn enable_locks(&self) -> Result<(), Error> {
        self.set_history(Versioning::Enabled, Some(DefaultRetention::default())).await
    }

    /// Makes one setting as it is in `wanted`.
    pub async fn set(&self, setting: Setting, BucketSettings(wanted): &BucketSettings) -> Result<(), Error> {
        match setting {
            Setting::Versioning => self.set_history(wanted.versioning, None).await,
            Setting::ObjectLock => self.set_history(wanted.versioning, wanted.locking).await,
            Setting::PublicAccessBlock => {
                self.change(|settings| settings.access.block = wanted.access.block).await
            }
            Setting::Policy => self.set_policy(wanted).await,
            Setting::Cors => self.change(|settings| settings.cors.clone_from(&wanted.cors)).await,
            Setting::Tags => self.change(|settings| settings.tags.clone_from(&wanted.tags)).await,
            Setting::Lifecycle => {
                self.change(|settings| {
                    settings.lifecycle.clone_from(&wanted.lifecycle);
                    settings.lifecycle_by = Some(self.by.clone());
                })
                .await
            }
        }
    }

    async fn set_policy(&self, wanted: &Settings) -> Result<(), Error> {
        let policy = wanted.access.policy.as_ref().map(|policy| &policy.document);
        if let Some(policy) = policy {
            level::require(&self.client, policy.level()).await?;
        }
        // In the other store, the policy may be older than the block.
        let own_block = self
            .buckets
            .current(&self.name)
            .await?
            .access
            .block
            .filter(|block| Some(*block) != wanted.access.block);
        if own_block.is_some_and(|block| block.blocks_policy)
            && policy.is_some_and(|policy| policy.is_public())
        {
            return Err(S3Error::denied("the bucket here blocks public policies").into());
        }
        self.change(|settings| {
            settings.access.set_policy(policy.cloned(), &self.by);
            if spares_private(wanted) {
                spare_private(settings);
            }
        })
        .await
    }

    async fn change(&self, change: impl Fn(&mut Settings) + Sync) -> Result<(), Error> {
        Ok(Box::pin(self.buckets.change(&self.client, &self.name, change)).await?)
    }

    async fn set_history(
        &self,
        versioning: Versioning,
        locking: Option<DefaultRetention>,
    ) -> Result<(), Error> {
        let set = SetBucket {
            bucket: self.name.clone(),
            versioning: Some(versioning.into()),
            locking,
            ..SetBucket::default()
        };
        let doing = format!("change the bucket {}", self.name);
        let change = history_change::Kind::SetBucket(set);
        self.client.change_history(doing, change, None).await.map_err(S3Error::from)?;
        Ok(())
    }
}
