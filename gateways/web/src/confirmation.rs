//! The two requests of a change that may be harmful: the first asks for its consequences, and the second confirms them.
//!
//! # Invariants
//! - A change whose consequences have a question is not made without a confirmation.
//! - A request that says which consequences were `shown` is refused with status 412 if there are others by now. The web UI always says so.
//!   `confirmed` alone agrees to whatever they are, as `--yes` does.

use gossamer_actions::Consequences;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::json;
use crate::refusal::Refusal;

/// The units of `size::bytes`.
const SIZE_UNITS: [&str; 7] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

/// The fields that the body of such a request has beside its own.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Confirmation {
    /// Asks for the consequences, and changes nothing.
    dry_run: bool,
    /// Whether the user has agreed to their question.
    confirmed: bool,
    /// The answer to the dry run.
    shown: Option<Shown>,
    /// Whether counts and sizes may differ from those that were shown. Otherwise, a folder that is being written to would ask for ever.
    ignores_counts: bool,
}

/// The consequences that the user has seen.
#[derive(Deserialize)]
struct Shown {
    #[serde(deserialize_with = "crate::body::names")]
    lines: Vec<String>,
    question: Option<String>,
}

impl Confirmation {
    /// For a change that does not touch what was added after its question, although its consequences count that.
    pub(crate) fn ignore_counts(self) -> Self {
        Confirmation { ignores_counts: true, ..self }
    }

    /// Answers a dry run with the consequences. Otherwise runs `change`, unless they are not those that were shown, or their
    /// question is unanswered.
    pub(crate) async fn run(
        self,
        consequences: Consequences,
        change: impl Future<Output = Result<Response<Body>, Refusal>>,
    ) -> Result<Response<Body>, Refusal> {
        if self.dry_run {
            return Ok(json(&consequences));
        }
        if self.is_outdated(&consequences) {
            return Err(Refusal::invalid(
                "nothing was done, because the consequences have changed meanwhile",
            )
            .with_status(StatusCode::PRECONDITION_FAILED));
        }
        if let Some(question) = consequences.question.filter(|_| !self.confirmed) {
            return Err(Refusal::invalid(format!("this needs a confirmation: it would {question}")));
        }
        change.await
    }

    /// A change that has no consequences any more needs no further question.
    fn is_outdated(&self, present: &Consequences) -> bool {
        let Some(shown) = &self.shown else { return false };
        if *present == Consequences::default() {
            return false;
        }
        if shown.lines.len() != present.lines.len() || shown.question.is_some() != present.question.is_some()
        {
            return true;
        }
        let before = shown.lines.iter().chain(&shown.question);
        let mut pairs = before.zip(present.lines.iter().chain(&present.question));
        if self.ignores_counts {
            return pairs.any(|(before, now)| strip_counts(before).ne(strip_counts(now)));
        }
        pairs.any(|(before, now)| before != now)
    }
}

/// The words of a text without its counts, sizes and plural endings. A period such as `30d` stays.
fn strip_counts(text: &str) -> impl Iterator<Item = &str> {
    let is_count = |word: &str| word.chars().all(|sign| sign.is_ascii_digit() || sign == '.');
    text.split([' ', ',', ';', ':', '(', ')'])
        .filter(move |word| !is_count(word) && !SIZE_UNITS.contains(word))
        .map(|word| word.trim_end_matches('s'))
}
