//! Watchers that no node serves.

use std::time::Duration;

use gossamer_client::{Watch, WatchError};

use crate::fake::Fake;

/// Changes do not count as gone if a node has them but has no free slot for another watcher.
#[tokio::test]
async fn no_place() {
    let fake = Fake::start().await;
    let client = fake.patient(Duration::from_secs(3));
    let error = Watch::new(&client, "", Some(5)).unwrap().next().await.unwrap_err();
    assert!(matches!(error, WatchError::Ask(_)), "{error}");
}
