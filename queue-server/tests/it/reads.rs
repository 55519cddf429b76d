//! Which node gets a read: each rule as a short scenario, without any I/O.

use std::collections::BTreeSet;

use bytes::Bytes;
use gossamer_proto::limits::SILENCE;
use gossamer_proto::v1::Code;
use gossamer_queue_server::queue::Queue;
use tokio::time::Duration;

use super::queues::Scenario;

/// Each read goes to the node that has waited longest, regardless of its number of credits.
#[test]
fn reads_rotate() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.reader(2, 8);
    for request in 0..4 {
        scenario.submit(request, Queue::Read, &[]);
    }
    let order: Vec<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(order, [1, 2, 1, 2]);
}

/// The leader serves reads only while there is no other live node, not even a busy one.
#[test]
fn leader_reads_last() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.queues.heartbeat(1, true, &[], scenario.now);
    scenario.reader(2, 1);
    scenario.submit(0, Queue::Read, &[]);
    scenario.submit(1, Queue::Read, &[]);
    assert_eq!(scenario.assigned().len(), 1, "the second read waits for node 2");
    scenario.queues.disconnected(2, scenario.now);
    let order: Vec<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(order, [1, 1]);
}

/// A read goes to the node that the client prefers, even if that leads, and to another one if it is busy.
#[test]
fn preferred_if_free() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 1);
    scenario.queues.heartbeat(1, true, &[], scenario.now);
    scenario.reader(2, 8);
    scenario.reader(3, 8);
    scenario.submit_preferring(0, 3);
    scenario.submit_preferring(1, 3);
    scenario.submit_preferring(2, 1);
    scenario.submit_preferring(3, 1);
    let order: Vec<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(order[..3], [3, 3, 1]);
    assert_ne!(order[3], 1);
}

/// A read that two nodes refuse, because they are new and lack the data, goes to the leader, which has everything.
#[test]
fn newcomers_refuse() {
    let mut scenario = Scenario::new();
    (1..=3).for_each(|node| scenario.reader(node, 8));
    scenario.queues.heartbeat(1, true, &[], scenario.now);
    scenario.submit(0, Queue::Read, &[]);
    let mut asked = Vec::new();
    while asked.last() != Some(&1) && asked.len() < 10 {
        let (session, lease) = scenario.assigned()[0];
        asked.push(session);
        if session != 1 {
            scenario.refuse(session, lease);
            scenario.pass(Duration::from_millis(10), &[(2, &[]), (3, &[])]);
            scenario.queues.heartbeat(1, true, &[], scenario.now);
        }
    }
    assert_eq!(asked, [2, 3, 1]);
}

/// A node that a read excludes does not get it. If all live nodes are excluded, the client is told at once.
#[test]
fn exclusion() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.submit(0, Queue::Read, &[1]);
    assert_eq!(scenario.answered(), [(0, Some(Code::Unavailable))]);
    scenario.reader(2, 8);
    scenario.submit(1, Queue::Read, &[1]);
    assert_eq!(scenario.assigned()[0].0, 2);
}

/// A task that no idle node may take does not block those behind it, and is served as soon as a permitted node is free.
#[test]
fn exclusion_blocks_nobody() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.queues.connected(2, 2, scenario.now);
    scenario.submit(0, Queue::Read, &[1]);
    scenario.submit(1, Queue::Read, &[]);
    assert_eq!(scenario.assigned()[0].0, 1);
    scenario.queues.offer_reads(2, 1, scenario.now);
    scenario.pass(Duration::from_millis(30), &[(1, &[]), (2, &[])]);
    assert!(scenario.assigned().iter().any(|(session, _)| *session == 2));
}

/// A task that only few nodes may take keeps its place while others are served: it gets the first permitted node that becomes
/// free.
#[test]
fn exclusion_in_a_backlog() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 1);
    scenario.reader(2, 1);
    (0..2).for_each(|request| scenario.submit(request, Queue::Read, &[]));
    let [(1, mut first), (2, second)] = scenario.assigned()[..] else { panic!("each has one") };
    scenario.submit(2, Queue::Read, &[1]);
    (3..9).for_each(|request| scenario.submit(request, Queue::Read, &[]));
    for _ in 0..3 {
        scenario.queues.done(1, first, Bytes::new(), scenario.now);
        scenario.queues.offer_reads(1, 1, scenario.now);
        first = scenario.assigned()[0].1;
    }
    scenario.queues.done(2, second, Bytes::new(), scenario.now);
    scenario.queues.offer_reads(2, 1, scenario.now);
    let (session, lease) = scenario.assigned()[0];
    scenario.queues.done(session, lease, Bytes::new(), scenario.now);
    assert_eq!(scenario.answered(), [(2, None)]);
}

/// A silent node gets no new tasks, and its reads are also offered to another node; the second answer counts as late.
#[test]
fn silence_and_hedge() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.submit(0, Queue::Read, &[]);
    let first = scenario.assigned()[0];
    scenario.reader(2, 8);
    scenario.pass(SILENCE + Duration::from_millis(20), &[(2, &[])]);
    let second = scenario.assigned();
    assert_eq!(second.len(), 1, "exactly one hedge");
    assert_eq!((first.0, second[0].0), (1, 2));
    scenario.submit(1, Queue::Read, &[]);
    scenario.submit(2, Queue::Read, &[]);
    assert!(scenario.assigned().iter().all(|(session, _)| *session == 2));
    scenario.queues.done(2, second[0].1, Bytes::new(), scenario.now);
    scenario.queues.done(1, first.1, Bytes::new(), scenario.now);
    assert_eq!(scenario.answered(), [(0, None)]);
    assert_eq!(scenario.queues.counts().late, 1);
}

/// A slow read is hedged (offered to a second node) even though its node sends heartbeats; a task of the leader queue never is.
#[test]
fn slow_is_hedged() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.reader(2, 8);
    scenario.queues.connected(3, 3, scenario.now);
    scenario.queues.offer_leading(3, 8, 1, scenario.now);
    scenario.submit(0, Queue::Read, &[]);
    scenario.submit(1, Queue::Leader, &[]);
    let leases: Vec<u64> = scenario.assigned().into_iter().map(|(_, lease)| lease).collect();
    scenario.pass(Duration::from_millis(40), &[(1, &leases), (2, &[]), (3, &leases)]);
    assert_eq!(scenario.assigned(), []);
    scenario.pass(Duration::from_millis(30), &[(1, &leases), (2, &[]), (3, &leases)]);
    let hedges: Vec<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(hedges, [2]);
}

/// A node whose reads take much longer than those of another gets none while the other has credits. After a while it gets one
/// again, in case it has become faster.
#[test]
fn slow_nodes_get_fewer() {
    let mut scenario = Scenario::new();
    scenario.reader(1, 8);
    scenario.reader(2, 8);
    let mut shares = [0; 3];
    for request in 0..100 {
        scenario.submit(request, Queue::Read, &[]);
        let (session, lease) = scenario.assigned()[0];
        scenario.now += Duration::from_millis(if session == 1 { 1 } else { 30 });
        scenario.queues.done(session, lease, Bytes::new(), scenario.now);
        scenario.queues.offer_reads(session, 1, scenario.now);
        shares[session as usize] += 1;
    }
    assert_eq!(shares, [0, 92, 8]);
    (100..116).for_each(|request| scenario.submit(request, Queue::Read, &[]));
    let sessions: Vec<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(sessions, [[1; 8], [2; 8]].concat(), "the slow one serves when the other is busy");
    scenario.queues.offer_reads(1, 8, scenario.now);
    scenario.queues.offer_reads(2, 8, scenario.now);
    scenario.now += Duration::from_secs(10);
    scenario.queues.heartbeat(1, false, &[], scenario.now);
    scenario.queues.heartbeat(2, false, &[], scenario.now);
    (116..118).for_each(|request| scenario.submit(request, Queue::Read, &[]));
    let sessions: BTreeSet<u64> = scenario.assigned().into_iter().map(|(session, _)| session).collect();
    assert_eq!(sessions, [1, 2].into());
}
