//! `/api/shares`, for administrators: the SMB shares of the cluster, and who is connected through them or through a mount.

use std::time::Duration;

use gossamer_actions::shares::{Addition, Removal, is_of_person};
use gossamer_actions::smb_setup::Address;
use gossamer_actions::text::name::shown;
use gossamer_client::Client;
use gossamer_client::folders::as_folder;
use gossamer_client::share::{ClusterShares, Share, ShareError};
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{ClosedShareCause, MountState};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::{Call, nothing_here};
use crate::session::Session;

/// A mount without locks reports every 20 s.
const UNREACHABLE_SILENCE: Duration = Duration::from_secs(45);

#[derive(Serialize)]
struct Overview {
    shares: Vec<ListedShare>,
    /// The machine that serves them.
    server: Option<String>,
    /// Why none can.
    obstacle: Option<String>,
    /// No machine runs the SMB service, which only root can set up.
    lacks_service: bool,
    connections: Vec<Connection>,
}

#[derive(Serialize)]
struct ListedShare {
    name: String,
    folder: String,
    read_only: bool,
    time_machine: bool,
    address: Option<Address>,
    /// Why nobody can open it.
    closed: Option<&'static str>,
}

/// A person at the shares, or a mount that is no application.
#[derive(Serialize)]
struct Connection {
    /// The name of its key; `None` for the token.
    by: Option<String>,
    /// `None` for a person at the shares.
    mount: Option<Place>,
    begun_ms: u64,
    is_reachable: bool,
    locked_files: u32,
}

#[derive(Serialize)]
struct Place {
    folder: String,
    machine: String,
    mount_point: String,
}

/// A misspelled option is refused, because the share would be writable.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AddRequest {
    name: String,
    folder: String,
    #[serde(default)]
    read_only: bool,
    #[serde(default)]
    time_machine: bool,
}

/// It has the folder, too, because the name may belong to another share by now.
#[derive(Deserialize)]
struct RemoveRequest {
    name: String,
    folder: String,
    #[serde(flatten)]
    confirmation: Confirmation,
}

pub(crate) async fn route(
    page: &Page,
    call: &Call,
    session: &Session,
    body: Sent,
) -> Result<Response<Body>, Refusal> {
    session.check_administrator().await?;
    let client = &session.client;
    match call.parts.method.as_str() {
        "GET" => Box::pin(show(client)).await,
        "POST" => Box::pin(add(page, client, page.read_body(call, body).await?)).await,
        "DELETE" => Box::pin(remove(client, page.read_body(call, body).await?)).await,
        _ => Err(nothing_here()),
    }
}

async fn show(client: &Client) -> Result<Response<Body>, Refusal> {
    let listed = client.shares().await.map_err(|error| gossamer_actions::Error::new(error.kind(), error))?;
    let mounts = client.mounts().await?;
    let mut sessions = mounts.iter().filter_map(|mount| mount.session.as_ref());
    let serving = sessions.find(|it| it.smb_node != 0 && it.smb_node == listed.state.server);
    let server = serving.map(|it| it.machine.clone());
    let mut connections: Vec<Connection> = mounts.into_iter().filter_map(Connection::of).collect();
    connections.sort_by_key(|it| (it.mount.is_some(), it.begun_ms));
    Ok(json(&Overview {
        shares: listed.shares.iter().map(|share| ListedShare::of(share, &listed)).collect(),
        server,
        obstacle: listed.state.explain_obstacle(),
        lacks_service: listed.state.machines.is_empty(),
        connections,
    }))
}

async fn add(page: &Page, client: &Client, request: AddRequest) -> Result<Response<Body>, Refusal> {
    if page.clients.token().is_none() {
        return Err(Refusal::invalid("shares require a cluster with a token"));
    }
    if request.folder.is_empty() {
        return Err(Refusal::invalid("name a folder, or / for everything"));
    }
    let share = Share {
        name: request.name.parse().map_err(refuse)?,
        folder: as_folder(&request.folder).parse().map_err(refuse)?,
        is_read_only: request.read_only,
        is_time_machine: request.time_machine,
    };
    let addition = Addition::plan(client, share).await?;
    // Replacing it would disconnect people, and could make it writable.
    if let Some(former) = addition.former() {
        return Err(Refusal::new(RefusalKind::Exists, format!("there is a share {} already", former.name)));
    }
    Box::pin(addition.run(client)).await?;
    Ok(status(StatusCode::NO_CONTENT))
}

async fn remove(client: &Client, request: RemoveRequest) -> Result<Response<Body>, Refusal> {
    let name = request.name.parse().map_err(refuse)?;
    let folder = request.folder.parse().map_err(refuse)?;
    let removal = Removal::plan(client, &name, &folder).await?;
    let consequences = removal.consequences();
    let change = async {
        removal.run(client).await?;
        Ok(status(StatusCode::NO_CONTENT))
    };
    request.confirmation.run(consequences, Box::pin(change)).await
}

fn refuse(error: ShareError) -> Refusal {
    Refusal::invalid(error.to_string())
}

impl ListedShare {
    fn of(share: &Share, all: &ClusterShares) -> ListedShare {
        let closed = all.state.closed.iter().find(|it| it.name == share.name.as_str());
        ListedShare {
            name: share.name.to_string(),
            folder: share.folder.to_string(),
            read_only: share.is_read_only,
            time_machine: share.is_time_machine,
            address: all.hosts.first().map(|host| Address::new(host, share.name.as_str())),
            closed: closed.map(|it| match it.cause() {
                ClosedShareCause::NoFolder => "no_folder",
                ClosedShareCause::NoAccess => "no_access",
            }),
        }
    }
}

impl Connection {
    fn of(mount: MountState) -> Option<Connection> {
        let is_at_shares = is_of_person(&mount);
        let session =
            mount.session.filter(|it| it.smb_node == 0 && it.exclusive.is_none() && !it.is_standby())?;
        let folder = shown(&session.folder).to_owned();
        let place = Place { folder, machine: session.machine, mount_point: session.mount_point };
        Some(Connection {
            by: Some(mount.by).filter(|name| !name.is_empty()),
            mount: (!is_at_shares).then_some(place),
            begun_ms: session.begun_ms,
            is_reachable: Duration::from_millis(mount.silent_ms) < UNREACHABLE_SILENCE,
            locked_files: session.file_leases,
        })
    }
}
