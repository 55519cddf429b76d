//! Tells the operator of an upgraded cluster that clients use an ambiguous host.

use std::sync::Arc;
use std::time::Duration;

use gossamer_world::alerts::{About, Alert};
use tokio::time::sleep;

use super::hosts::Host;
use crate::gateway::Gateway;

const ALERT_KEY: &str = "s3-ambiguous-host";
/// How long the warning outlasts a request. That of a nightly backup is shown all day.
const WARNING_TTL: Duration = Duration::from_secs(25 * 3600);
/// How often the setting is read while there is a warning.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A host that is not listed, and begins with the name of a bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ambiguity {
    pub(super) host: String,
    /// What follows the bucket.
    pub(super) domain: String,
}

impl Ambiguity {
    /// The cause, and what to do.
    pub(super) fn advice(&self) -> String {
        let Ambiguity { host, domain } = self;
        format!(
            "{host} begins with the name of a bucket. Add {domain} to the setting s3-domains if clients mean that bucket, or the whole \
             host if their bucket is in the path"
        )
    }

    /// Shows the warning, in place of one about another host.
    pub(crate) fn warn(&self, gateway: &Gateway) {
        let alert = Alert::warning(About::S3, "S3 clients use an ambiguous host", self.advice());
        gateway.world.alerts.raise_for(ALERT_KEY, WARNING_TTL, alert);
        gateway.ambiguous_host.send_replace(self.host.clone());
    }
}

/// Ends each warning once the setting says what its host means. Runs until it is dropped.
pub(crate) async fn end_when_settled(gateway: Arc<Gateway>) {
    let mut host = gateway.ambiguous_host.subscribe();
    while host.changed().await.is_ok() {
        for _ in 0..WARNING_TTL.as_secs() / CHECK_INTERVAL.as_secs() {
            sleep(CHECK_INTERVAL).await;
            let Ok(hosts) = gateway.hosts.current().await else { continue };
            if matches!(hosts.classify(&host.borrow()), Host::Own | Host::Bucket(_)) {
                gateway.world.alerts.clear(ALERT_KEY);
                break;
            }
        }
    }
}
