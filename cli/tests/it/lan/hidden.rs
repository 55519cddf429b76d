//! Files that a key may not read, but of which its user has local copies.

use super::clients::Clients;
use super::lab::Lab;
use crate::cluster::wait_lasting;

/// A listing leaves out what a key may not read. `sync --delete` keeps the local copies of such files, but still deletes the copies of
/// removed files that the key was allowed to read.
#[test]
fn are_kept() {
    let Some(lab) = Lab::start(1) else { return };
    let clients = lab.found("h1", "lab");
    wait_lasting("the level that has keys", || {
        clients.status("h1").filter(|status| status["level"].as_u64() >= Some(2)).map(drop)
    });
    for name in ["trips/2025/a", "trips/2026/b", "trips/2026/c"] {
        clients.put("h1", name, 1, 100);
    }
    let dir = lab.path("h1").join("copy");
    let sync = ["sync", "--delete", ":trips/", dir.to_str().unwrap()];
    clients.run("h1", &sync).ok();

    let printed = clients.run("h1", &["key", "add", "anna", "--read", "trips/2026/"]).ok().text();
    let anna = Clients::new(&lab, printed.trim().to_owned());
    clients.run("h1", &["rm", "trips/2026/c"]).ok();
    let ran = anna.run("h1", &sync).ok();
    assert!(ran.stderr.contains("kept 1 file here"), "{}", ran.stderr);
    let left = ["2025/a", "2026/b", "2026/c"].map(|name| dir.join(name).exists());
    assert_eq!(left, [true, true, false]);
}
