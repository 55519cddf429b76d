//! Shows the operator that requests are refused because of their time. If all machines of a cluster have the same wrong time, nothing else
//! reveals it. This is only a warning, because the wrong clock may be the client's.

use std::time::Duration;

use gossamer_world::World;
use gossamer_world::alerts::{About, Alert};

use crate::error::S3Error;
use crate::text::http_date;

/// How long the warning stays after the last refusal.
const ALERT_TIME: Duration = Duration::from_secs(60);

/// Raises the warning if `error` is such a refusal.
pub(crate) fn note(world: &World, error: &S3Error) {
    if error.code != "RequestTimeTooSkewed" {
        return;
    }
    let what = "S3 refuses signatures for their time";
    let now = http_date(world.clock.unix_ms());
    let next = format!(
        "a client's clock was more than 15 minutes from this machine's, which showed {now}: `timedatectl set-ntp true` on the wrong one"
    );
    world.alerts.raise_for(what, ALERT_TIME, Alert::warning(About::Clock, what, next));
}
