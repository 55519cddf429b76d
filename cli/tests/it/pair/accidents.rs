//! What a user does without meaning it.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::json;

use super::laptop::{Laptop, found, list_texts};
use crate::hosts::Hosts;

fn read_mode(laptop: &Laptop<'_>, name: &str) -> u32 {
    fs::metadata(laptop.path(name)).unwrap().permissions().mode() & 0o777
}

/// A move to a refused name and a missing disk are listed, and the store keeps their files.
#[test]
fn half_a_move_and_a_missing_disk_delete_nothing() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["one/a", "two/sub/b", "photos/c"].into_iter().for_each(|name| anna.write(name, name));
    anna.write("one/empty", "");
    anna.sync();
    let whole = anna.tree();

    let names = r#"cd docs; one=$(printf 'line\nbreak'); two=$(printf 'latin\344')"#;
    anna.sh(&format!(r#"{names}; mv one "$one"; mv two "$two""#)).ok();
    anna.pair("--yes").fails(1, "two/sub/b is not synced: it was moved to latin");
    // Each process has mounts of its own.
    anna.sh("mkdir disk; mv docs/photos/c disk; mount -t tmpfs none docs/photos; gossamer pair docs")
        .fails(1, "another file system");
    anna.pair("").fails(1, "photos is not synced: the disk that was mounted here is missing");
    ben.sync();
    assert_eq!(ben.tree(), whole);

    anna.sh(&format!(r#"{names}; mv "$one" one; mv "$two" two"#)).ok();
    anna.pair("--refetch").ok();
    assert_eq!(anna.tree(), whole);
}

/// One older file is an edit. A backup is none, with or without the state of the pair.
#[test]
fn a_backup_spreads_no_old_files() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["edited", "deleted", "a", "b", "c", "d"].into_iter().for_each(|name| anna.write(name, name));
    anna.sh("touch -d '2 days ago' docs/*").ok();
    anna.sync();
    anna.sh("tar cf whole.tar docs; tar cf files.tar docs/*; printf new >docs/edited; rm docs/deleted").ok();
    anna.sh("printf older >older; touch -d 2001-02-03 older; cp -p older docs/a").ok();
    assert_eq!(anna.sync()["stored"], 2);
    let current = anna.tree();

    anna.sh("tar xf files.tar").ok();
    anna.pair("").fails(1, "edited is not synced: it seems to come from a backup");
    anna.pair("").fails(1, "deleted is not synced");
    anna.pair("--refetch").ok();
    assert_eq!(anna.tree(), current);
    assert_eq!(anna.sh("cat docs/.gossamer-pair/rejected/*/*").ok().text(), "adeletededited");
    anna.write("edited", "newer");
    assert_eq!(anna.sync()["conflicts"], json!([]));
    let current = anna.tree();

    anna.sh("rm -r docs; tar xf whole.tar; rm docs/b").ok();
    assert!(anna.pair("").ok().stderr.contains("copy of a paired one"));
    ben.sync();
    assert_eq!((anna.tree(), ben.tree()), (current.clone(), current));
}

/// An edit follows its folder or brings it back, and a stale editor replaces nothing. All of them stay private.
#[test]
fn edits_survive_and_stay_private() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["one/a", "two/b", "gone/c", "plan"].into_iter().for_each(|name| anna.write(name, name));
    anna.sh("chmod -R go= docs/*").ok();
    anna.sync();
    ben.sync();
    anna.sh("cd docs; mv one first; printf 'b by anna' >two/b; rm -r gone; printf anna >plan").ok();
    ben.sh("cd docs; printf 'a by ben' >one/a; mv two second; printf 'c by ben' >gone/c; printf ben >plan")
        .ok();
    anna.pair("--yes").ok();
    ben.pair("").fails(4, "the version from here is now plan (conflict");
    ben.write("plan", "ben again");
    ben.pair("").fails(4, "the version from the store is now plan (conflict");
    anna.sync();
    assert_eq!(anna.tree(), ben.tree());
    assert_eq!(list_texts(&anna.tree()), ["a by ben", "anna", "b by anna", "ben", "ben again", "c by ben"]);
    assert_eq!(["first/a", "second/b"].map(|name| anna.read(name).unwrap()), ["a by ben", "b by anna"]);
    for laptop in [&anna, &ben] {
        laptop.tree().keys().for_each(|name| assert_eq!(read_mode(laptop, name) & 0o77, 0, "{name}"));
    }

    // Deleting the conflict copies ends the conflict, so the next save makes no further copy.
    anna.sh("rm docs/plan?*; printf merged >docs/plan").ok();
    assert_eq!(anna.sync()["conflicts"], json!([]));
}

/// With new times, only the state of the pair tells a backup from edits.
#[test]
fn a_backup_with_new_times_needs_the_state() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["edited", "deleted", "same"].into_iter().for_each(|name| anna.write(name, name));
    anna.sync();
    anna.sh("cp -r docs backup; printf new >docs/edited; rm docs/deleted").ok();
    anna.sync();
    let current = anna.tree();

    anna.sh("rm -r docs; cp -r backup docs").ok();
    anna.sync();
    ben.sync();
    assert_eq!([anna.tree(), ben.tree()], [current.clone(), current]);

    anna.sh("cp -r backup/* docs").ok();
    anna.sync();
    ben.sync();
    assert_eq!(
        (list_texts(&ben.tree()).join(" "), ben.trash()),
        ("deleted edited same".into(), vec!["new".into()])
    );
}

/// A link counts as a file, so it makes way for the folder, and keeps its target. If the folder was moved, the edit then follows it.
#[test]
fn a_link_in_the_place_of_an_edited_folder() {
    let Some(hosts) = Hosts::on_loopback(3) else { return };
    let (_admin, anna, ben) = found(&hosts);
    ["dropped/a", "moved/b", "target/c"].into_iter().for_each(|name| anna.write(name, name));
    anna.sync();
    ben.sync();
    anna.sh("cd docs; rm -r dropped; ln -s target dropped; mv moved new; ln -s new moved").ok();
    ["dropped/a", "moved/b"].into_iter().for_each(|name| ben.write(name, format!("{name} by ben")));
    anna.sync();
    ben.pair("").fails(4, "dropped (conflict");
    anna.sync();
    for laptop in [&anna, &ben] {
        assert_eq!(laptop.sh("cd docs; readlink dropped?* moved?*").ok().text(), "target\nnew\n");
        assert_eq!(list_texts(&laptop.tree()), ["dropped/a by ben", "moved/b by ben", "target/c"]);
        assert_eq!(["dropped/a", "new/b"].map(|name| laptop.tree().contains_key(name)), [true; 2]);
    }
}
