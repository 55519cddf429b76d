//! What monitoring systems are told: whether reads and writes work, and metrics of the cluster and its nodes.

use std::collections::{BTreeMap, BTreeSet};

use gossamer_proto::v1::NodeReport;
use tokio::time::{Duration, sleep};

use crate::wire::{CLUSTER, TestServer};

/// The report of node `id`, one of three voters; node 1 leads.
fn voter(id: u64) -> NodeReport {
    NodeReport {
        id,
        storage_id: vec![id as u8; 16].into(),
        control_addr: format!("10.0.0.{id}:4168"),
        term: 3,
        leader: 1,
        leading: id == 1,
        voters: vec![1, 2, 3],
        last_log_index: 1000,
        applied_index: 1000 - id,
        missing_chunks: id - 1,
        disk_total_bytes: 1 << 40,
        disk_free_bytes: 1 << 30,
        reserve_bytes: 1 << 20,
        version: r#"0.1 "odd\"#.to_owned(),
        ..NodeReport::default()
    }
}

/// Parses a page of metrics into samples by name and labels. Fails if it is not valid Prometheus text: every sample belongs to the
/// last announced family; each family has HELP and TYPE and appears once, as does each sample; and only counters end in `_total`.
fn samples(answer: &str) -> BTreeMap<String, f64> {
    let (_, page) = answer.split_once("\r\n\r\n").unwrap();
    let (mut families, mut samples) = (BTreeSet::new(), BTreeMap::new());
    let (mut helped, mut family, mut is_histogram) = (String::new(), String::new(), false);
    for line in page.lines() {
        if let Some(help) = line.strip_prefix("# HELP ") {
            helped = help.split_once(' ').expect("a help text").0.to_owned();
        } else if let Some(kind) = line.strip_prefix("# TYPE ") {
            let (name, kind) = kind.split_once(' ').unwrap();
            assert_eq!(name, helped, "help and type are of one family");
            assert_eq!(kind == "counter", name.ends_with("_total"), "{line}");
            assert!(families.insert(name.to_owned()), "{name} comes twice");
            (family, is_histogram) = (name.to_owned(), kind == "histogram");
        } else {
            let (sample, value) = line.rsplit_once(' ').expect(line);
            let (name, labels) = sample.split_once('{').unwrap_or((sample, "}"));
            let suffixes: &[&str] = if is_histogram { &["_bucket", "_count", "_sum"] } else { &[""] };
            assert!(suffixes.contains(&name.strip_prefix(&family).expect(line)), "{line}");
            assert!(labels.ends_with('}'), "{line}");
            assert!(
                samples.insert(sample.to_owned(), value.parse().expect(line)).is_none(),
                "{line} comes twice"
            );
        }
    }
    samples
}

/// With a leader and a majority the cluster is ready. Otherwise it is not, and the answer says what is missing. Metrics of nodes that
/// are gone disappear.
#[tokio::test]
async fn ready_and_not() {
    let dir = tempfile::tempdir().unwrap();
    let server = TestServer::start(dir.path(), Duration::ZERO).await;
    let founding = server.http_get("/readyz").await;
    assert!(founding.starts_with("HTTP/1.1 503"), "{founding}");
    assert!(founding.ends_with("reads: no: there is no cluster yet: start a node\nwrites: no: there is no cluster yet: start a node\n"));

    let leader = server.node_reporting(voter(1), CLUSTER).await.unwrap();
    // This follower hears no leader itself. If it did, the other nodes might merely be out of reach of this queue server.
    let follower = NodeReport { leader: 0, ..voter(2) };
    let second = server.node_reporting(follower, CLUSTER).await.unwrap();
    let (leaders_beats, _beats) = (leader.beats(), second.beats());
    let ready = server.http_get("/readyz").await;
    assert!(
        ready.starts_with("HTTP/1.1 200") && ready.ends_with("\r\n\r\nreads: yes\nwrites: yes\n"),
        "{ready}"
    );
    let all = samples(&server.http_get("/metrics").await);
    for (sample, value) in [
        ("gossamer_cluster_has_leader", 1),
        ("gossamer_cluster_voters", 3),
        ("gossamer_cluster_voters_up", 2),
        (r#"gossamer_cluster_ready{operation="write"}"#, 1),
        (r#"gossamer_node_up{node="2"}"#, 1),
        (r#"gossamer_node_up{node="3"}"#, 0),
        (r#"gossamer_node_lag_entries{node="2"}"#, 2),
        (r#"gossamer_node_missing_chunks{node="2"}"#, 1),
        (r#"gossamer_node_disk_free_bytes{node="1"}"#, 1 << 30),
        (r#"gossamer_node_info{node="1",version="0.1 \"odd\\"}"#, 1),
    ] {
        assert_eq!(all.get(sample), Some(&f64::from(value)), "{sample} in {all:#?}");
    }
    assert!(!all.contains_key(r#"gossamer_node_lag_entries{node="3"}"#), "nobody knows");

    drop((leader, leaders_beats));
    let lost = loop {
        let answer = server.http_get("/readyz").await;
        if answer.starts_with("HTTP/1.1 503") {
            break answer;
        }
        sleep(Duration::from_millis(20)).await;
    };
    assert!(lost.contains("writes: no: 2 of 3 voting machines"), "{lost}");
    assert!(lost.contains("node 1 (last at 10.0.0.1:4168)"), "{lost}");
    let all = samples(&server.http_get("/metrics").await);
    assert_eq!(all["gossamer_cluster_has_leader"], 0.0);
    assert_eq!(all[r#"gossamer_cluster_ready{operation="read"}"#], 0.0);
    assert_eq!(all[r#"gossamer_node_up{node="1"}"#], 0.0);
    assert!(!all.contains_key(r#"gossamer_node_disk_free_bytes{node="1"}"#), "that was before");
    assert!(server.http_get("/healthz").await.starts_with("HTTP/1.1 200"), "the process lives");
    drop(second);
    server.stop().await;
}

/// If the leader's disk is full, files can be read but not written.
#[tokio::test]
async fn a_full_disk() {
    let dir = tempfile::tempdir().unwrap();
    let server = TestServer::start(dir.path(), Duration::ZERO).await;
    let report = NodeReport { disk_free_bytes: 1000, ..voter(1) };
    let leader = server.node_reporting(report, CLUSTER).await.unwrap();
    let _beats = leader.beats();
    let answer = server.http_get("/readyz").await;
    assert!(answer.starts_with("HTTP/1.1 503"), "{answer}");
    assert!(
        answer.ends_with("reads: yes\nwrites: no: the disk of node 1, which leads, is full\n"),
        "{answer}"
    );
    server.stop().await;
}
