//! Frames between MQTT relays: what a relay has passed on means the same to the next one.

use gossamer_broker::fuzz::passed_down;

/// The input is what a parent sends.
pub fn run(bytes: &[u8]) {
    let once = passed_down(bytes);
    assert_eq!(passed_down(&once), once);
}
