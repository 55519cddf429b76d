//! Errors as the shell sees them: a message and an exit code.

use std::fmt::Display;
use std::path::Path;

use gossamer_client::folders::TakenError;
use gossamer_client::topics::TopicsError;
use gossamer_client::{Kind, ListError};
use serde::Serialize;

use crate::show::escape::escaped;
use crate::show::tell_safe;

/// The failure of a command, or of a part of it.
#[derive(Debug)]
pub(crate) struct Failure {
    /// The message for standard error, safe for a terminal; empty if everything has been printed already.
    pub(crate) message: String,
    /// The exit code.
    pub(crate) code: u8,
    /// What failed, if it is one of many items.
    pub(crate) item: Item,
    /// The cause, by which failures of many items are grouped; empty if it is not known.
    pub(crate) cause: String,
}

/// One of many items.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Item {
    /// Its name in the store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) name: Option<String>,
    /// Its local path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) path: Option<String>,
}

/// Something failed.
pub(crate) const FAILED: u8 = 1;
/// The command line makes no sense.
pub(crate) const USAGE: u8 = 2;
/// What was asked for does not exist.
pub(crate) const NOT_FOUND: u8 = 3;
/// There is no cluster, or no quorum.
pub(crate) const UNAVAILABLE: u8 = 5;
/// A safety rule or the cluster refused it.
pub(crate) const REFUSED: u8 = 6;
/// The changes that were asked for are not known any more.
pub(crate) const COMPACTED: u8 = 7;
/// Ctrl-C.
pub(crate) const INTERRUPTED: u8 = 130;
/// SIGTERM.
pub(crate) const TERMINATED: u8 = 143;

impl Failure {
    /// A failure with any exit code.
    pub(crate) fn new(code: u8, message: impl Display) -> Self {
        let message = escaped(&message.to_string()).into_owned();
        Failure { message, code, item: Item::default(), cause: String::new() }
    }

    /// A failure whose message has several lines.
    pub(crate) fn lines(code: u8, lines: impl IntoIterator<Item = impl Display>) -> Self {
        let lines: Vec<String> =
            lines.into_iter().map(|line| escaped(&line.to_string()).into_owned()).collect();
        Failure { message: lines.join("\n"), ..Failure::new(code, "") }
    }

    /// A failed operation of the client library, whose errors say what was being done, and with which file.
    pub(crate) fn client(kind: Kind, error: impl Display) -> Self {
        Failure::new(kind.exit_code(), error)
    }

    /// A failed operation of the client library that was part of something larger, which `doing` names.
    pub(crate) fn of(doing: impl Display, kind: Kind, error: impl Display) -> Self {
        Failure::new(kind.exit_code(), format_args!("{doing}: {error}"))
    }

    /// A failure whose cause, `why`, other items may share.
    pub(crate) fn because(doing: impl Display, why: impl Display) -> Self {
        let cause = why.to_string();
        Failure { cause, ..Failure::new(FAILED, format_args!("{doing}: {why}")) }
    }

    /// Records which of many items failed, by its name in the store, its local path, or both. These names are left out of the cause, so
    /// that other items can share it.
    pub(crate) fn with(self, name: Option<&str>, path: Option<&Path>) -> Self {
        let here = path.map(|path| path.display().to_string());
        // A bare name may be a single letter that occurs in every word.
        let here = here.as_deref().filter(|here| here.contains('/'));
        let names: Vec<&str> = here.into_iter().chain(name).collect();
        self.apart_from(&names).named(name, path)
    }

    /// Records which item failed, but sets no cause. Items that were typed one by one are then also reported one by one.
    pub(crate) fn named(self, name: Option<&str>, path: Option<&Path>) -> Self {
        let item = Item {
            name: name.map(str::to_owned),
            path: path.map(|path| path.to_string_lossy().into_owned()),
        };
        Failure { item, ..self }
    }

    /// Derives the cause from the message, unless it is set already: the cause is the message without these full names and without digits.
    pub(crate) fn apart_from(mut self, names: &[&str]) -> Self {
        if self.cause.is_empty() {
            let text = self.message.clone();
            self.cause = names.iter().fold(text, |text, name| text.replace(&*escaped(name), ""));
            self.cause.retain(|letter| !letter.is_ascii_digit());
        }
        self
    }

    /// Prints the message to standard error.
    pub(crate) fn tell(&self) {
        if !self.message.is_empty() {
            tell_safe(&format!("gossamer: {}", self.message));
        }
    }
}

impl From<ListError> for Failure {
    fn from(error: ListError) -> Self {
        Failure::client(error.kind(), &error)
    }
}

impl From<TopicsError> for Failure {
    fn from(error: TopicsError) -> Self {
        Failure::client(error.kind(), &error)
    }
}

impl From<TakenError> for Failure {
    fn from(error: TakenError) -> Self {
        Failure::client(error.kind(), &error)
    }
}

/// Prints several failures and combines them into one. Its exit code is the one that they share, or 1 if they differ.
pub(crate) fn combine(failures: &[Failure]) -> Result<(), Failure> {
    let Some(first) = failures.first() else { return Ok(()) };
    failures.iter().for_each(Failure::tell);
    let code = if failures.iter().all(|failure| failure.code == first.code) { first.code } else { FAILED };
    Err(Failure::new(code, ""))
}
