//! Readers that want changes which no node knows any more.

use super::{json, read};
use crate::cluster::{Cluster, Who};

const NODE: Who = Who::Node(0);

/// The only node has lost its feed, and knows only what has changed since. A reader that wants earlier changes, or is ahead of the store,
/// gets a dedicated exit code. With `--list` it gets all files instead, and then the changes that follow.
#[test]
fn told_and_listed() {
    let mut cluster = Cluster::start(1);
    std::fs::write(cluster.dir().join("file"), "content").unwrap();
    (0..4).for_each(|number| drop(cluster.run(&["put", "file", &format!("late/{number}")]).ok()));
    cluster.terminate(NODE);
    std::fs::remove_dir_all(cluster.folder(NODE).join("catalogue/changes")).unwrap();
    cluster.start_again(NODE);
    for from in ["1", "999999999"] {
        cluster.run(&["watch", "late/", "--from", from]).fails(7, "--list");
    }

    let (mut listed, mut next) = (Vec::new(), None);
    read(&mut cluster.command(&["watch", "late/", "--json", "--list", "--from", "1"]), |line| {
        let line = json(line);
        match line["change"].as_str() {
            Some("listing") => assert!(listed.is_empty()),
            Some("listed") => listed.push((line["name"].clone(), line["version"].clone())),
            _ => next = Some(line),
        }
        next.is_none()
    });
    let there = cluster.run(&["ls", "--json", "late/"]).ok().json();
    assert_eq!(there.len(), 4);
    assert!(there.iter().map(|file| (file["name"].clone(), file["version"].clone())).eq(listed));
    let next = next.unwrap();
    assert_eq!(next["change"], "none");

    cluster.run(&["rm", "late/2"]).ok();
    let from = next["index"].to_string();
    read(&mut cluster.command(&["watch", "late/", "--json", "--from", &from]), |line| {
        let line = json(line);
        assert_eq!((&line["change"], &line["name"]), (&"removed".into(), &"late/2".into()));
        false
    });
}
