//! Clusters in which not every machine stores everything: `copies N`, and two machines with an arbiter. [`parity`] has those with `copies K+M`.

mod parity;

use std::fs;
use std::time::{Duration, Instant};

use gossamer_proto::level;
use gossamer_testbed::{Need, lacks};
use serde_json::Value;

use crate::cluster::wait_lasting;
use crate::content::{self, MIB};
use crate::hosts::{Clients, Hosts, Release, level_of};
use crate::program::CommandResult;

/// The host without a node.
const CLIENT: &str = "h1";
const FILE_MIB: usize = 3;

/// A cluster that was founded on h2.
struct Spread<'hosts> {
    hosts: &'hosts Hosts,
    clients: Clients<'hosts>,
}

impl<'hosts> Spread<'hosts> {
    /// Starts a machine for each line of options.
    fn start(hosts: &'hosts Hosts, machines: &[&str]) -> Self {
        let spread = Spread { hosts, clients: hosts.found_with("h2", &words(machines[0])) };
        for (number, options) in (3..).zip(&machines[1..]) {
            spread.join(&format!("h{number}"), options);
        }
        spread.clients.wait_voters(CLIENT, machines.len() as u64);
        spread.clients.wait_level(CLIENT, level::OLDEST_SERVED);
        spread
    }

    fn join(&self, host: &str, options: &str) {
        self.hosts.up(host, &[&["--token", &self.clients.token][..], &words(options)].concat());
    }

    /// Runs a line of shell in the client's folder. `g` is the program.
    #[track_caller]
    fn sh(&self, line: &str) -> CommandResult {
        let script = format!(r#"cd "$1"; export GOSSAMER_TOKEN="$2"; g() {{ gossamer "$@"; }}; {line}"#);
        self.hosts.run(
            CLIENT,
            &["sh", "-ec", &script, "sh", self.hosts.path(CLIENT).to_str().unwrap(), &self.clients.token],
        )
    }

    /// Stores further files in the bucket `big`, and keeps them in a folder of that name.
    #[track_caller]
    fn put(&self, count: usize) {
        self.put_with("g", count);
    }

    #[track_caller]
    fn put_with(&self, program: &str, count: usize) {
        let dir = self.hosts.path(CLIENT).join("big");
        fs::create_dir_all(&dir).unwrap();
        let first = fs::read_dir(&dir).unwrap().count();
        for number in first..first + count {
            content::write(&dir.join(number.to_string()), number as u64, FILE_MIB * MIB);
        }
        self.sh(&format!("cd big; {program} put -r . big/")).ok();
    }

    /// Gets and compares all of them.
    #[track_caller]
    fn same(&self, program: &str) {
        self.sh(&format!(r#"for file in big/*; do {program} cat "$file" | cmp - "$file"; done"#)).ok();
    }

    #[track_caller]
    fn status(&self, what: &str, is_there: impl Fn(&Value) -> bool) -> Value {
        wait_lasting(what, || self.clients.status(CLIENT).filter(&is_there))
    }

    /// Waits until so many nodes store so much together, and nothing is on its way.
    #[track_caller]
    fn settles(&self, count: usize, mebibytes: usize) {
        wait_lasting(&format!("{count} nodes with {mebibytes} MiB"), || {
            let nodes = self.clients.nodes(CLIENT);
            let sum =
                |field: &str| nodes.iter().filter_map(|node| node[field].as_u64()).sum::<u64>() as usize;
            ((nodes.len(), sum("stored_bytes") / MIB, sum("missing_chunks"), sum("surplus_bytes"))
                == (count, mebibytes, 0, 0))
                .then_some(())
        });
    }

    /// Expects a file of this size to be refused, well before the client would give up.
    #[track_caller]
    fn refuses(&self, mebibytes: usize, why: &str) {
        content::write(&self.hosts.path(CLIENT).join("huge"), 1000, mebibytes * MIB);
        let began = Instant::now();
        self.sh("g put huge other/huge --timeout 5m").fails(1, why);
        assert!(began.elapsed() < Duration::from_secs(30));
    }
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

/// The arbiter has the second copy while a machine is down, so the other one may die as soon as that is back.
#[test]
fn two_machines_and_an_arbiter() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = Spread::start(&hosts, &["", "", "--arbiter --space 10MiB"]);
    cluster
        .status("the arbiter to be listed", |status| status["space"].is_object() && status["tolerates"] == 1);
    cluster.put(4);
    cluster.settles(3, 2 * 4 * FILE_MIB);

    let id = cluster.clients.id(CLIENT, "h3");
    hosts.kill(&["h3"]);
    cluster.put(2);
    cluster.refuses(12, &format!("node {id}"));
    cluster.status("a warning", |status| {
        status["concerns"].to_string().contains("the arbiter takes second copies")
    });
    hosts.kill(&["h2", "h4"]);
    ["h3", "h4"].into_iter().for_each(|host| hosts.up(host, &[]));
    cluster.same("g");

    hosts.up("h2", &[]);
    wait_lasting("the arbiter to be empty", || {
        cluster
            .clients
            .nodes(CLIENT)
            .into_iter()
            .find(|node| node["duty"] == "arbiter" && node["stored_bytes"] == 0)
    });
    cluster.clients.verify(CLIENT, 3);

    // Another arbiter gets the vote of one that is lost.
    cluster.sh("g config set replace-after 2s").ok();
    hosts.kill(&["h4"]);
    hosts.wipe("h4");
    cluster.status("the loss", |status| status["tolerates"] == 0);
    cluster.join("h4", "--arbiter");
    cluster.status("the new arbiter to vote", |status| status["tolerates"] == 1);
}

/// A zone is lost and rebuilt, a machine is drained, and at last more machines are lost than there are copies.
#[test]
fn two_copies_on_uneven_machines() {
    let Some(hosts) = Hosts::on_loopback(6) else { return };
    let in_cellar = "--space 40MiB --zone cellar";
    let mut cluster =
        Spread::start(&hosts, &["--space 160MiB", "--space 80MiB", "--space 80MiB", in_cellar, in_cellar]);
    cluster.put(6);
    cluster.sh("g config set copies 2").fails(2, "--yes");
    cluster.sh("g config set copies 6 --yes").fails(6, "the cluster has 5");
    cluster.sh("g config set copies 2 --yes; g config set rebuild-after 3s").ok();
    cluster.put(10);
    cluster.settles(5, 2 * 16 * FILE_MIB);
    cluster.same(&format!("g --token {}", cluster.sh("g key add reader --read big/").ok().text().trim()));
    assert_eq!(cluster.sh("g put big/0 other/again --json").ok().json()[0]["sent_bytes"], 0);
    cluster.sh("g config set copies all").fails(6, "has space for 40.0 MiB");
    cluster.status("one machine to spare", |status| {
        status["tolerates"] == 1 && status["space"]["capacity_bytes"].as_u64() > Some(190 << 20)
    });

    cluster.put(1);
    hosts.kill(&["h5", "h6"]);
    cluster.same("g");
    cluster.put(1);
    cluster.settles(3, 2 * 18 * FILE_MIB);
    ["h5", "h6"].into_iter().for_each(|host| hosts.up(host, &[]));
    cluster.settles(5, 2 * 18 * FILE_MIB);

    let id = cluster.clients.id(CLIENT, "h6");
    cluster.sh(&format!("g node remove {id}")).fails(2, "node drain");
    cluster.sh(&format!("g node drain {id}; g node remove {id} --yes")).ok();
    cluster.clients = cluster.clients.renewed("h2");
    cluster.settles(4, 2 * 18 * FILE_MIB);
    cluster.clients.verify(CLIENT, 4);

    for host in ["h2", "h3"] {
        hosts.end(host);
        fs::remove_dir_all(hosts.path(host).join("data/extents")).unwrap();
    }
    ["h2", "h3"].into_iter().for_each(|host| hosts.up(host, &[]));
    let told = wait_lasting("lost files", || {
        Some(cluster.sh("g verify").stderr).filter(|told| told.contains("lost: big/"))
    });
    for name in told.lines().filter_map(|line| line.strip_prefix("lost: big/")) {
        fs::remove_file(hosts.path(CLIENT).join("big").join(name)).unwrap();
    }
    cluster.same("g");
}

/// Nine tenths of the computed capacity can be used. Then a put is refused, until files are deleted and undo has given way.
#[test]
fn a_full_cluster() {
    if lacks(&[Need::LongRun]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = Spread::start(&hosts, &["--space 160MiB", "--space 120MiB", "--space 80MiB"]);
    cluster.sh("g config set copies 2 --yes").ok();
    cluster.put(180 * 9 / 10 / FILE_MIB);
    cluster.status("the figures", |status| status["space"]["used_bytes"].as_u64() >= Some(162 << 20));
    cluster.refuses(20, "are free with 2 copies");
    cluster.sh("g config set copies 3").fails(6, "has space for 80.0 MiB");
    cluster.sh("g rm big/1? big/2?; rm big/1? big/2?; g put huge other/huge --timeout 2m; g cat other/huge | cmp - huge").ok();
    cluster.same("g");
}

/// A file fits into the cluster, but not on the two machines that are left.
#[test]
fn undo_gives_way_on_full_machines() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = Spread::start(&hosts, &["--space 60MiB"; 3]);
    cluster.sh("g config set copies 2 --yes").ok();
    cluster.put(20);
    cluster.settles(3, 2 * 20 * FILE_MIB);
    hosts.kill(&["h4"]);
    cluster.refuses(22, "is full");
    cluster.sh("g rm big/1? big/[1-9]; rm big/1? big/[1-9]; g put huge other/huge --timeout 100s").ok();
    cluster.sh("g cat other/huge | cmp - huge").ok();
    cluster.same("g");
}

/// Its hash list is on every machine, and its content is not.
#[test]
fn a_file_of_over_a_gibibyte() {
    if lacks(&[Need::LongRun]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let cluster = Spread::start(&hosts, &[""; 3]);
    content::write(&hosts.path(CLIENT).join("image"), 1, 20 * MIB);
    cluster.sh("g config set copies 2 --yes; truncate -s 1030M image; g put image other/image").ok();
    cluster.settles(3, 2 * 21);
    hosts.kill(&["h2"]);
    cluster.sh("g cat other/image | cmp - image").ok();
}

/// What a released program has stored is spread, too, and a client of 0.4.0 reads it through any node. Then every machine gets everything again.
#[test]
fn in_an_upgraded_cluster() {
    for release in Release::all() {
        let Some(hosts) = Hosts::on_loopback(4) else { return };
        let programs = tempfile::tempdir().unwrap();
        let released = release.program(programs.path());
        hosts.up_with(&released, "h2", &[]);
        let cluster = Spread { hosts: &hosts, clients: Clients::new(&hosts, hosts.token("h2")) };
        cluster.put_with(&released, 6);
        hosts.end("h2");
        cluster.clients.up(&["h2", "h3", "h4"]);
        cluster.clients.wait_voters(CLIENT, 3);
        cluster.sh("g config set level now").ok();
        cluster.clients.wait_level(CLIENT, level::OLDEST_SERVED);
        cluster.sh("g config set copies 2 --yes").ok();
        cluster.settles(3, 2 * 6 * FILE_MIB);
        cluster.same(if level_of(&released) >= level::OLDEST_SERVED { &released } else { "g" });
        cluster.sh("g config set copies all").ok();
        cluster.put(4);
        cluster.settles(3, 3 * 10 * FILE_MIB);
        cluster.status("the table to be removed", |status| status["space"].is_null());
        cluster.put(1);
        cluster.same("g");
    }
}
