//! The health of the cluster in words. [`gossamer_proto::health`] judges it.

mod conversion;
mod encryption;
mod history;
mod remedy;
mod space;
mod summary;
mod wording;

pub use conversion::Conversion;
pub use encryption::EncryptedFolders;
use gossamer_proto::health::{About, Health};
use gossamer_proto::report::outage::Outage;
use gossamer_proto::v1::Description;
pub use history::History;
pub use remedy::Remedy;
use serde::Serialize;
pub use space::Space;
pub use summary::Summary;
pub use wording::Wording;

/// How worried a reader should be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Grade {
    /// Everything is fine.
    Good,
    /// There is something to check, or to wait for.
    Warning,
    /// There is something to fix.
    Bad,
}

impl Grade {
    /// Grades a cluster whose health was judged.
    pub fn of(description: &Description, health: &Health) -> Grade {
        let is_starting = matches!(health.outage, Some(Outage::Starting | Outage::Opening { .. }));
        if is_starting || description.cluster_id.is_empty() {
            Grade::Warning
        } else if health.leader.is_none() || !health.is_healthy {
            Grade::Bad
        } else if health.concerns.iter().any(|concern| concern.about != About::Spare) {
            Grade::Warning
        } else {
            Grade::Good
        }
    }
}
