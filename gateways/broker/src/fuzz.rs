//! For `testing/fuzz/` only: reads what a broker has saved.

use gossamer_proto::v1::SavedTopics;
use tokio::time::Instant;

use crate::state::BrokerState;

/// What a broker would save if it loaded `saved` and stopped at once.
pub fn saved_again(saved: &SavedTopics) -> SavedTopics {
    let (mut state, now) = (BrokerState::new(1), Instant::now());
    state.restore_retained(&saved.kept, false, now);
    for session in &saved.sessions {
        state.restore(session, now);
    }
    let sessions = state.sessions_to_save(now);
    let kept = state.changed_retained(true).unwrap_or_default();
    SavedTopics { kept: kept.iter().map(|message| message.to_wire(now)).collect(), sessions }
}
