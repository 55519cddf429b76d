//! The rule of progress: while a majority of the voters can store, small and large writes succeed, and a cluster never calls itself ready
//! for long while they do not.
//!
//! The checks begin right after a fault, which has to last until they return. They write names of their own.

use std::time::Duration;

use gossamer_client::{Client, PutError, PutOptions};
use gossamer_proto::health::Health;
use gossamer_proto::limits::CHUNK_BYTES;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use tokio::time::{sleep, timeout};

/// How long a fault of a minority may hold up writes. The client's patience has to be longer.
const RESUME_TIMEOUT: Duration = Duration::from_secs(15);
/// How long health may lag behind what clients experience.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const SMALL_BYTES: usize = 1000;
const LARGE_BYTES: usize = 3 * CHUNK_BYTES;

/// A violation of the rule.
#[derive(Debug, thiserror::Error)]
pub enum ProgressError {
    /// Writes took too long.
    #[error("writes did not resume within {RESUME_TIMEOUT:?}, although a majority can store")]
    Stalled,
    /// A write ended with an error.
    #[error("a write failed although a majority can store: {0}")]
    Failed(Box<PutError>),
    /// Health was too good.
    #[error("the cluster still calls itself ready after {HEALTH_TIMEOUT:?} without an upload")]
    FalselyReady,
    /// Health was too bad.
    #[error("the cluster does not call itself ready {HEALTH_TIMEOUT:?} after writes have succeeded")]
    FalselyUnready,
}

/// Checks a cluster in which a majority can store. Each write is a single call, so the fault must not show as an error.
pub async fn check_resumes(client: &Client, seed: u64) -> Result<(), ProgressError> {
    let mut random = SmallRng::seed_from_u64(seed);
    let mut sizes = [SMALL_BYTES, LARGE_BYTES];
    // Small and large writes meet a bad disk in different places.
    sizes.shuffle(&mut random);
    let writes = async {
        for bytes in sizes {
            put(client, bytes, &mut random).await.map_err(|error| ProgressError::Failed(error.into()))?;
        }
        Ok(())
    };
    timeout(RESUME_TIMEOUT, writes).await.map_err(|_| ProgressError::Stalled)??;
    timeout(HEALTH_TIMEOUT, health(client, Health::is_ready)).await.map_err(|_| ProgressError::FalselyUnready)
}

/// Checks a cluster in which no majority can store.
pub async fn check_admits(client: &Client, seed: u64) -> Result<(), ProgressError> {
    let upload = async {
        // The attempt is what uses the disks. How it ends does not matter.
        let _ = put(client, LARGE_BYTES, &mut SmallRng::seed_from_u64(seed)).await;
        std::future::pending().await
    };
    tokio::select! {
        never = upload => never,
        () = health(client, |health| health.writes.is_err() && !health.is_healthy) => Ok(()),
        () = sleep(HEALTH_TIMEOUT) => Err(ProgressError::FalselyReady),
    }
}

async fn put(client: &Client, bytes: usize, random: &mut SmallRng) -> Result<(), PutError> {
    let mut content = vec![0; bytes];
    random.fill_bytes(&mut content);
    let name = format!("progress/{bytes}");
    Box::pin(client.put_bytes(&name, content.into(), PutOptions::default())).await.map(drop)
}

async fn health(client: &Client, is_expected: impl Fn(&Health) -> bool) {
    while !client.describe().await.is_ok_and(|description| is_expected(&Health::of(&description))) {
        sleep(POLL_INTERVAL).await;
    }
}
