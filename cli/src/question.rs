//! Asks before something is done that the user may not intend.

use std::io::{IsTerminal, Write};

use tokio::io::{AsyncBufReadExt, BufReader};

use crate::show::escape::escaped;

/// Whether a user would see a question and could answer it. A `y` from a pipe does not count as an answer.
pub(crate) fn can_be_asked() -> bool {
    std::io::stdin().is_terminal() && std::io::stderr().is_terminal()
}

/// Asks on the terminal. Anything but a clear yes counts as no.
pub(crate) async fn is_yes(question: &str) -> bool {
    let _ = write!(std::io::stderr(), "{}? [y/N] ", escaped(question));
    let mut answer = String::new();
    // The end of input or an error counts as no.
    let _ = BufReader::new(tokio::io::stdin()).read_line(&mut answer).await;
    matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes")
}
