//! Machines are shown and given by their host names.

use crate::cluster::{wait, wait_lasting};
use crate::hosts::Hosts;

/// After a power cut, the machine that does not come back is still named, and can be removed by its name.
#[test]
fn the_machine_that_stays_off() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let clients = hosts.found("h1", "lab");
    let up = |host: &str| {
        let data = hosts.path(host).join("data");
        let named = ["unshare", "--uts", "sh", "-c", r#"hostname "pc-$0" && exec "$@""#, host];
        hosts.up_in(&[&named[..], &["gossamer"]].concat(), host, &data, &["--token", &clients.token]);
    };
    ["h2", "h3"].into_iter().for_each(up);
    clients.wait_voters("h1", 3);
    let id = clients.id("h1", "h3");
    assert!(clients.run("h1", &["nodes"]).ok().text().contains("pc-h3"));
    let remembers = |host| {
        std::fs::read_to_string(hosts.path(host).join("data/queue-server/names"))
            .is_ok_and(|names| names.contains("pc-h3"))
    };
    wait("the name to be saved", || ["h1", "h2"].into_iter().all(remembers).then_some(()));

    for host in ["h3", "h2", "h1"] {
        hosts.kill(&[host]);
    }
    ["h1", "h2"].into_iter().for_each(up);
    let alarm = format!("DEGRADED, node {id} (pc-h3) does not respond");
    wait_lasting("the alarm", || clients.run("h1", &["status"]).text().contains(&alarm).then_some(()));
    assert!(clients.run("h1", &["node", "remove", "pc-h4", "--yes"]).exit(2).stderr.contains("no machine"));
    assert_eq!(clients.run("h1", &["node", "remove", "PC-H3", "--yes", "--json"]).ok().json()[0]["id"], id);
}
