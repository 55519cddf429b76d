//! Backups as docs/operations/backup.md describes them, up to the loss of all machines.

mod health;
mod jobs;
mod lost;
mod spread;

use std::fs;
use std::path::PathBuf;

use gossamer_testbed::install;
use tempfile::TempDir;

use crate::cluster::{wait, wait_lasting};
use crate::content;
use crate::hosts::{Clients, Hosts};
use crate::program::CommandResult;

const FORMAT: &str = include_str!("../../../../docs/design/backup-format.md");
const MACHINES: [&str; 3] = ["h1", "h2", "h3"];

fn path(hosts: &Hosts, host: &str, name: &str) -> String {
    hosts.path(host).join(name).display().to_string()
}

/// Runs `gossamer backup` with words that have no blanks.
#[track_caller]
fn backup(clients: &Clients<'_>, host: &str, words: &str) -> CommandResult {
    clients.run(host, &Vec::from_iter(["backup"].into_iter().chain(words.split(' '))))
}

/// A folder that is on another file system than the data folders.
fn other_disk() -> TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap()
}

/// A follower backs up to the S3 gateway of another cluster, and is killed meanwhile. Then all machines are erased, and come back.
#[test]
fn all_machines_lost() {
    let Some(hosts) = Hosts::on_loopback(4) else { return };
    let far = hosts.found_with("h4", &["--cluster", "far", "--s3", "--plain"]);
    let clients = hosts.found("h1", "lab");
    clients.up(&MACHINES[1..]);
    clients.wait_voters("h4", 3);
    clients.run("h1", &["token", "new"]).ok();
    let clients = clients.renewed("h1");
    clients.put("h4", "trips/a", 1, 3 << 20);
    clients.run("h4", &["snapshot", "add", "before"]).ok();
    clients.put("h4", "trips/a", 2, 100);
    let app = clients.run("h4", &["key", "add", "app", "--own", "trips/"]).ok().text();

    far.put("h4", "safe/other", 1, 1);
    let secret = far.run("h4", &["key", "add", "lab", "--id", "lab", "--own", "safe/"]).ok().text();
    let (key, credentials) = (path(&hosts, "h4", "key"), path(&hosts, "h4", "credentials"));
    let target = ["http://127.0.0.1:4070/safe/lab", "--credentials", &credentials, "--key-file", &key];
    let add =
        |host| clients.run(host, &[&["backup", "add", "far", "--limit-rate", "2MiB"], &target[..]].concat());
    fs::write(&credentials, "AWS_ACCESS_KEY_ID=lab\nAWS_SECRET_ACCESS_KEY=wrong").unwrap();
    add("h2").fails(6, "refuses the credentials");
    fs::write(&credentials, format!("AWS_ACCESS_KEY_ID=lab\nAWS_SECRET_ACCESS_KEY={secret}")).unwrap();
    add("h4").fails(6, "no data folder");
    add("h2").ok();
    hosts.run("h4", &["gossamer", "--token", app.trim(), "backup", "rm", "far"]).exit(6);

    hosts.spawn("h4", "run", &["gossamer", "--token", &clients.token, "backup", "run"], &[]);
    let job = || clients.run("h1", &["backup", "ls", "--json"]).ok().json().remove(0);
    wait("the run to begin", || Some(job()).filter(|job| job["running"] == true || job["age_ms"].is_u64()));
    hosts.power_cycle(&["h2"]);
    clients.up(&["h2"]);
    wait_lasting("the run to be resumed", || job()["age_ms"].as_u64());
    let shown = || {
        let list = |args: [&str; 2]| clients.run("h4", &[&args[..], &["--json"]].concat()).ok().json();
        let mut lists = [["key", "ls"], ["ls", "trips/"], ["snapshot", "ls"]].map(list);
        // A use may have been noted after the backup began.
        lists[0].iter_mut().for_each(|key| drop(key.as_object_mut().unwrap().remove("last_used")));
        lists
    };
    let before = shown();
    clients.put("h4", "trips/too-late", 3, 100);

    let restore = |dir| {
        hosts.run(
            "h3",
            &[
                &["gossamer", "backup", "restore", "--reserve", "64", "--dir", &path(&hosts, "h3", dir)],
                &target[..],
            ]
            .concat(),
        )
    };
    restore("second").fails(6, "still answers");
    hosts.power_cycle(&MACHINES);
    restore("data").fails(6, "not empty");
    MACHINES.iter().for_each(|host| fs::remove_dir_all(hosts.path(host).join("data")).unwrap());
    restore("data").ok();
    hosts.up("h3", &[]);
    MACHINES[..2].iter().for_each(|host| hosts.up(host, &["--token", &clients.token, "--new"]));
    clients.wait_voters("h4", 3);
    assert_eq!(shown(), before);
    let old = hosts.run("h4", &["gossamer", "--token", app.trim(), "cat", "--at", "before", "trips/a"]).ok();
    assert!(old.stdout == content::bytes(1, 3 << 20));
    clients.put("h4", "trips/after", 4, 100_000);
    clients.verify("h4", 3);
    assert!(clients.run("h4", &["audit"]).ok().text().contains("cluster restored"));
    assert_eq!(clients.run("h4", &["backup", "resume", "--json"]).ok().json()[0]["resumed"], true);
    add("h1").ok();
    assert!(
        clients.run("h4", &["backup", "run", "--json"]).ok().json()[0]["written_bytes"].as_u64().unwrap()
            < 1 << 20
    );
}

/// A scheduled job loses its disk. Files come back by `get`, by the script in the documentation, and by a restore despite damage.
#[test]
fn folder() {
    let Some(_) = install("cli/tests/it/backup/install") else { return };
    let Some(hosts) = Hosts::on_loopback(1) else { return };
    let clients = hosts.found("h1", "lab");
    let [usb, away, key, out, data] =
        ["usb", "away", "key", "out", "data"].map(|name| path(&hosts, "h1", name));
    let files = [("trips/large", 3_000_000), ("trips/ä/small", 100), ("trips/empty", 0)];
    files.iter().for_each(|(name, length)| clients.put("h1", name, 1, *length));
    fs::write(&key, clients.run("h1", &["backup", "add", "usb", &usb, "--every", "1s"]).ok().stdout).unwrap();
    wait_lasting("a scheduled run", || clients.status("h1")?["backups"][0]["age_ms"].as_u64());

    fs::rename(&usb, &away).unwrap();
    clients.run("h1", &["backup", "run", "usb"]).fails(1, "not mounted");
    for (page, text) in
        [("/metrics", "gossamer_backup_overdue{name=\"usb\"} 1"), ("/api/cluster", "usb OVERDUE")]
    {
        wait_lasting(text, || hosts.http_get("h1", page).contains(text).then_some(()));
    }
    assert!(clients.run("h1", &["status"]).ok().text().contains("usb OVERDUE") && !fs::exists(&usb).unwrap());
    clients.run("h1", &["backup", "rm", "usb"]).ok();
    wait("the secrets to be removed", || fs::metadata(format!("{data}/backup-jobs/usb")).err());
    assert_eq!(
        clients.run("h1", &["backup", "key", "usb"]).ok().stdout,
        fs::read(&key).unwrap(),
        "it was only printed"
    );
    hosts.end("h1");
    fs::remove_dir_all(&data).unwrap();

    let backup = |action, args: &[&str]| {
        hosts.run("h1", &[&["gossamer", "backup", action, &away, "--key-file", &key], args].concat())
    };
    backup("check", &[]).ok();
    backup("get", &["/", &out]).ok();
    backup("get", &["trips/ä/small", &out]).ok();
    assert_eq!(fs::read(format!("{out}/small")).unwrap(), content::bytes(1, 100));
    backup("get", &["trips/larg", &out]).exit(3);
    backup("get", &["/", &out, "--at", "2d"]).exit(7);
    let script = FORMAT.split("```").find_map(|block| block.strip_prefix("python\n")).unwrap();
    for (name, length) in files {
        let extracted = hosts.run("h1", &["python3", "-c", script, &away, &key, name]).ok().stdout;
        assert!(
            extracted == content::bytes(1, length) && extracted == fs::read(format!("{out}/{name}")).unwrap(),
            "{name}"
        );
    }

    let list = |folder: PathBuf| fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let packs = list(format!("{away}/packs/2").into()).flat_map(list);
    let pack = packs.max_by_key(|pack| pack.metadata().unwrap().len()).unwrap();
    let mut damaged = fs::read(&pack).unwrap();
    damaged[1_500_000] ^= 1;
    fs::write(pack, damaged).unwrap();
    for (action, args) in [
        ("check", &[][..]),
        ("get", &["trips", &format!("{out}/again")][..]),
        ("restore", &["--dir", &data, "--reserve", "64"][..]),
    ] {
        let said = backup(action, args).exit(1).output();
        assert!(
            said.contains("trips/large") && said.contains(".tar is damaged") && !said.contains("small"),
            "{said}"
        );
    }
    hosts.up("h1", &[]);
    clients.check("h1", "trips/ä/small", 1, 100);
    clients.run("h1", &["stat", "trips/large"]).exit(3);

    let add =
        |key: &str| clients.run("h1", &["backup", "add", "new", &usb, "--every", "never", "--key-file", key]);
    add(&format!("{usb}/key")).fails(2, "is inside the target");
    add(&key).ok();
    clients.run("h1", &["backup", "run", "new"]).ok();
    fs::write(format!("{usb}/owner"), "?").unwrap();
    assert!(clients.run("h1", &["backup", "check", "new"]).exit(1).output().contains("added again"));
    wait_lasting("the warning", || {
        clients.status("h1")?["backups"][0]["problem"].as_str()?.find("found damage")
    });
    add(&key).ok();
    clients.run("h1", &["backup", "run", "new"]).ok();
    clients.run("h1", &["backup", "check", "new"]).ok();
    clients.verify("h1", 1);
    assert_put_asks_without_undo(&clients, &format!("{usb} --key-file {key}"));
}

/// A writer may take no snapshot. Where undo is off too, `backup put` asks before it replaces a file.
fn assert_put_asks_without_undo(owner: &Clients<'_>, target: &str) {
    let name = "trips/ä/small";
    let writer = owner.add_key("h1", &["writer", "--read", "trips/", "--write", "trips/"]);
    let put = format!("put {target} {name} --replace");
    owner.put("h1", name, 2, 200);
    assert!(backup(&writer, "h1", &put).ok().stderr.contains("only undo keeps what is replaced"));

    owner.run("h1", &["bucket", "trips/", "--keep", "off", "--yes"]).ok();
    owner.put("h1", name, 2, 200);
    backup(&writer, "h1", &put).fails(2, "add --yes to replace files permanently, because undo is off");
    owner.check("h1", name, 2, 200);
    backup(&writer, "h1", &format!("{put} --yes")).ok();
    owner.check("h1", name, 1, 100);
}
