//! Sets a node's disk back to an older copy.

use std::time::Duration;

use anyhow::Result;
use turmoil::Sim;

use super::nemesis::{ActiveFault, Nemesis};
use crate::host::End;

/// No other fault begins for this long after the node has started with the copy. The node listens to the others for a second before it
/// takes part, and is sure to detect the old copy only if a node with newer state answers.
const QUIET_PERIOD: Duration = Duration::from_millis(1500);
/// The node joins under a new id within this time, unless nothing has happened since the copy was made.
const REJOIN_TIMEOUT: Duration = Duration::from_secs(10);

impl Nemesis {
    /// Returns whether a node was just set back and may not have detected it yet.
    pub(super) fn is_in_quiet_period(&self, at: Duration) -> bool {
        let mut started =
            self.active_faults().filter(|active| active.copy.is_some()).filter_map(|active| active.started);
        started.any(|started| at < started + QUIET_PERIOD)
    }

    /// Replaces the disk by the copy as soon as nothing else is broken. Returns whether the fault is over.
    pub(super) fn set_back(
        &mut self,
        sim: &mut Sim<'_>,
        active: &mut ActiveFault,
        host: &str,
        at: Duration,
    ) -> Result<bool> {
        if let Some(started) = active.started {
            // Writes that were acknowledged a moment ago relied on this disk.
            self.lost = Some(sim.elapsed());
            let came_back = self.ledger.id(host).is_some_and(|id| Some(id) != active.leaving);
            if came_back {
                self.counter.happened("a folder that was set back came as a new node");
            }
            return Ok(came_back || at > started + REJOIN_TIMEOUT);
        }
        let is_calm = self.active_faults().next().is_none() && self.is_all_up(sim);
        if !is_calm {
            return Ok(false);
        }
        // A machine whose disk was just emptied has no node yet.
        let id @ Some(_) = self.ledger.id(host) else { return Ok(false) };
        if id != active.leaving {
            // The node has lost its log since, and come back under a new id. The copy belongs to its former id, so another one is made.
            (active.leaving, active.copy) = (id, Some(self.server(host).disk.durable_copy()));
            return Ok(false);
        }
        self.end(sim, host, End::Killed)?;
        let server = self.server(host);
        if let Some(copy) = &active.copy {
            active.replaced = Some(server.disk.durable_copy());
            server.disk.set_back(copy);
        }
        server.start(sim);
        self.set_back.push(host.to_owned());
        self.counter.happened("fault: a folder set back");
        (active.started, active.until, self.lost) = (Some(at), at, Some(sim.elapsed()));
        Ok(false)
    }
}
