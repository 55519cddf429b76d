//! A data folder that was cloned.

use crate::hosts::Hosts;

/// A data folder is copied to another machine while the original node runs: two nodes with the same identity would
/// each vote. The copy refuses to start with exit code 6 and says where the original runs; the cluster is not
/// affected.
#[test]
fn refused() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let clients = hosts.found("h1", "lab");
    clients.up(&["h2", "h3"]);
    let before = clients.wait_voters("h1", 3);
    clients.put("h1", "copied/before", 1, 300_000);
    let (of, to) = (hosts.path("h2").join("data"), hosts.path("h4"));
    // The node is paused during the copy, so that the copied files are consistent and the node could start on them.
    hosts.process("h2").pause().unwrap();
    hosts.run("h4", &["cp", "-a", of.to_str().unwrap(), to.to_str().unwrap()]).ok();
    hosts.process("h2").resume().unwrap();
    clients.wait_voters("h1", 3);

    let refused = hosts.run_up("h4", &to.join("data"), &[]).exit(6);
    assert!(refused.stderr.contains("127.0.0.2"), "it says where the other is: {}", refused.stderr);
    clients.put("h1", "copied/after", 2, 300_000);
    let after = clients.wait_voters("h1", 3);
    assert_eq!(before["voter_ids"], after["voter_ids"]);
    clients.check("h3", "copied/before", 1, 300_000);
    clients.verify("h1", 3);
}
