//! Detects a catalogue store that hangs: it neither fails nor answers. Its node is useless then, but would not notice by itself.

use std::time::Duration;

use gossamer_records::limits::SILENT_STORE;
use tokio::time::{MissedTickBehavior, interval};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Waits until a write has made no progress for [`SILENT_STORE`]. `write_activity` returns a number that changes with its progress.
///
/// Counts checks instead of elapsed time, so that the time during which the process was suspended does not count.
pub async fn hung(write_activity: impl Fn() -> Option<u64>) -> String {
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut write, mut waited) = (None, Duration::ZERO);
    while waited < SILENT_STORE {
        ticks.tick().await;
        let now = write_activity();
        waited = if now.is_some() && now == write { waited + POLL_INTERVAL } else { Duration::ZERO };
        write = now;
    }
    format!("the catalogue's store, or its disk, has not answered for {SILENT_STORE:?}")
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::time::{sleep, timeout};

    use super::*;

    /// Many writes in a row are normal, even if every check finds one in progress. The same write for a minute is not.
    #[tokio::test(start_paused = true)]
    async fn a_write_that_hangs() {
        let write = Cell::new(None);
        let works = async {
            for number in 0..200 {
                write.set(Some(number));
                sleep(Duration::from_secs(2)).await;
            }
        };
        tokio::select! {
            why = hung(|| write.get()) => panic!("{why}"),
            () = works => {}
        }
        assert!(timeout(SILENT_STORE * 2, hung(|| write.get())).await.unwrap().contains("not answered"));
    }
}
