//! `mc admin policy`.

use std::collections::BTreeMap;
use std::fs;

use gossamer_s3_client::{Code, Method};
use serde_json::{Value, json};

use super::api::{Api, request, without_empty};
use super::args::{Association, Named, Policy};
use crate::args::Options;
use crate::failed;
use crate::failure::Failure;
use crate::place::{at, read_text};

pub(super) async fn run(options: &Options, action: Policy) -> Result<(), Failure> {
    match action {
        Policy::Create { alias, name, file } => {
            let add = request(Method::PUT, "add-canned-policy").query("name", &name).body(read_text(&file)?);
            Api::of(options, &alias).await?.change(&add).await?;
            options.confirm(&format!("Stored the policy `{name}`."), json!({"policy": name}))
        }
        Policy::Attach(given) => associate(options, given, "attach", "Attached").await,
        Policy::Detach(given) => associate(options, given, "detach", "Detached").await,
        Policy::Set { alias, policies, holder } => {
            let (name, is_group) = match holder.split_once('=') {
                Some(("user", name)) => (name, false),
                Some(("group", name)) => (name, true),
                _ => return Err(failed("the last argument is user=NAME or group=NAME")),
            };
            let set = request(Method::PUT, "set-user-or-group-policy")
                .query("policyName", &policies)
                .query("userOrGroup", name)
                .query("isGroup", &is_group.to_string());
            Api::of(options, &alias).await?.change(&set).await?;
            let fields = json!({"policy": policies, "userOrGroup": name, "isGroup": is_group});
            options.confirm(&format!("`{name}` has the policies `{policies}`."), fields)
        }
        Policy::List { alias } => {
            let list = request(Method::GET, "list-canned-policies");
            let all: BTreeMap<String, Value> = Api::of(options, &alias).await?.read(&list).await?;
            all.keys().try_for_each(|name| options.print(name, json!({"policy": name})))
        }
        Policy::Info { policy: Named { alias, name }, policy_file } => {
            let info = request(Method::GET, "info-canned-policy").query("name", &name).query("v", "2");
            let info: Value = Api::of(options, &alias).await?.read(&info).await?;
            if let Some(file) = policy_file {
                fs::write(&file, info["Policy"].to_string()).map_err(at(&file))?;
            }
            options.print(&info.to_string(), json!({"policy": name, "policyInfo": info}))
        }
        Policy::Remove(Named { alias, name }) => {
            let remove = request(Method::DELETE, "remove-canned-policy").query("name", &name);
            Api::of(options, &alias).await?.change(&remove).await?;
            options.confirm(&format!("Removed the policy `{name}`."), json!({"policy": name}))
        }
    }
}

async fn associate(options: &Options, given: Association, verb: &str, done: &str) -> Result<(), Failure> {
    let Association { alias, policies, user, group } = given;
    let api = Api::of(options, &alias).await?;
    let document = without_empty(json!({"policies": policies, "user": user, "group": group}));
    let change = api.seal(request(Method::POST, &format!("idp/builtin/policy/{verb}")), &document)?;
    // An init job runs at every start.
    if let Err(error) = api.store.call(&change).await
        && error.code() != Code::XMinioAdminPolicyChangeAlreadyApplied
    {
        return Err(error.into());
    }
    let fields = without_empty(json!({format!("policies{done}"): policies, "user": user, "group": group}));
    let holder = user.or(group).unwrap_or_default();
    options.confirm(&format!("{done} the policies `{}` of `{holder}`.", policies.join(",")), fields)
}
