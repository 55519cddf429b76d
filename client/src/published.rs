//! What S3 clients have set up, and what stays in effect when their keys end: public objects and buckets, policies, and lifecycle rules.
//!
//! They are found in the records of the files. If they were noted changes, any writer could push all others out of that list.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use gossamer_proto::history::bucket_of;
use gossamer_proto::name::internal;
use gossamer_proto::setting::{OFF, TextSetting};
use gossamer_proto::v1::{Published, PublishedPage, ReadPublished, task};
use gossamer_s3_policy::{AccessRequest, Acl, Action, BucketAccess, Context, Verdict};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::{Client, Kind, Object, StatError};

/// Stands for anybody in conditions on addresses. It is reserved for documentation, and so in no real network.
const OUTSIDER: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 1);

/// What works without a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Everybody may read the object.
    PublicObject,
    /// The access control list opens the bucket to everybody, or to every key.
    PublicBucket,
    /// Rules delete objects of the bucket.
    LifecycleRules,
    /// The policy of the bucket allows something.
    BucketPolicy,
}

/// An object or bucket with such an effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastingEffect {
    /// What it is.
    pub effect: Effect,
    /// `bucket/key` or `bucket/`.
    pub name: String,
    /// The key that has set it up, if the settings of the bucket name one; otherwise `changed_by`. `None` for the token.
    pub by: Option<String>,
    /// The key that last changed the object, or the settings of the bucket. The cluster records it, so no owner can forge it.
    pub changed_by: Option<String>,
    /// When the content or the settings were stored, as Unix time in milliseconds.
    pub stored_ms: u64,
}

/// Part of what the S3 gateway stores about a bucket.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct BucketSettings {
    /// Its policy and access control list.
    #[serde(flatten)]
    pub access: BucketAccess,
    lifecycle: Vec<IgnoredAny>,
    lifecycle_by: Option<String>,
}

impl BucketSettings {
    /// Reads the content of the record. The gateway, too, takes the defaults for what it cannot read.
    pub fn read(stored: &[u8]) -> BucketSettings {
        serde_json::from_slice(stored).unwrap_or_default()
    }

    /// Whether rules may delete objects.
    pub fn has_lifecycle_rules(&self) -> bool {
        !self.lifecycle.is_empty()
    }

    /// The effects, with their authors where these are recorded.
    fn effects(self) -> Vec<(Effect, Option<String>)> {
        let policy =
            self.access.granting_policy().map(|policy| (Effect::BucketPolicy, Some(policy.by.clone())));
        let public =
            (self.access.acl(None) != Acl::Private).then_some((Effect::PublicBucket, self.access.public_by));
        let rules = (!self.lifecycle.is_empty()).then_some((Effect::LifecycleRules, self.lifecycle_by));
        [public, policy, rules].into_iter().flatten().collect()
    }
}

impl Client {
    /// Calls `found` for each effect in a folder that this client owns; an empty name stands for everything. The cluster reads the records
    /// of all files there.
    pub async fn lasting_effects(
        &self,
        folder: &str,
        mut found: impl FnMut(LastingEffect),
    ) -> Result<(), StatError> {
        let (cluster_ignores_acls, mut buckets_without_acls) = (self.ignores_acls().await, BTreeSet::new());
        for prefix in [format!("{}{folder}", internal::MARK), folder.to_owned()] {
            let mut next = Some(String::new());
            while let Some(after) = next {
                let read = task::Kind::ReadPublished(ReadPublished { prefix: prefix.clone(), after });
                let page: PublishedPage =
                    self.query("look for public objects", read).await.map_err(StatError::Ask)?;
                for Published { name, by, modified_ms: stored_ms } in page.found {
                    let bucket = bucket_of(internal::owner(&name));
                    let effects = if internal::are_settings(&name) {
                        let mut settings = self.bucket_settings(bucket).await?;
                        settings.access.cluster_ignores_acls = cluster_ignores_acls;
                        buckets_without_acls
                            .extend(settings.access.ignores_acls().then(|| bucket.to_owned()));
                        settings.effects()
                    } else if cluster_ignores_acls || buckets_without_acls.contains(bucket) {
                        continue;
                    } else {
                        vec![(Effect::PublicObject, None)]
                    };
                    for (effect, author) in effects {
                        let named = |key: &String| (!key.is_empty()).then(|| key.clone());
                        found(LastingEffect {
                            effect,
                            name: internal::owner(&name).to_owned(),
                            by: named(author.as_ref().unwrap_or(&by)),
                            changed_by: named(&by),
                            stored_ms,
                        });
                    }
                }
                next = page.next;
            }
        }
        Ok(())
    }

    /// Whether everybody may read this object through S3. If this client may not read all of the bucket, it knows only the object's own
    /// access control list, and returns `None` if there is none.
    pub async fn is_public(&self, object: &Object) -> Result<Option<bool>, StatError> {
        let (resource, given) = (object.info.name.as_str(), &object.given);
        let mut access = match self.bucket_settings(bucket_of(resource)).await {
            Ok(settings) => settings.access,
            Err(error) if error.kind() == Kind::Refused => {
                return Ok(Acl::of(given).map(Acl::is_for_everybody));
            }
            Err(error) => return Err(error),
        };
        access.cluster_ignores_acls = access.acl(Some(given)).is_for_everybody() && self.ignores_acls().await;
        let now_ms = Some(self.0.world.clock.unix_ms());
        let context =
            Context { source: Some(OUTSIDER.into()), is_encrypted: true, now_ms, ..Context::default() };
        let read =
            AccessRequest { object: Some(given), context, ..AccessRequest::new(Action::GetObject, resource) };
        Ok(Some(access.verdict(&read) == Verdict::Allow))
    }

    /// Whether `s3-public-acls` is known to be off. Keys cannot read settings, and then rather report too much as public.
    async fn ignores_acls(&self) -> bool {
        let settings = self.settings().await.unwrap_or_default();
        settings.iter().any(|setting| setting.key == TextSetting::S3PublicAcls.key() && setting.text == OFF)
    }

    async fn bucket_settings(&self, bucket: &str) -> Result<BucketSettings, StatError> {
        match self.object(&internal::settings(bucket), true).await {
            Ok(object) => Ok(BucketSettings::read(&object.data().unwrap_or_default())),
            Err(error) if error.kind() == Kind::NotFound => Ok(BucketSettings::default()),
            Err(error) => Err(error),
        }
    }
}
