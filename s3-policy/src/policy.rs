//! A bucket policy, and what it says to a request.

use serde::{Deserialize, Serialize};

use super::condition::Condition;
use super::decision::ask_statements;
use super::statement::{Principal, Statement, find_level};
use super::{AccessRequest, Action, PolicyError, Verdict, parse, sense};

/// A bucket policy. It is stored as the text that its author sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Policy {
    text: String,
    pub(super) statements: Vec<Statement>,
}

impl Policy {
    /// Reads a policy for this bucket. Refuses it if any part would not be obeyed, or would protect less than it seems to.
    pub fn for_bucket(text: &str, bucket: &str) -> Result<Policy, PolicyError> {
        let statements = parse::statements(text)?;
        statements.iter().try_for_each(|statement| sense::check_for_bucket(statement, bucket))?;
        Ok(Policy { text: text.to_owned(), statements })
    }

    /// The document.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The lowest level of a cluster that can have it. Machines that do not know that level would deny everything.
    pub fn level(&self) -> u32 {
        find_level(&self.statements)
    }

    /// What its statements say.
    pub fn verdict(&self, access_request: &AccessRequest<'_>) -> Verdict {
        ask_statements(self.statements.iter().map(|statement| ("", statement)), access_request).verdict
    }

    /// Whether it allows something to everybody, wherever they are.
    pub fn is_public(&self) -> bool {
        self.allowing().any(|statement| {
            statement.principal == Principal::Everybody
                && !statement.conditions.iter().any(Condition::limits_senders)
        })
    }

    /// Whether a verdict can depend on the tags of the object.
    pub fn reads_tags(&self) -> bool {
        self.statements.iter().any(Statement::reads_tags)
    }

    pub(super) fn grants(&self) -> bool {
        self.allowing().next().is_some()
    }

    pub(super) fn admits_strangers(&self) -> bool {
        self.allowing().any(|statement| statement.principal == Principal::Everybody)
    }

    pub(super) fn may_allow(&self, key_name: Option<&str>, action: Action) -> bool {
        self.allowing().any(|statement| statement.is_about(key_name, action.name()))
    }

    fn allowing(&self) -> impl Iterator<Item = &Statement> {
        self.statements.iter().filter(|statement| statement.effect == Verdict::Allow)
    }
}

/// Reads a stored policy. One that this release does not understand denies everything, because it may have a `Deny`.
impl From<String> for Policy {
    fn from(text: String) -> Policy {
        let statements =
            parse::statements(&text).unwrap_or_else(|_| vec![Statement::deny_all(Principal::Everybody)]);
        Policy { text, statements }
    }
}

impl From<Policy> for String {
    fn from(policy: Policy) -> String {
        policy.text
    }
}
