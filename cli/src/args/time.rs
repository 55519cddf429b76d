//! Past times, by the clock and in the zone of this machine.

use gossamer_client::history::time::{self, TimeError, TimeZone};
use gossamer_world::World;

/// Reads a typed time as Unix time in milliseconds.
pub(crate) fn past(text: &str) -> Result<u64, TimeError> {
    time::read(text, World::real().clock.unix_ms(), &TimeZone::system())
}

/// Prints the time that was understood.
pub(crate) fn shown(unix_ms: u64) -> String {
    time::shown(unix_ms, &TimeZone::system())
}
