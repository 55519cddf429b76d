//! The last messages that receivers have accepted. The watching nodes keep them in memory, and merge what they know.
//!
//! # Invariants
//! - There are at most [`MAX_MESSAGES`]. Merging keeps the newest, whatever the order and however often it is repeated.

use std::collections::BTreeSet;

use gossamer_proto::v1::SentAlert;

/// Every claim of the turn carries all of them.
const MAX_MESSAGES: usize = 50;

/// The time, the receiver and the title of each.
#[derive(Default)]
pub(super) struct SentMessages(BTreeSet<(u64, String, String)>);

impl SentMessages {
    pub(super) fn merge(&mut self, messages: impl IntoIterator<Item = SentAlert>) {
        for SentAlert { unix_ms, receiver, title } in messages {
            self.0.insert((unix_ms, receiver, title));
            if self.0.len() > MAX_MESSAGES {
                self.0.pop_first();
            }
        }
    }

    /// The newest first.
    pub(super) fn export(&self) -> Vec<SentAlert> {
        let newest_first = self.0.iter().rev().cloned();
        newest_first.map(|(unix_ms, receiver, title)| SentAlert { unix_ms, receiver, title }).collect()
    }
}
