//! A newcomer types what the first machine has printed.

use super::{Laptop, lab};
use crate::cluster::wait;

/// Four commands lead to the page and to S3, both by HTTPS.
#[test]
fn as_printed() {
    let (Some(programs), Some(lab)) = (crate::s3::clients(), lab()) else { return };
    let laptop = Laptop { lab: &lab, clients: lab.found("h1", "lab") };
    laptop.clients.put("h1", "photos/first", 1, 10);
    let log = wait("the first steps", || Some(lab.log("h1", "up")).filter(|log| log.contains("On a phone")));
    let commands: Vec<&str> = log
        .lines()
        .skip_while(|line| *line != "On a laptop:")
        .filter(|line| line.starts_with("  "))
        .collect();
    assert_eq!(commands.len(), 4, "{log}");
    let typing = format!("PATH={}:$PATH; exec <<<$GOSSAMER_TOKEN; unset GOSSAMER_TOKEN", programs.display());
    let shown = laptop.sh(&format!("{typing}\n{}", commands.join("\n"))).ok().text();
    assert!(shown.contains("https://lab.local:4070") && shown.ends_with(" photos\n"), "{shown}");
    laptop.sh("curl -fs https://lab.local:4069/").ok();
}
