//! Tells the operator that clients use an ambiguous host.

use std::sync::Arc;
use std::time::Duration;

use gossamer_world::alerts::{About, Alert};
use hyper::StatusCode;
use tokio::time::sleep;

use super::hosts::Host;
use crate::error::S3Error;
use crate::gateway::Gateway;

const ALERT_KEY: &str = "s3-ambiguous-host";
/// How long the warning outlasts a request. That of a nightly backup is shown all day.
const WARNING_TTL: Duration = Duration::from_secs(25 * 3600);
/// How often the setting is read while there is a warning.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A host that is not listed, and may name a bucket as well as the gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ambiguity {
    pub(super) host: String,
    pub(super) cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The host begins with an existing bucket, which this domain follows.
    UnlistedDomain(String),
    /// The host is below the name of a machine, but this bucket does not exist.
    MissingBucket(String),
}

impl Ambiguity {
    /// The cause, and what to do.
    fn advice(&self) -> String {
        let host = &self.host;
        match &self.cause {
            Cause::UnlistedDomain(domain) => format!(
                "{host} begins with the name of a bucket. Add {domain} to the setting s3-domains if clients mean that bucket, or the \
                 whole host if their bucket is in the path"
            ),
            Cause::MissingBucket(bucket) => format!(
                "{host} names the bucket {bucket}, which does not exist. If clients have their bucket in the path, add the whole host \
                 to the setting s3-domains"
            ),
        }
    }

    pub(crate) fn refusal(&self) -> S3Error {
        match self.cause {
            Cause::UnlistedDomain(_) => S3Error::request(self.advice()),
            Cause::MissingBucket(_) => S3Error::new(StatusCode::NOT_FOUND, "NoSuchBucket", self.advice()),
        }
    }

    /// Shows a warning, in place of one about another host. It is never a problem, because a single client can cause it.
    pub(crate) fn warn(&self, gateway: &Gateway, what: &str) {
        let alert = Alert::warning(About::S3, what, self.advice());
        gateway.world.alerts.raise_for(ALERT_KEY, WARNING_TTL, alert);
        gateway.ambiguous_host.send_replace(self.host.clone());
    }
}

/// Ends each warning once it is clear what its host means. Runs until it is dropped.
pub(crate) async fn end_when_settled(gateway: Arc<Gateway>) {
    let mut host = gateway.ambiguous_host.subscribe();
    while host.changed().await.is_ok() {
        for _ in 0..WARNING_TTL.as_secs() / CHECK_INTERVAL.as_secs() {
            sleep(CHECK_INTERVAL).await;
            let Ok(hosts) = gateway.hosts.current().await else { continue };
            let host = host.borrow().clone();
            let is_settled = match hosts.classify(&host) {
                Host::Own | Host::Bucket(_) => true,
                Host::BucketIfExists(bucket) => gateway.buckets.exists(bucket).await.unwrap_or_default(),
                Host::Unlisted => false,
            };
            if is_settled {
                gateway.world.alerts.clear(ALERT_KEY);
                break;
            }
        }
    }
}
