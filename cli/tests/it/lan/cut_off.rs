//! Cables and switches that fail, completely or in one direction.

use super::lab::Lab;

const HOSTS: [&str; 3] = ["h1", "h2", "h3"];

/// The leader is cut off completely, or in one direction: it still receives packets, but its own are dropped. The other nodes elect a new
/// leader and continue. Clients on the wrong side get exit code 5 and never read old data. Afterwards the nodes form one cluster again.
#[test]
fn leader() {
    let Some(lab) = Lab::start(4) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&HOSTS[1..]);
    let cluster = clients.wait_voters("h4", 3)["cluster_id"].clone();
    for (round, cut) in [(1, &["cut"][..]), (2, &["cut", "--one-way"])] {
        let leader = clients.leader("h4", &HOSTS);
        lab.call(&[cut, &[leader, "all"]].concat());
        clients.put("h4", &format!("cut/{round}"), round, 100_000);
        clients.run(leader, &["cat", &format!("cut/{round}"), "--timeout", "3s"]).exit(5);
        lab.call(&["heal"]);
        for host in HOSTS {
            assert_eq!(clients.wait_voters(host, 3)["cluster_id"], cluster, "seen from {host}");
        }
        clients.check(leader, &format!("cut/{round}"), round, 100_000);
    }
    clients.verify("h4", 3);
}
