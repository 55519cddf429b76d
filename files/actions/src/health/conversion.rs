//! How far the large files are on their way to the forms and machines that the setting `copies` asks for.

use std::time::Duration;

use gossamer_proto::v1::SpreadReport;
use serde::Serialize;

use crate::text::size;

/// A running conversion in JSON. Sizes count the copies and pieces that it makes. Fields are only ever added.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Conversion {
    done_bytes: u64,
    total_bytes: u64,
    /// At the present rate. None while that is not known.
    left_ms: Option<u64>,
}

impl Conversion {
    /// None if nothing is being converted.
    pub fn of(spread: &SpreadReport) -> Option<Conversion> {
        let total_bytes = spread.converting_total_bytes.max(spread.converting_bytes);
        (spread.converting_bytes > 0).then(|| Conversion {
            done_bytes: total_bytes - spread.converting_bytes,
            total_bytes,
            left_ms: Some(spread.converting_ms).filter(|ms| *ms > 0),
        })
    }

    /// Such as `40 % done, 3.0 GiB and about 5m left`.
    pub(super) fn describe(&self, exact: bool) -> String {
        let percent = u128::from(self.done_bytes) * 100 / u128::from(self.total_bytes);
        let bytes = size::of(self.total_bytes - self.done_bytes, exact);
        match self.left_ms {
            Some(ms) => format!("{percent} % done, {bytes} and {} left", describe_estimate(ms)),
            None => format!("{percent} % done, {bytes} left"),
        }
    }
}

/// A time that is only estimated: in seconds up to a minute, and then in minutes.
pub(super) fn describe_estimate(ms: u64) -> String {
    let seconds = ms.div_ceil(1000);
    let rounded = Duration::from_secs(if seconds > 60 { seconds.next_multiple_of(60) } else { seconds });
    format!("about {}", humantime::format_duration(rounded))
}
