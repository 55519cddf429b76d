//! Aborts uploads that nobody completes, and removes parts whose upload is gone.
//!
//! The wall clock plays no part: an upload expires once this process has seen it for a week. After a restart the week starts again, so an
//! upload may live longer than a week, but never shorter.

use std::collections::BTreeMap;
use std::time::Duration;

use gossamer_proto::name::internal::{self, MARK};
use gossamer_proto::v1::List;
use tokio::time::Instant;

use super::remove;
use crate::{Client, Config, DeleteError, ListError};

/// Time between two checks of all uploads.
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// How long an upload may take.
const MAX_UPLOAD_AGE: Duration = Duration::from_secs(7 * 24 * 3600);
/// Maximum number of uploads whose age is tracked. Further uploads are tracked once these are gone.
const MAX_TRACKED_UPLOADS: usize = 100_000;

/// Why a round was not completed.
#[derive(Debug, thiserror::Error)]
enum SweepError {
    #[error(transparent)]
    List(#[from] ListError),
    #[error(transparent)]
    Delete(#[from] DeleteError),
}

/// Removes expired uploads every hour, and never returns. `config` has to be that of a member of the cluster.
pub async fn sweep(config: Config) {
    let mut seen = BTreeMap::new();
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        // Each round has connections of its own. If they stayed open, they would be pinged three times a second until the next round.
        let done = match Client::new(config.clone()) {
            Ok(member) => round(&member, &mut seen).await.map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        if let Err(error) = done {
            tracing::info!(%error, "unfinished uploads will be looked at in an hour");
        }
    }
}

/// Removes the expired uploads. `seen` maps the name of each upload to the time when it was first seen.
async fn round(member: &Client, seen: &mut BTreeMap<String, Instant>) -> Result<(), SweepError> {
    let (now, mut found) = (Instant::now(), BTreeMap::new());
    let mut list = Some(List { prefix: MARK.to_string(), ..List::default() });
    while let Some(listed) = member.next_page(&mut list).await? {
        let mut expired = Vec::new();
        for file in listed {
            let Some((owner, rest)) = internal::upload_parts(&file.name) else {
                continue;
            };
            // A part is as old as its upload, even if the upload is gone by now.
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
