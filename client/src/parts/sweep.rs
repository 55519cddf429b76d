//! Aborts uploads that nobody completes, and removes parts whose upload is gone.
//!
//! No clock decides: an upload ends once this process has seen it for a week. After a restart the week begins anew, so uploads can live
//! longer but never shorter.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::name::internal::{self, MARK};
use gossamer_proto::v1::List;
use tokio::time::Instant;

use super::remove;
use crate::{Client, Config, DeleteError, ListError};

/// How often uploads are looked at.
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// How long an upload may take.
const MAX_UPLOAD_AGE: Duration = Duration::from_secs(7 * 24 * 3600);
/// Uploads that are remembered. Others are seen once these are gone.
const MAX_TRACKED_UPLOADS: usize = 100_000;

/// Why a round was not completed.
#[derive(Debug, thiserror::Error)]
enum SweepError {
    #[error(transparent)]
    List(#[from] ListError),
    #[error(transparent)]
    Delete(#[from] DeleteError),
}

/// Looks every hour, for ever. `config` is that of a member of the cluster.
pub async fn sweep(config: Config) {
    let mut seen = BTreeMap::new();
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        // Each round has connections of its own. Otherwise they would be tested three times a second until the next one.
        let done = match Client::new(config.clone()) {
            Ok(member) => round(&member, &mut seen).await.map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        if let Err(error) = done {
            tracing::info!(%error, "unfinished uploads will be looked at in an hour");
        }
    }
}

/// `seen` has the names of uploads, and since when each is known.
async fn round(member: &Client, seen: &mut BTreeMap<String, Instant>) -> Result<(), SweepError> {
    let (now, mut found) = (Instant::now(), BTreeMap::new());
    let mut list = Some(List { prefix: MARK.to_string(), ..List::default() });
    while let Some(listed) = member.next_page(&mut list).await? {
        let mut expired = Vec::new();
        for file in listed {
            let Some((owner, rest)) = internal::parts(&file.name).filter(|(_, rest)| !rest.is_empty()) else {
                continue;
            };
            // The parts of an upload count from when the upload was seen, also if it is gone by now.
            let upload = internal::upload(owner, rest.split(MARK).next().unwrap_or(rest));
            let since = seen.get(&upload).copied().unwrap_or(now);
            if now.duration_since(since) >= MAX_UPLOAD_AGE {
                expired.push(file.name);
            }
            if found.len() < MAX_TRACKED_UPLOADS {
                found.insert(upload, since);
            }
        }
        remove(member.clone(), expired).await?;
    }
    *seen = found;
    Ok(())
}
