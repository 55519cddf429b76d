//! `gossamer admin`: the people who manage the cluster without its token.

use gossamer_actions::rights::Departure;
use gossamer_client::administrators::Administrators;
use serde_json::json;

use super::group::check_departure;
use super::own_client;
use crate::args::{AdminAction, Common};
use crate::failure::Failure;
use crate::show::{self, confirm, tell};

pub(super) async fn run(common: &Common, action: AdminAction) -> Result<(), Failure> {
    let client = own_client(common).await?;
    let describe =
        |name: &str, is_administrator| json!({ "name": name, "is_administrator": is_administrator });
    match action {
        AdminAction::Add { name } => {
            Administrators(&client).add(&name).await?;
            confirm(common, &describe(&name, true), &format!("{name} is an administrator"))?;
            if !common.quiet && !common.json {
                tell!(
                    "This holds for all sessions and S3 keys of {name}: `gossamer session ls {name}` lists them"
                );
            }
            Ok(())
        }
        AdminAction::Ls => {
            let keys = client.keys().await?;
            keys.iter().filter(|key| key.is_administrator).try_for_each(|key| {
                if common.json { show::json(&describe(&key.name, true)) } else { show::line(&key.name) }
            })
        }
        AdminAction::Rm { name } => {
            Administrators(&client).remove(&name).await?;
            confirm(common, &describe(&name, false), &format!("{name} is no longer an administrator"))?;
            check_departure(&client, &Departure::of_administrator(&name)).await
        }
    }
}
