//! The setting and the machines change while the cluster serves.

use std::{fs, thread};

use super::{CLIENT, FILE_MIB, Spread, await_conversion, set_copies, start};
use crate::cluster::wait_lasting;
use crate::content::{self, MIB};
use crate::hosts::{Disk, Hosts};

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

    for copies in [tight, roomy, tight] {
        set_copies(&cluster, copies);
        cluster.clients.put(CLIENT, "other/meanwhile", copies.len() as u64, 100_000);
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
