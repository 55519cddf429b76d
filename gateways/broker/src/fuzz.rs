//! For `testing/fuzz/` only: reads what a broker has saved.

use gossamer_proto::v1::{JournalFrame, SavedTopics};
use prost::Message;
use tokio::time::Instant;

use crate::journal::frame;
use crate::state::{BrokerState, Extent, Record, SavedState};

/// What a broker would write to the released file if it loaded `saved`, restarted from its journal, and stopped at once.
pub fn saved_again(saved: &SavedTopics) -> SavedTopics {
    let SavedTopics { kept: retained, sessions } = saved.clone();
    restarted(SavedState { retained, sessions, ..SavedState::default() })
}

/// The same for a journal. If the bytes are the body of a frame, they get the header that no fuzzer would find.
pub fn replayed(bytes: &[u8]) -> SavedTopics {
    restarted(match JournalFrame::decode(bytes) {
        Ok(body) => replay(body.records.into_iter().filter_map(|record| record.kind).collect(), body.unix_ms),
        Err(_) => frame::decode_bytes(bytes, 0).0,
    })
}

fn restarted(saved: SavedState) -> SavedTopics {
    let ([mut first, mut second], now) = ([1, 2].map(BrokerState::new), Instant::now());
    first.restore(saved, now);
    let mut records = first.unsaved(Extent::Everything, now);
    records.push(Record::Stopped(true));
    second.restore(replay(records, 0), now);
    second.begin_stop();
    second.in_released_form(now)
}

fn replay(records: Vec<Record>, age_ms: u64) -> SavedState {
    frame::decode_bytes(&frame::encode(records, 0).collect::<Vec<_>>().concat(), age_ms).0
}
