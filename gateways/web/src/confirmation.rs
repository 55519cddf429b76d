//! The two requests of a change that may be harmful: the first asks for its consequences, and the second confirms them.
//!
//! # Invariants
//! - A change whose consequences have a question is not made without a confirmation.

use gossamer_actions::Consequences;
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::Deserialize;

use crate::answer::json;
use crate::refusal::Refusal;

/// The fields that the body of such a request has beside its own.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Confirmation {
    /// Asks for the consequences, and changes nothing.
    dry_run: bool,
    /// Whether the user has agreed to their question.
    confirmed: bool,
}

impl Confirmation {
    /// Answers a dry run with the consequences. Otherwise runs `change`, unless its question is unanswered.
    pub(crate) async fn run(
        self,
        consequences: Consequences,
        change: impl Future<Output = Result<Response<Body>, Refusal>>,
    ) -> Result<Response<Body>, Refusal> {
        if self.dry_run {
            return Ok(json(&consequences));
        }
        if let Some(question) = consequences.question.filter(|_| !self.confirmed) {
            return Err(Refusal::invalid(format!("this needs a confirmation: it would {question}")));
        }
        change.await
    }
}
