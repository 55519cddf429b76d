//! `--service`. The tests start the command of the unit themselves.

use std::fs;
use std::path::PathBuf;

use super::laptop::{Laptop, found};
use crate::cluster::wait;
use crate::hosts::Hosts;

/// The files in a folder below `~/.config`.
fn list_config(laptop: &Laptop<'_>, folder: &str) -> Vec<PathBuf> {
    fs::read_dir(laptop.home().join(".config").join(folder))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect()
}

/// Installs the service, and starts it without the user's credential. Returns its key.
fn start_service(laptop: &Laptop<'_>) -> String {
    laptop.pair("family/docs/ --service").ok();
    laptop.await_end("pair");
    let unit = fs::read_to_string(&list_config(laptop, "systemd/user")[0]).unwrap();
    let key = fs::read_to_string(&list_config(laptop, "gossamer/pairs")[0])
        .unwrap()
        .lines()
        .next()
        .unwrap()
        .to_owned();
    assert!(key != laptop.token && !unit.contains(&key) && !unit.contains(&laptop.token), "{unit}");
    assert!(laptop.calls("systemctl").contains("--user restart gossamer-pair-docs-"));
    let command = unit.lines().find_map(|line| line.strip_prefix("ExecStart=")).unwrap();
    laptop.spawn("pair", &format!("env -u GOSSAMER_TOKEN -u GOSSAMER_QUEUE {command}"));
    key
}

/// A person's service has a child key that can only use files; that of the token has a key for its folder. Each ends with its service.
#[test]
fn keys_of_services() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (admin, mut anna, ben) = found(&hosts);
    anna.token = admin.add_key("h1", &["anna", "--own", "family/"]).token;
    anna.write("a", "first");
    let annas_key = start_service(&anna);
    let bens_key = start_service(&ben);
    ben.await_content("a", Some("first"));
    ben.sh("mv docs/a docs/b").ok();
    anna.await_content("b", Some("first"));
    anna.sh("mv docs/b docs/c").ok();
    ben.await_content("c", Some("first"));
    anna.sh(&format!("gossamer --token {annas_key} snapshot add x family/")).exit(6);
    ben.sh(&format!("echo | gossamer --token {bens_key} put - family/beside")).exit(6);

    // A running service learns of exclusions, and does what the short form asks for.
    anna.pair("--exclude '*.tmp'").ok();
    anna.write("d.tmp", "");
    anna.pair("").ok();
    admin.run("h1", &["stat", "family/docs/d.tmp"]).exit(3);
    assert_eq!(anna.status()["running"], true);
    anna.pair("--dry-run").fails(6, "is running");

    let listed = anna.sh("gossamer session ls").ok().text();
    assert!(listed.contains("pair key") && listed.contains("docs on h2"), "{listed}");
    anna.sh(&format!("gossamer session end {}", listed.split(' ').next().unwrap())).ok();
    anna.write("c", "refused");
    wait("a notification", || anna.calls("notify-send").find("is not synced"));
    anna.pair("--status").exit(6);
    start_service(&anna);
    ben.await_content("c", Some("refused"));

    anna.pair("--service --remove").ok();
    anna.pair("--service --remove").fails(3, "no service");
    assert_eq!(anna.sh("gossamer session ls").ok().text(), "");
    assert!(admin.run("h1", &["key", "ls"]).ok().text().contains("pair-h3-"));
    ben.pair("--end").ok();
    assert!(!admin.run("h1", &["key", "ls"]).ok().text().contains("pair-h3-"));
    for laptop in [&anna, &ben] {
        assert!(
            list_config(laptop, "systemd/user").is_empty()
                && list_config(laptop, "gossamer/pairs").is_empty()
        );
        assert!(laptop.calls("systemctl").contains("disable --now"));
    }
}
