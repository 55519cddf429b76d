//! A far replica: what `docs/guides/far-replica.md` promises.

use serde_json::{Value, json};

use crate::cluster::wait_lasting;
use crate::content::MIB;
use crate::hosts::{Clients, Hosts, Release};

const HOME: [&str; 3] = ["h1", "h2", "h3"];
const FAR: &str = "h4";
const SHORT_LOG: [&str; 4] = ["--snapshot-entries", "8", "--keep-entries", "2"];
const LARGE_BYTES: usize = 2 * MIB + 1000;

/// Waits until the far replica meets the condition, and returns the status.
#[track_caller]
fn wait_far(clients: &Clients<'_>, what: &str, condition: impl Fn(&Value) -> bool) -> Value {
    wait_lasting(what, || clients.status("h1").filter(|status| condition(&status["far"][0])))
}

#[track_caller]
fn wait_whole(clients: &Clients<'_>) -> Value {
    wait_whole_at(clients, "h1")
}

#[track_caller]
fn wait_whole_at(clients: &Clients<'_>, host: &str) -> Value {
    let now_ms = gossamer_world::World::real().clock.unix_ms();
    let is_whole = |status: &Value| status["far"][0]["whole_ms"].as_u64() >= Some(now_ms);
    wait_lasting("the far replica to be whole", || clients.status(host).filter(is_whole))
}

/// Declares all silent voters lost, and returns the report.
#[track_caller]
fn recover(clients: &Clients<'_>, host: &str) -> Value {
    let left = wait_lasting("the loss to be noticed", || {
        let looked = clients.run(host, &["recover", "--json"]);
        (looked.code == 0).then(|| looked.json().remove(0))
    });
    clients
        .run(host, &["recover", "--lost", &list_lost(&left).join(","), "--yes", "--json"])
        .ok()
        .json()
        .remove(0)
}

fn list_lost(report: &Value) -> Vec<String> {
    report["lost"].as_array().unwrap().iter().map(|lost| lost["id"].to_string()).collect()
}

/// The replica is filled, misses more than the log keeps, and catches up. Then all home machines are destroyed while it lacks content.
#[test]
fn continues_after_a_fire() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let clients = hosts.found_with("h1", &SHORT_LOG);
    let joining = [&["--token", &clients.token][..], &SHORT_LOG].concat();
    // It comes before the others, when the cluster still lacks voters.
    hosts.up(FAR, &[&joining[..], &["--far"]].concat());
    let id = wait_whole(&clients)["far"][0]["id"].clone();
    HOME[1..].iter().for_each(|host| hosts.up(host, &joining));
    clients.wait_voters("h1", 3);
    clients.run("h1", &["config", "set", "copies", "2", "--yes"]).ok();
    clients.put("h1", "docs/early", 1, LARGE_BYTES);
    wait_whole(&clients);

    hosts.kill(&[FAR]);
    clients.put("h1", "docs/replaced", 2, LARGE_BYTES);
    (0..20).for_each(|seed| clients.put("h1", "docs/small", seed, 100));
    let status = wait_far(&clients, "its absence to be shown", |far| far["reached"] == false);
    assert!(!status["concerns"].to_string().contains(&format!("node {id}")), "{status}");
    assert_eq!((&status["healthy"], &status["replicas"]), (&json!(true), &json!(0)), "{status}");

    // The folder remembers the role.
    hosts.up(FAR, &[]);
    wait_whole(&clients);
    clients.check("h1", "docs/early", 1, LARGE_BYTES);
    let node = clients.nodes("h1").into_iter().find(|node| node["id"] == id).unwrap();
    assert_eq!((&node["role"], &node["reads"]), (&json!("far"), &json!(0)), "{node}");
    assert!(
        clients
            .run("h1", &["status"])
            .ok()
            .text()
            .contains(&format!("  far       node {id} (h4): whole as of"))
    );
    assert!(hosts.http_get("h1", "/metrics").contains(&format!("gossamer_far_up{{node=\"{id}\"}} 1")));

    clients.run("h1", &["config", "set", "far-rate", "1KiB"]).ok();
    clients.put("h1", "docs/replaced", 3, LARGE_BYTES);
    clients.put("h1", "docs/new", 4, LARGE_BYTES);
    clients.put("h1", "docs/small", 5, 100);
    let is_starved = |far: &Value| far["lag"] == 0 && far["missing_bytes"].as_u64() > Some(3 << 20);
    assert_eq!(wait_far(&clients, "it to have only the records", is_starved)["healthy"], true);
    let last = clients.status("h1").unwrap()["log_index"].as_u64();
    wait_lasting("the last record", || {
        clients
            .nodes("h1")
            .into_iter()
            .find(|node| node["id"] == id && node["applied_index"].as_u64() >= last)
    });

    hosts.kill(&HOME);
    HOME.iter().for_each(|host| hosts.wipe(host));
    hosts.kill(&[FAR]);
    // As its service would.
    hosts.up(FAR, &["--far"]);
    let recovered = recover(&clients, FAR);
    assert_eq!(recovered["incomplete"], json!({"files": ["docs/new", "docs/replaced"], "old_versions": []}));
    clients.check(FAR, "docs/early", 1, LARGE_BYTES);
    clients.check(FAR, "docs/small", 5, 100);
    clients.run(FAR, &["undo", "docs/replaced"]).ok();
    clients.check(FAR, "docs/replaced", 2, LARGE_BYTES);
    assert_eq!(clients.run(FAR, &["config", "get", "copies"]).ok().text(), "all\n");

    let data = hosts.path(FAR).join("data");
    let on_far = |args: &[&str]| Clients::new(&hosts, hosts.token_now(FAR)).run(FAR, args).ok();
    for node in &list_lost(&recovered) {
        on_far(&["node", "remove", node, "--yes"]);
    }
    on_far(&["verify", "--drop-lost", "--yes"]);
    hosts.end(FAR);
    hosts.up_in(&["gossamer"], FAR, &data, &["--far"]);
    let clients = Clients::new(&hosts, hosts.token_now(FAR));
    clients.put(FAR, "docs/after", 6, LARGE_BYTES);
    let status = clients.wait_voters(FAR, 1);
    assert_eq!((&status["healthy"], &status["far"]), (&json!(true), &json!([])), "{status}");
}

/// The replica goes on without the content of a file, whose pieces come back with the home machines.
#[test]
fn uses_the_pieces_of_machines_that_return() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let clients = hosts.found("h1", "lab");
    clients.up(&HOME[1..]);
    clients.wait_voters("h1", 3);
    hosts.up(FAR, &["--token", &clients.token, "--far"]);
    clients.run("h1", &["config", "set", "copies", "2+1", "--yes"]).ok();
    clients.run("h1", &["config", "set", "far-rate", "1KiB"]).ok();
    wait_whole(&clients);
    clients.put("h1", "docs/new", 1, LARGE_BYTES);
    let last = clients.status("h1").unwrap()["log_index"].as_u64();
    let has_record = |node: &Value| {
        node["role"] == "far"
            && node["missing_chunks"].as_u64() > Some(0)
            && node["applied_index"].as_u64() >= last
    };
    wait_lasting("the record", || clients.nodes("h1").into_iter().find(has_record));

    hosts.kill(&HOME);
    hosts.kill(&[FAR]);
    hosts.up(FAR, &["--far"]);
    assert_eq!(recover(&clients, FAR)["incomplete"]["files"], json!(["docs/new"]));
    HOME[1..].iter().for_each(|host| hosts.up(host, &[]));
    let is_whole = |status: &Value| status["voters"] == 3 && status["missing_chunks"] == 0;
    wait_lasting("the content", || clients.status(FAR).filter(is_whole));
    clients.check(FAR, "docs/new", 1, LARGE_BYTES);
}

/// The first home machine is lost, and the second takes over. The replica follows without giving up what it has.
#[test]
fn survives_a_takeover_at_home() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let clients = hosts.found("h1", "lab");
    hosts.up("h2", &["--token", &clients.token]);
    hosts.up(FAR, &["--token", &clients.token, "--far"]);
    let is_paired = |status: &Value| status["replicas"] == 1 && status["healthy"] == true;
    wait_lasting("the two machines to pair", || clients.status("h1").filter(is_paired));
    clients.put("h1", "docs/before", 1, LARGE_BYTES);
    let id = wait_whole(&clients)["far"][0]["id"].clone();

    hosts.kill(&["h1"]);
    recover(&clients, "h2");
    clients.put("h2", "docs/after", 2, LARGE_BYTES);
    assert_eq!(
        wait_whole_at(&clients, "h2")["far"]
            .as_array()
            .unwrap()
            .iter()
            .map(|far| &far["id"])
            .collect::<Vec<_>>(),
        [&id]
    );
    assert!(!hosts.path(FAR).join("data/damaged-1").exists());

    hosts.kill(&["h2"]);
    recover(&clients, FAR);
    clients.check(FAR, "docs/before", 1, LARGE_BYTES);
    clients.check(FAR, "docs/after", 2, LARGE_BYTES);
}

/// The only home machine loses its chunks, and gets them back from the far replica. While that is away, they are not lost.
#[test]
fn has_the_last_copy() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let clients = hosts.found("h1", "lab");
    clients.put("h1", "docs/a", 1, LARGE_BYTES);
    hosts.up(FAR, &["--token", &clients.token, "--far"]);
    let id = wait_whole(&clients)["far"][0]["id"].clone();
    assert_eq!(wait_whole(&clients)["safety"]["protected"], true);
    hosts.end(FAR);
    hosts.end("h1");
    std::fs::remove_dir_all(hosts.path("h1").join("data/extents")).unwrap();
    hosts.up("h1", &[]);
    clients.wait_level("h1", 5);
    let refused = clients.run("h1", &["verify", "--drop-lost", "--yes"]);
    assert!(refused.code != 0 && refused.stderr.contains(&format!("node {id}")), "{refused:?}");
    hosts.up(FAR, &[]);
    clients.check("h1", "docs/a", 1, LARGE_BYTES);

    hosts.end(FAR);
    hosts.up(FAR, &["--no-far"]);
    let is_home = |status: &Value| status["far"] == json!([]) && status["replica_ids"] == json!([id]);
    wait_lasting("an ordinary replica", || clients.status("h1").filter(is_home));
}

/// The option is refused without a cluster, on a member, and below its level.
#[test]
fn refusals() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let data = |host: &str| hosts.path(host).join("data");
    assert!(hosts.run_up(FAR, &data(FAR), &["--far"]).exit(2).stderr.contains("as a far replica"));
    let clients = hosts.found_with("h1", &["--hold-level"]);
    clients.wait_level("h1", 4);
    let refused = hosts.run_up(FAR, &data(FAR), &["--far", "--token", &clients.token]).exit(6);
    assert!(refused.stderr.contains("a far replica needs level 5"), "{refused:?}");
    assert_eq!(clients.status("h1").unwrap()["replicas"], 0);
    hosts.end("h1");
    assert!(hosts.run_up("h1", &data("h1"), &["--far"]).exit(6).stderr.contains("without --far"));
}

/// The last release ignores the role in a request, and would admit the node as one that may vote.
#[test]
fn does_not_join_the_last_release() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let Some(released) = Release::last_program(&hosts.path("h1")) else { return };
    hosts.up_with(&released, "h1", &[]);
    let clients = Clients::new(&hosts, hosts.token("h1"));
    let refused = hosts.run_up(FAR, &hosts.path(FAR).join("data"), &["--far", "--token", &clients.token]);
    assert!(refused.exit(6).stderr.contains("a far replica needs level 5"));
    assert_eq!(clients.status("h1").unwrap()["replicas"], 0);
}
