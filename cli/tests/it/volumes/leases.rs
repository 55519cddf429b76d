//! Leases, as other mounts and commands meet them.

use std::time::Instant;

use gossamer_client::mount::{Lease, MountError};
use gossamer_proto::mount::MAX_SILENCE;

use super::*;
use crate::cluster::{WAIT_TIMEOUT, Who};

/// The owner of a lease hears that it is wanted, keeps it under a new leader, and loses it by silence.
#[tokio::test(flavor = "multi_thread")]
async fn one_owner() {
    let mut cluster = Cluster::start(3);
    let ((volume, outer), (_, inner)) = (mount(&cluster, "try/").await, mount(&cluster, "try/app/").await);
    let file = outer.create("try/f", &edit(&volume, b"f")).await.unwrap();
    let lock = Lease::File { name: "try/app/l".to_owned(), inode: file.entry().metadata.inode };
    let mut wanted = outer.wanted();
    outer.acquire(&lock).await.unwrap();
    assert!(cluster.run(&["mounts"]).ok().text().contains("locks try/app/l"));
    assert!(matches!(inner.acquire(&Lease::Folder).await, Err(MountError::Leased(_))));
    tokio::time::timeout(WAIT_TIMEOUT, wanted.wait_for(|all| all.contains(&lock))).await.unwrap().unwrap();
    outer.release(&lock).await.unwrap();
    inner.acquire(&Lease::Folder).await.unwrap();

    let leader = cluster.leader();
    cluster.kill(Who::Node(leader));
    assert!(matches!(outer.acquire(&lock).await, Err(MountError::Leased(_))));
    cluster.run(&["cp", "try/f", "try/app/f"]).fails(6, "try/app/ is mounted exclusively on attic");
    assert_eq!(cluster.run(&["mounts", "--json"]).ok().json()[1]["exclusive"], true);

    let (id, last_heard) = (inner.id().to_string(), Instant::now());
    inner.acquire(&Lease::Folder).await.unwrap();
    drop(inner);
    cluster.wait("the folder to be free", || {
        (cluster.run(&["cp", "try/f", "try/app/f"]).code == 0).then_some(())
    });
    assert!(last_heard.elapsed() >= MAX_SILENCE);
    cluster.run(&["mounts", "--end", &id]).exit(3);
}
