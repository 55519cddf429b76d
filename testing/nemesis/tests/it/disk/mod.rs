//! Tests of the disk, and of clusters of real processes on such disks.
//!
//! - [`posix`], [`power`]: the disk alone; [`mounted`]: a disk for one test
//! - [`cluster`]: processes on such disks; [`load`]: what their clients do, and a record of the answers
//! - [`outage`], [`failing`], [`slow`], [`full`], [`rot`]: the faults; [`parity`]: some of them with `copies K+M`

mod cluster;
mod failing;
mod full;
mod load;
mod mounted;
mod outage;
mod parity;
mod posix;
mod power;
mod rot;
mod slow;

/// The number of rounds of a scenario: `default`, or more if `GOSSAMER_LONG` (seconds for all scenarios together) leaves time for them.
fn rounds(default: u32) -> u32 {
    let long = std::env::var("GOSSAMER_LONG").ok().and_then(|seconds| seconds.parse::<u32>().ok());
    // A round takes about five seconds, and half a dozen scenarios have rounds.
    default.max(long.unwrap_or(0) / 30)
}
