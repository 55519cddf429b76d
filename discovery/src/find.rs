//! Discovery for commands: ask, wait for an answer, and end.

use std::net::SocketAddrV4;
use std::time::Duration;

use gossamer_proto::limits::DISCOVERY_LAST_OF_COMMAND;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::config::Config;
use crate::found::{Found, Heard};
use crate::running::prepare;

/// How long to wait for more answers after the first one. On the same LAN they arrive within this time.
const MORE_ANSWERS_WAIT: Duration = Duration::from_millis(20);
/// How long to wait for the token's own cluster before answers of other clusters end the search.
const OWN_CLUSTER_WAIT: Duration = Duration::from_secs(2);

/// Why no queue server was found.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum FindError {
    /// Other clusters answer, but none that the token fits.
    #[error("heard {}, but the token fits none of them", list(.0))]
    Foreign(Vec<Heard>),
    /// Nothing answers.
    #[error("no queue server answers on any interface of this machine")]
    Nobody,
}

/// Finds the queue servers of the token's cluster, and lists those on the LAN before those on this machine. Asks until one answers, or
/// until `patience` is over. If only other clusters answer, gives up after two seconds. Without a token none can be found.
///
/// If the token is the key of a person or program, other machines may not know it, so no request is sent with it. Instead, a census finds
/// the cluster by its id, and the cluster proves that id when a client connects.
pub async fn find(config: Config, patience: Duration) -> Result<Vec<SocketAddrV4>, FindError> {
    let of_key = config.token.as_ref().filter(|token| token.client().is_some()).map(|token| *token.cluster());
    let token = config.token.filter(|_| of_key.is_none());
    let config = Config { token, announce: None, listen: false, last: DISCOVERY_LAST_OF_COMMAND, ..config };
    let start = Instant::now();
    let (handle, running) = prepare(config);
    let mut found = handle.found();
    let wait = async {
        let silent = start + OWN_CLUSTER_WAIT.min(patience);
        let is_ours = |heard: &Heard| of_key == Some(heard.cluster);
        let heard = |found: &Found| !found.queue_servers.is_empty() || found.foreign.iter().any(is_ours);
        let mut answered = timeout_at(silent, found.wait_for(heard)).await.is_ok();
        if !answered {
            let heard = |found: &Found| *found != Found::default();
            answered = timeout_at(start + patience, found.wait_for(heard)).await.is_ok();
        }
        if answered {
            sleep(MORE_ANSWERS_WAIT).await;
        }
        let Found { mut queue_servers, foreign } = found.borrow().clone();
        let (ours, foreign): (Vec<_>, Vec<_>) = foreign.into_iter().partition(is_ours);
        queue_servers.extend(ours.into_iter().map(|heard| heard.queue_server));
        match (queue_servers.is_empty(), foreign.is_empty()) {
            (false, _) => Ok(queue_servers),
            (true, false) => Err(FindError::Foreign(foreign)),
            (true, true) => Err(FindError::Nobody),
        }
    };
    tokio::select! {
        result = wait => result,
        () = running.run(CancellationToken::new()) => Err(FindError::Nobody),
    }
}

/// Lists the clusters that answer a census within `time`. Needs no token, so the answers are unproven. A queue server answers each machine
/// only once a second, across all commands, so `time` should be more than a second.
pub async fn census(config: Config, time: Duration) -> Vec<Heard> {
    let last = DISCOVERY_LAST_OF_COMMAND.max(time);
    let config = Config { token: None, announce: None, listen: false, last, ..config };
    let (handle, running) = prepare(config);
    tokio::select! {
        () = running.run(CancellationToken::new()) => {}
        () = sleep_until(Instant::now() + time) => {}
    }
    let found = handle.found();
    found.borrow().foreign.clone()
}

/// Each cluster once, with one of its machines.
pub fn clusters(heard: &[Heard]) -> Vec<&Heard> {
    let mut clusters: Vec<&Heard> = heard.iter().collect();
    clusters.sort_by_key(|heard| (&heard.name, heard.cluster));
    clusters.dedup_by_key(|heard| heard.cluster);
    clusters
}

fn list(heard: &[Heard]) -> String {
    heard.iter().map(Heard::to_string).collect::<Vec<_>>().join(", ")
}
