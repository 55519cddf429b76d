//! The words for each command that the audit log notes.

use gossamer_proto::group;
use gossamer_proto::rights::Rights;
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::alert_change::Kind as AlertKind;
use gossamer_proto::v1::backup_change::Kind as BackupKind;
use gossamer_proto::v1::{AuthorityStep, Grant, GroupStep, command::Kind, subscription::Target};

use super::people::{describe_provider_change, login_change, user_change};
use super::{SETTING_CHANGED, UNKNOWN, Words, history};
use crate::text::name::shown;
use crate::text::size;

/// `node` is the one that the command has admitted.
pub(super) fn describe(kind: Option<Kind>, node: u64) -> Words {
    match kind {
        Some(Kind::AddKey(add)) => {
            let granted = Some(granted(&add.grants)).filter(|granted| !granted.is_empty());
            let groups = add.group_names().iter().map(|group| format!("in {group}"));
            let details = granted.into_iter().chain(groups).collect::<Vec<_>>().join(", ");
            ("key added", add.name, details)
        }
        Some(Kind::Provider(change)) => change.kind.map_or(UNKNOWN, describe_provider_change),
        Some(Kind::ChangeGroup(change)) => {
            let what = match change.step() {
                GroupStep::Add => "group added",
                GroupStep::Leave => "group left",
                GroupStep::Map if change.claim.is_empty() => "group unmapped",
                GroupStep::Map => "group mapped",
                GroupStep::Join | GroupStep::Unspecified => "group joined",
            };
            let claim = (!change.claim.is_empty()).then(|| format!("claim {}", change.claim));
            (what, change.name, Vec::from_iter(change.members.into_iter().chain(claim)).join(", "))
        }
        Some(Kind::SetAdministrator(set)) => {
            let what = if set.is_administrator { "administrator added" } else { "administrator removed" };
            (what, set.name, String::new())
        }
        Some(Kind::EndKey(end)) if group::is_name(&end.name) => ("group removed", end.name, String::new()),
        Some(Kind::GrantKey(grant)) => {
            let revoked = grant.revoked.iter().map(|scope| format!("nothing in {}", shown(scope)));
            let granted = Some(granted(&grant.grants)).filter(|granted| !granted.is_empty());
            ("key changed", grant.name, revoked.chain(granted).collect::<Vec<_>>().join(", "))
        }
        Some(Kind::ChangeLogin(login)) => {
            let (what, details) = login_change(login.change);
            (what, login.name, details)
        }
        Some(Kind::AdoptKey(adopt)) if adopt.maker.is_empty() => ("key adopted", adopt.name, String::new()),
        Some(Kind::AdoptKey(adopt)) => ("key adopted", adopt.name, format!("for {}", adopt.maker)),
        Some(Kind::EndKey(end)) => ("key ended", end.name, String::new()),
        Some(Kind::ChangeAuthorities(change)) => {
            let what = match change.step() {
                AuthorityStep::Switch => "root certificates replaced",
                AuthorityStep::Keep => "root certificates kept",
                _ => "root certificates made",
            };
            (what, String::new(), String::new())
        }
        Some(Kind::Backup(change)) => {
            let (what, details) = backup_change(change.kind);
            (what, change.name, details)
        }
        Some(Kind::Alerts(change)) => match change.kind {
            Some(AlertKind::Add(added)) => {
                let details = format!("{} to {}", added.kind().name(), added.host);
                ("receiver added", added.name, details)
            }
            Some(AlertKind::Replace(edited)) => {
                let details = format!("{} to {}", edited.kind().name(), edited.host);
                ("receiver changed", edited.name, details)
            }
            Some(AlertKind::Remove(name)) => ("receiver removed", name, String::new()),
            Some(AlertKind::Mute(what)) => ("concern muted", what, String::new()),
            Some(AlertKind::Unmute(what)) => ("mute ended", what, String::new()),
            None => UNKNOWN,
        },
        Some(Kind::Users(change)) => change.kind.map_or(UNKNOWN, user_change),
        Some(Kind::AddQueueServer(add)) => {
            ("queue server added", add.server.unwrap_or_default().addr, String::new())
        }
        Some(Kind::Admit(admit)) if !admit.machine_key.is_empty() => {
            ("machine key replaced", node.to_string(), String::new())
        }
        Some(Kind::Admit(admit)) if admit.far.is_some() => {
            ("node joined", node.to_string(), "as a far replica".to_owned())
        }
        Some(Kind::Admit(_)) => ("node joined", node.to_string(), String::new()),
        Some(Kind::Retire(retire)) => {
            ("node removed", retire.node.to_string(), if retire.stolen { "stolen" } else { "" }.to_owned())
        }
        Some(Kind::SetSetting(set)) if set.value > 0 || Setting::of_key(&set.key).is_ok() => {
            (SETTING_CHANGED, set.key, set.value.to_string())
        }
        Some(Kind::SetSetting(set)) => (SETTING_CHANGED, set.key, set.text),
        Some(Kind::ChangeToken(token)) => {
            let leaked = token.leaked.then(|| "after a leak".to_owned());
            let dropped = token.dropped.iter().map(|server| format!("without queue server {}", server.addr));
            (
                "token replaced",
                String::new(),
                leaked.into_iter().chain(dropped).collect::<Vec<_>>().join(", "),
            )
        }
        Some(Kind::Subscribe(subscribe)) => {
            let added = subscribe.subscription.unwrap_or_default();
            let (what, to) = match added.target {
                Some(Target::Mirror(to)) => ("mirror added", format!("{}:{}", to.cluster, to.prefix)),
                Some(Target::Hook(hook)) => ("hook added", hook.url),
                None => ("hook added", String::new()),
            };
            (what, shown(&added.prefix).to_owned(), to)
        }
        Some(Kind::Unsubscribe(end)) => {
            ("hook or mirror ended", shown(&end.prefix).to_owned(), end.number.to_string())
        }
        Some(Kind::History(change)) => history::describe(change).unwrap_or(UNKNOWN),
        _ => UNKNOWN,
    }
}

fn backup_change(change: Option<BackupKind>) -> (&'static str, String) {
    match change {
        Some(BackupKind::Add(plan)) => ("backup added", format!("on {}", plan.machine)),
        Some(BackupKind::Remove(_)) => ("backup ended", String::new()),
        Some(BackupKind::RestoredMs(unix_ms)) => {
            ("cluster restored", format!("from the backup of {}", size::time(unix_ms)))
        }
        Some(BackupKind::Resume(_)) => ("expiry resumed", String::new()),
        _ => ("unknown to this version", String::new()),
    }
}

/// What may be done where, such as `read photos/, own trips/`.
fn granted(grants: &[Grant]) -> String {
    let one = |grant: &Grant| {
        let rights = Rights::of_number(grant.rights).unwrap_or_default();
        format!("{rights} {}", shown(&grant.scope))
    };
    grants.iter().map(one).collect::<Vec<_>>().join(", ")
}
