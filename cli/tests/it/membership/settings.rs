//! `gossamer config`, and how settings change the set of voters.

use std::fs;
use std::thread;
use std::time::Duration;

use gossamer_proto::level::{HIGHEST, OLDEST_SERVED};

use crate::cluster::{Cluster, Who};
use crate::content::{self, MIB};
use crate::faults::large;

/// Settings are still there on every node after all processes were killed. Invalid ones are refused and change
/// nothing.
#[test]
fn survive_everything() {
    let mut cluster = Cluster::start(3);
    let list = cluster.run(&["config"]).ok().text();
    let listed = |row: [&str; 3]| list.lines().any(|line| line.split_whitespace().take(3).eq(row));
    assert!(listed(["voters", "5", "default"]) && listed(["replace-after", "5m", "default"]), "{list}");
    assert_eq!(cluster.run(&["config", "set", "replace-after", "90s"]).ok().text(), "replace-after 1m30s\n");
    cluster.run(&["config", "set", "voters", "3"]).ok();
    for (args, word) in [
        (["set", "voters", "4"], "must be odd"),
        (["set", "voters", "9"], "1, 3, 5 or 7"),
        (["set", "voters", "many"], "not a number"),
        (["set", "replace-after", "10ms"], "at least 1s"),
        (["set", "replace-after", "soon"], "write 30s or 2m"),
        (["set", "scrub-rate", "fast"], "write 20MiB"),
        (["set", "scrub-rate", "1KiB"], "at least 1MiB"),
        (["set", "chunks", "open"], "either encrypted or plain"),
        (["set", "hook-targets", "here"], "is not a network"),
        (["set", "topics", "closed"], "either keys or open"),
        (["set", "s3-domains", "a.org,https://b.org"], "is a URL"),
        (["set", "s3-domains", "a.org:4070"], "has a port"),
        (["set", "s3-domains", "*.a.org"], "wildcard"),
        (["set", "s3-domains", "10.0.0.1"], "is an address"),
        (["set", "s3-region", "eu west"], "a short word"),
        (["set", "s3-domains", "a..org"], "not a DNS name"),
        (["set", "s3-origins", "app.lan"], "not an origin"),
        (["set", "names", "lan"], "other machines below it"),
        (["set", "address", "10.0.0.5/24"], "not an IP address"),
        (["set", "lan", "on"], "off, tls or plain"),
        (["set", "proxies", "nginx"], "is not a network"),
        (["set", "public-url", "files.lan"], "begin with https://"),
        (["set", "colour", "red"], "voters, replace-after"),
    ] {
        let ran = cluster.run(&[&["config"], &args[..]].concat()).exit(2);
        assert!(ran.stderr.contains(word) && ran.text().is_empty(), "{args:?}: {}", ran.stderr);
    }
    assert!(cluster.run(&["config", "get", "colour"]).exit(2).stderr.contains("no setting"));
    cluster.run(&["config", "get", "level"]).fails(2, "each machine keeps its own value");
    let all = [Who::Queue(0), Who::Node(0), Who::Node(1), Who::Node(2)];
    all.into_iter().for_each(|who| cluster.kill(who));
    all.into_iter().for_each(|who| cluster.start_again(who));
    cluster.wait_voters(3);
    assert_eq!(cluster.run(&["config", "get", "replace-after"]).ok().text(), "1m30s\n");
    let json = cluster.run(&["config", "--json"]).ok().json();
    let short: Vec<_> = json.iter().map(|row| (row["key"].as_str(), row["number"].as_u64())).collect();
    let expected = [
        ("voters", Some(3)),
        ("replace-after", Some(90_000)),
        ("scrub-every", Some(2_592_000_000)),
        ("scrub-rate", Some(200 << 20)),
        ("keep", Some(2_592_000_000)),
        ("keep-rows", Some(10_000_000)),
        ("compliance-max", Some(315_576_000_000)),
        ("copies", Some(0)),
        ("rebuild-after", Some(3_600_000)),
        ("far-rate", Some(0)),
        ("chunks", None),
        ("hook-targets", None),
        ("registry", None),
        ("registry-key", None),
        ("relays", None),
        ("topics", None),
        ("s3-domains", None),
        ("lan", None),
        ("s3", None),
        ("mqtt", None),
        ("mdns", None),
        ("names", None),
        ("address", None),
        ("proxies", None),
        ("public-url", None),
        ("s3-origins", None),
        ("s3-public-acls", None),
        ("shares", None),
        ("encrypted-disks", None),
        ("open-relays", None),
        ("s3-region", None),
    ];
    assert_eq!(short, expected.map(|(key, number)| (Some(key), number)));
    let set: Vec<bool> = json.iter().map(|row| row["is_default"] == false).collect();
    assert!(set[..2] == [true; 2] && !set[2..].contains(&true), "{set:?}");
    assert!(json.iter().all(|row| row["explanation"].is_string()), "{json:?}");
    cluster.wait_caught_up();
    cluster.verify();
}

/// Five voters become three, then one, then five again. Nodes that no longer vote stay as replicas, and nothing is
/// lost.
#[test]
fn fewer_voters_and_more() {
    let cluster = Cluster::start(5);
    let path = cluster.dir().join("file");
    content::write(&path, 31, 5 * MIB);
    cluster.run(&["put", path.to_str().unwrap(), "kept/large"]).ok();
    let mut before = cluster.wait_voters_count(5);
    for target in [3, 1, 5] {
        cluster.run(&["config", "set", "voters", &target.to_string()]).ok();
        let voters = cluster.wait_voters_count(target);
        let (few, many) = if target < before.len() { (&voters, &before) } else { (&before, &voters) };
        assert!(
            few.iter().all(|id| many.contains(id)),
            "nobody came in place of another: {before:?}, {voters:?}"
        );
        assert_eq!(cluster.members().len(), 5, "who votes no more stays a replica");
        before = voters;
    }
    cluster.wait_caught_up();
    cluster.verify();
    large::check(&cluster, "kept/large", 31, 5 * MIB);
}

/// A node that was started with `--hold-level` keeps a new cluster at the level of the last release, until the hold is released.
/// Meanwhile, a setting that needs the next level is refused. Once the rise is under way, the command waits for it.
#[test]
fn a_held_level() {
    let cluster = Cluster::tuned(1, 1, &["--hold-level"]);
    let program = || fs::read_to_string(cluster.folder(Who::Node(0)).join("program")).unwrap();
    let status = || cluster.run(&["status", "--json"]).ok().json().remove(0);
    let level = || status()["level"].as_u64();
    assert!(program().contains("wish hold\n"), "{}", program());
    // Longer than the leader needs to check whether the level can rise.
    thread::sleep(Duration::from_secs(5));
    let held = format!("level {HIGHEST} is held back by node 1");
    assert!(status()["concerns"].to_string().contains(&held), "{}", status());
    assert_eq!(level(), Some(OLDEST_SERVED.into()));
    let open = ["config", "set", "open-relays", "hall"];
    cluster.run(&open).fails(6, "needs level 5");
    cluster.run(&["config", "set", "level", "auto"]).ok();
    assert!(program().contains("wish auto\n"), "{}", program());
    assert_eq!(cluster.run(&open).ok().text(), "open-relays hall\n");
    cluster.run(&["config", "set", "s3-domains", "S3.Example.org., minio"]).ok();
    assert_eq!(cluster.run(&["config", "get", "s3-domains"]).ok().text(), "s3.example.org,minio\n");
    cluster.wait("the level", || (level() == Some(HIGHEST.into())).then_some(()));
}
