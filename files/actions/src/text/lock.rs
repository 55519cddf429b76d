//! Object locks, for people and in JSON.

use gossamer_proto::v1::{DefaultRetention, LockMode, ObjectLock};
use serde::Serialize;

use super::size;

/// The lock of one version. Fields are only ever added.
#[derive(Serialize)]
pub struct ShownLock {
    mode: Option<&'static str>,
    until: Option<String>,
    legal_hold: bool,
}

impl ShownLock {
    /// None if there is neither a retention nor a legal hold.
    pub fn of(lock: ObjectLock) -> Option<Self> {
        let retention = lock.retention.unwrap_or_default();
        let (mode, legal_hold) = (mode(retention.mode()), lock.legal_hold());
        (mode.is_some() || legal_hold).then(|| ShownLock {
            mode,
            until: mode.map(|_| size::time(retention.until_ms)),
            legal_hold,
        })
    }

    /// Such as `governance until 2027-03-31T00:00:00Z, legal hold`.
    pub fn text(&self) -> String {
        let retention =
            self.mode.zip(self.until.as_ref()).map(|(mode, until)| format!("{mode} until {until}"));
        retention
            .into_iter()
            .chain(self.legal_hold.then(|| "legal hold".to_owned()))
            .collect::<Vec<_>>()
            .join(", ")
    }
}

/// The locking of a bucket, as `--lock` takes it.
pub fn of_bucket(locking: Option<DefaultRetention>) -> String {
    let Some(default) = locking else { return "off".to_owned() };
    mode(default.mode()).map_or_else(|| "on".to_owned(), |mode| format!("{mode}:{}", duration(default)))
}

/// Such as `30d`.
pub fn duration(default: DefaultRetention) -> String {
    if default.years > 0 { format!("{}y", default.years) } else { format!("{}d", default.days) }
}

fn mode(mode: LockMode) -> Option<&'static str> {
    match mode {
        LockMode::None => None,
        LockMode::Governance => Some("governance"),
        LockMode::Compliance => Some("compliance"),
    }
}
