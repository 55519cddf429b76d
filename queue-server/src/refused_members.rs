//! Remembers the queue servers of members that were refused because of their epoch. After a recovery without the majority there are two
//! clusters with the same token. With these addresses, a client of one cluster finds the other and can report both.

use std::time::Duration;

use gossamer_proto::v1::Hello;
use tokio::time::Instant;

use crate::recent::{MAX_ADDRESSES, RecentAddresses};

/// How long a refused member is remembered: three times the longest pause before it says hello again.
const RETENTION_TIME: Duration = Duration::from_secs(90);

/// The queue servers that recently refused members have reported.
pub(crate) struct RefusedMembers(RecentAddresses);

impl RefusedMembers {
    pub(crate) fn new() -> Self {
        RefusedMembers(RecentAddresses::new(RETENTION_TIME))
    }

    /// Remembers the queue servers that this member reports.
    pub(crate) fn refused(&self, hello: &Hello, now: Instant) {
        let told = hello.report.iter().flat_map(|report| &report.queue_servers).take(MAX_ADDRESSES);
        told.for_each(|addr| self.0.saw(addr.clone(), now));
    }

    /// The queue servers of all members that were refused recently.
    pub(crate) fn queue_servers(&self, now: Instant) -> Vec<String> {
        self.0.addresses(now)
    }
}
