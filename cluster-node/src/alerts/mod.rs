//! Tells the cluster's receivers what `gossamer status` says, with or without a leader (ADR 112).
//!
//! A few nodes *watch*: each judges the cluster every five seconds. One of those that reach each other has the *turn*, and sends.
//!
//! # Layout
//! - `sender`: the rounds of a watching node; `board`: who has the turn, and what the nodes tell each other
//! - `watch`: decides when a message is due; `ledger`: what each receiver was told; `time`: the clock of both
//! - `sent`: the last messages, for people to read
//! - `message`: the words; `deliver`: checks a receiver, and sends to it; `mail`: by SMTP
//!
//! # Invariants
//! - Nothing here writes to a disk, except that a mute is ended in the log.
//! - A receiver counts as told only once it has accepted a message, and no receiver waits for another.
//! - No error repeats a path, a password or what a receiver has answered, because everybody may read the warning.
//!
//! # What it does not guarantee
//! - A message may come twice if its sender stops at that moment.
//! - If all watching nodes stop at once, what lasts is told again, and what has ended meanwhile is not.

mod board;
mod deliver;
mod ledger;
mod mail;
mod message;
mod sender;
mod sent;
#[cfg(test)]
mod tests;
mod time;
mod watch;

pub(crate) use board::AlertState;
pub(crate) use deliver::{complete_receiver, test_receiver};
pub(crate) use sender::run;
pub(crate) use sent::keep_sent;
pub(crate) use time::MINUTE;
