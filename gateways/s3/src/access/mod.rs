//! Enforces what a bucket allows and forbids by its policy and access control lists ([`gossamer_s3_policy`]).
//!
//! # Layout
//! - this file: asks the bucket about a request; `actions`: what a request does, in the words of policies; `sender`: where it comes from
//! - `limits`: asks the policies of a user instead; `level`: refuses a policy that older machines would not understand
//!
//! # Invariants
//! - Each object is judged by itself: also the source of a copy, and each key of a batch.
//! - A change that the sender's key could not make runs as `@anonymous`, and sets no access control list or lock.
//! - In MinIO mode, a `Deny` does not bind the root user, who could replace the policy anyway.
//!
//! # What it does not guarantee
//! - A request that has begun is not judged again, and other machines use former settings for up to two seconds.

pub(crate) mod actions;
pub(crate) mod level;
pub(crate) mod limits;
pub(crate) mod sender;

use std::sync::Arc;

use gossamer_client::{Kind, Object};
use gossamer_proto::history::VersionId;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_s3_policy::{
    AccessRequest, Acl, Action, Context, Decision, Reason, Rules, Verdict, Versions, decide,
};

use crate::bucket::Settings;
use crate::bucket::list::ListApi;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::operation::Operation::*;
use crate::text::{header, value};
use crate::{acl, rights};

/// What a bucket is asked.
#[derive(Clone, Copy)]
pub(crate) struct Question<'a> {
    pub(crate) action: Action,
    pub(crate) bucket: &'a str,
    pub(crate) subject: Subject<'a>,
    pub(crate) names_versions: bool,
}

/// What a [`Question`] is about.
#[derive(Clone, Copy)]
pub(crate) enum Subject<'a> {
    /// The bucket, or its names with this prefix.
    Prefix(&'a str),
    /// A key, and its object if that is known.
    Key(&'a str, Option<&'a Object>),
}

impl<'a> Question<'a> {
    /// The question about what a request itself names.
    pub(crate) fn of(call: &'a Call, action: Action) -> Self {
        let subject = match call.key.as_str() {
            "" => Subject::Prefix(call.query.get("prefix").unwrap_or_default()),
            key => Subject::Key(key, None),
        };
        let names_versions = call.version.is_some() || call.operation == ListObjects(ListApi::Versions);
        Question { action, bucket: &call.bucket, subject, names_versions }
    }

    /// Whether the sender needs no right for it. Fails if the policy denies it.
    pub(crate) async fn is_allowed(self, gateway: &Gateway, call: &Call) -> Result<bool, S3Error> {
        let Some(settings) = settings(gateway, self.bucket).await? else { return Ok(false) };
        let decision = self.decide(gateway, call, &settings).await?;
        match decision.verdict {
            Verdict::Deny => Err(S3Error::denied(format!(
                "the policy of the bucket denies {}{}",
                decision.action,
                explain(decision, sender::context(gateway, &call.parts))
            ))),
            verdict => Ok(verdict == Verdict::Allow),
        }
    }

    pub(crate) async fn verdict(self, gateway: &Gateway, call: &Call) -> Result<Verdict, S3Error> {
        let Some(settings) = settings(gateway, self.bucket).await? else { return Ok(Verdict::Silent) };
        Ok(self.decide(gateway, call, &settings).await?.verdict)
    }

    async fn decide<'b>(
        self,
        gateway: &Gateway,
        call: &'b Call,
        settings: &'b Settings,
    ) -> Result<Decision<'b>, S3Error>
    where
        'a: 'b,
    {
        let (key, prefix, object) = match self.subject {
            Subject::Prefix(prefix) => ("", Some(prefix), None),
            Subject::Key(key, object) => (key, None, object.map(|object| &object.given)),
        };
        let action = self.action.name();
        let silent = Decision { verdict: Verdict::Silent, action, reason: Reason::NoRule };
        if settings.access.policy.is_none()
            && settings.access.acl(object) == Acl::Private
            && !settings.access.is_public()
        {
            return Ok(silent);
        }
        let context = Context {
            prefix,
            delimiter: call.query.value("delimiter").filter(|_| prefix.is_some()),
            acl: value(&call.parts.headers, acl::HEADER),
            user: call.requester.account.as_ref().map(|account| account.limits.user()),
            ..sender::context(gateway, &call.parts)
        };
        let versions = match (self.names_versions, settings.is_versioned()) {
            (false, _) => Versions::Unnamed,
            (true, false) => Versions::Current,
            (true, true) => Versions::Any,
        };
        let access_request = AccessRequest {
            key_name: call.signer(),
            action,
            bucket: self.bucket,
            key,
            versions,
            object,
            context,
        };
        let decision = decide(Rules::Bucket(&settings.access), &access_request);
        if decision.verdict == Verdict::Deny && Box::pin(is_minio_root(gateway, call)).await? {
            return Ok(silent);
        }
        Ok(decision)
    }
}

/// The end of a refusal, which says what has decided.
fn explain(decision: Decision<'_>, context: Context<'_>) -> String {
    let rule = match decision.reason {
        Reason::NoRule | Reason::Acl => String::new(),
        Reason::Statement { number: 0, .. } => " (a policy is not understood)".to_owned(),
        Reason::Statement { policy: "", number, .. } => format!(" (statement {number})"),
        Reason::Statement { policy, number, .. } => format!(" (statement {number} of {policy})"),
    };
    if context.source.is_none() {
        return format!(
            "{rule}; the address of the sender is unknown, because no listed proxy has named it in X-Forwarded-For"
        );
    }
    rule
}

/// Whether the sender is the root user of MinIO mode, or has credentials of it that no policy limits.
async fn is_minio_root(gateway: &Gateway, call: &Call) -> Result<bool, S3Error> {
    let (Some(folders), Some(account)) = (gateway.folders.get(), &call.requester.account) else {
        return Ok(false);
    };
    if account.name != folders.owner || !account.limits.is_empty() {
        return Ok(false);
    }
    account
        .had_grants(|grants| {
            grants.iter().any(|(scope, rights)| scope == EVERYTHING && rights.has(Rights::OWN))
        })
        .await
}

/// Refuses a request that the bucket denies. If the bucket allows it, the request gets a client that can carry it out.
pub(crate) async fn admit(gateway: &Gateway, call: &mut Call, action: Action) -> Result<(), S3Error> {
    let Some(settings) = settings(gateway, &call.bucket).await? else { return Ok(()) };
    let reads_tags = match &settings.access.policy {
        Some(policy) => policy.document.reads_tags() && !call.key.is_empty(),
        None if settings.access.is_public() => false,
        None => return Ok(()),
    };
    let object = if reads_tags {
        Box::pin(find_existing(gateway, &call.bucket, &call.key, call.version)).await?
    } else {
        None
    };
    let mut question = Question::of(call, action);
    if object.is_some() {
        question.subject = Subject::Key(&call.key, object.as_ref());
    }
    let (is_allowed, implied) = (question.is_allowed(gateway, call).await?, actions::implied(call));
    for &action in &implied {
        Question { action, ..question }.is_allowed(gateway, call).await?;
    }
    if !is_allowed || (!action.is_read() && has_right(call).await?) {
        return Ok(());
    }
    // As with MinIO, whoever may store an object may also give it tags. Lists are left to `acl::admit`.
    let is_left = |action: &Action| matches!(action, Action::PutObjectTagging | Action::PutObjectAcl);
    for action in implied.into_iter().filter(|action| !is_left(action)) {
        if !(Question { action, ..question }).is_allowed(gateway, call).await? {
            return Err(S3Error::denied(format!(
                "the request also needs {}, which the bucket does not allow",
                action.name()
            )));
        }
    }
    call.requester.client = if action.is_read() {
        gateway.accounts.member().clone()
    } else {
        gateway.accounts.anonymous().clone()
    };
    call.is_allowed_by_bucket = true;
    Ok(())
}

/// Whether the bucket may allow this action for some object.
pub(crate) async fn may_allow(
    gateway: &Gateway,
    call: &Call,
    bucket: &str,
    action: Action,
) -> Result<bool, S3Error> {
    Ok(settings(gateway, bucket)
        .await?
        .is_some_and(|settings| settings.access.may_allow(call.signer(), action)))
}

/// Whether the key can make the change by itself, and so under its own name.
async fn has_right(call: &Call) -> Result<bool, S3Error> {
    let only_writes = matches!(
        call.operation,
        PutObject | PostObject | CopyObject | CreateMultipartUpload | DeleteObject | DeleteObjects
    ) && header(&call.parts.headers, "if-match").is_none();
    rights::has_signer(call, if only_writes { Rights::WRITE } else { Rights::READ | Rights::WRITE }).await
}

async fn find_existing(
    gateway: &Gateway,
    bucket: &str,
    key: &str,
    version: Option<VersionId>,
) -> Result<Option<Object>, S3Error> {
    let member = gateway.accounts.member();
    let client = version.map_or_else(|| member.clone(), |id| member.at_version_id(id));
    match client.find_object(&format!("{bucket}/{key}")).await {
        Err(error) if error.kind() == Kind::Usage => Ok(None),
        found => Ok(found?),
    }
}

/// A missing bucket is left to the handler, because an earlier attempt of the request may have deleted it.
async fn settings(gateway: &Gateway, bucket: &str) -> Result<Option<Arc<Settings>>, S3Error> {
    match gateway.buckets.settings(bucket).await {
        Err(error) if error.code == S3Error::no_bucket("").code => Ok(None),
        found => found.map(Some),
    }
}
