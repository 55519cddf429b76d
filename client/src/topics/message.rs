//! A message as a subscriber gets it.

use bytes::Bytes;

/// The user property with the name of a message's author.
pub const FROM: &str = "from";

/// A message from a topic.
pub struct Message {
    /// Where it was published.
    pub topic: String,
    /// What was published.
    pub payload: Bytes,
    /// The name that its author has given with it.
    pub from: Option<String>,
    /// Whether it is a retained message, published before the subscription.
    pub is_kept: bool,
    /// How many messages are missing before it.
    pub lost: u64,
}

impl Message {
    /// Its approximate size in memory, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let from = self.from.as_ref().map_or(0, String::len);
        size_of::<Message>() + self.topic.len() + self.payload.len() + from
    }
}
