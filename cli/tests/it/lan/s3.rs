//! boto3 uses one machine of a cluster while another machine, the leader, is killed.

use gossamer_testbed::{Need, lacks};

use super::lab::Lab;
use crate::cluster::wait_lasting;

/// The machines of the cluster.
const MACHINES: [&str; 3] = ["h1", "h2", "h3"];
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/s3/leader_dies.py");

/// The leader is killed twice, at different stages of requests of every kind. The retries of boto3 are enough for all of them, and nothing
/// that was acknowledged is lost. Of several clients that create the same object, one wins. A conditional write, a copy or a deletion whose
/// answer was lost has the same outcome when it is sent again under the next leader, whatever other clients did in the meantime. A client
/// without a right in a bucket is told how to get one.
#[test]
fn leaders_die() {
    if lacks(&[Need::Lab]) {
        return;
    }
    let Some(programs) = crate::s3::clients() else { return };
    let Some(lab) = Lab::start(4) else { return };
    let clients = lab.found_with("h1", &["--cluster", "lab", "--s3", "--plain"]);
    MACHINES[1..].iter().for_each(|host| lab.up(host, &["--token", &clients.token, "--s3", "--plain"]));
    clients.wait_voters("h4", 3);
    wait_lasting("the level that has keys", || {
        clients.status("h4").filter(|status| status["level"].as_u64() >= Some(2)).map(drop)
    });
    let added = clients.run("h4", &["key", "add", "app", "--id", "app", "--own", "photos/"]).ok();
    let secret = format!("AWS_SECRET_ACCESS_KEY={}", added.text().trim());
    clients.put("h4", "trips/note", 1, 100);
    let python = programs.join("python");
    for answers in ["1", "8"] {
        let leader = clients.leader("h4", &MACHINES);
        let other = MACHINES.iter().position(|host| *host != leader).unwrap() + 1;
        let url = format!("AWS_ENDPOINT_URL=http://10.1.0.{other}:4070");
        let key = ["env", "AWS_ACCESS_KEY_ID=app", &secret, &url];
        let pid = lab.pid(leader).to_string();
        lab.run("h4", &[&key[..], &[python.to_str().unwrap(), SCRIPT, &pid, answers]].concat()).ok();
        lab.up(leader, &["--s3", "--plain"]);
        clients.wait_voters("h4", 3);
    }
    clients.verify("h4", 3);
}
