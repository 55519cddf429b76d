//! `gossamer node remove ID`

use std::time::Duration;

use gossamer_client::{Client, Exposure, Removal};
use gossamer_proto::setting::TextSetting;
use gossamer_proto::token::Token;
use serde::Serialize;

use super::client;
use crate::args::{Common, RemoveNode};
use crate::failure::{FAILED, Failure, USAGE};
use crate::show::{self, tell};
use crate::{credentials, place, question};

/// How long to wait until this machine has the new token in its folder.
const NEW_TOKEN_TIMEOUT: Duration = Duration::from_secs(5);
/// How often to check whether this machine has the new token.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How long the settings may take. They only decide on a warning, which must not delay the removal.
const SETTINGS_TIMEOUT: Duration = Duration::from_secs(2);

/// The result in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Removed {
    id: u64,
    removed: bool,
    /// Whether the node had been removed before.
    already: bool,
}

pub(super) async fn run(common: &Common, args: RemoveNode) -> Result<(), Failure> {
    let client = client(common).await?;
    let former = kept();
    // Read first, because the removal may end this command's connections.
    let has_registry_key = has_registry_key(&client).await;
    let (removal, exposure) = match remove(&client, args.id, args.yes).await? {
        (Removal::FewerVoters { now, then }, _) => {
            confirm(args.id, now, then).await?;
            remove(&client, args.id, true).await?
        }
        done => done,
    };
    let Removal::Done { before } = removal else {
        return Err(Failure::new(
            FAILED,
            format!("node {} was not removed, although fewer voters were accepted", args.id),
        ));
    };
    match exposure {
        Exposure::Renewed => {
            // A script may run `gossamer token` next.
            let _ = tokio::time::timeout(NEW_TOKEN_TIMEOUT, replaced(former)).await;
            tell!(
                "The cluster has a new token, because that machine knows the former one. Clients need it: `gossamer token` on a \
                 machine of the cluster prints it"
            );
        }
        Exposure::Lasts => {
            tell!("That machine still knows the cluster's token: `gossamer token new` replaces it")
        }
        _ => {}
    }
    if has_registry_key && !before {
        tell!(
            "That machine still knows the registry key, with which it can use this and linked clusters as a guest. To end that, run \
             `gossamer config set registry-key FILE` with a new key in each cluster"
        );
    }
    if common.json {
        return show::json(&Removed { id: args.id, removed: true, already: before });
    }
    show::line(&match before {
        true => format!("node {} was already removed", args.id),
        false => format!("node {} is removed; its data folder cannot join again", args.id),
    })
}

async fn has_registry_key(client: &Client) -> bool {
    let Ok(Ok(settings)) = tokio::time::timeout(SETTINGS_TIMEOUT, client.settings()).await else {
        return false;
    };
    settings.iter().any(|setting| setting.key == TextSetting::RegistryKey.key() && setting.is_set)
}

/// The token in the folder of this machine's `gossamer up`, if there is one.
fn kept() -> Option<Token> {
    let dir = place::base().ok()?;
    Some(credentials::kept(&dir).ok().flatten()?.token)
}

/// Returns once this machine no longer has its former token.
async fn replaced(former: Option<Token>) {
    while former.is_some() && kept() == former {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn remove(client: &Client, id: u64, fewer_voters: bool) -> Result<(Removal, Exposure), Failure> {
    client.expel_node(id, fewer_voters).await.map_err(|error| Failure::client(error.kind(), &error))
}

/// Asks the user to agree to fewer voters.
async fn confirm(id: u64, now: u64, then: u64) -> Result<(), Failure> {
    let meaning = meaning(id, now, then);
    if !question::can_be_asked() {
        return Err(Failure::new(USAGE, format!("{meaning}. Nothing was done; --yes removes it anyway")));
    }
    match question::is_yes(&format!("{meaning}. Remove it")).await {
        true => Ok(()),
        false => Err(Failure::new(FAILED, "nothing was done")),
    }
}

/// Explains what fewer voters mean.
fn meaning(id: u64, now: u64, then: u64) -> String {
    let can_lose = |voters: u64| voters.saturating_sub(1) / 2;
    format!(
        "no other node is ready to replace node {id}: {then} instead of {now} nodes would vote, and the cluster could lose {} \
         instead of {} of them",
        can_lose(then),
        can_lose(now)
    )
}
