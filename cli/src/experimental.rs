//! The gate before `copies N` and `--arbiter`. To open it, delete this file and its uses.

use crate::failure::{Failure, USAGE};

/// Whether `--help` leaves out the options and commands behind the gate.
pub(crate) const IS_HIDDEN: bool = true;

/// Refuses to turn a feature on, unless the user has asked for experimental ones.
pub(crate) fn allow(feature: &str) -> Result<(), Failure> {
    if std::env::var_os("GOSSAMER_EXPERIMENTAL").is_some_and(|value| value == "1") {
        return Ok(());
    }
    Err(Failure::new(USAGE, format!("{feature} is experimental; GOSSAMER_EXPERIMENTAL=1 allows it")))
}
