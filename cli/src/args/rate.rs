//! The value of `--limit-rate`.

use std::num::NonZeroU64;

use super::number;
use super::schedule::OrNone;

/// Reads bytes per second, or `none`.
pub(super) fn rate(typed: &str) -> Result<OrNone<NonZeroU64>, String> {
    if typed == "none" {
        return Ok(OrNone(None));
    }
    let bytes = number::size(typed.strip_suffix("/s").unwrap_or(typed))?;
    NonZeroU64::new(bytes)
        .filter(|_| bytes >= 10_000)
        .map(|rate| OrNone(Some(rate)))
        .ok_or_else(|| "at least 10kB; is the unit missing?".to_owned())
}
