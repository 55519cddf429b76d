//! Makes a folder as it was at a moment.

use gossamer_actions::rollback::Plan;
use gossamer_client::{Client, Silent};
use gossamer_proto::name;
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::{Deserialize, Serialize};

use super::past::read_moment;
use crate::answer::json;
use crate::confirmation::Confirmation;
use crate::refusal::Refusal;

#[derive(Deserialize)]
pub(crate) struct Request {
    folder: String,
    at: String,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Serialize)]
struct RolledBack {
    files: u64,
    /// Has the state before. None if nothing differed.
    snapshot: Option<String>,
}

/// `POST /api/rollback`.
pub(crate) async fn run(client: &Client, request: Request) -> Result<Response<Body>, Refusal> {
    name::check_scope(&request.folder)?;
    let plan = Plan::make(client, &request.folder, read_moment(&request.at)?).await?;
    request.confirmation.run(plan.consequences(), Box::pin(roll_back(&plan))).await
}

async fn roll_back(plan: &Plan) -> Result<Response<Body>, Refusal> {
    if plan.count().is_empty() {
        return Ok(json(&RolledBack { files: 0, snapshot: None }));
    }
    let rollback = plan.begin("the web UI").await?;
    let snapshot = rollback.snapshot().to_owned();
    let done = rollback.run(&Silent).await.into_result().map_err(|mut error| {
        error.message += &format!(
            "; the folder is only partly rolled back: try again, or roll back to the snapshot {snapshot}"
        );
        error
    })?;
    Ok(json(&RolledBack { files: done.files, snapshot: Some(snapshot) }))
}
