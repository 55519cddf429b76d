//! `gossamer node remove NAME|ID`

use std::time::Duration;

use gossamer_actions::machines::{FewerVoters, MachineRemoval, Risk};
use gossamer_client::{Client, Exposure, Removal};
use gossamer_proto::identity::token::Token;
use serde::Serialize;

use super::shut_out::Plan;
use super::{client, nodes, token};
use crate::args::{Common, RemoveNode};
use crate::failure::{FAILED, Failure};
use crate::show::{self, tell};
use crate::{question, this_machine};

/// How long to wait until this machine has the new token in its folder.
const NEW_TOKEN_TIMEOUT: Duration = Duration::from_secs(5);
/// How often to check whether this machine has the new token.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The result in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Removed {
    id: u64,
    removed: bool,
    /// Whether the node had been removed before.
    already: bool,
}

/// The arguments, with the node identified.
struct Request {
    id: u64,
    yes: bool,
    stolen: bool,
}

pub(super) async fn run(
    common: &Common,
    RemoveNode { node, yes, stolen: is_stolen }: RemoveNode,
) -> Result<(), Failure> {
    let id = nodes::id_of(common, &node).await?;
    let args = Request { id, yes, stolen: is_stolen };
    let before = if args.stolen { stolen(common, &args).await? } else { ordinary(common, &args).await? };
    if common.json {
        return show::json(&Removed { id: args.id, removed: true, already: before });
    }
    show::line(&match before {
        true => format!("node {} was already removed", args.id),
        false => format!("node {} is removed; its data folder cannot join again", args.id),
    })
}

/// Removes a node whose disk somebody else has. Returns whether it had been removed before.
async fn stolen(common: &Common, args: &Request) -> Result<bool, Failure> {
    let (plan, former) = (Plan::make(common, |_| true).await?, kept());
    let (report, gathered) = plan.early_report(Some(args.id)).await;
    let (before, _) = remove_confirmed(&plan.client, args).await?;
    plan.until_replaced(common).await?;
    tell_of_new_token(former).await;
    plan.tell_dropped();
    report.tell(gathered);
    tell!(
        "That disk also has all files, and the private key of its --cert, if it had one. With it, somebody can pose as the cluster \
         to the holders of the present keys"
    );
    Ok(before)
}

/// Removes a node, and says what its machine still knows. Returns whether it had been removed before.
async fn ordinary(common: &Common, args: &Request) -> Result<bool, Failure> {
    let (client, former) = (client(common).await?, kept());
    // Read first, because the removal may end this command's connections.
    let (removal, servers) =
        tokio::join!(MachineRemoval::plan(&client, args.id), token::standalone_servers(&client));
    if !args.yes {
        confirm_risk(&removal, args.id).await?;
    }
    let (before, exposure) = remove_confirmed(&client, args).await?;
    match exposure {
        Exposure::Renewed => {
            tell_of_new_token(former).await;
            token::tell_of(&servers);
        }
        Exposure::Lasts => {
            tell!("That machine still knows the cluster's token: `gossamer token new` replaces it")
        }
        _ => {}
    }
    if removal.knows_registry_key && !before {
        tell!(
            "That machine still knows the registry key, with which it can use this and linked clusters as a guest. To end that, run \
             `gossamer config set registry-key FILE` with a new key in each cluster"
        );
    }
    Ok(before)
}

/// Removes the node, if need be after asking the user. Returns whether it had been removed before, and what became of the token.
async fn remove_confirmed(client: &Client, args: &Request) -> Result<(bool, Exposure), Failure> {
    let mut removed = remove(client, args, args.yes).await?;
    if let (Removal::FewerVoters { now, then }, _) = removed {
        confirm_fewer_voters(args.id, FewerVoters { now, then }).await?;
        removed = remove(client, args, true).await?;
    }
    match removed {
        (Removal::Done { before }, exposure) => Ok((before, exposure)),
        _ => Err(Failure::new(
            FAILED,
            format!("node {} was not removed, although fewer voters were accepted", args.id),
        )),
    }
}

async fn tell_of_new_token(former: Option<Token>) {
    // A script may run `gossamer token` next.
    let _ = tokio::time::timeout(NEW_TOKEN_TIMEOUT, replaced(former)).await;
    tell!(
        "The cluster has a new token, because that machine knows the former one. Clients need it: `gossamer token` on a \
         machine of the cluster prints it"
    );
}

/// The token in the folder of this machine's `gossamer up`, if there is one.
fn kept() -> Option<Token> {
    Some(this_machine::find_token().ok()??.1)
}

/// Returns once this machine no longer has its former token.
async fn replaced(former: Option<Token>) {
    while former.is_some() && kept() == former {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn remove(client: &Client, args: &Request, fewer_voters: bool) -> Result<(Removal, Exposure), Failure> {
    if args.stolen {
        return Ok((client.remove_stolen_node(args.id, fewer_voters).await?, Exposure::Renewed));
    }
    Ok(client.remove_node(args.id, fewer_voters).await?)
}

/// Asks the user if the node has copies that are needed.
async fn confirm_risk(removal: &MachineRemoval, id: u64) -> Result<(), Failure> {
    let consequences = removal.consequences(&format!("node {id}"));
    let (Some(risk), Some(action)) = (removal.risk, consequences.question) else { return Ok(()) };
    if question::can_be_asked() {
        consequences.lines.iter().for_each(|line| tell!("{line}"));
    }
    match risk {
        Risk::LastCopy => question::confirm(&action).await,
        Risk::Undrained => question::confirm(&format!("{action} (see `gossamer node drain {id}`)")).await,
    }
}

/// Asks the user to agree to fewer voters.
async fn confirm_fewer_voters(id: u64, fewer_voters: FewerVoters) -> Result<(), Failure> {
    let meaning = fewer_voters.describe(&format!("node {id}"));
    let unattended = format!("{meaning}. Nothing was done; --yes removes it anyway");
    question::require_consent(&format!("{meaning}. Remove it"), "nothing was done", &unattended).await
}
