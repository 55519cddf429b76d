//! Asks who has access to a place, and by which road. The nodes answer by the rules with which they decide (ADR 148).

use gossamer_proto::level;
use gossamer_proto::v1::{AccessCursor, AccessPage, AccessRow, Code, Failure, ReadAccess, task};

use crate::{AskError, Client};

/// The roads into a cluster.
#[derive(Clone, Copy)]
pub struct Roads<'a>(pub &'a Client);

impl Roads<'_> {
    /// Calls `found` for each road into a scope, or only for those of one key. This client has to own the scope, or to use that key.
    pub async fn list(
        self,
        place: &str,
        key: Option<&str>,
        mut found: impl FnMut(AccessRow),
    ) -> Result<(), AskError> {
        let mut from = Some(AccessCursor::default());
        while from.is_some() {
            let read = ReadAccess { place: place.to_owned(), key: key.unwrap_or_default().to_owned(), from };
            let asked = self.0.query("find out who has access", task::Kind::ReadAccess(read)).await;
            let page: AccessPage = asked.map_err(|error| self.explain(error))?;
            page.rows.into_iter().for_each(&mut found);
            from = page.next;
        }
        Ok(())
    }

    /// A node of release 0.4.0 says only that it cannot read the task.
    fn explain(self, error: AskError) -> AskError {
        match error {
            AskError::Failure { doing, failure }
                if failure.code() == Code::Invalid && self.0.level() < level::GROUPS =>
            {
                let why = format!("this requires {} on every machine", level::program(level::GROUPS));
                AskError::Failure { doing, failure: Failure::new(Code::Refused, why) }
            }
            other => other,
        }
    }
}
