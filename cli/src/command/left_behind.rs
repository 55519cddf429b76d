//! Lists what stays in effect when a key or the token is revoked, so that a person can decide about it.

use gossamer_actions::audit::Row;
use gossamer_actions::rights::{Remains, name_purpose};
use gossamer_client::provider::Provider;
use gossamer_client::users::Users;
use gossamer_client::{Client, LastingEffect, Target, best_informed};
use gossamer_proto::report::machine_names::MachineNames;
use gossamer_proto::rights::EVERYTHING;
use gossamer_proto::setting::TextSetting;
use gossamer_proto::v1::{NotedChange, command};

use super::audit;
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

    /// Prints what the key `ended` has left, or what it has set up as an administrator.
    pub(super) fn tell_remains(ended: &str, remains: Remains) {
        let mut report = Report::default();
        let given: Vec<Row> = remains.given.into_iter().map(Row::of).collect();
        report.add(
            &format!("{ended} has given rights to these keys and links, which stay:"),
            audit::lines(&given),
        );
        report.add(
            &format!("{ended} has added these receivers of alerts, which stay until `gossamer alert rm` names them:"),
            remains.alert_receivers,
        );
        let effects = describe_effects(remains.effects, remains.left_out);
        report.add(
            &format!("What {ended} has set up through S3 stays, until an S3 client changes it:"),
            effects,
        );
        report.tell(remains.failure.map_or(Ok(()), |error| Err(error.into())));
    }

    /// Adds what a holder of the token may have set up or read. `replacements` is the number of replacements since the leak. The node
    /// `leaving` will be no member when the report is printed.
    pub(super) async fn add_token(
        &mut self,
        client: &Client,
        replacements: usize,
        leaving: Option<u64>,
    ) -> Result<(), Failure> {
        let described = client.describe().await?;
        let members = best_informed(&described).into_iter().flat_map(|best| {
            best.voters
                .iter()
                .chain(&best.replicas)
                .chain(&best.further)
                .chain(best.far_replicas.iter().map(|far| &far.id))
        });
        let names = MachineNames::of(&described);
        let machines = members.filter(|id| Some(**id) != leaving).map(|id| {
            let report = described
                .nodes
                .iter()
                .chain(&described.far)
                .flat_map(|node| &node.report)
                .find(|report| report.id == *id);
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
            "Anyone who had the token or a disk may know these secrets. Replace them:",
            secrets(client).await?,
        );
        self.add("These work through S3 without any key:", list_effects(client).await?);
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
    for setting in client.settings().await? {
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
    if let Some(provider) = Provider(client).read().await? {
        secrets.push(format!(
            "the client secret and the refresh tokens of {}: replace the secret there, and run `gossamer provider set`",
            provider.issuer
        ));
    }
    for name in client.keys_with_password().await? {
        secrets.push(format!(
            "the hash of the password of {name}: `gossamer invite {name} --reset` lets them choose another"
        ));
    }
    // The cluster has only the secrets of S3 keys and of passwords for programs, but a holder of the token can have made any of these.
    for child in client.children().await? {
        secrets.push(format!(
            "{}'s {}: `gossamer session end {}`",
            child.name,
            name_purpose(child.purpose),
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

async fn list_effects(client: &Client) -> Result<Vec<String>, Failure> {
    let mut named = Vec::new();
    let mut left_out = 0;
    let keep = |lasting| if named.len() < MAX_NAMED_EFFECTS { named.push(lasting) } else { left_out += 1 };
    client.lasting_effects(EVERYTHING, keep).await?;
    Ok(describe_effects(named, left_out))
}

fn describe_effects(named: Vec<LastingEffect>, left_out: usize) -> Vec<String> {
    let rows: Vec<Row> = named.into_iter().map(Row::of_effect).collect();
    let more = (left_out > 0).then(|| format!("and {left_out} more: see `gossamer audit --public`"));
    audit::lines(&rows).into_iter().chain(more).collect()
}

fn kind(change: &NotedChange) -> Option<&command::Kind> {
    change.command.as_ref()?.kind.as_ref()
}
