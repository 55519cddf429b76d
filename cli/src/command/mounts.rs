//! `gossamer mounts`: lists the mounts that may write, evicts one, or moves an application.

use std::time::Duration;

use gossamer_actions::applications::Move;
use gossamer_actions::text::name::shown;
use gossamer_client::Client;
use gossamer_client::folders::as_folder;
use gossamer_client::mount::{MountError, SessionId};
use gossamer_proto::v1::MountState;
use serde::Serialize;

use super::{full_entry, own_client};
use crate::args::{self, Common};
use crate::failure::{Failure, NOT_FOUND};
use crate::question;
use crate::show::{self, inform, table};

/// A mount in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Row {
    id: String,
    machine: String,
    mount_point: String,
    folder: String,
    by: Option<String>,
    exclusive: bool,
    /// Whether it is a standby.
    waiting: bool,
    /// Why its machine has given the application up. Such a session waits for nothing.
    failure: Option<String>,
    /// The name and the addresses that move with the folder.
    name: Option<String>,
    addresses: Vec<String>,
    /// Whether it is the SMB session, which mounts nothing itself.
    serves_shares: bool,
    /// The id of the SMB session with which it ends.
    within: Option<String>,
    begun_ms: u64,
    silent_ms: u64,
    locks: u32,
    locked: Vec<String>,
}

pub(super) async fn run(common: &Common, args: args::Mounts) -> Result<(), Failure> {
    let client = own_client(common).await?;
    if let Some(folder) = &args.moved {
        return Box::pin(move_application(common, &client, folder, &args)).await;
    }
    if let Some(id) = args.end {
        return client.end_mount(id).await.map_err(|error| match error {
            MountError::NotFound => {
                Failure::new(NOT_FOUND, format!("there is no mount {id}; see `gossamer mounts`"))
            }
            other => other.into(),
        });
    }
    let mut rows: Vec<_> = client.mounts().await?.into_iter().map(Row::of).collect();
    rows.sort_by_key(|row| (row.folder.clone(), row.waiting, row.begun_ms));
    if common.json {
        return rows.iter().try_for_each(show::json);
    }
    for (line, row) in table::lines(&rows.iter().map(Row::cells).collect::<Vec<_>>(), &[]).iter().zip(&rows) {
        show::line(line)?;
        row.locked.iter().try_for_each(|name| show::line(&format!("  locks {name}")))?;
    }
    Ok(())
}

async fn move_application(
    common: &Common,
    client: &Client,
    folder: &str,
    args: &args::Mounts,
) -> Result<(), Failure> {
    let folder = full_entry(&as_folder(folder))?;
    let planned = Move::plan(client, &folder, args.to.as_deref()).await?;
    let consequences = planned.consequences();
    for line in &consequences.lines {
        inform!(common, "{line}");
    }
    if let Some(action) = consequences.question.filter(|_| !args.yes) {
        question::confirm(&action).await?;
    }
    planned.run(client).await?;
    if common.json {
        return show::json(&serde_json::json!({ "folder": folder, "machine": planned.destination() }));
    }
    inform!(common, "{} has {folder} now, and starts the application", planned.destination());
    Ok(())
}

impl Row {
    fn of(state: MountState) -> Self {
        let MountState { session, by, silent_ms, mut locked, .. } = state;
        let session = session.unwrap_or_default();
        let is_standby = session.is_standby();
        let application = session.application.unwrap_or_default();
        let failure = Some(application.failure).filter(|failure| !failure.is_empty());
        locked.sort_unstable();
        Row {
            id: SessionId(session.id).to_string(),
            machine: session.machine,
            mount_point: session.mount_point,
            folder: session.folder,
            by: Some(by).filter(|key| !key.is_empty()),
            exclusive: session.exclusive.is_some(),
            waiting: is_standby && failure.is_none(),
            failure,
            name: Some(application.name).filter(|name| !name.is_empty()),
            addresses: application.addresses,
            serves_shares: session.smb_node != 0,
            within: (session.within != 0).then(|| SessionId(session.within).to_string()),
            begun_ms: session.begun_ms,
            silent_ms,
            locks: session.file_leases,
            locked,
        }
    }

    fn cells(&self) -> Vec<String> {
        let place = if self.serves_shares {
            self.machine.clone()
        } else {
            format!("{}:{}", self.machine, self.mount_point)
        };
        let hosts: Vec<&str> = self.name.iter().chain(&self.addresses).map(String::as_str).collect();
        let reach = if hosts.is_empty() { String::new() } else { format!(" as {}", hosts.join(", ")) };
        let kind = match (&self.within, &self.by) {
            _ if self.serves_shares => "serves the shares".to_owned(),
            (Some(_), Some(person)) => format!("shares, for {person}"),
            _ if self.exclusive => format!("exclusive{reach}"),
            _ if let Some(failure) = &self.failure => format!("failed: {failure}"),
            _ if self.waiting => format!("waiting{reach}"),
            _ => "shared".to_owned(),
        };
        vec![
            self.id.clone(),
            shown(&self.folder).to_owned(),
            place,
            kind,
            format!("heard {} ago", humantime::format_duration(Duration::from_secs(self.silent_ms / 1000))),
        ]
    }
}
