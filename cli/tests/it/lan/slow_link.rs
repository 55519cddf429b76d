//! A machine whose link is much slower than the links of the other machines.

use super::lab::Lab;
use crate::content;

/// On this link a large append message takes three seconds.
const LINK_RATE: &str = "5mbit";
/// Number of small files. Their content is in the log, and together they need several append messages.
const FILES: usize = 80;
const FILE_BYTES: usize = 60_000;

/// A new machine receives all data while more files are being written, over a link on which an append message takes longer than the
/// timeout of a small call. None of its connections breaks, so nothing is sent twice.
#[test]
fn catches_up() {
    let Some(lab) = Lab::start(4) else { return };
    let clients = lab.found("h1", "lab");
    clients.up(&["h2", "h3"]);
    clients.wait_voters("h1", 3);
    let folder = lab.path("h1").join("photos");
    std::fs::create_dir(&folder).unwrap();
    for file in 0..FILES {
        content::write(&folder.join(file.to_string()), file as u64, FILE_BYTES);
    }
    clients.run("h1", &["put", "-r", folder.to_str().unwrap(), "--to", "before/", "--quiet"]).ok();
    lab.call(&["slow", "h4", LINK_RATE]);
    clients.up(&["h4"]);
    clients.id("h1", "h4");
    for seed in 0..5 {
        clients.put("h1", &format!("meanwhile/{seed}"), seed, FILE_BYTES);
    }
    clients.verify("h1", 4);
    let received = lab.run("h4", &["cat", "/sys/class/net/eth0/statistics/rx_bytes"]).ok().text();
    let copies = received.trim().parse::<f64>().unwrap() / ((FILES + 5) * FILE_BYTES) as f64;
    assert!(copies < 1.5, "{copies:.2} times as many bytes came as there are");
    let sessions = lab.log("h4", "up").matches("session with the queue server").count();
    assert_eq!(sessions, 4, "one with each queue server, as long as none breaks");
}
