//! Undo with keys, and in an upgraded cluster.

use gossamer_proto::level;

use crate::content::{self, MIB};
use crate::hosts::{Clients, Hosts, Release, level_of};
use crate::program::CommandResult;

/// Runs a command on the host without a node. None of its words has a space.
#[track_caller]
fn types(clients: &Clients<'_>, line: &str) -> CommandResult {
    clients.run("h2", &line.split(' ').collect::<Vec<_>>())
}

fn key<'hosts>(clients: &Clients<'hosts>, options: &str) -> Clients<'hosts> {
    clients.add_key("h2", &options.split(' ').collect::<Vec<_>>())
}

/// A program with a writer's key overwrites, renames and deletes. It cannot destroy the history, and one command brings everything back.
#[test]
fn after_a_writer_has_overwritten_a_folder() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let owner = hosts.found("h1", "lab");
    owner.wait_level("h2", level::OLDEST_SERVED);
    let files = [("docs/a", 1, 100), ("docs/b", 2, 2 * MIB), ("docs/sub/c", 3, 100)];
    files.into_iter().for_each(|(name, seed, length)| owner.put("h2", name, seed, length));
    let whole = types(&owner, "stat --json docs/sub/c").ok().json()[0]["version"].clone();
    let writer = key(&owner, "writer --read docs/ --write docs/");
    for seed in [8, 9] {
        files.into_iter().for_each(|(name, _, length)| writer.put("h2", name, seed, length));
    }
    types(&writer, "mv docs/a docs/a.locked").ok();
    let blind = key(&owner, "blind --write docs/");
    let removed = types(&blind, "rm docs/a.locked docs/b").ok().stderr;
    assert!(
        removed.contains("may read and write")
            && removed.contains("To undo")
            && !removed.contains(&blind.token),
        "{removed}"
    );
    assert_eq!(types(&writer, "ls --deleted --json docs/b").ok().json()[0]["ended_by"], "blind");
    for line in ["purge --yes docs/", "bucket docs/ --keep off", "snapshot add s docs/"] {
        types(&writer, line).exit(6);
    }
    let reader = key(&owner, "reader --read docs/");
    for line in ["ls --deleted docs/", "undo docs/sub/c", "undo docs/b", "undo --yes docs/"] {
        types(&reader, line).exit(6);
    }
    types(&reader, "ls --at now").ok();
    types(&writer, &format!("rollback docs/ --to {whole} --yes")).fails(6, "own");

    types(&writer, "undo docs/ --since 1h --replace --yes").ok();
    files.into_iter().for_each(|(name, seed, length)| reader.check("h2", name, seed, length));
}

/// A move names the rights that it leaves behind, and its advice works. A key takes along only what it may grant.
#[test]
fn rights_of_a_moved_folder() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let owner = hosts.found("h1", "lab");
    owner.wait_level("h2", level::OLDEST_SERVED);
    owner.put("h2", "docs/a/f", 1, 100);
    let reader = key(&owner, "reader --read docs/a/");
    let warned = types(&owner, "mv -r docs/a docs/b").ok().stderr;
    types(&reader, "cat docs/b/f").exit(6);
    types(&owner, warned.lines().last().unwrap().split_once(": gossamer ").expect(&warned).1).ok();
    reader.check("h2", "docs/b/f", 1, 100);
    types(&owner, "mv -r --with-rights docs/b docs/c").ok();
    reader.check("h2", "docs/c/f", 1, 100);

    let mover = key(&owner, "mover --own docs/c/ --read docs/ --write docs/");
    types(&mover, "mv -r --with-rights docs/c/ docs/d/").fails(6, "left behind: the right of reader");
    types(&reader, "cat docs/d/f").exit(6);
    types(&owner, "link docs/d/").ok();
    types(&owner, "rm -r --yes docs/").ok();
    owner.put("h2", "docs/d/later", 1, 100);
    assert!(types(&owner, "link ls").ok().text().contains("asleep"));
}

/// A renamed top folder keeps its quota, undo period and schedule. A key that cannot carry them moves nothing.
#[test]
fn safeguards_of_a_renamed_bucket() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let owner = hosts.found("h1", "lab");
    owner.wait_level("h2", level::OLDEST_SERVED);
    owner.put("h2", "old/a/f", 1, 100);
    for line in [
        "quota set old/ --size 1GiB",
        "bucket old/ --keep 60d",
        "snapshot schedule add old-a old/a/ --every 1d --keep-daily 7",
    ] {
        types(&owner, line).ok();
    }
    let mover = key(&owner, "mover --own old/ --own new/");
    let refused = types(&mover, "mv -r old/ new/");
    assert!(refused.code != 0 && refused.stderr.contains("nothing was moved"), "{refused:?}");
    owner.check("h2", "old/a/f", 1, 100);

    types(&owner, "mv -r old/ new/").ok();
    owner.check("h2", "new/a/f", 1, 100);
    assert_eq!(types(&owner, "quota ls new/ --json").ok().json()[0]["max_bytes"], 1 << 30);
    assert_eq!(types(&owner, "bucket new/ --json").ok().json()[0]["keep_ms"], 60 * 86_400_000u64);
    let schedules = types(&owner, "snapshot schedule ls --json").ok().json();
    assert!(schedules.len() == 1 && schedules[0]["folder"] == "new/a/", "{schedules:?}");
}

/// Ransomware overwrites and renames a file, so its link waits for the wrong content. A rollback says so, and its advice works.
#[test]
fn rights_after_a_rollback() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let owner = hosts.found("h1", "lab");
    owner.wait_level("h2", level::OLDEST_SERVED);
    owner.put("h2", "docs/a", 1, 100);
    types(&owner, "link docs/a").ok();
    types(&owner, "snapshot add before docs/").ok();
    owner.put("h2", "docs/a", 2, 100);
    types(&owner, "mv docs/a docs/a.locked").ok();
    owner.put("h2", "docs/new/b", 3, 100);
    key(&owner, "anna --read docs/new/");

    let said = types(&owner, "rollback docs/ --to before --yes").ok().stderr;
    assert!(said.contains("anna has a right to docs/new/"), "{said}");
    assert!(types(&owner, "key ls").ok().text().contains("asleep"));
    types(&owner, said.lines().find_map(|line| line.split_once("made for: gossamer ")).expect(&said).1).ok();
    assert!(!types(&owner, "key ls").ok().text().contains("asleep"));
}

/// The file is larger than what a download fetches ahead, and is replaced while the download waits for its pipe.
#[test]
fn a_download_outlasts_its_file() {
    let Some(hosts) = Hosts::on_loopback(2) else { return };
    let owner = hosts.found("h1", "lab");
    owner.wait_level("h2", level::OLDEST_SERVED);
    let reader = key(&owner, "reader --read films/");
    let path = hosts.path("h2").join("film");
    let film = path.to_str().unwrap();
    content::write(&path, 1, 128 * MIB);
    let script = r#"gossamer --token "$1" cat films/a |
        { dd bs=1 count=1 && echo new | gossamer --token "$2" put - films/a >&2 && cat; } | cmp - "$3""#;
    for keep in ["3d", "0"] {
        owner.run("h2", &["config", "set", "keep", keep]).ok();
        owner.run("h2", &["put", film, "films/a"]).ok();
        types(&owner, "purge --yes films/").ok();
        hosts.run("h2", &["sh", "-c", script, "sh", &reader.token, &owner.token, film]).ok();
    }
}

/// Deleting works as before until undo is turned on.
#[test]
fn in_an_upgraded_cluster() {
    for release in Release::all() {
        let Some(hosts) = Hosts::on_loopback(2) else { return };
        let programs = tempfile::tempdir().unwrap();
        let released = release.program(programs.path());
        if level_of(&released) >= level::HISTORY {
            continue;
        }
        hosts.up_with(&released, "h1", &["--cluster", "lab"]);
        let clients = Clients::new(&hosts, hosts.token("h1"));
        hosts.run("h2", &[&released, "--token", &clients.token, "put", "/etc/services", "old/file"]).ok();
        hosts.end("h1");
        hosts.up("h1", &[]);
        clients.wait_voters("h2", 1);
        types(&clients, "config set level now").ok();
        clients.wait_level("h2", level::HIGHEST);

        types(&clients, "snapshot add s").ok();
        assert_eq!(types(&clients, "config get keep").ok().text(), "0\n");
        ["try/a", "try/b", "try/c"].into_iter().for_each(|name| clients.put("h2", name, 1, 10));
        for line in ["rm try/a try/b", "rm -r --yes try/"] {
            assert!(!types(&clients, line).ok().stderr.contains("undo"));
        }
        types(&clients, "undo try/a").fails(3, "undo is off");
        assert_eq!(types(&clients, "config set keep 3d").ok().text(), "keep 3d\n");
        clients.put("h2", "try/a", 2, 10);
        types(&clients, "rm try/a").ok();
        types(&clients, "undo try/a").ok();
        clients.check("h2", "try/a", 2, 10);
    }
}
