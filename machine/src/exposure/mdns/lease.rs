//! Silences the thread that speaks mDNS when its machine hangs, or has hung for so long that another one may have the names.
//!
//! The thread checks the lease together with its interfaces. Linux interrupts its wait when a process is stopped or frozen (signal(7)), so
//! that check comes before the queries that have piled up.
//!
//! # Invariants
//! - A lease that has expired is never renewed.
//!
//! # What it does not guarantee
//! - Silence of a thread that was stopped at work, or in the second between its two announcements.

use std::time::Duration;

use mdns_sd::{IfKind, IfPredicate, ServiceDaemon};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use crate::exposure::TICK;

/// Shorter than the leader's patience and the successor's lookup together.
const LEASE_TIME: Duration = Duration::from_secs(3);
const CHECK_INTERVAL_SECONDS: u32 = 1;

#[derive(Clone)]
pub(super) struct Lease {
    renewed_at: watch::Sender<Instant>,
}

impl Lease {
    pub(super) fn new() -> Lease {
        Lease { renewed_at: watch::Sender::new(Instant::now()) }
    }

    pub(super) fn has_expired(&self) -> bool {
        self.renewed_at.borrow().elapsed() >= LEASE_TIME
    }

    /// Makes the daemon leave all interfaces once this has expired.
    pub(super) fn limit(&self, daemon: &ServiceDaemon) -> mdns_sd::Result<()> {
        let lease = self.clone();
        daemon.set_ip_check_interval(CHECK_INTERVAL_SECONDS)?;
        daemon.disable_interface(IfKind::Predicate(IfPredicate::new(move |_| lease.has_expired())))
    }

    /// Returns when a renewal has come too late.
    pub(super) async fn keep_renewing(&self) {
        let renew = |renewed_at: &mut Instant| {
            let now = Instant::now();
            let is_in_time = now - *renewed_at < LEASE_TIME;
            if is_in_time {
                *renewed_at = now;
            }
            is_in_time
        };
        while self.renewed_at.send_if_modified(renew) {
            sleep(TICK).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_late_renewal_does_not_count() {
        let lease = Lease::new();
        assert!(timeout(10 * LEASE_TIME, lease.keep_renewing()).await.is_err());
        assert!(!lease.has_expired());
        sleep(LEASE_TIME).await;
        assert!(timeout(TICK, lease.keep_renewing()).await.is_ok());
        assert!(lease.has_expired());
    }
}
