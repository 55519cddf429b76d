//! What `watch` prints for each kind of change.

use super::{json, read};
use crate::program::finish;
use crate::usage::User;

/// Each change is a line with the name, for people and for programs. `--from` begins with all changes of the given log entry.
#[test]
fn each_kind_of_change() {
    let user = User::new();
    std::fs::write(user.path("a"), "content").unwrap();
    let put = |name: &str| user.run(&["put", "a", name, "--json"]).ok().json()[0]["version"].to_string();
    let first = put("lines/a");
    put("lines/a");
    user.run(&["mv", "lines/a", "lines/b"]).ok();
    user.run(&["rm", "lines/b"]).ok();
    let last = put("lines/c");

    let mut printed = Vec::new();
    read(&mut user.command(&["watch", "lines/", "--from", &first]), |line| {
        printed.push(line.to_owned());
        printed.len() < 6
    });
    let expected = ["created   lines/a", "replaced  lines/a", "created   lines/b", "removed   lines/a"];
    assert_eq!(printed[..4], expected);
    assert_eq!(printed[4..], ["removed   lines/b", "created   lines/c"]);

    let mut line = None;
    read(&mut user.command(&["watch", "lines/", "--json", "--from", &last]), |text| {
        line = Some(json(text));
        false
    });
    let (line, stat) = (line.unwrap(), &user.run(&["stat", "lines/c", "--json"]).ok().json()[0]);
    assert_eq!((&line["index"], &line["change"]), (&stat["version"], &"created".into()));
    for field in ["name", "size", "version", "blake3", "modified_ms", "source_modified", "executable"] {
        assert_eq!(line[field], stat[field], "{field}");
    }
}

/// `gossamer watch | head -1` ends when `head` does, without waiting for the next change.
#[test]
fn nobody_reads_on() {
    let user = User::new();
    let mut watch = user.command(&["watch", "unread/"]).spawn().unwrap();
    drop(watch.stdout.take());
    finish(watch).ok();
}
