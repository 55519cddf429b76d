//! As many watchers as a node accepts, one of which does not read.

use bytes::Bytes;
use futures_util::future::join_all;
use gossamer_client::{Change, PutOptions, Watch};
use gossamer_proto::limits::WATCHERS_OF_ONE;

use crate::cluster::Cluster;

const FILES: usize = 400;

async fn follow(mut watch: Watch) -> Vec<Change> {
    let mut seen = Vec::new();
    while seen.len() < FILES {
        seen.extend(watch.next().await.unwrap().changes);
    }
    seen
}

/// All watchers of a node get all changes in the same order. A watcher that reads nothing blocks neither the other watchers nor the
/// writers, and gets the same changes later.
#[test]
fn as_many_as_a_node_takes() {
    let cluster = Cluster::start(1);
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let client = cluster.client();
        let mut watches = Vec::new();
        for _ in 0..WATCHERS_OF_ONE {
            let mut watch = Watch::new(&client, "many/", None).unwrap();
            assert!(watch.next().await.unwrap().changes.is_empty());
            watches.push(watch);
        }
        let stalled = watches.pop().unwrap();
        let following: Vec<_> = watches.into_iter().map(|watch| tokio::spawn(follow(watch))).collect();
        let put = |number| {
            let (client, name) = (client.clone(), format!("many/{number}"));
            async move { client.put_bytes(&name, Bytes::new(), PutOptions::default()).await.unwrap().version }
        };
        let mut versions = join_all((0..FILES).map(put)).await;
        versions.sort_unstable();
        let seen: Vec<_> = join_all(following).await.into_iter().map(Result::unwrap).collect();
        assert!(seen[0].iter().map(|change| change.index).eq(versions));
        assert!(seen.iter().all(|other| *other == seen[0]));
        assert_eq!(follow(stalled).await, seen[0]);
    });
}
