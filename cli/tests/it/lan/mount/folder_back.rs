//! One folder of a mount comes back from a backup, as docs/operations/backup.md describes it.

use gossamer_testbed::{Need, lacks};

use crate::lan::lab::Lab;

/// A git repository, a database and documents are damaged, and return to the cluster and to a local folder.
#[test]
fn into_the_cluster_and_onto_a_disk() {
    if lacks(&[Need::Fuse, Need::Program("python3"), Need::Program("git")]) {
        return;
    }
    let Some(lab) = Lab::start(1) else { return };
    let clients = lab.found("h1", "lab");
    clients.wait_voters("h1", 1);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/lan/mount/folder_back.py");
    let (token, dir) = (format!("GOSSAMER_TOKEN={}", clients.token), lab.path("h1"));
    lab.run("h1", &["env", &token, "python3", "-B", script, dir.to_str().unwrap()]).ok();
}
