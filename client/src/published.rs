//! What S3 clients have set up, and what stays in effect when their keys end: public objects and buckets, and lifecycle rules.
//!
//! They are found in the records of the files. If they were noted changes, any writer could push all others out of that list.

use gossamer_proto::name::internal;
use gossamer_proto::object::{ACL, PUBLIC};
use gossamer_proto::v1::{Published, Queue, ReadPublished, outcome, task};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::{Client, Kind, Object, StatError};

/// What works without a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Everybody may read the object.
    PublicObject,
    /// Everybody may list the bucket and read its objects.
    PublicBucket,
    /// Rules delete objects of the bucket.
    LifecycleRules,
}

/// An object or bucket with such an effect.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
struct BucketSettings {
    is_public: bool,
    lifecycle: Vec<IgnoredAny>,
    public_by: Option<String>,
    lifecycle_by: Option<String>,
}

impl Client {
    /// Calls `found` for each effect in a folder that this client owns; an empty name stands for everything. The cluster reads the records
    /// of all files there.
    pub async fn lasting_effects(
        &self,
        folder: &str,
        mut found: impl FnMut(LastingEffect),
    ) -> Result<(), StatError> {
        for prefix in [format!("{}{folder}", internal::MARK), folder.to_owned()] {
            let mut next = Some(String::new());
            while let Some(after) = next {
                let mut budget = self.budget(&*self.0.progress, "look for public objects".to_owned());
                let read = task::Kind::ReadPublished(ReadPublished { prefix: prefix.clone(), after });
                let answered = self.ask(Queue::ReadQueue, read, &mut budget).await.map_err(StatError::Ask)?;
                let outcome::Kind::Published(page) = answered.kind else {
                    return Err(StatError::Ask(budget.nonsense("no objects in the answer")));
                };
                for Published { name, by, modified_ms: stored_ms } in page.found {
                    for (effect, author) in self.effects(&name).await? {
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

    /// Whether everybody may read this object through S3. `None` if its bucket decides that, and this client may not read all of the bucket.
    pub async fn is_public(&self, object: &Object) -> Result<Option<bool>, StatError> {
        if let Some(own) = object.given.headers.iter().find(|property| property.name == ACL) {
            return Ok(Some(own.value == PUBLIC));
        }
        let bucket = object.info.name.split('/').next().unwrap_or_default();
        match self.effects(&internal::settings(bucket)).await {
            Ok(effects) => Ok(Some(effects.iter().any(|(effect, _)| *effect == Effect::PublicBucket))),
            Err(error) if error.kind() == Kind::Refused => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The effects of a public object, or of the settings of a bucket, with their authors where these are recorded.
    async fn effects(&self, name: &str) -> Result<Vec<(Effect, Option<String>)>, StatError> {
        if !internal::are_settings(name) {
            return Ok(vec![(Effect::PublicObject, None)]);
        }
        let stored = match self.object(name, true).await {
            Ok(object) => object.data().unwrap_or_default(),
            // For release 0.1.0, which has no such settings, the name is invalid.
            Err(error) if matches!(error.kind(), Kind::NotFound | Kind::Usage) => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        // The gateway, too, takes the defaults for what it cannot read.
        let settings: BucketSettings = serde_json::from_slice(&stored).unwrap_or_default();
        let public = settings.is_public.then_some((Effect::PublicBucket, settings.public_by));
        Ok(public
            .into_iter()
            .chain(
                (!settings.lifecycle.is_empty()).then_some((Effect::LifecycleRules, settings.lifecycle_by)),
            )
            .collect())
    }
}
