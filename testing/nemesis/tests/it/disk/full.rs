//! Full disks.

use std::time::Duration;

use bytes::Bytes;
use gossamer_client::{Client, Kind, PutError, PutOptions, Stored};
use tokio::runtime::Runtime;

use super::cluster::{Cluster, RESERVE_MIB, wait};
use super::load::Workload;

const MIB: u64 = 1 << 20;

/// The clients' patience. A full disk leads to a definite refusal, long before this time is over.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(20);

fn put(runtime: &Runtime, client: &Client, number: u64) -> Result<Stored, PutError> {
    let mut content = vec![0; 5 << 20];
    blake3::Hasher::new().update(&number.to_le_bytes()).finalize_xof().fill(&mut content);
    runtime.block_on(client.put_bytes(&format!("full/{number}"), Bytes::from(content), PutOptions::default()))
}

/// With one full disk of three, uploads succeed. With three, nodes refuse uploads and say why, but still accept
/// deletes, and none exits. Once deletes have freed space, uploads succeed again, and nothing was lost.
#[test]
fn disks() {
    let Some(mut cluster) = Cluster::start(3, &["--collect-every", "1s"]) else { return };
    let mut load = Workload::start(&cluster, 41);
    load.wait_for_puts(100);
    load.pause();
    load.wait_idle();
    let runtime = Runtime::new().unwrap();
    let client = {
        let _entered = runtime.enter();
        cluster.patient_client(CLIENT_TIMEOUT)
    };
    let bound = |node: usize, mib: u64| {
        let disk = &cluster.nodes[node].disk;
        disk.set_capacity(disk.used() + (RESERVE_MIB + mib) * MIB);
    };
    let one = cluster.follower();
    bound(one, 2);
    for number in 0..4 {
        put(&runtime, &client, number).expect("one full disk of three");
    }
    (0..3).filter(|node| *node != one).for_each(|node| bound(node, 100));
    let refused =
        (4..60).find_map(|number| put(&runtime, &client, number).err().map(|error| (number, error)));
    let (number, error) = refused.expect("uploads are refused when all disks are full");
    assert_eq!(error.kind(), Kind::Failed, "{error}");
    assert!(error.to_string().contains("B free, "), "{error}");
    for name in 0..number {
        runtime.block_on(client.delete(&format!("full/{name}"), None)).unwrap();
    }
    wait("room that was made by deletes", || put(&runtime, &client, 100).ok());
    for node in &mut cluster.nodes {
        assert!(node.is_alive(), "a full disk ends no node: {}", node.stderr());
        node.disk.set_capacity(0);
    }
    load.resume();
    load.wait_for_puts(100);
    load.pause();
    load.wait_idle();
    assert_eq!(load.audit(&cluster), [""; 0]);
    cluster.verify();
}
