//! Administrators and the audit log, as `gossamer admin` and `gossamer audit` have them. The cluster decides who may read the log.

use std::collections::BTreeMap;

use gossamer_actions::audit::Row;
use gossamer_actions::health::Wording;
use gossamer_actions::rights::{Departure, Remains, describe_demotion, describe_promotion, list_dependents};
use gossamer_actions::text::name::shown;
use gossamer_client::Client;
use gossamer_client::administrators::Administrators;
use gossamer_proto::link;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{NotedChange, command};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::body::read_json;
use crate::confirmation::Confirmation;
use crate::keys::answer_remaining;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::{Call, nothing_here};
use crate::session::Session;

/// Number of changes in one answer.
const PAGE_CHANGES: usize = 50;

#[derive(Deserialize)]
struct AdministratorRequest {
    name: String,
    is_administrator: bool,
    #[serde(flatten)]
    confirmation: Confirmation,
}

/// A part of the audit log.
#[derive(Serialize)]
struct AuditResponse {
    /// The newest first.
    changes: Vec<Change>,
    /// The `before` of the next part, if there is one.
    next: Option<u64>,
}

#[derive(Serialize)]
struct Change {
    number: u64,
    unix_ms: u64,
    /// `None` for the token, a machine, or the cluster itself.
    by: Option<String>,
    text: String,
}

impl Change {
    fn of(noted: NotedChange, wording: &Wording, links: &BTreeMap<String, String>) -> Change {
        let admitted = noted.node;
        let mut row = Row::of(noted);
        if admitted != 0 {
            row.object = wording.label(admitted);
        } else if let Some(label) = links.get(&row.object) {
            row.object.clone_from(label);
        }
        Change { number: row.number, unix_ms: row.unix_ms, text: row.text(), by: row.by }
    }

    /// `wanted` is in lower case.
    fn mentions(&self, wanted: &str) -> bool {
        self.by.iter().chain([&self.text]).any(|text| text.to_lowercase().contains(wanted))
    }
}

/// `/api/audit` and `/api/administrators`.
pub(crate) async fn route(
    page: &Page,
    call: &Call,
    session: &Session,
    body: Sent,
) -> Result<Response<Body>, Refusal> {
    let client = &session.client;
    match (call.parts.method.as_str(), call.parts.uri.path()) {
        ("GET", "/api/audit") => Box::pin(list_changes(page, call, client)).await,
        ("POST", "/api/administrators") => {
            session.check_owner()?;
            let AdministratorRequest { name, is_administrator, confirmation } =
                page.if_still_signed_in(call, read_json(body)).await?;
            if is_administrator {
                Box::pin(add_administrator(client, &name, confirmation)).await
            } else {
                Box::pin(remove_administrator(client, &name, confirmation)).await
            }
        }
        _ => Err(nothing_here()),
    }
}

/// The changes that mention `name`, and whose numbers are below `before`.
async fn list_changes(page: &Page, call: &Call, client: &Client) -> Result<Response<Body>, Refusal> {
    let before = call.number("before")?.unwrap_or(u64::MAX);
    let wanted = call.query("name").trim().to_lowercase();
    let noted = client.noted_changes().await?;
    let wording = Wording::of(&page.description().await?);
    let links = label_links(&noted);
    let older = noted.into_iter().filter(|noted| noted.number < before);
    let mut matching =
        older.map(|noted| Change::of(noted, &wording, &links)).filter(|change| change.mentions(&wanted));
    let changes: Vec<Change> = matching.by_ref().take(PAGE_CHANGES).collect();
    let next = matching.next().map(|change| change.number + 1);
    Ok(json(&AuditResponse { changes, next }))
}

/// What people call the links that were added in these changes, by the names of their keys.
fn label_links(noted: &[NotedChange]) -> BTreeMap<String, String> {
    let label = |noted: &NotedChange| {
        let command::Kind::AddKey(add) = noted.command.as_ref()?.kind.as_ref()? else { return None };
        let grant = link::id_of(&add.name).and_then(|_| add.grants.first())?;
        Some((add.name.clone(), format!("link to {} ({})", shown(&grant.scope), add.name)))
    };
    noted.iter().filter_map(label).collect()
}

async fn add_administrator(
    client: &Client,
    name: &str,
    confirmation: Confirmation,
) -> Result<Response<Body>, Refusal> {
    let consequences = describe_promotion(&client.children().await?, name);
    let change = Box::pin(async {
        Administrators(client).add(name).await?;
        Ok(status(StatusCode::NO_CONTENT))
    });
    confirmation.run(consequences, change).await
}

/// Answers with the rights that the person has given themselves, and with what they have set up for others.
async fn remove_administrator(
    client: &Client,
    name: &str,
    confirmation: Confirmation,
) -> Result<Response<Body>, Refusal> {
    let keys = client.keys().await?;
    let change = Box::pin(async {
        Administrators(client).remove(name).await?;
        let mut authors = list_dependents(&keys, name);
        authors.push(name.to_owned());
        let mut remaining = Remains::find(client, None, &authors, &keys).await.summarize();
        remaining.extend(Departure::of_administrator(name).find_kept(client).await?);
        Ok(answer_remaining(remaining))
    });
    confirmation.run(describe_demotion(&keys, name), change).await
}
