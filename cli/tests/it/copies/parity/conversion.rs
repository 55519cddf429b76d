//! The setting and the machines change while the cluster serves.

use std::{fs, thread};

use gossamer_testbed::{Loopback, Need, lacks};
use serde_json::{Value, json};

use super::{CLIENT, FILE_MIB, Spread, await_conversion, set_copies, start, sum_stored_mib};
use crate::cluster::wait_lasting;
use crate::content::{self, MIB};
use crate::hosts::{Disk, Hosts, Network};

const MACHINES: [&str; 5] = ["h2", "h3", "h4", "h5", "h6"];
/// Around the limits of small files, of pieces and of chunks.
const LENGTHS: [usize; 6] = [100, (64 << 10) + 1, 300_001, MIB, MIB + 1, 3 * MIB - 1];

/// Adds, replaces and removes files of the tree, here and in the store. Each is read back at once.
fn write_to_tree(cluster: &Spread<'_>, phase: usize) {
    let dir = cluster.hosts.path(CLIENT).join("tree/written");
    fs::create_dir_all(&dir).unwrap();
    for (number, length) in LENGTHS.into_iter().enumerate() {
        for (seed, name) in (0..).zip([format!("{phase}-{number}"), format!("replaced-{number}")]) {
            content::write(&dir.join(&name), (phase * 100 + number * 2) as u64 + seed, length);
            let file = format!("tree/written/{name}");
            cluster
                .sh(&format!(
                    "g put {file} --to {file} --timeout 1m; g cat {file} --timeout 1m | cmp - {file}"
                ))
                .ok();
        }
    }
    cluster.sh(&format!("g rm tree/written/{phase}-3; rm tree/written/{phase}-3")).ok();
}

/// The manual of this checkout, and a part of the program. In each phase another machine loses its disk, while the conversion runs.
#[test]
fn a_tree_survives_a_wiped_disk_in_every_phase() {
    let Some(hosts) = Hosts::on_loopback(6) else { return };
    let cluster = start(&hosts, &[""; 5], "all");
    cluster.sh("g config set replace-after 2s; g config set rebuild-after 2s").ok();
    let docs = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs");
    let program = r#"head -c 20000001 "$(command -v gossamer)" >tree/program; cp tree/program tree/twin"#;
    cluster.sh(&format!("cp -rL '{docs}' tree; {program}; cd tree; g put -r . tree/")).ok();
    await_conversion(&cluster, 5, "all");

    for (phase, copies) in ["all", "2+1", "3+2", "all"].into_iter().enumerate() {
        thread::scope(|scope| {
            scope.spawn(|| write_to_tree(&cluster, phase));
            set_copies(&cluster, copies);
            let host = cluster.clients.leader(CLIENT, &MACHINES);
            let id = cluster.clients.id(CLIENT, host);
            hosts.kill(&[host]);
            hosts.wipe(host);
            cluster.join(host, "");
            cluster.status("another voter", |status| {
                status["voter_ids"].as_array().is_some_and(|ids| ids.len() == 5 && !ids.contains(&id.into()))
            });
        });
        cluster.status("the rebuild", |status| status["tolerates"].as_u64() >= Some(1));
        await_conversion(&cluster, 5, copies);
        cluster.sh("rm -rf copy; g get -r tree/ copy; diff -r tree copy").ok();
    }
}

/// No conversion gets to its end before the next begins. Then a machine joins, and another one is drained.
#[test]
fn changed_halfway_grown_and_drained() {
    let Some(hosts) = Hosts::on_loopback(5) else { return };
    let mut cluster = start(&hosts, &[""; 3], "all");
    cluster.put(8);
    for copies in ["2+1", "2", "2+1", "all", "2+1"] {
        set_copies(&cluster, copies);
    }
    cluster.same("g");
    cluster.settles(3, 8 * FILE_MIB * 3 / 2);
    let id = cluster.clients.id(CLIENT, "h3");
    cluster.sh(&format!("g node drain {id}")).fails(6, "3 machines");

    cluster.join("h5", "");
    wait_lasting("the new machine to get pieces", || {
        let nodes = cluster.clients.nodes(CLIENT);
        (nodes.len() == 4 && nodes.iter().all(|node| node["stored_bytes"].as_u64() > Some(0))).then_some(())
    });
    for copies in ["3+1", "2+2", "3+1"] {
        set_copies(&cluster, copies);
    }
    cluster.settles(4, 8 * FILE_MIB * 4 / 3);
    set_copies(&cluster, "2+1");
    cluster.sh(&format!("g node drain {id}; g node remove {id} --yes")).ok();
    cluster.clients = cluster.clients.renewed("h2");
    cluster.settles(3, 8 * FILE_MIB * 3 / 2);
    cluster.clients.wait_voters(CLIENT, 3);
    await_conversion(&cluster, 3, "2+1");
    hosts.kill(&["h2"]);
    cluster.same("g");
}

/// The conversion cannot end while a machine is down, so its progress stands still. The change comes from the web UI.
#[test]
fn status_shows_a_conversion_that_the_web_ui_has_begun() {
    if lacks(&[Need::Program("curl")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = start(&hosts, &[""; 3], "3");
    cluster.put(2);
    cluster.settles(3, 3 * 2 * FILE_MIB);
    hosts.kill(&["h4"]);

    let origin = format!("http://127.0.0.1:{}", Loopback::http_port("h2"));
    let jar = hosts.path("h2").join("cookies").display().to_string();
    let call = |method: &str, route: &str, body: Value| {
        let url = format!("{origin}/api/{route}");
        let curl = ["curl", "-sS", "--noproxy", "*", "-b", &jar, "-c", &jar, "-w", " %{http_code}", &url];
        let headers = ["-H", &format!("origin: {origin}"), "-H", "x-gossamer: 1"];
        hosts.run("h2", &[&curl[..], &headers, &["-X", method, "-d", &body.to_string()]].concat()).ok().text()
    };
    call("POST", "session", json!({ "key": cluster.clients.token }));
    for (body, text, status) in [
        (json!({ "value": "2+1", "dry_run": true }), "after, with copies 2+1", "200"),
        (json!({ "value": "2+1" }), "needs a confirmation", "400"),
        (json!({ "value": "2+3", "confirmed": true }), "K+M", "400"),
        (json!({ "value": "2+1", "confirmed": true }), "", "204"),
    ] {
        let answer = call("PUT", "settings/copies", body);
        assert!(answer.contains(text) && answer.ends_with(status), "{answer}");
    }
    // Each of the two machines has to cut half of 6 MiB.
    wait_lasting("the progress", || {
        cluster.sh("g status").text().find("  convert   0 % done, 6.0 MiB left\n")
    });
    hosts.up("h4", &[]);
    await_conversion(&cluster, 3, "2+1");
}

/// The leader has no piece of some chunks, and the new placement does not say where they are.
#[test]
fn an_upload_from_a_pipe_outlasts_a_change_of_the_setting() {
    let Some(hosts) = Hosts::on_loopback(6) else { return };
    let cluster = start(&hosts, &["-v --collect-every 7s"; 5], "2+1");
    let dir = hosts.path(CLIENT);
    content::write(&dir.join("dump"), 1, 40 * MIB);
    let source = "head -c 39M dump; for _ in $(seq 100); do [ -e go ] || sleep 1; done; tail -c 1M dump";
    let count_collects = || hosts.log("h2", "up").matches("unused since this collect").count();
    thread::scope(|scope| {
        scope.spawn(|| cluster.sh(&format!("({source}) | g put - big/dump")).ok());
        wait_lasting("the first pieces", || (sum_stored_mib(&cluster) >= 24).then_some(()));
        set_copies(&cluster, "2");
        let before = count_collects();
        wait_lasting("three Collects", || (count_collects() >= before + 3).then_some(()));
        fs::write(dir.join("go"), "").unwrap();
    });
    cluster.sh("g cat big/dump | cmp - dump").ok();
}

/// Fills disks of this size to nine tenths of what the first setting holds, and goes to the second and back.
fn convert_nearly_full(machines: &[&str], disk_size: &str, [tight, roomy]: [&str; 2]) {
    let Some(hosts) = Hosts::on_loopback(machines.len() as u8 + 1) else { return };
    let plug =
        |host: &&str| Disk::plug_sized(&hosts, host, "files", hosts.path(host).join("disk"), disk_size);
    let disks: Vec<Disk> = machines.iter().map(plug).collect();
    let options: Vec<String> =
        disks.iter().map(|disk| format!("--disk {}", disk.mount_point.display())).collect();
    let cluster = start(&hosts, &Vec::from_iter(options.iter().map(String::as_str)), roomy);
    let space_bytes =
        wait_lasting("the space", || cluster.clients.nodes(CLIENT).first()?["space_bytes"].as_u64());
    let data_pieces = tight.split_once('+').map_or(1, |(data, _)| data.parse().unwrap());
    cluster.put(space_bytes as usize * data_pieces * 9 / 10 / (FILE_MIB * MIB));

    for (seed, copies) in (0..).zip([tight, roomy, tight]) {
        set_copies(&cluster, copies);
        cluster.clients.put(CLIENT, "other/meanwhile", seed, 100_000);
        await_conversion(&cluster, machines.len(), copies);
        cluster.same("g");
    }
}

#[test]
fn between_all_and_parity_at_nine_tenths() {
    convert_nearly_full(&MACHINES[..3], "96m", ["all", "2+1"]);
}

#[test]
fn between_two_codes_at_nine_tenths() {
    convert_nearly_full(&MACHINES, "64m", ["3+2", "2+1"]);
}

#[test]
fn status_warns_if_a_join_makes_the_zones_too_uneven() {
    let Some(hosts) = Hosts::on_loopback(5) else { return };
    let cluster = start(&hosts, &["--zone office"; 3], "2+1");
    let warns = |status: &Value| status["concerns"].to_string().contains("not survive the loss of a zone");
    assert!(!warns(&cluster.status("parity", |status| status["space"]["parity"].is_object())));
    cluster.join("h5", "--zone cellar");
    cluster.status("the warning", warns);
    set_copies(&cluster, "2");
    cluster.status("the warning to end", |status| !warns(status));
}
