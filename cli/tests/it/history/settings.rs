//! `bucket`, and what the commands about history refuse.

use crate::usage::User;

#[test]
fn of_a_bucket() {
    let user = User::with_history();
    user.types("bucket worm --lock governance:1d").fails(6, "needs versioning");
    user.types("bucket worm/ --versioning on --lock compliance:1d").fails(2, "--yes");
    user.types("bucket worm/ --versioning on --lock compliance:11y --yes").fails(6, "compliance-max");
    user.types("bucket worm/ --keep off --versioning on --lock compliance:1d --yes").ok();
    assert!(
        user.types("audit")
            .ok()
            .text()
            .contains("bucket changed worm/ keep 0, versioning on, lock compliance:1d")
    );
    user.stores("worm/a", "locked");
    let stat = user.types("stat --json worm/a").ok().json().remove(0);
    assert!(stat["lock"]["mode"] == "compliance" && stat["version_id"].is_string(), "{stat}");

    let removed = user.types("rm -r --yes worm/").ok();
    user.types("purge --yes worm/").ok();
    user.undoes(&removed.stderr).ok();
    assert_eq!(user.types("cat worm/a").ok().text(), "locked");
    user.types("bucket worm/ --versioning suspended").exit(6);
    let changed = user.types("bucket worm/ --keep default --lock off --json").ok().json().remove(0);
    assert!(changed["keep_ms"] == 2_592_000_000_u64 && changed["lock"] == "on", "{changed}");
    assert!(user.types("bucket --json").ok().json().contains(&changed));
}

#[test]
fn what_is_unclear_is_refused() {
    let user = User::with_history();
    for (line, word) in [
        ("ls --at 03/04/2026", "ambiguous"),
        ("ls --at 2999-01-01", "future"),
        ("ls --at 2h --deleted", "cannot be used"),
        ("mv --at 2h abc/a abc/b", "--at"),
        ("sync --at now . abc/", "is local"),
        ("sync --at now --watch :abc/ .", "cannot be used"),
        ("get -r --version 7 abc/ out", "one file"),
        ("undo abc/ --replace", "--since"),
        ("snapshot add yesterday", "read as a time"),
        ("snapshot add 7", "log index"),
        ("purge --yes /", "\"/\""),
        ("config set keep 30", "30d"),
        ("bucket abc/ --keep 91d", "90d"),
        ("bucket abc/d/ --keep 1d", "not a bucket"),
        ("bucket abc/ --lock compliance:36h", "whole days"),
    ] {
        let ran = user.types(line).exit(2);
        assert!(ran.stderr.contains(word), "{line}: {ran:?}");
    }
}
