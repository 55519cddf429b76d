//! Readiness follows what becomes of requests, although the leader's heartbeats are fine.

use gossamer_proto::task::decode;
use gossamer_proto::v1::*;
use prost::Message;
use tokio::time::{Duration, sleep};

use crate::wire::{CLUSTER, Node, TestServer, with_timeout};

/// An encoded task: an empty `Put`.
const PUT: &[u8] = b"\x12\0";
const PATIENCE: Duration = Duration::from_secs(1);

async fn start(dir: &std::path::Path, alerts: Vec<ReportedAlert>) -> (TestServer, Node) {
    let server = TestServer::start_with(dir, |config| config.patience = PATIENCE).await;
    let report = NodeReport { id: 1, leading: true, voters: vec![1], alerts, ..NodeReport::default() };
    let leader = server.node_reporting(report, CLUSTER).await.unwrap();
    leader.credit(Queue::LeaderQueue, 60, 1).await;
    leader.credit(Queue::ReadQueue, 60, 0).await;
    (server, leader)
}

/// Lets the node fail each task with the code that `verdict` gives, or not answer it, until `end`.
async fn answering<T>(
    node: &mut Node,
    verdict: fn(&Assign) -> Option<Code>,
    end: impl Future<Output = T>,
) -> T {
    let _beats = node.beats();
    let work = async {
        while let Some(message) = node.next().await {
            let to_node::Kind::Assign(assign) = message else { continue };
            let Some(code) = verdict(&assign) else { continue };
            let kind = Some(outcome::Kind::Failure(Failure::new(code, "the cause")));
            let outcome = Outcome { kind, ..Outcome::default() }.encode_to_vec().into();
            node.send(from_node::Kind::Done(Done { lease: assign.lease, outcome })).await;
        }
    };
    tokio::select! {
        () = work => panic!("the session has ended"),
        ended = Box::pin(with_timeout(end)) => ended,
    }
}

async fn until(server: &TestServer, path: &str, expected: &str) {
    while !server.http_get(path).await.contains(expected) {
        sleep(Duration::from_millis(50)).await;
    }
}

/// One failed write is enough to find out that all fail. Readiness returns without another client.
#[tokio::test]
async fn failing_writes() {
    let dir = tempfile::tempdir().unwrap();
    let (server, mut leader) = start(dir.path(), Vec::new()).await;
    let client = server.client().await;
    client.ask(1, Queue::LeaderQueue, PUT).await;
    let unready = async {
        let why = "reads: yes\nwrites: no: node 1 leads, but all writes have failed for over 1s (the cause)";
        until(&server, "/readyz", why).await;
        until(&server, "/metrics", "gossamer_cluster_healthy 0").await;
    };
    answering(&mut leader, |_| Some(Code::Internal), unready).await;
    answering(&mut leader, |_| Some(Code::Condition), until(&server, "/readyz", "200 OK")).await;
    server.stop().await;
}

/// A queue server without clients learns from another machine that reads hang.
#[tokio::test]
async fn reads_hang_elsewhere() {
    let dir = tempfile::tempdir().unwrap();
    let alert = ReportedAlert { about: "reads".to_owned(), ..ReportedAlert::default() };
    let (server, mut leader) = start(dir.path(), vec![alert]).await;
    answering(&mut leader, |_| None, until(&server, "/readyz", "all reads have failed")).await;
    server.stop().await;
}

/// If only the requests of a client fail, the cluster stays ready. Probes cannot replace a file.
#[tokio::test]
async fn one_bad_client() {
    let dir = tempfile::tempdir().unwrap();
    let (server, mut leader) = start(dir.path(), Vec::new()).await;
    let mut client = server.client().await;
    let verdict = |assign: &Assign| {
        let Ok(task::Kind::Put(put)) = decode(assign.task.clone()) else { panic!("{assign:?}") };
        let never = Condition { kind: Some(condition::Kind::IfVersion(u64::MAX)) };
        Some(if put.condition == Some(never) { Code::Condition } else { Code::NoSpace })
    };
    let stays_ready = async {
        for id in 0..20 {
            client.ask(id, Queue::LeaderQueue, PUT).await;
            client.answer().await;
            sleep(PATIENCE / 5).await;
            let ready = server.http_get("/readyz").await;
            assert!(ready.contains("200 OK"), "{ready}");
        }
    };
    answering(&mut leader, verdict, stays_ready).await;
    server.stop().await;
}
