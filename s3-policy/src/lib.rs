//! What the settings of a bucket allow and forbid to S3 clients, apart from the rights of their keys (ADR 68). The S3 gateway enforces
//! this, and `stat` and `audit` report it.
//!
//! # Layout
//! - this file: the access control lists, the policy and the public access block of a bucket; `decision`: what they say to a request
//! - `policy`, `user`: the policies of buckets and of users; `statement`, `action`, `condition`, `time`, `pattern`: their parts
//! - `parse`, `json`: read the document; `sense`: refuses what would protect nothing
//! - `survey`: what they say about all names of a folder
//!
//! # Invariants
//! - A `Deny` wins over everything else.
//! - Nothing here allows changing settings, access control lists or locks, or removing versions.
//!
//! # What it does not guarantee
//! - That other interfaces than S3 obey a `Deny`.

mod action;
mod condition;
mod decision;
mod json;
mod parse;
mod pattern;
mod policy;
mod sense;
mod statement;
#[doc(hidden)]
pub mod survey;
#[cfg(test)]
mod tests;
mod time;
#[doc(hidden)]
pub mod user;

use gossamer_proto::object::{ACL, PUBLIC};
use gossamer_proto::v1;
use serde::{Deserialize, Serialize};

pub use action::Action;
pub use condition::Context;
pub use decision::AccessRequest;
#[doc(hidden)]
pub use decision::{Decision, Reason, Rules, Versions, decide};
pub use parse::PolicyError;
pub use pattern::fits;
pub use policy::Policy;

/// What a bucket says to an [`AccessRequest`]. Of several verdicts, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The rights of the key decide.
    Silent,
    /// It needs no right.
    Allow,
    /// No right helps.
    Deny,
}

/// A canned access control list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Acl {
    /// Allows nothing.
    #[default]
    Private,
    /// Every key may list and read.
    AuthenticatedRead,
    /// Everybody may list and read.
    PublicRead,
    /// Everybody may also store and delete.
    PublicReadWrite,
}

impl Acl {
    /// The list of an object, if it has one of its own.
    pub fn of(object: &v1::Object) -> Option<Acl> {
        let own = object.headers.iter().find(|property| property.name == ACL)?;
        Some(if own.value == PUBLIC { Acl::PublicRead } else { Acl::Private })
    }

    /// Whether it allows anything without a key.
    pub fn is_for_everybody(self) -> bool {
        matches!(self, Acl::PublicRead | Acl::PublicReadWrite)
    }

    /// Whether it allows this action to the holder of this key, or to somebody without one.
    pub fn allows(self, key_name: Option<&str>, action: Action) -> bool {
        use Action::*;
        match action {
            GetObject | ListBucket | GetBucketLocation => {
                self.is_for_everybody() || (self == Acl::AuthenticatedRead && key_name.is_some())
            }
            GetObjectAcl | GetObjectAttributes | GetObjectTagging => {
                self != Acl::Private && key_name.is_some()
            }
            PutObject
            | DeleteObject
            | AbortMultipartUpload
            | ListMultipartUploadParts
            | ListBucketMultipartUploads => self == Acl::PublicReadWrite,
            _ => false,
        }
    }
}

/// The four switches of S3 that keep a bucket private.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PublicAccessBlock {
    /// New public lists are refused.
    pub blocks_acls: bool,
    /// Lists allow nothing.
    pub ignores_acls: bool,
    /// A new public policy is refused.
    pub blocks_policy: bool,
    /// A public policy allows nothing.
    pub restricts_policy: bool,
}

/// A policy as a bucket has it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredPolicy {
    /// What it says.
    pub document: Policy,
    /// The key that has stored it; empty for the token.
    pub by: String,
    /// It has replaced a public list, and so does not publish objects that are private by their own.
    pub spares_private: bool,
}

/// The part of a bucket's stored settings that is about access.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct BucketAccess {
    /// Everybody may list and read.
    is_public: bool,
    /// Set if the list is neither `private` nor `public-read`.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_acl: Option<Acl>,
    /// The key that has set the list; empty for the token.
    pub public_by: Option<String>,
    /// `BucketOwnerEnforced`: lists allow nothing, and public ones are refused.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub forbids_acls: bool,
    /// The policy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<StoredPolicy>,
    /// The public access block.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub block: Option<PublicAccessBlock>,
    /// Whether the cluster's setting `s3-public-acls` is off.
    #[serde(skip)]
    pub cluster_ignores_acls: bool,
}

impl BucketAccess {
    /// The list of the bucket as it was set.
    pub fn stored_acl(&self) -> Acl {
        self.other_acl.unwrap_or(if self.is_public { Acl::PublicRead } else { Acl::Private })
    }

    /// Sets the list in the name of the key `by`.
    pub fn set_acl(&mut self, acl: Acl, by: &str) {
        if acl != self.stored_acl() {
            self.public_by = (acl != Acl::Private).then(|| by.to_owned());
        }
        self.is_public = acl.is_for_everybody();
        self.other_acl = matches!(acl, Acl::AuthenticatedRead | Acl::PublicReadWrite).then_some(acl);
    }

    /// Sets or deletes the policy in the name of the key `by`. Clients see a public list as part of the policy, and edit that to take
    /// access away. So the list ends, unless the new policy allows nothing to everybody.
    pub fn set_policy(&mut self, policy: Option<Policy>, by: &str) {
        let spares_private =
            self.acl(None).is_for_everybody() || self.policy.as_ref().is_some_and(|old| old.spares_private);
        if self.is_public && policy.as_ref().is_none_or(Policy::admits_strangers) {
            self.set_acl(Acl::Private, by);
        }
        self.policy = policy.map(|document| StoredPolicy { document, by: by.to_owned(), spares_private });
    }

    /// Whether lists allow nothing.
    pub fn ignores_acls(&self) -> bool {
        self.cluster_ignores_acls || self.forbids_acls || self.block.is_some_and(|block| block.ignores_acls)
    }

    /// The list in effect for an object, or for the bucket.
    pub fn acl(&self, object: Option<&v1::Object>) -> Acl {
        if self.ignores_acls() {
            Acl::Private
        } else {
            object.and_then(Acl::of).unwrap_or_else(|| self.stored_acl())
        }
    }

    /// The policy, if it allows anything and the block does not restrict it.
    pub fn granting_policy(&self) -> Option<&StoredPolicy> {
        let restricts = self.block.is_some_and(|block| block.restricts_policy);
        self.policy
            .as_ref()
            .filter(|policy| policy.document.grants() && !(restricts && policy.document.is_public()))
    }

    /// Whether the list or the policy in effect is public.
    pub fn is_public(&self) -> bool {
        self.acl(None) != Acl::Private
            || self.granting_policy().is_some_and(|policy| policy.document.is_public())
    }

    /// Whether some attempt at this action may be allowed, for requests whose names are not known yet.
    pub fn may_allow(&self, key_name: Option<&str>, action: Action) -> bool {
        self.acl(None).allows(key_name, action)
            || self.granting_policy().is_some_and(|policy| policy.document.may_allow(key_name, action))
    }

    /// What policy, lists and block say together.
    pub fn verdict(&self, access_request: &AccessRequest<'_>) -> Verdict {
        decide(Rules::Bucket(self), access_request).verdict
    }
}
