//! Groups and their members, as `gossamer group` has them. They are listed, granted rights and ended as keys are.

use gossamer_actions::rights::{Departure, spell_group};
use gossamer_client::Client;
use gossamer_client::groups::Groups;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::GroupStep;
use hyper::Response;
use serde::Deserialize;

use crate::keys::answer_remaining;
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
    let name = spell_group(&request.name);
    let keys = client.keys().await?;
    Groups(client).change(step, &name, &request.members).await?;
    let leaving = if step == GroupStep::Leave { request.members } else { Vec::new() };
    Ok(answer_remaining(Departure::of_members(&keys, &name, leaving).find_kept(client).await?))
}
