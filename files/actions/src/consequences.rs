//! What a change would do, as the command line and the web UI show it before they make the change.

use serde::Serialize;

/// The consequences of a change that has not been made yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Consequences {
    /// What the user should know. Each line starts in lower case, and has no full stop.
    pub lines: Vec<String>,
    /// What the user has to agree to if the change is harmful: a verb and an object, such as "remove 3 deleted files for good".
    pub question: Option<String>,
}
