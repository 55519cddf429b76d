//! The last messages that receivers have accepted. The watching nodes merge what they know, and each keeps it in a file.
//!
//! # Invariants
//! - There are at most [`MAX_MESSAGES`]. Merging keeps the newest, whatever the order and however often it is repeated.
//!
//! # What it does not guarantee
//! - A message is forgotten if all nodes stop before one has saved it.

use std::collections::BTreeSet;
use std::sync::Arc;

use gossamer_proto::v1::{AlertList, SentAlert};
use gossamer_world::small_file;
use prost::Message;

use crate::context::NodeContext;

/// Every claim of the turn carries all of them.
const MAX_MESSAGES: usize = 50;
/// In the data folder. It has the id of the cluster, and then an `AlertList` with only the messages.
const FILE: &str = "sent-alerts";
const MAX_FILE_BYTES: usize = 256 << 10;

/// The time, the receiver and the title of each.
#[derive(Default)]
pub(super) struct SentMessages(BTreeSet<(u64, String, String)>);

impl SentMessages {
    /// Returns whether that has changed anything.
    pub(super) fn merge(&mut self, messages: impl IntoIterator<Item = SentAlert>) -> bool {
        let before = self.0.clone();
        for SentAlert { unix_ms, receiver, title } in messages {
            self.0.insert((unix_ms, receiver, title));
            if self.0.len() > MAX_MESSAGES {
                self.0.pop_first();
            }
        }
        self.0 != before
    }

    /// The newest first.
    pub(super) fn export(&self) -> Vec<SentAlert> {
        let newest_first = self.0.iter().rev().cloned();
        newest_first.map(|(unix_ms, receiver, title)| SentAlert { unix_ms, receiver, title }).collect()
    }
}

/// Reads the messages from before this node's start, and saves them whenever they change. Never returns.
pub(crate) async fn keep_sent(node: Arc<NodeContext>) {
    node.alerts.recall_sent(load(&node).await);
    loop {
        node.alerts.sent_changed.notified().await;
        let file = encode(&node.member.cluster_id, node.alerts.list_sent());
        let world = node.world.clone();
        let dir = node.dir.clone();
        let saved = node.world.blocking.run(move || small_file::replace(&world, &dir, FILE, file)).await;
        if let Err(error) = saved {
            tracing::warn!(%error, "the last messages of alerts could not be saved");
        }
    }
}

/// A file that cannot be read counts as empty.
async fn load(node: &NodeContext) -> Vec<SentAlert> {
    let (world, path) = (node.world.clone(), node.dir.join(FILE));
    let read = node.world.blocking.run(move || small_file::read_bytes(&world, &path, MAX_FILE_BYTES)).await;
    decode(&node.member.cluster_id, &read.ok().flatten().unwrap_or_default())
}

fn encode(cluster_id: &[u8], sent: Vec<SentAlert>) -> Vec<u8> {
    let mut file = cluster_id.to_vec();
    file.extend(AlertList { sent, ..AlertList::default() }.encode_to_vec());
    file
}

fn decode(cluster_id: &[u8], file: &[u8]) -> Vec<SentAlert> {
    let list = file.strip_prefix(cluster_id).and_then(|rest| AlertList::decode(rest).ok());
    list.unwrap_or_default().sent
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_messages_return_only_to_their_cluster() {
        let sent = vec![SentAlert { unix_ms: 1, receiver: "phone".to_owned(), title: "a disk".to_owned() }];
        let file = encode(b"one", sent.clone());
        assert_eq!(decode(b"one", &file), sent);
        assert!(decode(b"two", &file).is_empty());
    }
}
