//! Changes a setting of the whole cluster.

use gossamer_proto::input::domain;
use gossamer_proto::level;
use gossamer_proto::serving::exposure::floating_addresses;
use gossamer_proto::setting::{Rules, Setting, SettingError, TextSetting};
use gossamer_proto::share::Shares;
use gossamer_proto::v1::{self, Code, command, outcome};

use super::level::lacks;
use super::tasks::failed_change;
use super::{Lead, placement};
use crate::exposure::probe;
use crate::steal::answer::{Answer, definite};
use crate::storage::catalogue::Applied;

/// Checks the new value and proposes it. Each component that uses the setting decides when it takes effect.
pub(super) async fn configure(lead: &Lead, task: v1::Configure, term: u64) -> Answer {
    if task.key == level::KEY {
        return Box::pin(super::level::decide(lead, &task.text)).await;
    }
    if let Err(error) = check(&level::newest().settings, &task) {
        return definite(Code::Invalid, error.to_string());
    }
    let allows = level::LEVELS.iter().find(|level| check(&level.rules.settings, &task).is_ok());
    let needed = allows.map_or(level::HIGHEST, |level| level.number);
    let Some(operation) = task.operation.clone().filter(|operation| operation.session.len() == 16) else {
        return definite(Code::Invalid, "a change needs an operation with a session of 16 bytes");
    };
    if let Some(answer) = lacks(lead, needed, &format!("this value of {}", task.key)).await {
        return answer;
    }
    if let Err(refusal) = Box::pin(check_content(lead, &task)).await {
        return *refusal;
    }
    let is_copies = task.key == Setting::Copies.key();
    if is_copies && let Err(refusal) = Box::pin(placement::check_copies(lead, task.value, term)).await {
        return refusal.into();
    }
    let mut set = v1::SetSetting {
        key: task.key.clone(),
        value: task.value,
        text: task.text,
        if_text: task.if_text,
        resets: false,
    };
    // In an upgraded cluster, an unset `keep` would turn undo off.
    let founded_at = lead.node.catalogue.founded_at();
    if task.resets
        && founded_at >= level::LONG_UNDO
        && let Ok(setting) = Setting::of_key(&task.key)
    {
        set.resets = true;
        set.value = setting.default_in(founded_at);
    }
    let command = v1::Command { operation: Some(operation), kind: Some(command::Kind::SetSetting(set)) };
    match lead.node.proposer.propose(command, term).await {
        Ok(Applied::Configured) => {
            if is_copies {
                // So the client's next write already follows the setting.
                Box::pin(placement::update(lead, term)).await;
            }
            Answer::Done(outcome::Kind::Configured(v1::Configured {}))
        }
        Ok(Applied::Condition { .. }) => {
            definite(Code::Condition, format!("somebody else has changed {} meanwhile", task.key))
        }
        Ok(Applied::Denied) => definite(Code::Refused, "the right to do this was just revoked"),
        other => failed_change(other, &format!("{} was set", task.key)),
    }
}

/// Checks names, floating addresses and shares, of which apply knows only the length.
async fn check_content(lead: &Lead, task: &v1::Configure) -> Result<(), Box<Answer>> {
    match TextSetting::of_key(&task.key) {
        Some(TextSetting::Names) => {
            domain::cluster_names(&task.text).map_err(|error| definite(Code::Invalid, error))?;
        }
        Some(TextSetting::Address) => {
            let wanted = floating_addresses(&task.text).map_err(|error| definite(Code::Invalid, error))?;
            let present = lead.node.exposure.settings().addresses();
            for ip in wanted.into_iter().filter(|ip| !present.contains(ip)) {
                probe::check(&lead.node, lead.nearest_nodes(), ip)
                    .await
                    .map_err(|error| definite(Code::Refused, error))?;
            }
        }
        Some(TextSetting::Shares) => {
            let shares = task.text.parse::<Shares>().map_err(|error| definite(Code::Invalid, error))?;
            if shares.is_empty() && !task.text.is_empty() {
                return Err(
                    definite(Code::Invalid, "this list has no share; an empty text removes all").into()
                );
            }
        }
        _ => {}
    }
    Ok(())
}

fn check(rules: &Rules, task: &v1::Configure) -> Result<(), SettingError> {
    match TextSetting::of_key(&task.key) {
        Some(setting) => rules.check_text(setting, &task.text),
        None => rules.check(Setting::of_key(&task.key)?, task.value),
    }
}
