//! `gossamer audit`: who changed keys, machines, settings and the token, and who has made files public.

use gossamer_actions::text::name::shown;
use gossamer_client::{Client, Effect, LastingEffect};
use gossamer_proto::group;
use gossamer_proto::login::ChildId;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::setting::Setting;
use gossamer_proto::v1::alert_change::Kind as AlertKind;
use gossamer_proto::v1::backup_change::Kind as BackupKind;
use gossamer_proto::v1::provider_change::Kind as ProviderKind;
use gossamer_proto::v1::user_change::Kind as UserKind;
use gossamer_proto::v1::{
    AuthorityStep, ChildKey, Grant, GroupStep, NotedChange, UserGroupStep, change_login::Change,
    command::Kind, subscription::Target,
};
use serde::Serialize;

use super::{config, history, own_client};
use crate::args::Common;
use crate::failure::Failure;
use crate::show::{self, size, table, tell};

const SETTING_CHANGED: &str = "setting changed";
/// A change that only a later version knows.
const UNKNOWN: (&str, String, String) = ("unknown to this version", String::new(), String::new());
/// Number of public objects and buckets that are shown after the changes.
const MAX_PUBLIC_ROWS: usize = 1000;

/// What to show.
#[derive(Clone, Copy)]
pub(super) enum Part {
    All,
    Public,
}

/// A change in JSON. Fields are only ever added.
#[derive(Serialize)]
pub(super) struct Row {
    /// Counts all changes of the cluster. 0 for a public object or bucket.
    number: u64,
    time: String,
    unix_ms: u64,
    /// The key that asked for it. None: the token, a machine, or the cluster itself.
    by: Option<String>,
    change: &'static str,
    /// The key, node or setting that changed; empty for the token.
    object: String,
    /// What it is like now.
    details: String,
}

pub(super) async fn run(common: &Common, part: Part) -> Result<(), Failure> {
    let client = own_client(common).await?;
    if let Part::Public = part {
        let mut printed = Ok(());
        let print = |row| {
            if printed.is_ok() {
                printed = print(common, &[row]);
            }
        };
        return each_public(&client, print).await.and(printed);
    }
    let changes = client.noted_changes().await?;
    print(common, &changes.into_iter().map(Row::of).collect::<Vec<_>>())?;
    let (mut rows, mut left_out) = (Vec::new(), 0);
    let keep = |row| if rows.len() < MAX_PUBLIC_ROWS { rows.push(row) } else { left_out += 1 };
    each_public(&client, keep).await?;
    print(common, &rows)?;
    if left_out > 0 {
        tell!("{left_out} more are public: `gossamer audit --public` lists all");
    }
    Ok(())
}

async fn each_public(client: &Client, mut found: impl FnMut(Row)) -> Result<(), Failure> {
    let public = |lasting: LastingEffect| {
        if lasting.effect != Effect::LifecycleRules {
            found(Row::of_effect(lasting));
        }
    };
    Ok(client.lasting_effects(EVERYTHING, public).await?)
}

fn print(common: &Common, rows: &[Row]) -> Result<(), Failure> {
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    lines(rows).iter().try_for_each(|line| show::line(line))
}

/// The rows as a table.
pub(super) fn lines(rows: &[Row]) -> Vec<String> {
    let line = |row: &Row| {
        let by = row.by.clone().unwrap_or_else(|| "-".to_owned());
        vec![size::minute(row.unix_ms), by, row.text()]
    };
    table::lines(&rows.iter().map(line).collect::<Vec<_>>(), &[])
}

impl Row {
    pub(super) fn of_effect(lasting: LastingEffect) -> Row {
        let LastingEffect { effect, name: object, by, changed_by, stored_ms: unix_ms, .. } = lasting;
        let details = match changed_by == by {
            true => String::new(),
            false => format!("last changed by {}", changed_by.as_deref().unwrap_or("the token")),
        };
        let change = match effect {
            Effect::PublicObject => "public object",
            Effect::PublicBucket => "public bucket",
            Effect::BucketPolicy => "bucket policy",
            Effect::LifecycleRules => "lifecycle rules",
        };
        Row { number: 0, time: size::time(unix_ms), unix_ms, by, change, object, details }
    }

    pub(super) fn of(change: NotedChange) -> Row {
        let kind = change.command.and_then(|command| command.kind);
        let (what, object, details) = match kind {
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
            Some(Kind::EndKey(end)) if group::is_name(&end.name) => {
                ("group removed", end.name, String::new())
            }
            Some(Kind::GrantKey(grant)) => {
                let revoked = grant.revoked.iter().map(|scope| format!("nothing in {}", shown(scope)));
                let granted = Some(granted(&grant.grants)).filter(|granted| !granted.is_empty());
                ("key changed", grant.name, revoked.chain(granted).collect::<Vec<_>>().join(", "))
            }
            Some(Kind::ChangeLogin(login)) => {
                let (what, details) = login_change(login.change);
                (what, login.name, details)
            }
            Some(Kind::AdoptKey(adopt)) if adopt.maker.is_empty() => {
                ("key adopted", adopt.name, String::new())
            }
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
                ("machine key replaced", change.node.to_string(), String::new())
            }
            Some(Kind::Admit(admit)) if admit.far.is_some() => {
                ("node joined", change.node.to_string(), "as a far replica".to_owned())
            }
            Some(Kind::Admit(_)) => ("node joined", change.node.to_string(), String::new()),
            Some(Kind::Retire(retire)) => (
                "node removed",
                retire.node.to_string(),
                if retire.stolen { "stolen" } else { "" }.to_owned(),
            ),
            Some(Kind::SetSetting(set)) if set.value > 0 || Setting::of_key(&set.key).is_ok() => {
                (SETTING_CHANGED, set.key, set.value.to_string())
            }
            Some(Kind::SetSetting(set)) => (SETTING_CHANGED, set.key, set.text),
            Some(Kind::ChangeToken(token)) => {
                let leaked = token.leaked.then(|| "after a leak".to_owned());
                let dropped =
                    token.dropped.iter().map(|server| format!("without queue server {}", server.addr));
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
            Some(Kind::History(change)) => history::audit::row(change).unwrap_or(UNKNOWN),
            _ => UNKNOWN,
        };
        Row {
            number: change.number,
            time: size::time(change.unix_ms),
            unix_ms: change.unix_ms,
            by: Some(change.by).filter(|by| !by.is_empty()),
            change: what,
            object,
            details,
        }
    }

    /// The change as people read it. Only here a setting gets its unit: programs expect the plain number in JSON.
    fn text(&self) -> String {
        let details = match (Setting::of_key(&self.object), self.details.parse::<u64>()) {
            (Ok(setting), Ok(value)) if self.change == SETTING_CHANGED => config::shown(setting, value),
            _ => self.details.clone(),
        };
        let parts = [self.change, self.object.as_str(), details.as_str()];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

fn user_change(change: UserKind) -> (&'static str, String, String) {
    let (what, object) = match change {
        UserKind::PutUser(put) => ("user set", put.id),
        UserKind::SwitchUser(switch) if switch.is_disabled => ("user disabled", switch.id),
        UserKind::SwitchUser(switch) => ("user enabled", switch.id),
        UserKind::Bind(bind) if bind.detaches_others => {
            return ("policies set", bind.id, bind.attached.join(", "));
        }
        UserKind::Bind(bind) if bind.attached.is_empty() => {
            return ("policies detached", bind.id, bind.detached.join(", "));
        }
        UserKind::Bind(bind) => return ("policies attached", bind.id, bind.attached.join(", ")),
        UserKind::BindGroup(bind) => {
            let (what, name, policies) = user_change(UserKind::Bind(bind));
            return (what, format!("group {name}"), policies);
        }
        UserKind::ChangeGroup(change) => {
            let what = match change.step() {
                UserGroupStep::Join | UserGroupStep::Unspecified => "user group joined",
                UserGroupStep::Leave => "user group left",
                UserGroupStep::Remove => "user group removed",
                UserGroupStep::Enable => "user group enabled",
                UserGroupStep::Disable => "user group disabled",
            };
            return (what, change.name, change.members.join(", "));
        }
        UserKind::RemoveUser(id) => ("user removed", id),
        UserKind::PutPolicy(put) => ("policy stored", put.name),
        UserKind::RemovePolicy(name) => ("policy removed", name),
        UserKind::AddAccessKey(add) => return ("access key added", add.id, format!("of {}", add.parent)),
        UserKind::EditAccessKey(edit) => ("access key changed", edit.id),
        UserKind::RemoveAccessKey(id) => ("access key removed", id),
    };
    (what, object, String::new())
}

fn describe_provider_change(change: ProviderKind) -> (&'static str, String, String) {
    let list_claims = |values: &[String]| {
        if values.is_empty() { "no claims".to_owned() } else { format!("claims {}", values.join(", ")) }
    };
    match change {
        ProviderKind::Set(set) => ("provider set", set.issuer, format!("client {}", set.client_id)),
        ProviderKind::Remove(_) => ("provider removed", String::new(), String::new()),
        ProviderKind::Resume(name) => ("person resumed", name, String::new()),
        ProviderKind::SignIn(it) => (
            "signed in at the provider",
            it.name,
            format!("as {} with {}: {}", it.label, list_claims(&it.claim_values), it.device),
        ),
        ProviderKind::Confirm(it) => {
            ("person confirmed", it.name, format!("with {}", list_claims(&it.claim_values)))
        }
        ProviderKind::Suspend(it) => ("person suspended", it.name.clone(), it.cause().explain().to_owned()),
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

fn login_change(change: Option<Change>) -> (&'static str, String) {
    let shown = |child: ChildKey| format!("{} {}", child.id(), child.device).trim_end().to_owned();
    match change {
        Some(Change::Invite(invitation)) => ("invited", shown(invitation)),
        Some(Change::Accept(accept)) => ("invitation accepted", shown(accept.session.unwrap_or_default())),
        Some(Change::Begin(begin)) => ("signed in", shown(begin.session.unwrap_or_default())),
        Some(Change::Password(_)) => ("password changed", String::new()),
        Some(Change::AddS3(key)) => ("S3 key added", shown(key)),
        Some(Change::AddPassword(add)) => {
            let child = add.child.unwrap_or_default();
            let protocol = child.protocol().map(|protocol| format!("{protocol} ")).unwrap_or_default();
            ("password generated", protocol + &shown(child))
        }
        Some(Change::End(end)) => (
            "session ended",
            end.ids.iter().map(|id| ChildId(*id).to_string()).collect::<Vec<_>>().join(", "),
        ),
        None => ("unknown to this version", String::new()),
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

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{Command, SetSetting};

    use super::*;

    /// People see a setting as `config` shows it, and programs get its number.
    #[test]
    fn units_of_settings() {
        for (key, value, expected) in [
            ("replace-after", 300_000, "5m"),
            ("scrub-rate", 20 << 20, "20MiB"),
            ("voters", 3, "3"),
            ("keep", 0, "0"),
            ("of-a-later-version", 7, "7"),
        ] {
            let set =
                SetSetting { key: key.to_owned(), value, text: String::new(), if_text: None, resets: false };
            let command = Some(Command { operation: None, kind: Some(Kind::SetSetting(set)) });
            let row = Row::of(NotedChange { command, ..NotedChange::default() });
            assert_eq!(row.text(), format!("setting changed {key} {expected}"));
            assert_eq!(row.details, value.to_string());
        }
    }
}
