//! More machines are lost than the cluster can run without.

use std::fs;

use serde_json::Value;

use super::{CLIENT, FILE_MIB, Spread, await_conversion, set_copies, start};
use crate::cluster::wait_lasting;
use crate::hosts::{Clients, Hosts};

/// Stores four large files and a small one, and waits until only pieces are left of the large ones.
fn fill(cluster: &Spread<'_>, data_pieces: usize, machines: usize) {
    cluster.sh("mkdir big; echo small >big/note").ok();
    cluster.put(4);
    cluster.settles(machines, 4 * FILE_MIB * machines / data_pieces);
}

#[test]
fn any_k_folders_give_everything_and_fewer_give_the_small_files() {
    let Some(hosts) = Hosts::on_loopback(6) else { return };
    let cluster = start(&hosts, &[""; 5], "3+2");
    fill(&cluster, 3, 5);
    let machines = ["h2", "h3", "h4", "h5", "h6"];
    let last = cluster.clients.id(CLIENT, "h6");
    hosts.power_cycle(&machines);
    let rescue = |set: u8| {
        let chosen = (0..5).filter(|at| set >> at & 1 == 1);
        let folders: Vec<String> =
            chosen.map(|at| hosts.path(machines[at]).join("data").display().to_string()).collect();
        cluster.sh(&format!("rm -rf out; g rescue {} out", folders.join(" ")))
    };
    for set in (0..32u8).filter(|set| set.count_ones() == 3) {
        rescue(set).ok();
        cluster.sh("diff -r big out/big").ok();
    }
    for set in [0b1, 0b11] {
        let said = rescue(set).exit(1).output();
        assert!(said.contains("big/1") && said.contains(&format!("node {last}")), "{said}");
        assert_eq!(cluster.sh("ls out/big; cat out/big/note").ok().text(), "note\nsmall\n");
    }
}

/// One machine backs up what it has only a piece of. Later it alone is left: `recover` lists the large files, and the backup refills them.
#[test]
fn a_backup_refills_a_recovered_cluster_and_restores_a_new_one() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let mut cluster = start(&hosts, &[""; 3], "2+1");
    fill(&cluster, 2, 3);
    let path = |name| hosts.path("h2").join(name).display().to_string();
    let [data, usb, key] = ["data", "usb", "key"].map(path);
    let lost = ["h3", "h4"].map(|host| cluster.clients.id(CLIENT, host).to_string()).join(",");
    let add = ["backup", "add", "usb", &usb, "--every", "never", "--key-file", &key];
    cluster.clients.run("h2", &add).ok();
    hosts.kill(&["h4"]);
    cluster.clients.run("h2", &["backup", "run", "usb"]).ok();
    cluster.sh(&format!("g backup check {usb} --key-file {key}")).ok();

    hosts.kill(&["h3"]);
    wait_lasting("the warning", || cluster.sh("g recover").output().find("large files may be lost"));
    let said = cluster.sh(&format!("g recover --lost {lost} --yes")).ok().text();
    assert!(said.contains("incomplete: big/1") && !said.contains("big/note"), "{said}");
    assert!(said.contains("first add as many machines"), "{said}");
    let refill = format!("g backup refill {usb} --key-file {key} --timeout 1m");
    let lacks_machines =
        |status: &Value| status["concerns"].to_string().contains("too few machines or zones");
    cluster.status("the lack of machines", lacks_machines);
    cluster.sh(&refill).fails(5, "add machines first");
    for host in ["h3", "h4"] {
        hosts.wipe(host);
        cluster.join(host, "");
    }
    wait_lasting("the new machines", || (cluster.clients.nodes(CLIENT).len() == 3).then_some(()));
    cluster.status("enough machines", |status| !lacks_machines(status));
    cluster.sh(&refill).ok();
    cluster.same("g");

    hosts.kill(&["h2", "h3", "h4"]);
    ["h3", "h4"].into_iter().for_each(|host| hosts.wipe(host));
    fs::remove_dir_all(&data).unwrap();
    let restore =
        ["gossamer", "backup", "restore", &usb, "--key-file", &key, "--dir", &data, "--reserve", "16"];
    hosts.run("h2", &restore).ok();
    hosts.up("h2", &[]);
    cluster.clients = Clients::new(&hosts, hosts.token_now("h2"));
    cluster.clients.wait_voters(CLIENT, 1);
    cluster.same("g");
    ["h3", "h4"].into_iter().for_each(|host| cluster.join(host, ""));
    cluster.settles(3, 4 * FILE_MIB * 3 / 2);
    await_conversion(&cluster, 3, "2+1");
    cluster.same("g");
}

/// The lost machines are removed before others join.
#[test]
fn the_last_machine_refuses_large_files_and_waits_for_no_other() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let mut cluster = start(&hosts, &["--space 100MiB"; 3], "2+1");
    fill(&cluster, 2, 3);
    let lost = ["h3", "h4"].map(|host| cluster.clients.id(CLIENT, host).to_string());
    hosts.kill(&["h3", "h4"]);
    wait_lasting("the warning", || cluster.sh("g recover").output().find("large files may be lost"));
    cluster.sh(&format!("g recover --lost {} --yes", lost.join(","))).ok();
    for id in lost {
        cluster.sh(&format!("g node remove {id} --yes")).ok();
        cluster.clients = cluster.clients.renewed("h2");
    }
    let status = cluster.status("the removals", |status| {
        let concerns = status["concerns"].to_string();
        concerns.contains("there are 1 for `copies 2+1`") && concerns.contains("machines that are gone")
    });
    assert_eq!(status["space"]["capacity_bytes"].as_u64().map(|bytes| bytes >> 20), Some(97), "{status}");
    cluster.refuses(FILE_MIB, "needs at least 2 machines");
}

/// Without two of its machines, `4+1` cannot be converted. By the new table alone, nothing would seem lost.
#[test]
fn a_loss_during_a_conversion_is_judged_by_the_former_pieces() {
    let Some(hosts) = Hosts::on_loopback(6) else { return };
    let cluster = start(&hosts, &[""; 5], "4+1");
    fill(&cluster, 4, 5);
    let id = cluster.clients.id(CLIENT, "h6");
    let warns = |status: &Value| status["concerns"].to_string().contains("may be unreadable");
    let has_five_copies = |status: &Value| status["space"]["copies"] == 5;
    hosts.kill(&["h5", "h6"]);
    cluster.status("the warning", warns);
    set_copies(&cluster, "5");
    assert!(warns(&cluster.status("the new placement", has_five_copies)));
    cluster.sh(&format!("g node remove {id}")).fails(2, "may have the last copy");
    hosts.kill(&["h4"]);
    wait_lasting("the warning of recover", || {
        cluster.sh("g recover").output().find("large files may be lost")
    });

    ["h4", "h5", "h6"].into_iter().for_each(|host| hosts.up(host, &[]));
    cluster.settles(5, 5 * 4 * FILE_MIB);
    await_conversion(&cluster, 5, "5");
    hosts.kill(&["h5", "h6"]);
    assert!(!warns(
        &cluster.status("the loss", |status| has_five_copies(status) && status["tolerates"] == 0)
    ));
    cluster.same("g");
}
