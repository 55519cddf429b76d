//! Many uploads of one chunk at a time.

use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::{StreamExt, stream};
use gossamer_client::{Condition, Kind, PutOptions};

use crate::cluster::{Cluster, Who, wait};
use crate::content;

const PUTS: u64 = 600;
const FILE_BYTES: usize = 70_000;

/// Two puts compete for each name, and the leader is killed on the way. Exactly one of them wins, and the two other nodes have its bytes.
#[test]
fn outlive_their_leader() {
    let mut cluster = Cluster::start(3);
    let (runtime, ended) = (tokio::runtime::Runtime::new().unwrap(), AtomicU64::new(0));
    let (client, leader) = (runtime.block_on(async { cluster.client() }), Who::Node(cluster.leader()));
    let name = |seed: u64| format!("short/{}", seed / 2);
    let put = async |seed: u64| {
        let options = PutOptions { condition: Some(Condition::IfAbsent), ..PutOptions::default() };
        let stored = client.put_bytes(&name(seed), content::bytes(seed, FILE_BYTES).into(), options).await;
        ended.fetch_add(1, Ordering::Relaxed);
        stored.inspect_err(|error| assert_eq!(error.kind(), Kind::Condition, "{error}")).ok().map(|_| seed)
    };
    let winners: Vec<_> = std::thread::scope(|scope| {
        let putting =
            scope.spawn(|| runtime.block_on(stream::iter(0..PUTS).map(&put).buffered(16).collect()));
        wait("the first puts", || (ended.load(Ordering::Relaxed) >= PUTS / 6).then_some(()));
        cluster.kill(leader);
        putting.join().unwrap()
    });
    for rivals in winners.chunks(2) {
        let seed = rivals[0].xor(rivals[1]).expect("each name has one winner");
        let (_, got) = runtime.block_on(client.get_bytes(&name(seed), FILE_BYTES as u64)).unwrap();
        assert!(got == content::bytes(seed, FILE_BYTES), "{}", name(seed));
    }
    cluster.start_again(leader);
    cluster.wait_voters(3);
    cluster.wait_caught_up();
    cluster.verify();
}
