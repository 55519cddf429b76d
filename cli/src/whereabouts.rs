//! Finds the cluster: by what the user says, by what was found before, and on the LAN.
//!
//! - [`search_again`]: finds other queue servers for a command whose own have gone
//! - [`wrong_cluster`]: checks that keep this machine from joining or founding the wrong cluster

mod search_again;
mod wrong_cluster;

use std::path::Path;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use gossamer_client::{Client, Config, ConnectError, Progress};
use gossamer_discovery as discovery;
use gossamer_proto::channel::Channels;
use gossamer_proto::credentials::Credentials;
use gossamer_proto::token::Token;
use gossamer_proto::trust::Trust;
use gossamer_world::World;

pub(crate) use self::search_again::keep_searching;
use self::wrong_cluster::refusals;
pub(crate) use self::wrong_cluster::{check, may_found, of_cluster, refused, warn_of_late_cluster};
use crate::args::Common;
use crate::credentials::{self, machine};
use crate::failure::{Failure, REFUSED, UNAVAILABLE, USAGE};
use crate::place;
use crate::remembered::HintFile;
use crate::show::progress::WaitReporter;

/// How long remembered addresses may take to answer before the LAN is searched. A running machine needs a millisecond.
const HINT_TIMEOUT: Duration = Duration::from_millis(250);
/// If one queue server is enough, the next one is asked only if the earlier ones have not answered for this long.
const HEAD_START: Duration = Duration::from_millis(2);
/// How long to wait for further queue servers after one has answered.
const GRACE_PERIOD: Duration = Duration::from_millis(5);
/// The user is told of a search that takes longer than this.
const SEARCH_NOTICE_DELAY: Duration = Duration::from_secs(1);
/// How long clusters may take to answer a broadcast: each sender is answered only once a second.
const CENSUS_TIMEOUT: Duration = Duration::from_millis(1200);
/// How long queue servers may take to accept a new token or key. Those that are not part of `up` hear of it with a heartbeat.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between two attempts with a new token or key.
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The cluster's queue servers, and the credentials to present to them.
pub(crate) struct ClusterAccess {
    pub(crate) queues: Vec<String>,
    pub(crate) trust: Trust,
}

/// The cluster that the options name, or that is on the LAN.
pub(crate) async fn cluster(common: &Common) -> Result<ClusterAccess, Failure> {
    cluster_of_folder(common, None).await
}

/// As [`cluster`], but the token in the data folder `dir` takes precedence over that in the default folder.
pub(crate) async fn cluster_of_folder(common: &Common, dir: Option<&Path>) -> Result<ClusterAccess, Failure> {
    let given = credentials::given(common)?;
    // A user who can read the folder of this machine's `gossamer up` belongs to its cluster.
    let kept = || dir.and_then(kept_in).or_else(|| kept_in(&place::base().ok()?));
    match (common.queue.is_empty(), given) {
        (false, Some(token)) => {
            let trust = Trust::Cluster(machine::of_client(common, token));
            Ok(ClusterAccess { queues: common.queue.clone(), trust })
        }
        (false, None) => at_given_address(common, kept()).await,
        (true, Some(token)) => by_token(machine::of_client(common, token), common).await,
        (true, None) => match kept() {
            Some(credentials) => by_token(credentials, common).await,
            None => on_this_machine(common).await,
        },
    }
}

/// The token and the key in a data folder, if it has a token that this user can read.
fn kept_in(dir: &Path) -> Option<Credentials> {
    let kept = credentials::kept(dir).ok().flatten()?;
    Some(machine::credentials(dir, kept.token))
}

/// The cluster at an address that was given without a token. If the cluster requires a token, this machine's token and key are used, if
/// there are any.
async fn at_given_address(common: &Common, kept: Option<Credentials>) -> Result<ClusterAccess, Failure> {
    let queues = common.queue.clone();
    if let Some(credentials) = kept {
        let trust = Trust::Cluster(credentials);
        let channels = Channels::new(&World::real(), trust.clone());
        let mut is_open = false;
        for queue in &queues {
            // The command goes on with the first connection.
            is_open |= matches!(channels.connect_ahead(queue).await, Err(ConnectError::Open(_)));
        }
        // A cluster that does not answer for the moment is more likely this machine's own than one without a token.
        if !is_open {
            return Ok(ClusterAccess { queues, trust });
        }
    }
    Ok(ClusterAccess { queues, trust: credentials::no_token(common) })
}

/// Waits until no queue server refuses a new token or key, because the next command may use it at once.
pub(crate) async fn until_accepted(queues: &[String], token: &Token) {
    let trust = Trust::Cluster(token.clone().into());
    let accepted = async {
        while !refusals(queues, &trust).await.is_empty() {
            tokio::time::sleep(ACCEPT_RETRY_INTERVAL).await;
        }
    };
    let _ = tokio::time::timeout(ACCEPT_TIMEOUT, accepted).await;
}

/// The cluster if neither an address nor a token was given: that of the queue server on this machine. If none answers
/// there, fails with a list of the clusters on the LAN, if there are any.
async fn on_this_machine(common: &Common) -> Result<ClusterAccess, Failure> {
    let queue = Config::DEFAULT_QUEUE.to_owned();
    let trust = credentials::no_token(common);
    let channels = Channels::new(&World::real(), trust.clone());
    let refusal = match channels.probe(&queue).await {
        Ok(()) => return Ok(ClusterAccess { queues: vec![queue], trust }),
        Err(error) => error,
    };
    let heard = discovery::census(discovery::Config::new(World::real(), None), CENSUS_TIMEOUT).await;
    if !heard.is_empty() {
        let mut lines = vec!["on this network there are".to_owned()];
        lines.extend(clusters(&heard).iter().map(|heard| format!("  {heard}")));
        lines.push(
            "Choose one by its token: --token-file FILE or GOSSAMER_TOKEN; `gossamer token` on one of its machines prints it"
                .to_owned(),
        );
        return Err(Failure::lines(USAGE, lines));
    }
    match refusal {
        refusal @ ConnectError::TokenWanted { .. } => Err(Failure::new(REFUSED, refusal)),
        // The queue server may still come up, and the client waits for it.
        _ => Ok(ClusterAccess { queues: vec![queue], trust }),
    }
}

/// The queue servers of the token's cluster.
async fn by_token(credentials: Credentials, common: &Common) -> Result<ClusterAccess, Failure> {
    let (search_timeout, token) = (common.timeout, credentials.token());
    let trust = Trust::Cluster(credentials);
    let remembered = HintFile::of_user(&token);
    let hints = hints(&remembered.read(MAX_HINTS));
    let (mut queues, refusals) = answering(&trust, hints, common.is_brief).await;
    if queues.is_empty() {
        let config = discovery::Config::new(World::real(), Some(token.clone()));
        let mut search = Box::pin(discovery::find(config, search_timeout));
        let found = match tokio::time::timeout(SEARCH_NOTICE_DELAY, &mut search).await {
            Ok(found) => found,
            Err(_) => {
                WaitReporter::new(common.quiet)
                    .waiting(&format!("no machine of cluster {} answers on this network", token.name()));
                search.await
            }
        };
        let found = found.map_err(|error| not_found_failure(&token, search_timeout, &error, &refusals))?;
        queues = found.iter().map(ToString::to_string).collect();
        remembered.write(&queues);
    }
    Ok(ClusterAccess { queues, trust })
}

/// The queue servers that prove that they belong to the cluster, the fastest first; only the fastest if one `is_enough`. Also returns the
/// refusals that arrived before the first proof.
async fn answering(trust: &Trust, queues: Vec<String>, is_enough: bool) -> (Vec<String>, Vec<ConnectError>) {
    let channels = &Channels::new(&World::real(), trust.clone());
    let mut left = queues.into_iter().map(|queue| async move {
        // The first connection stays open. The command begins with this queue server, and uses it.
        match tokio::time::timeout(HINT_TIMEOUT, channels.connect_ahead(&queue)).await {
            Ok(proven) => proven.map(|()| queue),
            Err(_) => Err(ConnectError::Late(queue)),
        }
    });
    let mut probes = FuturesUnordered::new();
    if !is_enough {
        probes.extend(left.by_ref());
    }
    let (mut proven, mut refusals) = (Vec::new(), Vec::new());
    while proven.is_empty() {
        let probe = if let Some(next) = left.next() {
            probes.push(next);
            tokio::time::timeout(HEAD_START, probes.next()).await
        } else {
            Ok(probes.next().await)
        };
        match probe {
            Ok(Some(Ok(queue))) => proven.push(queue),
            Ok(Some(Err(error))) => refusals.extend(Some(error).filter(ConnectError::is_refusal)),
            Ok(None) => break,
            Err(_) => {}
        }
    }
    while !proven.is_empty()
        && !is_enough
        && let Ok(Some(probe)) = tokio::time::timeout(GRACE_PERIOD, probes.next()).await
    {
        proven.extend(probe);
    }
    (proven, refusals)
}

/// The failure if no queue server was found. `refusals` come from remembered queue servers, which broadcasts may not reach.
fn not_found_failure(
    token: &Token,
    search_timeout: Duration,
    error: &discovery::FindError,
    refusals: &[ConnectError],
) -> Failure {
    match error {
        discovery::FindError::Foreign(heard) => {
            let lines: Vec<String> = clusters(heard)
                .iter()
                .map(|heard| format!("heard {heard}, its proof does not fit this token"))
                .collect();
            Failure::lines(REFUSED, lines)
        }
        discovery::FindError::Nobody => {
            let ours: Vec<_> = refusals.iter().filter(|refusal| is_of(refusal, token.name())).collect();
            if !ours.is_empty() {
                return Failure::lines(REFUSED, ours);
            }
            Failure::new(
                UNAVAILABLE,
                format!(
                    "no machine of cluster {} answered on this network within {search_timeout:?}; `gossamer discover --explain` shows \
                     what was sent where, --queue ADDR skips the search",
                    token.name()
                ),
            )
        }
    }
}

/// Whether the refusal comes from a queue server of the cluster with this name. This machine's queue server is asked as well, and may
/// belong to another cluster.
fn is_of(refusal: &ConnectError, cluster: &str) -> bool {
    refusal.refusing_cluster() == Some(cluster)
}

/// Each cluster once, with one of its machines.
pub(crate) fn clusters(heard: &[discovery::Heard]) -> Vec<&discovery::Heard> {
    let mut clusters: Vec<&discovery::Heard> = heard.iter().collect();
    clusters.sort_by_key(|heard| (&heard.name, heard.cluster));
    clusters.dedup_by_key(|heard| heard.cluster);
    clusters
}

/// How many hints a command uses.
const MAX_HINTS: usize = 16;

/// Lets a client go on with remembered queue servers, or with others on the LAN, if those that it was given fail. Remembers the current
/// ones.
pub(crate) async fn remember(common: &Common, client: &Client, trust: &Trust) {
    let Some(remembered) = trust.token().map(|token| HintFile::of_user(&token)) else { return };
    let known = remembered.read(MAX_HINTS);
    client.learn(&hints(&known));
    keep_searching(common, client, trust);
    if common.queue.is_empty() {
        keep_epoch(client, &remembered);
    }
    if !remembered.is_fresh(known.len()) {
        let renewal = tokio::spawn(renew(client.clone(), remembered));
        // Only a command without any hints waits for the renewal. If another command ends first, the next one tries again.
        if known.is_empty() {
            let _ = renewal.await;
        }
    }
}

/// Asks the cluster for its queue servers, and remembers them.
async fn renew(client: Client, remembered: HintFile) {
    let asked = tokio::time::timeout(HINT_TIMEOUT, client.queue_servers()).await;
    let Ok(Ok(queues)) = asked else { return };
    if queues.len() == 1 && queues == remembered.read(2) {
        remembered.confirm();
    } else if !queues.is_empty() {
        remembered.write(&queues);
    }
}

/// Lets a client prefer the cluster that was used last: after a recovery there may be two.
fn keep_epoch(client: &Client, remembered: &HintFile) {
    let last = remembered.epoch();
    client.epoch().send_replace(last);
    let (mut epoch, kept) = (client.epoch().subscribe(), remembered.clone());
    tokio::spawn(async move {
        if let Ok(Some(now)) = epoch.wait_for(|epoch| *epoch != last).await.map(|epoch| *epoch) {
            kept.write_epoch(now);
        }
    });
}

/// The remembered queue servers, preceded by that of this machine, which may be one of the cluster.
fn hints(remembered: &[String]) -> Vec<String> {
    let mut queues = vec![Config::DEFAULT_QUEUE.to_owned()];
    queues.extend_from_slice(remembered);
    queues.dedup();
    queues
}

#[cfg(test)]
mod tests {
    use gossamer_proto::listener::Bound;
    use gossamer_world::random::Kernel;

    use super::*;

    /// A client whose token was replaced learns that from a queue server that it remembers, even if broadcasts reach none.
    #[tokio::test]
    async fn a_former_token() {
        let former = Token::draw("lab", &Kernel).unwrap();
        let [here, there] =
            [former.clone(), former.with_secret([2; 16])].map(|token| Trust::Cluster(token.into()));
        let bound = Bound::bind(&World::real(), "127.0.0.1:0".parse().unwrap(), &there).await.unwrap();
        let addr = bound.addr().to_string();
        tokio::spawn(async move { bound.accept().await });
        let refusals = loop {
            let (proven, refusals) = answering(&here, vec![addr.clone()], false).await;
            assert!(proven.is_empty());
            // A busy machine may be late.
            if !refusals.is_empty() {
                break refusals;
            }
        };
        let failure =
            |token: &Token| not_found_failure(token, HINT_TIMEOUT, &discovery::FindError::Nobody, &refusals);
        let refused = failure(&former);
        assert!(refused.code == REFUSED && refused.message.contains(&addr), "{refused:?}");
        let other = Token::draw("other", &Kernel).unwrap();
        assert_eq!(failure(&other).code, UNAVAILABLE, "it was another cluster that refused");
    }
}
