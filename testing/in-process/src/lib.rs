//! Runs machines within the process of a test or bench, assembled as `gossamer up` does it. `gossamer-testbed` runs processes instead.
//!
//! # Layout
//! - [`Machine`]: starts and stops one; [`Waiter`]: waits for a call; [`Traffic`]: counts the bytes of a client
//!
//! # Invariants
//! - A machine uses only free ports of loopback and its temporary folder. It neither searches the LAN nor announces itself.
//! - All calls block, and have a deadline.
//!
//! # What it does not guarantee
//! - That machines have alerts or clocks of their own: they share those of the process.

mod machine;
mod traffic;
mod waiter;

pub use machine::{Machine, RESERVE_BYTES};
pub use traffic::Traffic;
pub use waiter::Waiter;
