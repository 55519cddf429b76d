//! The journal of a broker: whatever it contains, the broker starts, and saves a state that it reads back unchanged.

use gossamer_broker::fuzz::replayed;
use prost::Message;

/// The input is the file, or the body of its only frame.
pub fn run(bytes: &[u8]) {
    crate::saved::run(&replayed(bytes).encode_to_vec());
}
