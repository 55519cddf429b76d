//! The last entry of a log, which may or may not have been acknowledged.

use std::fs;
use std::time::Duration;

use gossamer_client::{BytesSource, Client, PutOptions, Silent};
use tokio::runtime::Runtime;
use tokio::time::timeout;

use super::rescue;
use crate::cluster::{Cluster, Who};

/// Pauses the followers, asks the leader for one more change, and kills it. Returns what `rescue` finds in its folder: the content of the
/// changed file, and the content that it had before.
fn rescue_after(change: impl AsyncFn(&Client, &str)) -> [Option<String>; 2] {
    let mut cluster = Cluster::start(3);
    let leader = cluster.leader();
    let followers: Vec<Who> = (0..3).filter(|node| *node != leader).map(Who::Node).collect();
    let runtime = Runtime::new().unwrap();
    // Uses the client library, because the command line program would first check what exists, which needs a majority.
    let client = runtime.block_on(async { cluster.client() });
    // A leader that has not heard from its followers for a quarter of a second accepts no change, and on a busy machine the change may
    // arrive later than that. The test then tries again with another file.
    let last = (0..20).map(|file| file.to_string()).find(|file| {
        let name = format!("some/{file}");
        runtime.block_on(put(&client, &name, "first"));
        // This put records in the log that the previous put is committed.
        runtime.block_on(put(&client, "b", "first"));
        cluster.wait_caught_up();
        followers.iter().for_each(|who| cluster.pause(*who));
        let changed =
            runtime.block_on(async { timeout(Duration::from_secs(2), change(&client, &name)).await });
        assert!(changed.is_err(), "no node can acknowledge it");
        let taken = cluster.last_report(leader).unwrap()["lag"] != 0;
        if !taken {
            followers.iter().for_each(|who| cluster.resume(*who));
        }
        taken
    });
    let last = last.expect("the leader took a change");
    cluster.kill(Who::Node(leader));
    let out = cluster.dir().join("out");
    rescue(&[cluster.folder(Who::Node(leader))], &out).ok();
    followers.iter().for_each(|who| cluster.resume(*who));
    ["", ".~before"].map(|end| fs::read_to_string(out.join("some").join(last.clone() + end)).ok())
}

async fn put(client: &Client, name: &str, content: &'static str) {
    client.put(name, BytesSource::new(content.into()), PutOptions::default(), &Silent).await.unwrap();
}

/// The change is rescued, because it may have been acknowledged, and so is the content from before it.
#[test]
fn counts_and_what_was_before_stays() {
    let text = |text: &str| Some(text.to_owned());
    let replaced = rescue_after(async |client, name| put(client, name, "second").await);
    assert_eq!(replaced, [text("second"), text("first")]);
    let deleted = rescue_after(async |client, name| _ = client.delete(name, None).await.unwrap());
    assert_eq!(deleted, [None, text("first")]);
}
