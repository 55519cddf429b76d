//! `mc admin group`.

use gossamer_s3_client::Method;
use serde::Deserialize;
use serde_json::json;

use super::api::{Api, request, without_empty};
use super::args::{Group, Named};
use crate::args::Options;
use crate::failure::Failure;

#[derive(Deserialize)]
struct GroupInfo {
    status: String,
    members: Option<Vec<String>>,
    #[serde(default)]
    policy: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Add,
    Remove,
}

pub(super) async fn run(options: &Options, action: Group) -> Result<(), Failure> {
    match action {
        Group::Add { group, members } => change_members(options, group, Step::Add, &members).await,
        Group::Remove { group, members } => change_members(options, group, Step::Remove, &members).await,
        Group::List { alias } => {
            let names: Option<Vec<String>> =
                Api::of(options, &alias).await?.read(&request(Method::GET, "groups")).await?;
            let names = names.unwrap_or_default();
            options.print_lines(&names, json!({"groups": names}))
        }
        Group::Info(Named { alias, name }) => {
            let info = request(Method::GET, "group").query("group", &name);
            let GroupInfo { status, members, policy } = Api::of(options, &alias).await?.read(&info).await?;
            let lines = [
                format!("Group: {name}"),
                format!("Status: {status}"),
                format!("Policy: {policy}"),
                format!("Members: {}", members.as_deref().unwrap_or_default().join(",")),
            ];
            let fields =
                json!({"groupName": name, "members": members, "groupStatus": status, "groupPolicy": policy});
            options.print_lines(&lines, without_empty(fields))
        }
        Group::Disable(group) => set_status(options, group, "disabled").await,
        Group::Enable(group) => set_status(options, group, "enabled").await,
    }
}

async fn change_members(
    options: &Options,
    Named { alias, name }: Named,
    step: Step,
    members: &[String],
) -> Result<(), Failure> {
    let document = json!({"group": name, "members": members, "isRemove": step == Step::Remove});
    let change = request(Method::PUT, "update-group-members").body(document.to_string());
    Api::of(options, &alias).await?.change(&change).await?;
    let done = match step {
        Step::Add => format!("Added `{}` to the group `{name}`.", members.join(",")),
        Step::Remove if members.is_empty() => format!("Removed the group `{name}`."),
        Step::Remove => format!("Removed `{}` from the group `{name}`.", members.join(",")),
    };
    options.confirm(&done, json!({"groupName": name, "members": members}))
}

async fn set_status(options: &Options, Named { alias, name }: Named, status: &str) -> Result<(), Failure> {
    let set = request(Method::PUT, "set-group-status").query("group", &name).query("status", status);
    Api::of(options, &alias).await?.change(&set).await?;
    options.confirm(&format!("The group `{name}` is {status}."), json!({"groupName": name}))
}
