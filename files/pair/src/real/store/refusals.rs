//! The uploads for which the store has had no room. Before one is repeated, the store is asked whether it has room now.

use std::cell::RefCell;
use std::collections::HashMap;
use std::time::{Duration, Instant};

use gossamer_client::mount::Volume;
use gossamer_client::quota::{self, Quotas};
use gossamer_client::{Client, PutError};
use gossamer_proto::v1::Usage;
use tokio::sync::Mutex;

use crate::StoreError;

/// After this long an upload is tried in any case: the cluster may make room for it by dropping history.
const MAX_REFUSAL_AGE: Duration = Duration::from_secs(3600);
/// One answer about the disks serves all uploads for this long.
const MAX_ANSWER_AGE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Refusals {
    /// By full names.
    refused: RefCell<HashMap<String, Refusal>>,
    /// The free bytes of the cluster, and when it was asked.
    free: Mutex<Option<(Option<u64>, Instant)>>,
}

#[derive(Clone)]
struct Refusal {
    limit: Limit,
    message: String,
    at: Instant,
}

#[derive(Clone, Copy)]
enum Limit {
    Quota,
    Disks,
}

impl Refusals {
    /// Remembers the error of an upload, if it is a lack of room.
    pub(super) fn note(&self, name: &str, error: &PutError) {
        if matches!(error, PutError::NoSpace { .. }) {
            let limit = if quota::has_refused(error) { Limit::Quota } else { Limit::Disks };
            let refusal = Refusal { limit, message: error.to_string(), at: Instant::now() };
            self.refused.borrow_mut().insert(name.to_owned(), refusal);
        }
    }

    /// Each listing calls this, so that names which are gone do not stay.
    pub(super) fn forget_old(&self) {
        self.refused.borrow_mut().retain(|_, refusal| refusal.at.elapsed() < MAX_REFUSAL_AGE);
    }

    /// Repeats the refusal of an upload if there is still no room for it. In doubt, the upload is tried.
    pub(super) async fn check(&self, client: &Client, name: &str, size: u64) -> Result<(), StoreError> {
        let Some(refusal) = self.refused.borrow().get(name).cloned() else { return Ok(()) };
        let lacks_room = match refusal.limit {
            Limit::Quota => Box::pin(exceeds_quota(client, name, size)).await,
            Limit::Disks => {
                Box::pin(self.find_free_bytes(client, name)).await.is_some_and(|free| free < size)
            }
        };
        if lacks_room {
            return Err(StoreError::Failed(refusal.message));
        }
        self.refused.borrow_mut().remove(name);
        Ok(())
    }

    async fn find_free_bytes(&self, client: &Client, name: &str) -> Option<u64> {
        let mut known = self.free.lock().await;
        if known.is_none_or(|(_, asked)| asked.elapsed() > MAX_ANSWER_AGE) {
            let folder = &name[..=name.rfind('/')?];
            let ask = async { Volume::open(client, folder, 0).await?.cluster_space().await };
            let space = ask.await.ok().filter(|space| space.total_bytes > 0);
            *known = Some((space.map(|space| space.free_bytes), Instant::now()));
        }
        known.and_then(|(free, _)| free)
    }
}

async fn exceeds_quota(client: &Client, name: &str, size: u64) -> bool {
    let Ok(Some(usage)) = Quotas(client).find(name).await else { return false };
    let growth = match client.stat(name).await {
        Ok(replaced) => Usage { records: 0, bytes: size.saturating_sub(replaced.size) },
        Err(_) => Usage { records: 1, bytes: size },
    };
    usage.quota.unwrap_or_default().find_exceeded(usage.used(), growth.into()).is_some()
}
