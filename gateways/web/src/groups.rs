//! Groups and their members, as `gossamer group` has them. They are listed, granted rights and ended as keys are.

use gossamer_actions::rights::spell_group;
use gossamer_client::Client;
use gossamer_client::groups::Groups;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::GroupStep;
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::status;
use crate::refusal::Refusal;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GroupRequest {
    name: String,
    step: Step,
    #[serde(default)]
    members: Vec<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Step {
    Add,
    Join,
    Leave,
}

/// `POST /api/groups`.
pub(crate) async fn change(client: &Client, request: GroupRequest) -> Result<Response<Body>, Refusal> {
    let step = match request.step {
        Step::Add => GroupStep::Add,
        Step::Join => GroupStep::Join,
        Step::Leave => GroupStep::Leave,
    };
    Groups(client).change(step, &spell_group(&request.name), &request.members).await?;
    Ok(status(StatusCode::NO_CONTENT))
}
