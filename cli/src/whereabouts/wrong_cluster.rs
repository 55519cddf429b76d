//! Keeps this machine out of the wrong cluster. Queue servers that the user names may belong to another cluster, and a machine that was
//! meant to join a cluster must not found its own.

use std::path::PathBuf;
use std::time::Duration;

use gossamer_client::ConnectError;
use gossamer_discovery as discovery;
use gossamer_proto::address;
use gossamer_proto::channel::Channels;
use gossamer_proto::trust::Trust;
use gossamer_world::World;

use super::clusters;
use crate::args::Common;
use crate::failure::{Failure, REFUSED, USAGE};
use crate::show::tell;

/// How long clusters may take to answer before this machine founds one. Each machine can answer twice in this time, because an answer may
/// be lost or late.
const FOUNDING_CENSUS_TIMEOUT: Duration = Duration::from_millis(2200);
/// How long a machine that has founded a cluster listens for an older one. A cluster that answers even later is taken for a newer one.
const LATE_ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
/// Characters of a wrong address that are repeated in the error.
const MAX_ADDRESS_CHARS: usize = 60;

/// Checks that the queue servers that a server was told to use belong to its cluster, as far as they answer.
pub(crate) async fn check(common: &Common, trust: &Trust) -> Result<(), Failure> {
    match refusals(&common.queue, trust).await.into_iter().next() {
        Some((_, error @ ConnectError::Address(_))) => Err(refused(common, &error)),
        Some((_, error)) => Err(Failure::new(REFUSED, error)),
        None => Ok(()),
    }
}

/// The queue servers that can never be used, and why. One that does not answer may still come up.
pub(super) async fn refusals(queues: &[String], trust: &Trust) -> Vec<(String, ConnectError)> {
    let channels = Channels::new(&World::real(), trust.clone());
    let mut refusals = Vec::new();
    for queue in queues {
        let probed = match address::reached(queue) {
            Ok(addr) => channels.probe(&addr).await,
            Err(_) => Err(ConnectError::Address(queue.clone())),
        };
        refusals.extend(probed.err().filter(ConnectError::is_refusal).map(|error| (queue.clone(), error)));
    }
    refusals
}

/// Checks whether a machine without a token may found a cluster. It may not if there is one that it could have been
/// meant to join: the one that GOSSAMER_QUEUE names, which is exported for other commands, or any on the LAN. If the
/// new cluster was given a name, only those of that name count on the LAN.
pub(crate) async fn may_found(common: &Common, name: Option<&str>) -> Result<(), Failure> {
    if let Some((_, error)) = refusals(&common.queue, &Trust::Insecure).await.into_iter().next() {
        let text = format!("GOSSAMER_QUEUE: {error}. To create another cluster here, unset GOSSAMER_QUEUE");
        return Err(Failure::new(USAGE, text));
    }
    let mut heard =
        discovery::census(discovery::Config::new(World::real(), None), FOUNDING_CENSUS_TIMEOUT).await;
    heard.retain(|heard| may_be_meant(heard, name));
    if heard.is_empty() {
        return Ok(());
    }
    let mut lines = vec!["on this network there is already".to_owned()];
    lines.extend(clusters(&heard).iter().map(|heard| format!("  {heard}")));
    let other = if name.is_some() { "another NAME" } else { "NAME" };
    lines.push(format!(
        "To join it, give its token: `gossamer token` on one of its machines prints it. To create another: --cluster {other}"
    ));
    Err(Failure::lines(REFUSED, lines))
}

/// Whether the user may have wanted a machine without a token to join this cluster. `name` is the name that was given for a new cluster.
fn may_be_meant(heard: &discovery::Heard, name: Option<&str>) -> bool {
    name.is_none_or(|name| heard.name == name)
}

/// Tells the user of a cluster that answers only after [`may_found`] has let this machine found another one in `dir`. Stops listening once
/// other machines have joined the new cluster, because then it is wanted.
pub(crate) async fn warn_of_late_cluster(known: discovery::Handle, name: Option<String>, dir: PathBuf) {
    let mut found = known.found();
    let late = |found: &discovery::Found| {
        found.foreign.iter().find(|heard| may_be_meant(heard, name.as_deref())).cloned()
    };
    let is_decided = |found: &discovery::Found| !found.queue_servers.is_empty() || late(found).is_some();
    let _ = tokio::time::timeout(LATE_ANSWER_TIMEOUT, found.wait_for(is_decided)).await;
    let late = late(&found.borrow());
    if let Some(late) = late {
        tell!(
            "On this network there is also {late}, which answered late. If this machine was to join it, and nothing is stored here \
             yet: stop this process, delete everything in {}, and give the token when you start it again. `gossamer token` on a \
             machine of that cluster prints it",
            dir.display()
        );
    }
}

/// The queue servers that GOSSAMER_QUEUE names, without those of other clusters.
pub(crate) async fn of_cluster(common: &Common, trust: &Trust) -> Vec<String> {
    let refusals = refusals(&common.queue, trust).await;
    for (_, error) in &refusals {
        tell!("queue servers of other clusters are ignored: {}", refused(common, error).message);
    }
    let is_refused = |queue: &String| refusals.iter().any(|(refused, _)| refused == queue);
    common.queue.iter().filter(|queue| !is_refused(queue)).cloned().collect()
}

/// The failure for an address that cannot be used. It begins with the option or variable that gave the address.
pub(crate) fn refused(common: &Common, error: &ConnectError) -> Failure {
    let from = match common.queue[..] {
        [] => "",
        _ if common.is_queue_exported => "GOSSAMER_QUEUE: ",
        _ => "--queue: ",
    };
    match error {
        ConnectError::Address(typed) => {
            let why = address::reached(typed).err().map_or_else(|| error.to_string(), |why| why.to_string());
            let typed: String = typed.chars().take(MAX_ADDRESS_CHARS).collect();
            Failure::new(USAGE, format!("{from}{typed:?}: {why}"))
        }
        error => Failure::new(REFUSED, format!("{from}{error}")),
    }
}
