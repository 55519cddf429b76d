//! Shows the consequences of a change, and gets the user's consent to a harmful one.

use gossamer_actions::Consequences;

use crate::args::Common;
use crate::failure::Failure;
use crate::question;
use crate::show::{inform, tell};

/// The confirmation that a harmful change needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Consent {
    /// None, because of `--yes`.
    Given,
    /// A user at a terminal is asked. A script goes on.
    OnTerminal,
    /// A user at a terminal is asked. A script fails.
    Required,
}

impl Consent {
    /// Takes the option `--yes` into account.
    pub(super) fn unless_given(self, yes: bool) -> Consent {
        if yes { Consent::Given } else { self }
    }

    /// Asks the user, if that is needed, and fails unless they agree.
    pub(super) async fn obtain(self, consequences: Consequences) -> Result<Untold, Failure> {
        let asks = self == Consent::Required || (self == Consent::OnTerminal && question::can_be_asked());
        let Some(action) = consequences.question.filter(|_| asks) else {
            return Ok(Untold(consequences.lines));
        };
        consequences.lines.iter().for_each(|line| tell!("{line}"));
        question::confirm(&action).await?;
        Ok(Untold(Vec::new()))
    }
}

/// The consequences that no question has shown. They are told once the cluster has accepted the change.
#[must_use]
pub(super) struct Untold(Vec<String>);

impl Untold {
    pub(super) fn tell(self, common: &Common) {
        for line in self.0 {
            inform!(common, "{line}");
        }
    }
}
