//! `gossamer group`: groups and their members. `gossamer key grant` changes their rights.

use gossamer_actions::rights::{Departure, list_members};
use gossamer_actions::text::name::shown;
use gossamer_client::groups::Groups;
use gossamer_client::{Client, KeyInfo, Kind};
use gossamer_proto::group;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::GroupStep;
use serde::Serialize;

use super::own_client;
use crate::args::{Common, GroupAction};
use crate::failure::{Failure, usage};
use crate::show::{self, table, tell};

/// A group in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    members: Vec<String>,
    /// Where it may read, also where it owns everything.
    read: Vec<&'a str>,
    write: Vec<&'a str>,
    own: Vec<&'a str>,
    /// The value at the provider that makes a person a member.
    claim: Option<&'a str>,
}

pub(super) async fn run(common: &Common, action: GroupAction) -> Result<(), Failure> {
    let (step, name, members, claim) = match action {
        GroupAction::Ls => return print(common, &own_client(common).await?, None).await,
        GroupAction::Rm { group } => return remove(common, &group).await,
        GroupAction::Add { group, members, claim } => (GroupStep::Add, group, members, claim),
        GroupAction::Join(change) => (GroupStep::Join, change.group, change.members, None),
        GroupAction::Leave(change) => (GroupStep::Leave, change.group, change.members, None),
        GroupAction::Map { group, claim } => (GroupStep::Map, group, Vec::new(), Some(claim)),
        GroupAction::Unmap { group } => (GroupStep::Map, group, Vec::new(), None),
    };
    check_name(&name)?;
    let client = own_client(common).await?;
    let keys = client.keys().await?;
    Groups(&client).change_with_claim(step, &name, &members, claim.as_deref().unwrap_or_default()).await?;
    print(common, &client, Some(&name)).await?;
    if step == GroupStep::Leave {
        return check_departure(&client, &Departure::of_members(&keys, &name, members)).await;
    }
    if step == GroupStep::Map && keys.iter().any(|key| key.name == name && key.claim != claim) {
        return check_departure(&client, &Departure::of_bound(&keys, &name)).await;
    }
    if step == GroupStep::Add && !common.quiet && !common.json {
        tell!("To give it rights: gossamer key grant {name} --read FOLDER/");
    }
    Ok(())
}

pub(super) async fn remove(common: &Common, group: &str) -> Result<(), Failure> {
    check_name(group)?;
    let client = own_client(common).await?;
    let departure = Departure::of_all(&client.keys().await?, group);
    client.end_key(group).await?;
    check_departure(&client, &departure).await
}

/// Fails if somebody keeps what they have given themselves. The change holds all the same.
pub(super) async fn check_departure(client: &Client, departure: &Departure) -> Result<(), Failure> {
    let kept = departure.find_kept(client).await?;
    if kept.is_empty() { Ok(()) } else { Err(Failure::lines(Kind::Condition.exit_code(), kept)) }
}

fn check_name(name: &str) -> Result<(), Failure> {
    if group::is_name(name) {
        return Ok(());
    }
    Err(usage(format!(
        "{name:?} cannot name a group: use 1 to 32 characters (a-z, 0-9, '-', '_'), but not guests or anonymous"
    )))
}

/// Prints all groups, or the `only` one.
async fn print(common: &Common, client: &Client, only: Option<&str>) -> Result<(), Failure> {
    let keys = client.keys().await?;
    let is_wanted = |key: &&KeyInfo| group::is_name(&key.name) && only.is_none_or(|name| name == key.name);
    let mut lines = Vec::new();
    for group in keys.iter().filter(is_wanted) {
        let members = list_members(&keys, &group.name);
        if common.json {
            show::json(&Row::of(group, members))?;
            continue;
        }
        let members = if members.is_empty() { "none".to_owned() } else { members.join(", ") };
        lines.push(vec![group.name.clone(), "members".to_owned(), members]);
        lines.extend(group.claim.iter().map(|claim| vec![String::new(), "claim".to_owned(), claim.clone()]));
        for (scope, rights) in &group.grants {
            lines.push(vec![String::new(), rights.to_string(), shown(scope).to_owned()]);
        }
    }
    table::lines(&lines, &[]).iter().try_for_each(|line| show::line(line))
}

impl<'a> Row<'a> {
    fn of(group: &'a KeyInfo, members: Vec<String>) -> Self {
        let list_scopes = |needed: Rights| -> Vec<&'a str> {
            group
                .grants
                .iter()
                .filter(|(_, rights)| rights.has(needed))
                .map(|(scope, _)| shown(scope))
                .collect()
        };
        Row {
            name: &group.name,
            members,
            read: list_scopes(Rights::READ),
            write: list_scopes(Rights::WRITE),
            own: list_scopes(Rights::OWN),
            claim: group.claim.as_deref(),
        }
    }
}
