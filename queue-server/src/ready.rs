//! Determines whether files can be read and written at the moment.

use std::fmt;
use std::time::Duration;

use gossamer_proto::outage::{Outage, no_room};
use gossamer_proto::standing::Standing;
use gossamer_proto::v1::Description;
use hyper::StatusCode;
use tokio::sync::watch;

use crate::server::Server;

/// How often a queue server that has just started checks whether files can be read.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Whether reads and writes work, with the reason if they do not.
pub(crate) struct Readiness {
    pub(crate) reads: Result<(), String>,
    pub(crate) writes: Result<(), String>,
}

impl Readiness {
    pub(crate) fn of(description: &Description) -> Readiness {
        let reads = Outage::of(description).map_or(Ok(()), |outage| Err(outage.to_string()));
        let writes = reads.clone().and_then(|()| no_room(description).map_or(Ok(()), Err));
        Readiness { reads, writes }
    }

    /// Returns the status code for monitors that look only at that: OK only if both reads and
    /// writes work.
    pub(crate) fn status(&self) -> StatusCode {
        match self.reads.is_ok() && self.writes.is_ok() {
            true => StatusCode::OK,
            false => StatusCode::SERVICE_UNAVAILABLE,
        }
    }
}

impl fmt::Display for Readiness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (what, works) in [("reads", &self.reads), ("writes", &self.writes)] {
            match works {
                Ok(()) => writeln!(f, "{what}: yes")?,
                Err(why) => writeln!(f, "{what}: no: {why}")?,
            }
        }
        Ok(())
    }
}

/// Reports to `into` what this queue server is waiting for, until files can be read for the first time. Never returns.
pub(crate) async fn wait(server: &Server, into: &watch::Sender<Standing>) {
    while let Some(outage) = Outage::of(&server.describe()) {
        into.send_replace(Standing::Leaderless(format!("a leader: {outage}")));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    into.send_replace(Standing::Whole);
    std::future::pending().await
}
