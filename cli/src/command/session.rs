//! `gossamer session`: login sessions, invitations, personal S3 keys and passwords for programs.

use gossamer_actions::rights::{list_dependents, name_purpose};
use gossamer_client::connect::given::refusals;
use gossamer_client::logins::{Child, ChildId, Purpose, id_of};
use gossamer_client::{Client, ConnectError, Kind};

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
            children.retain(|child| name.as_ref().is_none_or(|name| *name == child.name));
            print(common, &children, own)
        }
        SessionAction::End { which, browsers } => {
            match children.iter().find(|child| child.id.to_string() == which) {
                Some(child) => {
                    end(&client, &access, &child.name, &[child.id]).await?;
                    print_ended(common, std::slice::from_ref(child), own)
                }
                None => {
                    children.retain(|child| child.name == which);
                    let wanted = if browsers { Wanted::Sessions } else { Wanted::All };
                    Box::pin(end_of_person(common, &client, &access, &which, children, wanted)).await
                }
            }
        }
    }
}

/// Which child keys of a person are to end.
#[derive(Clone, Copy)]
enum Wanted {
    All,
    Sessions,
}

impl Wanted {
    fn has(self, child: &Child) -> bool {
        matches!(self, Wanted::All) || child.purpose == Purpose::Session
    }
}

/// Fails unless all that are wanted have ended. `children` are those of the key `name`.
async fn end_of_person(
    common: &Common,
    client: &Client,
    access: &ClusterAccess,
    name: &str,
    children: Vec<Child>,
    wanted: Wanted,
) -> Result<(), Failure> {
    let credential = credential(&access.trust)?;
    let own = id_of(&credential);
    // People cannot end their own invitation, or a thief could prevent the reset of the password.
    let may_end = |child: &Child| credential.client() != Some(name) || child.purpose != Purpose::Invitation;
    let (ended, mut staying): (Vec<_>, Vec<_>) =
        children.into_iter().partition(|child| wanted.has(child) && may_end(child));
    if ended.is_empty() {
        tell_staying(&staying, own);
        let why = format!("{name}: no such session; `gossamer session ls` shows those that you can end");
        return Err(Failure::new(NOT_FOUND, why));
    }
    let ids: Vec<ChildId> = ended.iter().map(|child| child.id).collect();
    let made = list_dependents(&client.keys().await?, name);
    end(client, access, name, &ids).await?;
    if !ids.contains(&own) {
        // A device may have added one meanwhile.
        staying = client.children().await?;
        staying.retain(|child| child.name == name);
    }
    print_ended(common, &ended, own)?;
    tell_staying(&staying, own);
    if !made.is_empty() {
        tell!(
            "{name} has made these keys and links, which stay until `gossamer key end` names them: {}",
            made.join(", ")
        );
    }
    match staying.iter().any(|child| wanted.has(child)) {
        true => Err(Failure::client(Kind::Condition, format!("{name} still has some access"))),
        false => Ok(()),
    }
}

fn print_ended(common: &Common, ended: &[Child], own: ChildId) -> Result<(), Failure> {
    if !common.json && !common.quiet {
        tell!("Ended:");
    }
    print(common, ended, own)
}

fn print(common: &Common, children: &[Child], own: ChildId) -> Result<(), Failure> {
    if common.json {
        return children.iter().try_for_each(|child| show::json(&child.json(Some(own))));
    }
    let rows: Vec<_> = children.iter().map(|child| row(child, own)).collect();
    table::lines(&rows, &[]).iter().try_for_each(|line| show::line(line.trim_end()))
}

fn tell_staying(staying: &[Child], own: ChildId) {
    if staying.is_empty() {
        return;
    }
    tell!("These stay until `gossamer session end ID` names them:");
    let rows: Vec<_> = staying.iter().map(|child| row(child, own)).collect();
    table::lines(&rows, &[]).iter().for_each(|line| tell!("  {}", line.trim_end()));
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

fn row(child: &Child, own: ChildId) -> Vec<String> {
    vec![
        child.id.to_string(),
        child.name.clone(),
        name_purpose(child.purpose).to_owned(),
        size::minute(child.created_ms),
        child.until_ms.map(|until| format!("until {}", size::minute(until))).unwrap_or_default(),
        format!("{}{}", child.device, if child.id == own { " (this one)" } else { "" }),
    ]
}
