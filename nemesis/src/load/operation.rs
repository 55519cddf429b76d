//! Performs an operation, which may be interrupted on purpose, and records it in the book.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_history::{Call, Operation, Return, perform};

use super::journal::Book;

/// Performs an operation. With `interrupt`, it is dropped after that time unless it has ended by then, and is then
/// repeated: the outcome of the first attempt is unknown.
pub async fn perform(
    client: &Client,
    book: &Book,
    name: &str,
    call: Call,
    interrupt: Option<Duration>,
) -> Return {
    if let Some(after) = interrupt {
        let (called_at, before) = (book.moment(), book.broken());
        let once = perform::perform(client, book, name, &call);
        let back = tokio::time::timeout(after, once).await.unwrap_or(Return::Unknown);
        let has_ended = back != Return::Unknown;
        note(book, name, call.clone(), &back, called_at, before);
        if has_ended {
            return back;
        }
    }
    let (called_at, before) = (book.moment(), book.broken());
    let back = perform::perform(client, book, name, &call).await;
    note(book, name, call, &back, called_at, before);
    back
}

fn note(book: &Book, name: &str, call: Call, back: &Return, called_at: u64, before: usize) {
    let (name, back, returned_at) = (name.to_owned(), back.clone(), book.moment());
    book.note(Operation { name, call, back, called_at, returned_at }, before);
}
