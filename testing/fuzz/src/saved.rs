//! The state that a broker saves when it stops: a broker that loads this state and does nothing saves the same state again.

use gossamer_broker::fuzz::saved_again;
use gossamer_proto::v1::SavedTopics;
use prost::Message;

/// The input is the file.
pub fn run(bytes: &[u8]) {
    let Ok(saved) = SavedTopics::decode(bytes) else { return };
    // The first save leaves out what is invalid, and messages that may be lost.
    let once = saved_again(&saved_again(&saved));
    let mut twice = saved_again(&once);
    for (session, before) in twice.sessions.iter_mut().zip(&once.sessions) {
        // Each restart skips packet numbers that the client may still use.
        session.packet = before.packet;
    }
    assert_eq!(twice, once);
}
