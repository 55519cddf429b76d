//! Colours, on a terminal only and not if `NO_COLOR` is set.

use std::io;

use anstream::{AutoStream, ColorChoice};

use super::escape::escaped;

/// What a colour stands for. The values are the ANSI codes for green, yellow and red.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tone {
    /// All is well.
    Good = 32,
    /// Something needs attention.
    Warning = 33,
    /// Something is broken.
    Bad = 31,
}

/// The text in colour, if standard output should have colours. It is printed with [`safe_line`](super::safe_line).
pub(crate) fn paint(text: &str, tone: Tone) -> String {
    let text = escaped(text);
    match AutoStream::choice(&io::stdout()) {
        ColorChoice::Never => text.into_owned(),
        _ => format!("\x1b[1;{}m{text}\x1b[0m", tone as u8),
    }
}

/// Whether standard error wants colours.
pub(crate) fn on_standard_error() -> bool {
    AutoStream::choice(&io::stderr()) != ColorChoice::Never
}
