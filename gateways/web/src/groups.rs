//! Groups and their members, as `gossamer group` has them. They are listed, granted rights and ended as keys are.

use gossamer_actions::rights::{Departure, describe_leaving, spell_group};
use gossamer_client::Client;
use gossamer_client::groups::Groups;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::GroupStep;
use hyper::Response;
use serde::Deserialize;

use crate::confirmation::Confirmation;
use crate::keys::answer_remaining;
use crate::refusal::Refusal;

#[derive(Deserialize)]
pub(crate) struct GroupRequest {
    name: String,
    step: Step,
    #[serde(default)]
    members: Vec<String>,
    #[serde(flatten)]
    confirmation: Confirmation,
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
    let leaving = if step == GroupStep::Leave { request.members.clone() } else { Vec::new() };
    let consequences = describe_leaving(&keys, &name, &leaving);
    let departure = Departure::of_members(&keys, &name, leaving);
    let change = Box::pin(async {
        Groups(client).change(step, &name, &request.members).await?;
        Ok(answer_remaining(departure.find_kept(client).await?))
    });
    request.confirmation.run(consequences, change).await
}
