//! Performs an operation, which may be interrupted on purpose, and records it in the journal.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_history::{Call, Operation, Return, perform};

use super::journal::Journal;

/// Performs an operation. With `interrupt`, the first attempt is cancelled after that time. If its outcome is unknown then, it is recorded
/// as unknown and the operation is repeated.
pub async fn perform(
    client: &Client,
    journal: &Journal,
    name: &str,
    call: Call,
    interrupt: Option<Duration>,
) -> Return {
    if let Some(after) = interrupt {
        let (called_at, before) = (journal.moment(), journal.broken());
        let once = perform::perform(client, journal, name, &call);
        let outcome = tokio::time::timeout(after, once).await.unwrap_or(Return::Unknown);
        let has_ended = outcome != Return::Unknown;
        note(journal, name, call.clone(), &outcome, called_at, before);
        if has_ended {
            return outcome;
        }
    }
    let (called_at, before) = (journal.moment(), journal.broken());
    let outcome = perform::perform(client, journal, name, &call).await;
    note(journal, name, call, &outcome, called_at, before);
    outcome
}

fn note(journal: &Journal, name: &str, call: Call, outcome: &Return, called_at: u64, before: usize) {
    let (name, outcome, returned_at) = (name.to_owned(), outcome.clone(), journal.moment());
    journal.note(Operation { name, call, outcome, called_at, returned_at }, before);
}
