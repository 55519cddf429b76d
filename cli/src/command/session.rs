//! `gossamer session`: login sessions, invitations and personal S3 keys.

use gossamer_client::logins::{Child, ChildId, Purpose, id_of};
use gossamer_client::{Client, ConnectError, Kind};
use gossamer_machine::wrong_cluster::refusals;

use super::{client_of, credential};
use crate::args::{Common, SessionAction};
use crate::failure::{Failure, NOT_FOUND};
use crate::show::{self, size, table, tell};
use crate::whereabouts::{self, ClusterAccess};

pub(super) async fn run(common: &Common, action: SessionAction) -> Result<(), Failure> {
    let access = whereabouts::cluster(common).await?;
    let own = id_of(&credential(&access.trust)?);
    let client = client_of(common, access.queues.clone(), access.trust.clone())?;
    whereabouts::remember(common, &client, &access.trust).await;
    let mut children = client.children().await?;
    match action {
        SessionAction::Ls { name } => {
            children.retain(|child| name.as_ref().is_none_or(|name| *name == child.name))
        }
        SessionAction::End { which } => {
            let by_id = children.iter().map(|child| child.id).find(|id| id.to_string() == which);
            let others = children
                .iter()
                .filter(|child| child.name == which && child.purpose != Purpose::Session)
                .count();
            children.retain(|child| match by_id {
                Some(id) => child.id == id,
                None => child.name == which && child.purpose == Purpose::Session,
            });
            let Some(first) = children.first() else {
                return Err(Failure::new(
                    NOT_FOUND,
                    format!("{which}: no such session; `gossamer session ls` shows those that you can end"),
                ));
            };
            end(&client, &access, &first.name, &children.iter().map(|child| child.id).collect::<Vec<_>>())
                .await?;
            if others > 0 {
                tell!(
                    "S3 keys and invitations stay until they are named by their id: `gossamer session ls {which}` shows them"
                );
            }
            if !common.json && !common.quiet {
                tell!("Ended:");
            }
        }
    }
    if common.json {
        return children.iter().try_for_each(|child| show::json(&child.json(Some(own))));
    }
    let rows: Vec<_> = children.iter().map(|child| row(child, own)).collect();
    table::lines(&rows, &[]).iter().try_for_each(|line| show::line(line.trim_end()))
}

/// Ends child keys. If the client's own is among them, its connection may close before the answer arrives.
pub(super) async fn end(
    client: &Client,
    access: &ClusterAccess,
    name: &str,
    ids: &[ChildId],
) -> Result<(), Failure> {
    let Err(error) = client.end_children(name, ids).await else { return Ok(()) };
    let has_ended = error.kind() == Kind::Unknown
        && ids.contains(&id_of(&credential(&access.trust)?))
        && refusals(&access.queues, &access.trust)
            .await
            .iter()
            .any(|(_, refusal)| matches!(refusal, ConnectError::Key { .. }));
    if has_ended { Ok(()) } else { Err(error.into()) }
}

/// What people call a child key.
pub(super) fn noun(purpose: Purpose) -> &'static str {
    match purpose {
        Purpose::Session => "session",
        Purpose::Invitation => "invitation",
        Purpose::S3 => "S3 key",
    }
}

fn row(child: &Child, own: ChildId) -> Vec<String> {
    vec![
        child.id.to_string(),
        child.name.clone(),
        noun(child.purpose).to_owned(),
        size::minute(child.created_ms),
        child.until_ms.map(|until| format!("until {}", size::minute(until))).unwrap_or_default(),
        format!("{}{}", child.device, if child.id == own { " (this one)" } else { "" }),
    ]
}
