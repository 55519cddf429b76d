//! A follower that receives entries steadily, but more slowly than they are written.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_cluster_node::net::peers::{Address, ReportVersion};
use gossamer_cluster_node::raft::Compaction;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::node::{Node, introduce};
use super::{RARE_COMPACTION, STEP_TIMEOUT, put_of};

/// Bytes that pass the slow link in ten milliseconds. With less than half of that no request would be answered in time, and the stream
/// would end.
const BYTES_PER_STEP: usize = 96 << 10;

/// An address that leads to `to` over a slow link.
async fn slow_link(to: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(to).await.unwrap();
            let (mut requests, mut answered) = near.into_split();
            let (mut answers, mut requested) = far.into_split();
            tokio::spawn(async move { tokio::io::copy(&mut answers, &mut answered).await });
            tokio::spawn(async move {
                let mut step = vec![0; BYTES_PER_STEP];
                while let Ok(length @ 1..) = requests.read(&mut step).await {
                    tokio::time::sleep(Duration::from_millis(10) * length as u32 / BYTES_PER_STEP as u32)
                        .await;
                    if requested.write_all(&step[..length]).await.is_err() {
                        return;
                    }
                }
            });
        }
    });
    address
}

/// A slow follower does not keep the leader from truncating its log, although openraft itself would wait for it as long as there are
/// writes. The follower gets a snapshot, and in the end has all data.
#[tokio::test(flavor = "multi_thread")]
async fn the_log_does_not_wait_for_it() {
    let small = Compaction { bytes: 1 << 20, keep: 10, ..RARE_COMPACTION };
    let [leader, slow] = [Node::start(1, small).await, Node::start(2, small).await];
    introduce(&[&leader, &slow]);
    let control = slow_link(slow.address).await.to_string();
    leader.peers.learn(2, Address { data: control.clone(), control }, ReportVersion::default());
    leader.raft.initialize().await.unwrap();
    let term = leader.until(|view| view.leading && view.membership_at.is_some()).await.term;
    leader.raft.add_replica(2, usize::MAX).await.unwrap();
    let written = async {
        let (mut number, mut last) = (0, 0);
        while leader.log.indexes().start < 1000 {
            let files = (number..number + 32).map(|number| leader.raft.propose(put_of(number, 40_000), term));
            last = join_all(files).await.into_iter().map(|put| put.unwrap().0.index).max().unwrap();
            number += 32;
        }
        last
    };
    let last = tokio::time::timeout(STEP_TIMEOUT, written).await.expect("the log was not cut");
    slow.applied(last).await;
    assert_eq!(slow.catalogue.digest(), leader.catalogue.digest());
}
