//! Data folders that are restored from an older copy.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use gossamer_cluster_node::storage::kv::memory::Memory;
use gossamer_proto::v1;
use prost::Message;

use super::node::{Node, introduce, leader};
use super::{RARE_COMPACTION, STEP_TIMEOUT, name, put_all, three};

/// Replaces the content of `to` by that of `from`.
fn copy(from: &Path, to: &Path) {
    for entry in std::fs::read_dir(to).unwrap() {
        let status = Command::new("rm").arg("-r").arg(entry.unwrap().path()).status().unwrap();
        assert!(status.success());
    }
    assert!(Command::new("cp").arg("-a").arg(from.join(".")).arg(to).status().unwrap().success());
}

/// Gives a stopped node a vote in a very high term. With this node as a voter, the next leader has a later term than any before.
async fn has_voted(node: &Node) {
    let vote = v1::VoteState { term: 1000, node: 1, committed: false };
    node.log.save_vote(vote.encode_to_vec().into()).await.unwrap();
}

/// Whether the node has all these files.
fn has(node: &Node, numbers: std::ops::Range<u64>) -> bool {
    numbers.into_iter().all(|number| node.catalogue.file(&name(number)).unwrap().is_some())
}

/// Restores `third` from an old copy, and starts it and `second`, which both lack files 20 to 39. They write files 50 to 89; returns both
/// nodes and the index of their last entry.
async fn restore(second: Node, third: Node, copied: &Path) -> (Node, Node, u64) {
    let folder = third.snapshots_dir().parent().unwrap().to_owned();
    let third =
        third.restart_after(|| copy(copied, &folder), RARE_COMPACTION, Arc::<Memory>::default()).await;
    let second = second.restart(RARE_COMPACTION).await;
    introduce(&[&second, &third]);
    let last = put_all(leader(&[&second, &third]).await, 50..90).await;
    second.applied(last).await;
    third.applied(last).await;
    (second, third, last)
}

/// One node is restored from an old copy, and with it a majority elects a leader that lacks acknowledged files. The only node that still
/// has them notices it, accepts nothing from that leader, and keeps its files, whether it is sent entries or a snapshot. The others go on.
#[tokio::test(flavor = "multi_thread")]
async fn a_majority_that_lacks_files() {
    for by_snapshot in [false, true] {
        let [first, second, third] = three(RARE_COMPACTION).await;
        let last = put_all(&first, 0..20).await;
        second.applied(last).await;
        third.applied(last).await;
        second.stop().await;
        has_voted(&second).await;
        let folder = third.snapshots_dir().parent().unwrap().to_owned();
        let yesterday = tempfile::tempdir().unwrap();
        let third = third
            .restart_after(|| copy(&folder, yesterday.path()), RARE_COMPACTION, Arc::<Memory>::default())
            .await;
        introduce(&[&first, &third]);
        let last = put_all(leader(&[&first, &third]).await, 20..40).await;
        first.applied(last).await;

        first.stop().await;
        let (second, third, last) = restore(second, third, yesterday.path()).await;
        if by_snapshot {
            second.cut(last).await;
            third.cut(last).await;
        }

        let first = first.restart(RARE_COMPACTION).await;
        introduce(&[&first, &second, &third]);
        let found = tokio::time::timeout(STEP_TIMEOUT, first.raft.diverged()).await.unwrap();
        assert!(first.log.indexes().contains(&found.had.index), "{found}");
        assert!(has(&first, 0..40) && !has(&first, 50..51));
        put_all(leader(&[&second, &third]).await, 90..91).await;
    }
}

/// One node is restored from an old copy, and the others then write without the node that has all files. That node is elected again,
/// because its term is later. What the others wrote was acknowledged, too: so they accept nothing from this leader, and keep their files.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_of_before_comes_back() {
    let [first, second, third] = three(RARE_COMPACTION).await;
    let last = put_all(&first, 0..20).await;
    second.applied(last).await;
    third.applied(last).await;
    second.stop().await;
    let folder = third.snapshots_dir().parent().unwrap().to_owned();
    let yesterday = tempfile::tempdir().unwrap();
    let third = third
        .restart_after(|| copy(&folder, yesterday.path()), RARE_COMPACTION, Arc::<Memory>::default())
        .await;
    first.stop().await;
    has_voted(&first).await;
    let first = first.restart(RARE_COMPACTION).await;
    introduce(&[&first, &third]);
    let last = put_all(leader(&[&first, &third]).await, 20..40).await;
    first.applied(last).await;

    first.stop().await;
    let (second, third, _) = restore(second, third, yesterday.path()).await;

    // The two nodes meet the leader one after the other: together they would be a majority and could elect a leader of their own first.
    third.stop().await;
    let first = first.restart(RARE_COMPACTION).await;
    introduce(&[&first, &second]);
    tokio::time::timeout(STEP_TIMEOUT, second.raft.diverged()).await.unwrap();
    second.stop().await;
    let third = third.restart(RARE_COMPACTION).await;
    introduce(&[&first, &third]);
    tokio::time::timeout(STEP_TIMEOUT, third.raft.diverged()).await.unwrap();
    for other in [&second, &third] {
        assert!(has(other, 50..90) && !has(other, 20..21));
    }
    assert!(has(&first, 0..40) && !has(&first, 50..51));
}
