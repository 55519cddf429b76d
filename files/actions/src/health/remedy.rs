//! Where in the web UI a concern can be mended.

use gossamer_proto::health::{About, Health};
use gossamer_proto::report::outage::{best_informed, replicas};
use gossamer_proto::v1::Description;
use serde::Serialize;

/// With fewer voters, none may fail.
const MIN_TOLERANT_VOTERS: u64 = 3;

/// A screen of the web UI, or a dialog on one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Remedy {
    /// Adding a machine.
    AddMachine,
    /// Adding a backup.
    AddBackup,
    /// The machines and their disks.
    Machines,
    /// Quotas, undo and snapshots.
    Storage,
    /// The backup jobs.
    Backups,
    /// The shares and applications.
    Shares,
    /// The receivers of alerts.
    Alerts,
    /// The settings.
    Settings,
}

impl Remedy {
    /// Those for all concerns, each once and the most pressing first. Without a leader, no screen can change anything.
    pub(super) fn list(description: &Description, health: &Health) -> Vec<Remedy> {
        let mut remedies = Vec::new();
        if health.leader.is_none() {
            return remedies;
        }
        for remedy in health.concerns.iter().filter_map(|concern| Remedy::of(concern.about, description)) {
            if !remedies.contains(&remedy) {
                remedies.push(remedy);
            }
        }
        remedies
    }

    fn of(about: About, description: &Description) -> Option<Remedy> {
        match about {
            About::Node | About::Chunks | About::Disk | About::Version => Some(Remedy::Machines),
            About::Spare => Remedy::of_too_few_voters(description),
            About::Safety => Some(Remedy::AddBackup),
            About::Quota | About::Snapshot => Some(Remedy::Storage),
            About::Backup => Some(Remedy::Backups),
            About::Smb | About::Application => Some(Remedy::Shares),
            About::Alerts => Some(Remedy::Alerts),
            About::Address => Some(Remedy::Settings),
            About::Trust
            | About::Clock
            | About::Reads
            | About::Writes
            | About::Uploads
            | About::Port
            | About::Certificate
            | About::S3
            | About::Mqtt
            | About::Subscription
            | About::Registry => None,
        }
    }

    fn of_too_few_voters(description: &Description) -> Option<Remedy> {
        let best = best_informed(description)?;
        let machines = (best.voters.len() + replicas(description).len()) as u64;
        if machines < MIN_TOLERANT_VOTERS {
            Some(Remedy::AddMachine)
        } else if best.voter_target < MIN_TOLERANT_VOTERS {
            Some(Remedy::Settings)
        } else {
            Some(Remedy::Machines)
        }
    }
}
