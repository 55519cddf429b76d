//! The limit on bandwidth.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use gossamer_client::PutOptions;

use crate::fake::Fake;
use crate::writes::content;

const MIB: usize = 1 << 20;

/// Clones share the limit, and waiting for it uses up no patience.
#[tokio::test(flavor = "multi_thread")]
async fn holds_for_large_and_small_files_in_both_directions() {
    let fake = Fake::start().await;
    let client = fake.patient(Duration::from_secs(1));
    client.limit_rate((3 * MIB as u64).try_into().ok());
    // These have 6 MiB. The last chunk may begin when the others have had their time.
    let sizes = [4 * MIB].into_iter().chain([64 << 10; 32]);
    let files: Vec<_> = sizes.enumerate().map(|(number, size)| (number.to_string(), content(size))).collect();
    let least = Duration::from_millis(1600);

    let began = Instant::now();
    let puts = files.iter().map(async |(name, content)| {
        client.clone().put_bytes(name, content.clone(), PutOptions::default()).await.unwrap();
    });
    join_all(puts).await;
    assert!(began.elapsed() >= least, "{:?}", began.elapsed());

    let began = Instant::now();
    let gets = files.iter().map(async |(name, content)| {
        assert!(client.clone().get_bytes(name, u64::MAX).await.unwrap().1 == content);
    });
    join_all(gets).await;
    assert!(began.elapsed() >= least, "{:?}", began.elapsed());
    let state = fake.state();
    assert_eq!((state.opened.len(), state.sent_bytes, state.largest_read), (1, 4 * MIB, 1));
}
