//! SQLite databases, with the real `sqlite3`. Its command `.system` syncs while the database is in a certain state.

use gossamer_testbed::{Need, lacks};
use serde_json::Value;

use super::laptop::{Laptop, found};
use crate::cluster::wait;
use crate::hosts::Hosts;

/// Syncs, and notes the exit code.
const SYNC: &str = ".system gossamer pair docs 2>>said; echo $? >>codes";

/// Runs `sqlite3` on a file in the paired folder, and returns what it prints.
#[track_caller]
fn run_sql(laptop: &Laptop<'_>, file: &str, commands: &[&str]) -> String {
    let quoted: Vec<String> = commands.iter().map(|command| format!("'{command}'")).collect();
    laptop.sh(&format!("sqlite3 -bail 'docs/{file}' {}", quoted.join(" "))).ok().text()
}

#[track_caller]
fn read_rows(laptop: &Laptop<'_>, file: &str) -> String {
    let text = run_sql(laptop, file, &["pragma integrity_check", "select group_concat(x) from t"]);
    text.strip_prefix("ok\n").unwrap().trim().to_owned()
}

#[track_caller]
fn list_stored(laptop: &Laptop<'_>) -> Vec<String> {
    let listed = laptop.sh("gossamer ls -r --json family/docs/").ok().json();
    let leaf = |file: &Value| file["name"].as_str().unwrap()["family/docs/".len()..].to_owned();
    listed.iter().map(leaf).collect()
}

#[track_caller]
fn assert_waits(laptop: &Laptop<'_>, file: &str, words: &str) {
    let unsynced = &laptop.status()["unsynced"];
    assert_eq!((unsynced.as_array().unwrap().len(), &unsynced[0]["name"]), (1, &file.into()), "{unsynced}");
    assert!(unsynced[0]["why"].as_str().unwrap().contains(words), "{unsynced}");
}

/// In each journal mode, a database in mid-transaction is not sent, and an open one is not replaced.
#[test]
fn only_closed_databases_travel() {
    if lacks(&[Need::Program("sqlite3")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.write("travel", "no database");
    anna.write("travel-journal", "an ordinary file");
    for mode in ["wal", "delete", "persist", "memory"] {
        let file = &format!("{mode}.db");
        let set_mode = &format!("pragma journal_mode={mode}");
        run_sql(
            &anna,
            file,
            &[set_mode, "create table t(x); create table filler(x); insert into t values (1)"],
        );
        anna.sync();
        ben.sync();

        // The small cache makes the transaction reach the disk before its commit.
        let spill = "pragma cache_size=1; begin; insert into t values (2); insert into filler values (zeroblob(300000))";
        let fetch = format!(".system gossamer get -q family/docs/{file} docs.{file}");
        run_sql(&anna, file, &[set_mode, spill, SYNC, &fetch, "commit"]);
        assert_waits(&anna, file, "in use");
        assert_eq!(read_rows(&anna, &format!("../docs.{file}")), "1");
        anna.sync();

        run_sql(&ben, file, &[set_mode, "select * from t", SYNC, "insert into t values (3)"]);
        assert_waits(&ben, file, "in use");
        ben.pair("").exit(4);
        let copy = ben.status()["conflicts"][0].as_str().unwrap().to_owned();
        assert_eq!([read_rows(&ben, file), read_rows(&ben, &copy)], ["1,2", "1,3"], "{mode}");
        ben.sh(&format!("rm 'docs/{copy}'; gossamer pair docs")).ok();
    }
    assert_eq!(anna.sh("cat codes").ok().text(), "1\n".repeat(4));
    assert_eq!(
        list_stored(&anna),
        ["delete.db", "memory.db", "persist.db", "travel", "travel-journal", "wal.db"]
    );

    // Its side file goes with a database that is deleted.
    ben.sh("rm docs/persist.db*; gossamer pair docs").ok();
    assert!(anna.path("persist.db-journal").exists());
    anna.sync();
    assert!(!anna.path("persist.db-journal").exists());
}

/// The mount has not stored its journal yet, and would apply it to the laptop's version.
#[test]
fn a_transaction_in_a_mount_holds_the_upload() {
    if lacks(&[Need::Program("sqlite3"), Need::Fuse]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, _ben) = found(&hosts);
    anna.sh("mkdir -p docs mnt").ok();
    for mode in ["delete", "wal"] {
        let file = &format!("{mode}.db");
        run_sql(
            &anna,
            file,
            &[&format!("pragma journal_mode={mode}"), "create table t(x); insert into t values (1)"],
        );
        anna.sync();
        run_sql(&anna, file, &["insert into t values (2)"]);
        let work = format!("sqlite3 -bail mnt/{file} 'begin; insert into t values (3)' '{SYNC}' commit");
        anna.sh(&format!("gossamer mount family/docs/ mnt -- {work}")).ok();
        let said = anna.sh("cat said").ok().text();
        assert!(
            said.contains(&format!("{file} is not synced: this SQLite database is in use in a mount")),
            "{said}"
        );
        anna.pair("").exit(4);
        let copy = anna.status()["conflicts"][0].as_str().unwrap().to_owned();
        assert_eq!([read_rows(&anna, file), read_rows(&anna, &copy)], ["1,3", "1,2"], "{mode}");
        anna.sh(&format!("rm 'docs/{copy}'; gossamer pair docs")).ok();
    }
}

/// The laptop sleeps during its upload, and loses its lease to a mount that begins a transaction.
#[test]
fn an_upload_ends_with_its_lease() {
    if lacks(&[Need::Program("sqlite3"), Need::Fuse]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, _ben) = found(&hosts);
    anna.sh("mkdir -p docs mnt").ok();
    run_sql(&anna, "books.db", &["create table t(x); insert into t values (1)"]);
    anna.sync();
    run_sql(
        &anna,
        "books.db",
        &["create table filler as select randomblob(6000000); insert into t values (2)"],
    );

    let upload = anna.spawn("upload", "gossamer pair docs --limit-rate 1MiB");
    wait("the lease", || anna.sh("gossamer mounts").ok().text().find("gossamer pair"));
    upload.pause().unwrap();
    let hold = ".system touch begun; for turn in $(seq 600); do [ -e ended ] || sleep 0.1; done";
    let work = format!(
        "sqlite3 -bail mnt/books.db '.timeout 30000' 'begin; insert into t values (3)' '{hold}' commit"
    );
    anna.spawn("mount", &format!("gossamer mount family/docs/ mnt -- {work}"));
    wait("the transaction", || anna.home().join("begun").exists().then_some(()));
    upload.resume().unwrap();
    anna.await_end("upload");
    anna.sh("touch ended").ok();
    anna.await_end("mount");

    anna.pair("").exit(4);
    let copy = anna.status()["conflicts"][0].as_str().unwrap().to_owned();
    assert_eq!([read_rows(&anna, "books.db"), read_rows(&anna, &copy)], ["1,3", "1,2"]);
}

/// A mount or a laptop with 0.4.0 stores a log, and then the newer database before it deletes that log. Neither a laptop nor undo puts
/// these two together. A log that was deleted with its database comes back with it.
#[test]
fn a_log_in_the_store() {
    if lacks(&[Need::Program("sqlite3")]) {
        return;
    }
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    anna.write("letter", "text");
    anna.write("letter-journal", "text");
    anna.sync();
    let store = |file: &str| format!(".system gossamer put -q outside{file} family/docs/books.db{file}");
    let create = "pragma journal_mode=wal; create table t(x); insert into t values (1)";
    run_sql(&anna, "../outside", &[create, &store("-wal"), &store("-shm"), "insert into t values (2)"]);
    anna.sh(
        "gossamer put outside family/docs/books.db; gossamer put outside family/docs/repo/.git/index.lock",
    )
    .ok();
    assert!(!ben.pair("family/docs/ --dry-run").ok().text().contains("books.db"));
    ben.pair("family/docs/").fails(1, "books.db is not synced");
    assert_waits(&ben, "books.db", "the store has a journal");
    assert!(ben.tree().keys().all(|name| !name.starts_with("books")));

    let deleted = "books.db-wal books.db-shm letter-journal repo/.git/index.lock";
    anna.sh(&format!("for name in {deleted}; do gossamer rm family/docs/$name; done")).ok();
    let undone = anna.sh("gossamer undo family/docs/ --yes 2>&1").ok().text();
    assert!(undone.contains("left out: 3 files"), "{undone}");
    assert_eq!(list_stored(&anna), ["books.db", "letter", "letter-journal"]);
    ben.sync();
    assert_eq!(read_rows(&ben, "books.db"), "1,2");

    run_sql(&anna, "../outside", &["insert into t values (3)", &store("-wal")]);
    anna.sh("gossamer rm -r --yes family/docs/; gossamer undo family/docs/ --yes").ok();
    anna.sh("gossamer get -r family/docs/ restored/").ok();
    assert_eq!(read_rows(&anna, "../restored/books.db"), "1,2,3");
    anna.sh("gossamer undo family/docs/ --yes --all; gossamer stat family/docs/repo/.git/index.lock").ok();
}
