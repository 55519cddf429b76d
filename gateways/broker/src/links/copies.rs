//! Keeps a copy of each persistent session at another broker.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::limits::{TOPIC_GIVE_UP, TOPIC_SESSION_BYTES};
use gossamer_proto::v1;
use tokio::time::{Instant, timeout};

use crate::BrokerContext;
use crate::cluster::Cluster;

/// Longest time until a copy knows what its client has acknowledged. If the broker dies within that time, the client gets these messages
/// once more.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Keeps the copies up to date.
pub(crate) async fn run(context: &Arc<BrokerContext>, cluster: &Arc<dyn Cluster>) {
    let due = context.state().copies_due.clone();
    loop {
        let is_idle = context.state().is_idle();
        if is_idle {
            due.notified().await;
        } else {
            // Copies are updated on demand, and at this interval.
            let _ = timeout(PROGRESS_INTERVAL, due.notified()).await;
        }
        let copies = context.state().pending_copies(Instant::now());
        let keep = copies.into_iter().map(|(node, keep)| async move {
            let outdated = ask(&**cluster, node, &keep).await;
            context.state().finish_copying(node, &keep, outdated.as_deref(), Instant::now());
        });
        join_all(keep).await;
    }
}

/// Returns the clients that have a later session elsewhere; `None` if the broker does not answer.
async fn ask(cluster: &dyn Cluster, node: u64, keep: &v1::KeepSessions) -> Option<Vec<String>> {
    let mut caller = cluster.caller(node)?.max_encoding_message_size(TOPIC_SESSION_BYTES);
    // Twice the usual timeout, because the other broker itself waits for further brokers.
    let kept = timeout(2 * TOPIC_GIVE_UP, caller.keep(keep.clone())).await.ok()?.ok()?;
    Some(kept.into_inner().outdated)
}
