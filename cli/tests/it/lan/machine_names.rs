//! Machines are shown and given by their host names.

use super::lab::{Lab, RESERVE_MIB};
use crate::cluster::wait;

/// After a power cut, the machine that does not come back is still named, and can be removed by its name.
#[test]
fn the_machine_that_stays_off() {
    let Some(lab) = Lab::start(3) else { return };
    let clients = lab.found("h1", "lab");
    let up = |host: &str| {
        let data = lab.path(host).join("data");
        let named = ["unshare", "--uts", "sh", "-c", r#"hostname "pc-$0" && exec "$@""#, host];
        let up = ["gossamer", "up", "--dir", data.to_str().unwrap(), "--reserve", RESERVE_MIB];
        lab.spawn(host, "up", &[&named[..], &up].concat(), &[("GOSSAMER_TOKEN", &clients.token)]);
    };
    ["h2", "h3"].into_iter().for_each(up);
    clients.wait_voters("h1", 3);
    let id = clients.id("h1", "h3");
    assert!(clients.run("h1", &["nodes"]).ok().text().contains("pc-h3"));
    let remembers = |host| {
        std::fs::read_to_string(lab.path(host).join("data/queue-server/names"))
            .is_ok_and(|names| names.contains("pc-h3"))
    };
    wait("the name to be saved", || ["h1", "h2"].into_iter().all(remembers).then_some(()));

    for host in ["h3", "h2", "h1"] {
        lab.call(&["kill", host]);
    }
    ["h1", "h2"].into_iter().for_each(up);
    let alarm = format!("DEGRADED, node {id} (pc-h3) does not respond");
    wait("the alarm", || clients.run("h1", &["status"]).text().contains(&alarm).then_some(()));
    assert!(clients.run("h1", &["node", "remove", "pc-h4", "--yes"]).exit(2).stderr.contains("no machine"));
    assert_eq!(clients.run("h1", &["node", "remove", "PC-H3", "--yes", "--json"]).ok().json()[0]["id"], id);
}
