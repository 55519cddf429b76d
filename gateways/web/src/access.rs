//! Who has access to a file or folder, as `gossamer access` lists it.

use gossamer_actions::access::{Length, Report, ShownRow};
use gossamer_client::Client;
use gossamer_proto::name;
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::Serialize;

use crate::answer::json;
use crate::refusal::Refusal;

#[derive(Serialize)]
struct AccessResponse {
    rows: Vec<ShownRow>,
    left_out: Vec<String>,
}

/// `GET /api/access`. An empty name stands for everything.
pub(crate) async fn list(client: &Client, name: &str) -> Result<Response<Body>, Refusal> {
    name::check_scope(name)?;
    let Report { rows, left_out, .. } = Report::make(client, name, None, Length::Short).await?;
    Ok(json(&AccessResponse { rows: rows.iter().map(ShownRow::of).collect(), left_out }))
}
