//! Only nodes decode, so every client works unchanged, also while a machine is down.

use gossamer_testbed::{Need, lacks};

use super::{CLIENT, FILE_MIB, await_conversion, set_copies, start, sum_stored_mib};
use crate::content::{self, MIB};
use crate::hosts::{Gateway, Hosts, Release};

#[test]
fn a_client_of_the_last_release() {
    let programs = tempfile::tempdir().unwrap();
    let Some(released) = Release::last_program(programs.path()) else { return };
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = start(&hosts, &[""; 3], "2+1");
    cluster.put_with(&released, 4);
    cluster.settles(3, 4 * FILE_MIB * 3 / 2);
    cluster.same(&released);
    cluster.sh(&format!("{released} status; {released} config; {released} verify")).ok();
    hosts.kill(&["h3"]);
    cluster.put_with(&released, 2);
    cluster.same(&released);
    cluster.sh(&format!("{released} get -r big/ copy; diff -r big copy")).ok();
}

#[test]
fn s3_with_ranges_and_copies() {
    if lacks(&[Need::Program("curl")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = start(&hosts, &["--s3", "", ""], "2+1");
    let key = cluster.sh("g key add app --id app --own big/ --json").ok().json().remove(0);
    let login = Some(format!("app:{}", key["secret"].as_str().unwrap()));
    let s3 = Gateway { hosts: &hosts, host: "h2", login };
    let file = |name: &str| hosts.path(CLIENT).join(name).display().to_string();
    cluster.put(1);
    content::write(file("big/object").as_ref(), 7, 5 * MIB);
    s3.request("PUT", "big/object", &["-T", &file("big/object")]);
    cluster.settles(3, (FILE_MIB + 5) * 3 / 2);

    for down in [&[][..], &["h3"]] {
        hosts.kill(down);
        // The answer ends with its body. The range begins in the second piece of a chunk.
        s3.request("GET", "big/object", &["-r", "1600000-3699999", "-o", &file("range")]);
        s3.request("GET", "big/0", &["-o", &file("whole")]);
        cluster.sh("tail -c 2100000 range | cmp -i 0:1600000 -n 2100000 - big/object; tail -c 3M whole | cmp - big/0").ok();
    }
    s3.request("PUT", "big/copy", &["-H", "x-amz-copy-source: /big/object"]);
    content::write(file("big/later").as_ref(), 8, 2 * MIB + 1);
    s3.request("PUT", "big/later", &["-T", &file("big/later")]);
    cluster.sh("cp big/object big/copy").ok();
    cluster.same("g");
}

/// Its hash list is whole on every machine, and its content is not.
#[test]
fn a_file_of_over_a_gibibyte_is_read_with_a_machine_down_and_converted() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = start(&hosts, &[""; 3], "2+1");
    content::write(&hosts.path(CLIENT).join("image"), 1, 21 * MIB);
    cluster.sh("truncate -s 1030M image; g put image big/image").ok();
    // All zeros are one chunk.
    cluster.settles(3, 22 * 3 / 2);
    hosts.kill(&["h2"]);
    cluster.sh("g cat big/image | cmp - image").ok();
    hosts.up("h2", &[]);
    for (copies, stored_mib) in [("all", 22 * 3), ("2+1", 22 * 3 / 2)] {
        set_copies(&cluster, copies);
        cluster.settles(3, stored_mib);
        await_conversion(&cluster, 3, copies);
    }
    hosts.kill(&["h3"]);
    cluster.sh("g cat big/image | cmp - image").ok();
}

/// A commit seals all chunks of its file. Those that were stored before must not get two whole copies because of it.
#[test]
fn editing_a_large_file_with_a_machine_down_stores_only_the_change() {
    const IMAGE_MIB: usize = 48;
    if lacks(&[Need::Fuse]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = start(&hosts, &[""; 3], "2+1");
    content::write(&hosts.path(CLIENT).join("image"), 1, IMAGE_MIB * MIB);
    content::write(&hosts.path(CLIENT).join("change"), 2, 3 * MIB);
    cluster.sh("mkdir mnt; g put image big/image").ok();
    cluster.settles(3, IMAGE_MIB * 3 / 2);
    hosts.kill(&["h4"]);

    // One MiB changes through a mount, one by a put of the whole file, and one is appended.
    let edit =
        |file, from, to| format!("dd if=change of={file} bs=1M count=1 skip={from} seek={to} conv=notrunc");
    let in_mount = format!("{}; {}; cmp image mnt/image", edit("image", 0, 7), edit("mnt/image", 0, 7));
    cluster.sh(&format!("g mount big/ mnt -- sh -ec '{in_mount}'")).ok();
    cluster.sh(&format!("{}; g put image big/image", edit("image", 1, 30))).ok();
    let in_mount = format!("{}; {}", edit("image", 2, IMAGE_MIB), edit("mnt/image", 2, IMAGE_MIB));
    cluster.sh(&format!("g mount big/ mnt -- sh -ec '{in_mount}'; g cp big/image big/twin")).ok();
    cluster.sh("g cat big/image | cmp - image").ok();
    // Each of two machines has half of the file, and at most a whole copy and a piece of each change.
    let stored_mib = sum_stored_mib(&cluster);
    assert!(stored_mib <= IMAGE_MIB + 3 * 3, "{stored_mib} MiB");

    hosts.up("h4", &[]);
    cluster.status("the repair", |status| status["tolerates"] == 1);
    hosts.kill(&["h2"]);
    cluster.sh("g cat big/twin | cmp - image").ok();
}
