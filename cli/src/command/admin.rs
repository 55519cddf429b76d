//! `gossamer admin`: the people who manage the cluster without its token.

use gossamer_actions::rights::{Departure, Remains, list_dependents, name_purpose};
use gossamer_client::administrators::Administrators;
use gossamer_client::logins::Child;
use gossamer_client::{Client, KeyInfo, Kind};
use serde_json::json;

use super::group::check_departure;
use super::left_behind::Report;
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
            let before = client.children().await?;
            Administrators(&client).add(&name).await?;
            confirm(common, &describe(&name, true), &format!("{name} is an administrator"))?;
            Box::pin(tell_ended(&client, &name, &before)).await?;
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
            let keys = client.keys().await?;
            Administrators(&client).remove(&name).await?;
            confirm(common, &describe(&name, false), &format!("{name} is no longer an administrator"))?;
            Box::pin(check_remains(&client, &name, &keys)).await
        }
    }
}

/// Names the credentials that a new administrator has lost. `before` are those of all keys.
async fn tell_ended(client: &Client, name: &str, before: &[Child]) -> Result<(), Failure> {
    let after = client.children().await?;
    let has_ended = |child: &&Child| child.name == name && after.iter().all(|kept| kept.id != child.id);
    for child in before.iter().filter(has_ended) {
        let what = format!("{} {} {}", name_purpose(child.purpose), child.id, child.device);
        tell!("Ended, because somebody else may have made it: {name}'s {}", what.trim_end());
    }
    Ok(())
}

/// Fails if a former administrator keeps rights, or has set up something that still lets somebody in. `keys` are from before the removal.
async fn check_remains(client: &Client, name: &str, keys: &[KeyInfo]) -> Result<(), Failure> {
    // The keys that the person has made lose the rights with them.
    let mut authors = list_dependents(keys, name);
    authors.push(name.to_owned());
    let remains = Remains::find(client, None, &authors, keys).await;
    let is_closed = remains.is_closed();
    Report::tell_remains(name, remains);
    check_departure(client, &Departure::of_administrator(name)).await?;
    if is_closed {
        return Ok(());
    }
    let why =
        format!("{name} is no longer an administrator, but what they have set up may still let somebody in");
    Err(Failure::client(Kind::Condition, why))
}
