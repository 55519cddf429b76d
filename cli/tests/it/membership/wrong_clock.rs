//! A machine without a battery for its clock, which starts in 1970.

use gossamer_testbed::{Need, lacks};

use crate::content::{self, MIB};
use crate::hosts::{FAKETIME, Hosts};

/// The machine joins, because no key and no proof has a date. Once another voter is gone, its vote is needed for every write, and its queue
/// server answers clients.
#[test]
fn joins_votes_and_serves() {
    if lacks(&[Need::Program("faketime")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let clients = hosts.found("h1", "lab");
    clients.up(&["h2"]);
    let data = hosts.path("h3").join("data");
    let launcher = [&["env", "NO_FAKE_STAT=1"][..], &FAKETIME, &["1970-01-02", "gossamer"]].concat();
    hosts.up_in(&launcher, "h3", &data, &["--token", &clients.token]);
    let status = clients.wait_voters("h4", 3);
    let concerns = status["concerns"].as_array().unwrap();
    assert!(concerns.iter().any(|concern| concern["about"] == "clock"), "its clock is not wrong: {status}");
    clients.put("h4", "clock/before", 1, MIB);
    clients.verify("h4", 3);

    hosts.kill(&["h1"]);
    clients.put("h4", "clock/after", 2, MIB);
    let got = clients.run("h4", &["cat", "clock/after", "--queue", &hosts.queue_address("h3")]).ok().stdout;
    assert!(got == content::bytes(2, MIB));
}
