//! A machine without a battery for its clock, which starts in 1970.

use gossamer_testbed::{Need, lacks};

use super::lab::{FAKETIME, Lab, RESERVE_MIB};
use crate::content::{self, MIB};

/// The machine joins, because no key and no proof has a date. Once another voter is gone, its vote is needed for every write, and its queue
/// server answers clients.
#[test]
fn joins_votes_and_serves() {
    let Some(lab) = Lab::start(4) else { return };
    if lacks(&[Need::Lab, Need::Program("faketime")]) {
        return;
    }
    let clients = lab.found("h1", "lab");
    clients.up(&["h2"]);
    let data = lab.path("h3").join("data");
    let up = ["gossamer", "up", "--dir", data.to_str().unwrap(), "--reserve", RESERVE_MIB];
    lab.spawn(
        "h3",
        "up",
        &[&FAKETIME[..], &["1970-01-02"], &up].concat(),
        &[("GOSSAMER_TOKEN", &clients.token), ("NO_FAKE_STAT", "1")],
    );
    let status = clients.wait_voters("h4", 3);
    let concerns = status["concerns"].as_array().unwrap();
    assert!(concerns.iter().any(|concern| concern["about"] == "clock"), "its clock is not wrong: {status}");
    clients.put("h4", "clock/before", 1, MIB);
    clients.verify("h4", 3);

    lab.call(&["kill", "h1"]);
    clients.put("h4", "clock/after", 2, MIB);
    let got = clients.run("h4", &["cat", "clock/after", "--queue", "10.1.0.3:4068"]).ok().stdout;
    assert!(got == content::bytes(2, MIB));
}
