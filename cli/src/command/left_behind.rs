//! Lists what stays in effect when a key or the token is revoked, so that a person can decide about it.

use std::collections::BTreeSet;

use gossamer_client::users::Users;
use gossamer_client::{Client, Kind, LastingEffect, Target, best_informed};
use gossamer_proto::machine_names::MachineNames;
use gossamer_proto::rights::{EVERYTHING, Rights};
use gossamer_proto::setting::TextSetting;
use gossamer_proto::v1::user_change::Kind as UserKind;
use gossamer_proto::v1::{NotedChange, change_login::Change, command};

use super::audit::{self, Row};
use super::session;
use crate::failure::Failure;

/// Number of public objects and buckets that are named.
const MAX_NAMED_EFFECTS: usize = 50;

/// The lines of a report. If a step fails, those of the earlier steps are still there.
#[derive(Default)]
pub(super) struct Report(Vec<String>);

impl Report {
    /// Prints the report to standard error. `gathered` says whether it is complete.
    pub(super) fn tell(self, gathered: Result<(), Failure>) {
        self.0.iter().for_each(|line| crate::show::tell!("{line}"));
        if let Err(failure) = gathered {
            crate::show::tell!(
                "Not all that stays in effect was listed: {}. See `gossamer audit`",
                failure.message
            );
        }
    }

    /// Adds what the key `ended` has left. `own` names the key of `client`, which sees only the folders that it owns.
    pub(super) async fn add_key(
        &mut self,
        client: &Client,
        own: Option<&str>,
        ended: &str,
    ) -> Result<(), Failure> {
        let keys = client.keys().await?;
        let changes = match client.noted_changes().await {
            Err(error) if error.kind() == Kind::Refused => Vec::new(),
            changes => changes?,
        };
        let valid: BTreeSet<&str> = keys.iter().map(|key| key.name.as_str()).collect();
        let gives = |change: &NotedChange| match kind(change) {
            Some(command::Kind::AddKey(add)) => valid.contains(&*add.name),
            Some(command::Kind::GrantKey(grant)) => valid.contains(&*grant.name) && !grant.grants.is_empty(),
            Some(command::Kind::Users(change)) => {
                matches!(
                    change.kind,
                    Some(UserKind::PutUser(_) | UserKind::Bind(_) | UserKind::AddAccessKey(_))
                )
            }
            Some(command::Kind::ChangeLogin(login)) => {
                valid.contains(&*login.name)
                    && matches!(login.change, Some(Change::Invite(_) | Change::AddPassword(_)))
            }
            _ => false,
        };
        let given: Vec<Row> =
            changes.into_iter().filter(|change| change.by == ended && gives(change)).map(Row::of).collect();
        self.add(
            &format!("{ended} has given rights to these keys and links, which stay:"),
            audit::lines(&given),
        );

        let grants = keys.iter().filter(|key| Some(&*key.name) == own).flat_map(|key| &key.grants);
        let owned = grants.filter(|(_, rights)| rights.has(Rights::OWN)).map(|(scope, _)| scope.as_str());
        let mut folders: Vec<&str> = if own.is_some() { owned.collect() } else { vec![EVERYTHING] };
        folders.retain(|scope| *scope == EVERYTHING || scope.ends_with('/'));
        folders.dedup_by(|inner, outer| inner.starts_with(*outer));
        let is_involved = |lasting: &LastingEffect| {
            [&lasting.by, &lasting.changed_by].into_iter().flatten().any(|key| key == ended)
        };
        let lines = effects(client, &folders, is_involved).await?;
        self.add(&format!("What {ended} has set up through S3 stays, until an S3 client changes it:"), lines);
        Ok(())
    }

    /// Adds what a holder of the token may have set up or read. `replacements` is the number of replacements since the leak. The node
    /// `leaving` will be no member when the report is printed.
    pub(super) async fn add_token(
        &mut self,
        client: &Client,
        replacements: usize,
        leaving: Option<u64>,
    ) -> Result<(), Failure> {
        let described = client.describe().await.map_err(|error| Failure::client(error.kind(), &error))?;
        let members = best_informed(&described)
            .into_iter()
            .flat_map(|best| best.voters.iter().chain(&best.replicas).chain(&best.further));
        let names = MachineNames::of(&described);
        let machines = members.filter(|id| Some(**id) != leaving).map(|id| {
            let report = described.nodes.iter().flat_map(|node| &node.report).find(|report| report.id == *id);
            format!(
                "{} at {}",
                names.node(*id),
                report.map_or("an unknown address", |report| &report.control_addr)
            )
        });
        self.add("Members get every new token. Remove those that are not yours with `gossamer node remove --stolen`:", machines.collect());

        let changes = client.noted_changes().await?;
        let mut periods = changes.split(|change| matches!(kind(change), Some(command::Kind::ChangeToken(_))));
        let recent: Vec<Row> =
            periods.by_ref().take(replacements + 1).flatten().cloned().map(Row::of).collect();
        self.add(
            "These changes were made while the former token was valid. Undo those that are not yours:",
            audit::lines(&recent),
        );
        if periods.next().is_some() || changes.last().is_some_and(|oldest| oldest.number > 1) {
            self.0.push(
                "For earlier changes, see `gossamer audit`, `key ls`, `hook ls`, `mirror ls` and `alert ls`."
                    .to_owned(),
            );
        }
        self.add(
            "Whoever had the token or a disk may know these secrets. Replace them:",
            secrets(client).await?,
        );
        self.add("These work through S3 without any key:", effects(client, &[EVERYTHING], |_| true).await?);
        Ok(())
    }

    fn add(&mut self, heading: &str, lines: Vec<String>) {
        if !lines.is_empty() {
            self.0.push(heading.to_owned());
            self.0.extend(lines.into_iter().map(|line| format!("  {line}")));
        }
    }
}

/// The secrets in the catalogue, other than the token.
async fn secrets(client: &Client) -> Result<Vec<String>, Failure> {
    let mut secrets = Vec::new();
    if !client.roots().await?.is_empty() {
        secrets.push("the keys of the cluster's certificate authorities: `gossamer trust new`".to_owned());
    }
    for setting in client.settings().await.map_err(|error| Failure::client(error.kind(), &error))? {
        match TextSetting::of_key(&setting.key).filter(|_| setting.is_set) {
            Some(TextSetting::RegistryKey) => secrets
                .push("the registry key: `gossamer config set registry-key FILE` in each cluster".to_owned()),
            Some(TextSetting::Registry) if setting.text.contains('@') => {
                secrets.push(format!("the password of the registry {}", setting.text))
            }
            _ => {}
        }
    }
    for key in client.keys().await? {
        secrets.extend(key.id.map(|id| format!("the secret of the key {} (S3 id {id})", key.name)));
        if key.link.is_some_and(|link| link.has_password) {
            secrets.push(format!(
                "the hash of the password of {0}: `gossamer link rm {0}` ends that link",
                key.name
            ));
        }
    }
    for key in Users(client).list().await?.access_keys {
        secrets.push(format!("the secret of the access key {}: `mc admin accesskey rm` ends it", key.id));
    }
    for name in client.keys_with_password().await? {
        secrets.push(format!(
            "the hash of the password of {name}: `gossamer invite {name}` lets them choose another"
        ));
    }
    // The cluster has only the secrets of S3 keys and of passwords for programs, but a holder of the token can have made any of these.
    for child in client.all_children().await? {
        secrets.push(format!(
            "{}'s {}: `gossamer session end {}`",
            child.name,
            session::noun(child.role),
            child.id
        ));
    }
    for subscription in client.subscriptions().await? {
        if let Target::Hook { url } = subscription.target {
            secrets.push(format!("the secret of hook {} to {url}", subscription.number));
        }
    }
    Ok(secrets)
}

async fn effects(
    client: &Client,
    folders: &[&str],
    is_wanted: impl Fn(&LastingEffect) -> bool,
) -> Result<Vec<String>, Failure> {
    let (mut rows, mut left_out) = (Vec::new(), 0);
    let mut keep = |lasting| match is_wanted(&lasting) {
        true if rows.len() < MAX_NAMED_EFFECTS => rows.push(Row::of_effect(lasting)),
        true => left_out += 1,
        false => {}
    };
    for folder in folders {
        audit::each_effect(client, folder, &mut keep).await?;
    }
    let more = (left_out > 0).then(|| format!("and {left_out} more: see `gossamer audit --public`"));
    Ok(audit::lines(&rows).into_iter().chain(more).collect())
}

fn kind(change: &NotedChange) -> Option<&command::Kind> {
    change.command.as_ref()?.kind.as_ref()
}
