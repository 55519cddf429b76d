//! Keeps a client with its cluster while machines come and go, and keeps the hints fresh for the next client.

use super::find::HINT_TIMEOUT;
use super::{HintFile, keep_searching};
use crate::{Client, Config, Trust};

/// How many hints a client uses.
pub(super) const MAX_HINTS: usize = 16;

/// Where the addresses of a client come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Addresses {
    /// The user has named them, so the client never broadcasts.
    Given,
    /// A search has found them.
    Found,
}

impl Addresses {
    /// A client searches if it is `given` none.
    pub fn of(given: &[String]) -> Self {
        if given.is_empty() { Addresses::Found } else { Addresses::Given }
    }
}

/// Lets a client go on with remembered queue servers, or with others on the LAN, if those that it was given fail. Remembers the current
/// ones.
pub async fn follow(client: &Client, trust: &Trust, addresses: Addresses) {
    let Some(remembered) = trust.token().map(|token| HintFile::of_user(&token)) else { return };
    let known = remembered.read(MAX_HINTS);
    client.learn(&hints(&known));
    if addresses == Addresses::Found {
        keep_searching(client, trust);
        keep_epoch(client, &remembered);
    }
    if !remembered.is_fresh(known.len()) {
        let renewal = tokio::spawn(renew(client.clone(), remembered));
        // Only a client without any hints waits for the renewal. If another program ends first, the next one tries again.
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
pub(super) fn hints(remembered: &[String]) -> Vec<String> {
    let mut queues = vec![Config::DEFAULT_QUEUE.to_owned()];
    queues.extend_from_slice(remembered);
    queues.dedup();
    queues
}
