//! Wall clocks that are an hour ahead or an hour behind.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Context;
use rand::RngExt;

use super::{Injector, Undo};
use crate::cluster::Observation;
use crate::lab::Host;

/// How far clocks jump, seconds.
pub const JUMP_SECONDS: i64 = 3600;
/// The node's reports must show the changed clock within this time.
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);

impl Injector<'_> {
    /// Changes the clock of one node, the leader or another; returns when the node reports the changed
    /// time. Only one clock is wrong at a time.
    pub(super) fn jump(&mut self) -> anyhow::Result<Option<Undo>> {
        let Some((leader, others)) = self.roles().filter(|_| !self.is_clock_wrong) else { return Ok(None) };
        let other = others.first().filter(|_| self.random.random());
        let host = other.copied().unwrap_or(leader);
        let ahead = if self.random.random() { JUMP_SECONDS } else { -JUMP_SECONDS };
        self.cluster.set_clock(host, ahead)?;
        self.watch
            .until("a clock to have jumped", REPORT_TIMEOUT, |seen| {
                is_off(seen, host, ahead).filter(|is_off| *is_off).map(drop)
            })
            .with_context(|| host.to_string())?;
        self.is_clock_wrong = true;
        Ok(Some(Undo::SetClock(host)))
    }
}

/// Whether the time in a node's report is off by about `ahead` seconds.
pub fn is_off(seen: &Observation, host: Host, ahead: i64) -> Option<bool> {
    let said = seen.report(host)?.unix_ms as i64 / 1000;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?.as_secs() as i64;
    Some((said - now - ahead).abs() < 60)
}
