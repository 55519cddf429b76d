//! Chooses the parity of a new cluster, and warns while a cluster survives the loss of fewer drives than MinIO would with the same command.
//!
//! MinIO spreads parity over all drives, even over those of one host. Here each machine stores one copy or piece of a chunk.
//!
//! # What it does not guarantee
//! - A warning from three copies on. They survive any two drives or machines, while MinIO survives up to four drives (ADR 118).

use std::time::Duration;

use gossamer_client::Client;
use gossamer_cluster_node::identity::Member;
use gossamer_proto::health::heard;
use gossamer_proto::placement::{Copies, MAX_DATA_PIECES};
use gossamer_proto::report::outage::leader;
use gossamer_proto::v1::Description;
use gossamer_world::alerts::{About, Alert, Alerts};
use tokio::sync::watch;
use tokio::time::sleep;

use super::{Hosts, Mode};

const ALERT_KEY: &str = "less redundancy than MinIO";
/// How often the copies are counted.
const COUNT_INTERVAL: Duration = Duration::from_secs(3);

/// The comparison with MinIO.
pub(crate) struct Redundancy {
    drives: usize,
    listed_hosts: usize,
    wanted_copies: usize,
    alerts: Alerts,
}

impl Redundancy {
    /// `None` for a single drive, with which MinIO has no redundancy either.
    pub(crate) fn of(mode: &Mode, alerts: &Alerts) -> Option<Redundancy> {
        let wanted_copies = usize::from(count_spare_drives(mode.drive_count)?) + 1;
        let listed_hosts = mode.hosts.as_ref().map_or(1, Hosts::count);
        Some(Redundancy { drives: mode.drive_count, listed_hosts, wanted_copies, alerts: alerts.clone() })
    }

    /// Keeps the warning up to date, for ever.
    pub(crate) async fn watch(self, client: Client, member: watch::Receiver<Option<Member>>) {
        let mut copies = self.listed_hosts;
        loop {
            self.show(copies);
            sleep(COUNT_INTERVAL).await;
            let Some(epoch) = member.borrow().as_ref().map(|member| member.epoch) else { continue };
            let described = client.describe_routinely(epoch).await;
            copies = described.as_ref().and_then(count_copies).unwrap_or(copies);
        }
    }

    fn show(&self, copies: usize) {
        let Redundancy { drives, wanted_copies, .. } = self;
        if copies >= *wanted_copies {
            return self.alerts.clear(ALERT_KEY);
        }
        let loss = if copies > 1 { "only one machine" } else { "no machine" };
        let next = format!(
            "MinIO would keep parity on the {drives} drives. Here the drives of one machine do not protect each other, and files \
             survive the loss of {loss}; {wanted_copies} machines that each hold a copy make up for that"
        );
        let alert = Alert::warning(About::Spare, ALERT_KEY, next);
        if !self.alerts.current().contains(&alert) {
            tracing::warn!("{}: {}", alert.what, alert.next);
        }
        self.alerts.raise(ALERT_KEY, alert);
    }
}

/// By default, MinIO survives the loss of one of two or three drives, and of at least two of more.
fn count_spare_drives(drives: usize) -> Option<u8> {
    match drives {
        0 | 1 => None,
        2 | 3 => Some(1),
        _ => Some(2),
    }
}

/// The parity for a new cluster of so many hosts and drives. `None` if only whole copies would avoid the warning.
pub(super) fn choose_parity(hosts: usize, drives: usize) -> Option<Copies> {
    let parity = count_spare_drives(drives)?;
    let data = u8::try_from(hosts).unwrap_or(u8::MAX).checked_sub(parity)?.min(MAX_DATA_PIECES);
    (data > 1).then_some(Copies::Parity { data, parity })
}

/// How many running machines store each file; `copies K+M` counts as M+1. `None` without a leader.
fn count_copies(cluster: &Description) -> Option<usize> {
    let running = heard(cluster).len();
    let Some(spread) = leader(cluster)?.spread.as_ref().filter(|spread| spread.copies > 0) else {
        return Some(running);
    };
    Some(running.saturating_sub(spread.scheme().data_pieces() - 1).min(spread.copies as usize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parity_survives_as_many_drives_as_the_warning_asks() {
        let choose = |hosts, drives| choose_parity(hosts, drives).unwrap_or(Copies::All).to_string();
        let commands = [(1, 4), (2, 2), (2, 4), (3, 3), (3, 6), (4, 4), (4, 8), (5, 5), (8, 8), (16, 64)];
        assert_eq!(
            commands.map(|(hosts, drives)| choose(hosts, drives)),
            ["all", "all", "all", "2+1", "all", "2+2", "2+2", "3+2", "6+2", "6+2"]
        );
    }
}
