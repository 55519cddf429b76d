//! What the removal of a machine costs: copies, votes and secrets.

use std::time::Duration;

use gossamer_client::Client;
use gossamer_proto::health::connected_reports;
use gossamer_proto::limits::RPC;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::v1::Description;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{find_share, has_unheard_shards};
use crate::Consequences;

/// How long the settings may take. They only decide on a warning, which must not delay the removal.
const SETTINGS_TIMEOUT: Duration = Duration::from_secs(2);

/// How a removal endangers files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Risk {
    /// The machine does not answer, and neither does any other that has some large files.
    LastCopy,
    /// It runs, and has copies of large files that no other machine has taken over.
    Undrained,
}

impl Risk {
    fn of(description: &Description, node: u64) -> Option<Risk> {
        match find_share(description, node) {
            None if has_unheard_shards(description) => Some(Risk::LastCopy),
            Some(share) if share.is_spread && !share.is_drained => Some(Risk::Undrained),
            _ => None,
        }
    }
}

/// The removal of a machine, before it is made.
#[derive(Clone, Copy, Debug)]
pub struct MachineRemoval {
    /// `None` if no file loses a copy that it needs, as far as is known.
    pub risk: Option<Risk>,
    /// Whether the machine knows the key of the registry of linked clusters.
    pub knows_registry_key: bool,
    has_token: bool,
    is_silent: bool,
}

impl MachineRemoval {
    /// Asks the cluster briefly. If it does not answer, the removal itself says why, and never takes the last copy of a running node.
    pub async fn plan(client: &Client, node: u64) -> Self {
        let (described, knows_registry_key) =
            tokio::join!(Box::pin(timeout(RPC, client.describe())), Box::pin(has_registry_key(client)));
        let description = described.ok().and_then(Result::ok);
        MachineRemoval {
            risk: description.as_ref().and_then(|description| Risk::of(description, node)),
            knows_registry_key,
            has_token: client.has_token(),
            is_silent: description.is_some_and(|all| connected_reports(&all).all(|report| report.id != node)),
        }
    }

    /// Returns what happens to the cluster without the machine that is called `name`.
    pub fn consequences(&self, name: &str) -> Consequences {
        let mut lines = vec![format!("{name} can join again only with an empty data folder")];
        if self.has_token {
            lines.push(format!(
                "the cluster replaces its token, because {name} knows it. Anyone who is signed in with the token is signed out, and \
                 programs that use it need the new one, which `gossamer token` prints on any other machine"
            ));
        }
        if self.knows_registry_key {
            lines.push(format!(
                "{name} can use this and linked clusters as a guest until the setting `registry-key` is changed in each"
            ));
        }
        if self.has_token && self.is_silent {
            lines
                .push("if it was stolen, this is not enough: use `gossamer node remove --stolen`".to_owned());
        }
        let question = match self.risk {
            Some(Risk::LastCopy) => {
                format!("remove {name}, although it may have the last copy of large files")
            }
            Some(Risk::Undrained) => {
                format!("remove {name} without draining it, so that files lack a copy until it is rebuilt")
            }
            None => format!("remove {name} for good"),
        };
        Consequences { lines, question: Some(question) }
    }
}

async fn has_registry_key(client: &Client) -> bool {
    let Ok(Ok(settings)) = timeout(SETTINGS_TIMEOUT, client.settings()).await else { return false };
    settings.iter().any(|setting| setting.key == TextSetting::RegistryKey.key() && setting.is_set)
}

/// The leader's answer if no other machine can take over the vote. It removes the machine only once the user has agreed.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub struct FewerVoters {
    /// Number of voters now.
    pub now: u64,
    /// Number of voters after the removal.
    pub then: u64,
}

impl FewerVoters {
    /// Returns what that means for the removal of the machine that is called `name`.
    pub fn consequences(self, name: &str) -> Consequences {
        Consequences { lines: vec![self.describe(name)], question: Some(format!("remove {name} anyway")) }
    }

    /// Returns the same in one line.
    pub fn describe(self, name: &str) -> String {
        let FewerVoters { now, then } = self;
        let can_lose = |voters: u64| voters.saturating_sub(1) / 2;
        format!(
            "no other machine is ready to replace {name}: {then} instead of {now} machines would vote, and the cluster could lose {} \
             instead of {} of them",
            can_lose(then),
            can_lose(now)
        )
    }
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{NodeReport, NodeState, ShareReport, SpreadReport};

    use super::*;

    /// Node 1 runs with `share`, and node 2 is dead.
    fn describe(share: ShareReport, unheard_shards: u32) -> Description {
        let spread = Some(SpreadReport { unheard_shards, ..SpreadReport::default() });
        let report = Some(NodeReport { id: 1, share: Some(share), spread, ..NodeReport::default() });
        Description {
            nodes: vec![NodeState { report, age_ms: 0, connected: true }],
            ..Description::default()
        }
    }

    #[test]
    fn only_a_removal_that_costs_copies_is_a_risk() {
        let spread = || ShareReport { is_spread: true, ..ShareReport::default() };
        assert_eq!(Risk::of(&describe(ShareReport::default(), 0), 1), None);
        assert_eq!(Risk::of(&describe(spread(), 0), 1), Some(Risk::Undrained));
        assert_eq!(Risk::of(&describe(ShareReport { is_drained: true, ..spread() }, 0), 1), None);
        assert_eq!(Risk::of(&describe(spread(), 0), 2), None);
        assert_eq!(Risk::of(&describe(spread(), 1), 2), Some(Risk::LastCopy));
    }
}
