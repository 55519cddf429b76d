//! Two disks, of which one is plugged in, and the job that writes to it (docs/operations/backup.md).

use std::rc::Rc;

use super::{Label, Model, MomentKind};

/// Only `--keep-last`: the other options depend on the clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Policy {
    /// It keeps more backups than a journey makes.
    #[default]
    Usual,
    KeepLast(u32),
}

#[derive(Clone)]
pub(crate) struct Backup {
    label: Label,
    policy: Policy,
    /// What a restore gives.
    pub(crate) restored: Rc<Model>,
}

#[derive(Clone, Default)]
pub(crate) struct Backups {
    /// In the order of writing.
    plugged: Vec<Backup>,
    shelved: Vec<Backup>,
    /// A restored cluster has none.
    pub(crate) job: Option<Job>,
}

#[derive(Clone, Copy)]
pub(crate) struct Job {
    pub(crate) policy: Policy,
    /// Whether it has adopted the second disk.
    pub(crate) has_both_disks: bool,
}

impl Backups {
    pub(crate) fn labels(&self) -> Vec<Label> {
        self.plugged.iter().map(|backup| backup.label).collect()
    }

    pub(crate) fn newest(&self) -> Option<&Backup> {
        self.plugged.last()
    }

    /// What a job gets that is added without options.
    pub(crate) fn inherited_policy(&self) -> Policy {
        self.newest().map(|backup| backup.policy).unwrap_or_default()
    }

    /// The job, which is added without options if there is none.
    pub(crate) fn provide_job(&mut self) -> &mut Job {
        let policy = self.inherited_policy();
        self.job.get_or_insert(Job { policy, has_both_disks: false })
    }

    pub(crate) fn swap_disks(&mut self) {
        std::mem::swap(&mut self.plugged, &mut self.shelved);
    }

    /// Writes a backup of a cluster, and prunes.
    pub(crate) fn write(&mut self, label: Label, cluster: &Model, policy: Policy) {
        let mut restored = Model { backups: Backups::default(), ..cluster.clone() };
        restored.moments.retain(|_, moment| moment.kind == MomentKind::Snapshot);
        restored.files.forget_past();
        restored.files.has_unknown_past = !restored.moments.is_empty();
        self.plugged.push(Backup { label, policy, restored: Rc::new(restored) });
        if let Policy::KeepLast(count) = policy {
            self.plugged.drain(..self.plugged.len().saturating_sub(count as usize));
        }
    }
}
