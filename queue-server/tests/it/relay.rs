//! Tasks and answers over real connections.

use gossamer_proto::limits::SILENCE;
use gossamer_proto::v1::*;
use gossamer_queue_server::queue::Bounds;
use tokio::time::{Duration, sleep};

use crate::wire::{CLUSTER, TestServer};

async fn start() -> (tempfile::TempDir, TestServer) {
    let dir = tempfile::tempdir().unwrap();
    let running = TestServer::start(dir.path(), Duration::ZERO).await;
    (dir, running)
}

/// A task reaches a node, and its answer reaches the client, unchanged, through both queues. The metrics count both.
#[tokio::test]
async fn relays() {
    let (_dir, server) = start().await;
    let mut node = server.node(1, 1, CLUSTER).await.unwrap();
    let mut client = server.client().await;
    for (queue, term) in [(Queue::LeaderQueue, 3), (Queue::ReadQueue, 0)] {
        client.ask(5, queue, b"not even a task").await;
        node.credit(queue, 1, term).await;
        let assign = node.assigned().await;
        assert_eq!((&assign.task[..], assign.queue()), (&b"not even a task"[..], queue));
        node.done(assign.lease, b"an answer").await;
        let answer = client.answer().await;
        assert_eq!((answer.id, &answer.outcome[..], answer.failure), (5, &b"an answer"[..], None));
    }
    let metrics = server.http_get("/metrics").await;
    assert!(metrics.starts_with("HTTP/1.1 200"), "{metrics}");
    assert!(metrics.contains("gossamer_queue_answered_total{queue=\"leader\"} 1"), "{metrics}");
    for queue in ["leader", "read"] {
        let timed = format!("gossamer_queue_task_duration_seconds_count{{queue=\"{queue}\"}} 1\n");
        assert!(metrics.contains(&timed), "{metrics}");
    }
    assert!(metrics.contains("gossamer_queue_connected_nodes 1"), "{metrics}");
    assert!(server.http_get("/healthz").await.starts_with("HTTP/1.1 200"));
    server.stop().await;
}

/// When a node disconnects, its task goes to another node, which answers it.
#[tokio::test]
async fn broken_stream_requeues() {
    let (_dir, server) = start().await;
    let mut first = server.node(1, 1, CLUSTER).await.unwrap();
    first.credit(Queue::ReadQueue, 1, 0).await;
    let mut client = server.client().await;
    client.ask(1, Queue::ReadQueue, b"read").await;
    first.assigned().await;
    drop(first);
    let mut second = server.node(2, 2, CLUSTER).await.unwrap();
    second.credit(Queue::ReadQueue, 1, 0).await;
    let assign = second.assigned().await;
    second.done(assign.lease, b"found").await;
    assert_eq!(&client.answer().await.outcome[..], b"found");
    server.stop().await;
}

/// A node that falls silent gets no new tasks although it still has credits. When it sends heartbeats again, it does.
#[tokio::test]
async fn silent_node_rests() {
    let (_dir, server) = start().await;
    let mut node = server.node(1, 1, CLUSTER).await.unwrap();
    node.credit(Queue::ReadQueue, 8, 0).await;
    node.heartbeat(vec![]).await;
    // The test has to wait for the silence itself, because no event announces it.
    sleep(SILENCE * 2).await;
    let mut client = server.client().await;
    client.ask(1, Queue::ReadQueue, b"read").await;
    let queued = loop {
        let state = server
            .grpc_client()
            .describe(DescribeRequest::default())
            .await
            .unwrap()
            .into_inner()
            .queue
            .unwrap();
        if state.read_queued + state.read_leased > 0 {
            break (state.read_queued, state.read_leased);
        }
    };
    assert_eq!(queued, (1, 0));
    node.heartbeat(vec![]).await;
    let assign = node.assigned().await;
    node.done(assign.lease, b"found").await;
    assert_eq!(&client.answer().await.outcome[..], b"found");
    server.stop().await;
}

/// A leader with a higher term takes over the tasks of the former one, whose answers no longer count.
#[tokio::test]
async fn two_leaders() {
    let (_dir, server) = start().await;
    let mut old = server.node(1, 1, CLUSTER).await.unwrap();
    let mut new = server.node(2, 2, CLUSTER).await.unwrap();
    let mut client = server.client().await;
    old.credit(Queue::LeaderQueue, 1, 4).await;
    client.ask(1, Queue::LeaderQueue, b"put").await;
    let before = old.assigned().await;
    new.credit(Queue::LeaderQueue, 1, 5).await;
    let after = new.assigned().await;
    assert!(
        matches!(old.next().await, Some(to_node::Kind::Revoke(revoke)) if revoke.leases == [before.lease])
    );
    old.done(before.lease, b"old").await;
    new.done(after.lease, b"new").await;
    assert_eq!(&client.answer().await.outcome[..], b"new");
    server.stop().await;
}

/// A full queue answers FULL with a time to wait, and the stream stays open.
#[tokio::test]
async fn full_queue() {
    let dir = tempfile::tempdir().unwrap();
    let server =
        TestServer::start_with(dir.path(), |config| config.bounds = Bounds { items: 1, bytes: 100 }).await;
    let mut client = server.client().await;
    client.ask(1, Queue::LeaderQueue, b"first").await;
    client.ask(2, Queue::LeaderQueue, b"second").await;
    let answer = client.answer().await;
    let failure = answer.failure.unwrap();
    assert_eq!((answer.id, failure.code()), (2, Code::Full));
    assert!(failure.retry_after_ms > 0);
    server.stop().await;
}

/// If a data folder was copied to another machine, a second process with the same node id is refused while the first is
/// alive, and is told where that one runs. A killed process falls silent, so its successor is accepted.
#[tokio::test]
async fn one_process_per_node() {
    let (_dir, server) = start().await;
    let process = |process: u8| NodeReport {
        id: 1,
        storage_id: vec![1; 16].into(),
        process: vec![process; 16].into(),
        control_addr: "10.0.0.1:4168".to_owned(),
        ..NodeReport::default()
    };
    let first = server.node_reporting(process(1), CLUSTER).await.unwrap();
    let beats = first.beats();
    let refused = Failure::from(server.node_reporting(process(2), CLUSTER).await.err().unwrap());
    assert_eq!(refused.code(), Code::Refused);
    assert!(refused.message.contains("10.0.0.1:4168") && refused.retry_after_ms > 0, "{refused:?}");
    drop(beats);
    server.successor_reporting(process(2)).await;
    server.stop().await;
}

/// A live session is kept: a second one, for example by another address of the same queue server, has to wait until the
/// first is silent, and then replaces it. A node with the same id and another data folder is refused.
#[tokio::test]
async fn one_session_per_node() {
    let (_dir, server) = start().await;
    let mut older = server.node(1, 1, CLUSTER).await.unwrap();
    let beats = older.beats();
    let copied = server.node(1, 2, CLUSTER).await.err().unwrap();
    assert_eq!(Failure::from(copied).code(), Code::Refused);
    let second = server.node(1, 1, CLUSTER).await.err().unwrap();
    assert_eq!(Failure::from(second).code(), Code::Unavailable);
    drop(beats);
    let mut newer = server.successor_reporting(older.report.clone()).await;
    assert_eq!(older.next().await, None);
    newer.credit(Queue::ReadQueue, 1, 0).await;
    let client = server.client().await;
    client.ask(1, Queue::ReadQueue, b"read").await;
    newer.assigned().await;
    server.stop().await;
}
