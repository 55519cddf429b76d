//! The value of `--limit-rate`.

use std::num::NonZeroU64;

use super::number;
use super::schedule::OrNone;

/// A lower rate is most likely a number that lacks its unit.
const MIN_BYTES_PER_SECOND: u64 = 10_000;

/// Why a text is no rate.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotARate {
    #[error("{reason}")]
    NotASize { reason: String },
    #[error("at least 10kB; is the unit missing?")]
    TooLow,
}

/// Reads bytes per second, or `none`.
pub(super) fn parse_rate(typed: &str) -> Result<OrNone<NonZeroU64>, NotARate> {
    if typed == "none" {
        return Ok(OrNone(None));
    }
    let size = typed.strip_suffix("/s").unwrap_or(typed);
    let bytes = number::size(size).map_err(|reason| NotARate::NotASize { reason })?;
    if bytes < MIN_BYTES_PER_SECOND {
        return Err(NotARate::TooLow);
    }
    Ok(OrNone(NonZeroU64::new(bytes)))
}
