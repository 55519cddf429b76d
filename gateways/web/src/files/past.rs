//! Files as they were: moments and snapshots. Listings, files and archives take a moment as `at`, and files take a `version`.

use gossamer_client::Client;
use gossamer_client::history::Moment;
use gossamer_proto::transport::channel::Body;
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::refusal::Refusal;
use crate::route::Call;

#[derive(Serialize)]
struct ShownMoment {
    /// The value for `at`.
    at: String,
    unix_ms: u64,
}

#[derive(Serialize)]
struct Snapshot {
    name: String,
    folder: String,
    #[serde(flatten)]
    moment: ShownMoment,
}

#[derive(Deserialize)]
pub(crate) struct NewSnapshot {
    name: String,
    folder: String,
}

impl From<Moment> for ShownMoment {
    fn from(Moment { index, unix_ms, snapshot }: Moment) -> Self {
        ShownMoment { at: serde_json::json!([index, unix_ms, snapshot]).to_string(), unix_ms }
    }
}

/// Returns a client that sees the files as the query asks.
pub(crate) fn viewer(client: &Client, call: &Call) -> Result<Client, Refusal> {
    match (call.query("at"), call.number("version")?) {
        ("", None) => Ok(client.clone()),
        ("", Some(version)) => Ok(client.at_version(version)),
        (at, None) => Ok(client.at(read_moment(at)?)),
        _ => Err(Refusal::invalid("give either `at` or `version`")),
    }
}

pub(super) fn read_moment(at: &str) -> Result<Moment, Refusal> {
    match serde_json::from_str(at) {
        Ok((index, unix_ms, snapshot)) => Ok(Moment { index, unix_ms, snapshot }),
        Err(_) => Err(Refusal::invalid("`at` is not a moment from /api/moment or /api/snapshots")),
    }
}

/// `GET /api/moment`.
pub(crate) async fn moment(client: &Client, call: &Call, now_ms: u64) -> Result<Response<Body>, Refusal> {
    match call.number("unix_ms")? {
        Some(unix_ms) if unix_ms <= now_ms => Ok(json(&ShownMoment::from(client.moment_at(unix_ms).await?))),
        _ => Err(Refusal::invalid("choose a time in the past")),
    }
}

/// `GET /api/snapshots`: the newest first.
pub(crate) async fn snapshots(client: &Client) -> Result<Response<Body>, Refusal> {
    let all = client.snapshots().await?.into_iter().rev();
    Ok(json(
        &all.map(|it| Snapshot { moment: it.moment().into(), name: it.name, folder: it.folder })
            .collect::<Vec<_>>(),
    ))
}

/// `POST /api/snapshots`.
pub(crate) async fn take_snapshot(client: &Client, new: NewSnapshot) -> Result<Response<Body>, Refusal> {
    Ok(json(&ShownMoment::from(client.add_snapshot(&new.name, &new.folder, None).await?)))
}

/// `DELETE /api/snapshots/NAME`. With `at`, it spares a later snapshot of the same name.
pub(crate) async fn remove_snapshot(
    client: &Client,
    call: &Call,
    name: &str,
) -> Result<Response<Body>, Refusal> {
    let meant = Some(call.query("at")).filter(|at| !at.is_empty()).map(read_moment).transpose()?;
    let mut snapshots = client.snapshots().await?.into_iter();
    let found = snapshots.find(|it| it.name == name && meant.is_none_or(|meant| meant.snapshot == it.number));
    client
        .remove_snapshot(&found.ok_or_else(|| Refusal::missing(format!("there is no snapshot {name}")))?)
        .await?;
    Ok(status(StatusCode::NO_CONTENT))
}
