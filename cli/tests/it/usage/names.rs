//! File names: any text, and never treated as paths.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use super::User;
use crate::content;

/// Names in any alphabet, with spaces, quotes, emoji, and up to 1024 bytes come back unchanged.
#[test]
fn any_script() {
    let user = User::new();
    let longest = format!("any/{}", "名/".repeat(250));
    let longest = format!("{longest}{}", "x".repeat(1024 - longest.len()));
    let keys = [
        "any/with space",
        "any/日本語/ファイル.txt",
        "any/नमस्ते",
        "any/שלום",
        "any/🦀👩‍🚀",
        "any/-dash 'quote' \"double\" $(x) \\ %41",
        "any/..x/...",
        &longest,
    ];
    for (key, seed) in keys.into_iter().zip(2_000..) {
        let content = content::bytes(seed, 100);
        assert_eq!(user.feed(&["put", "-", key], &content).ok().text(), format!("{key}\n"));
        assert!(user.run(&["cat", key]).ok().stdout == content, "{key}");
    }
    let listed = user.run(&["ls", "-r", "--json", "any/"]).ok().json();
    let mut expected = keys.to_vec();
    expected.sort_unstable();
    let listed: Vec<&str> = listed.iter().map(|file| file["name"].as_str().unwrap()).collect();
    assert_eq!(listed, expected, "in the order of their bytes");
}

/// A file that was stored as `12:30.txt` is found under this name by every command, although a colon may also follow the name of a cluster.
/// The rule for targets is stricter, so that nothing meant for another cluster is stored in the local cluster.
#[test]
fn colons() {
    let user = User::new();
    for (file, other) in [("12:30.txt", "13:15.txt"), ("note:x", "note:y"), ("C:", "D:")] {
        std::fs::write(user.path(file), file).unwrap();
        let full = format!("files/{file}");
        assert_eq!(user.run(&["put", file]).ok().text(), format!("{full}\n"));
        std::fs::remove_file(user.path(file)).unwrap();
        user.run(&["get", file]).ok();
        assert_eq!(std::fs::read_to_string(user.path(file)).unwrap(), file);
        assert_eq!(user.run(&["cat", file]).ok().text(), file);
        for command in ["stat", "ls", "du"] {
            assert!(user.run(&[command, file]).ok().text().contains(&full), "{command} {file}");
        }
        user.run(&["cp", file, "colons/copy"]).ok();
        user.run(&["mv", file, other]).ok();
        user.run(&["rm", other, "colons/copy"]).ok();
        user.run(&["cat", file]).fails(3, &full);
    }
    std::fs::create_dir(user.path("a:b")).unwrap();
    std::fs::write(user.path("a:b/c"), "c").unwrap();
    user.run(&["put", "-r", "a:b"]).ok();
    user.run(&["get", "-r", "a:b", "back"]).ok();
    assert!(user.path("back/c").is_file());
    user.run(&["rm", "-r", "--yes", "a:b"]).ok();
    for args in [["put", "note:x", "beta:x"], ["cp", "files/x", "beta:x"], ["cat", "beta:some/x", "--json"]] {
        user.run(&args).fails(3, "no cluster \"beta\" is known");
    }
}

/// Every command refuses an invalid name as a usage error with the reason; nothing is stored or fetched under it.
#[test]
fn bad_names() {
    let user = User::new();
    let hash = content::write(&user.path("file"), 2_100, 100);
    let (long, long_bucket) = ("x".repeat(1025), format!("{}/x", "a".repeat(64)));
    let bad: [(&[u8], &str); 18] = [
        (b"", "empty"),
        (long.as_bytes(), "at most 1024"),
        (b"abc/a\nb", "control character"),
        (b"abc/\x7f", "control character"),
        (b"abc/\xc2\x85", "control character"),
        (b".", "component \".\""),
        (b"..", "component \"..\""),
        (b"abc/../x", "component \"..\""),
        (b"abc/a/../..", "component \"..\""),
        (b"abc/./x", "component \".\""),
        (b"abc//x", "component \"\""),
        (b"/abc/x", "slash"),
        (b"abc/\xff\xfe", "UTF-8"),
        (b"ab/x", "bucket"),
        (b"Abc/x", "bucket"),
        (b"a_c/x", "bucket"),
        (b"bc-/x", "bucket"),
        (long_bucket.as_bytes(), "bucket"),
    ];
    for (name, why) in bad {
        let name = OsStr::from_bytes(name);
        let file = OsStr::new("file");
        for args in
            [vec![OsStr::new("put"), file, OsStr::new("--to"), name], vec![OsStr::new("get"), name, file]]
        {
            user.run(&args).fails(2, why);
        }
        for command in ["cat", "stat"] {
            user.run(&[OsStr::new(command), name]).fails(2, why);
        }
        user.run(&[OsStr::new("rm"), name]).fails(2, why);
    }
    let all = user.run(&["ls", "-r", "--json"]).ok().json();
    assert!(all.iter().all(|file| file["blake3"] != *hash), "nothing was stored");
    assert_eq!(content::hash_of(&user.path("file")), hash, "nothing was written");
    assert_eq!(user.files(), ["file"]);
}

/// Every command that misses a name mentions one that looks the same, also behind many others, and leaves that one alone.
#[test]
fn look_alikes() {
    let user = User::new();
    std::fs::create_dir_all(user.path("all/cafe\u{301}")).unwrap();
    for name in (0..250).map(|number| format!("cab{number}")).chain(["cafe\u{301}/menu".to_owned()]) {
        std::fs::write(user.path(&format!("all/{name}")), "x").unwrap();
    }
    user.run(&["sync", "all/", ":alike/"]).ok();
    let (file, folder) = ("alike/caf\u{e9}/menu", "alike/caf\u{e9}/");
    for (args, code) in [
        (&["get", file][..], 3),
        (&["get", file, "-"], 3),
        (&["get", file, "alike/cab1", "out/"], 1),
        (&["get", "-r", folder], 3),
        (&["cat", file], 3),
        (&["stat", file], 3),
        (&["cp", file, "alike/copy"], 3),
        (&["mv", "-r", folder, "alike/moved/"], 3),
        (&["rm", file], 3),
        (&["rm", "-r", "--yes", folder], 3),
        (&["sync", ":alike/caf\u{e9}/", "out"], 3),
        (&["find", "caf\u{e9}/menu"], 3),
        (&["find", "alike/caf\u{e9}/*"], 3),
        (&["ls", folder], 0),
        (&["du", folder], 0),
        (&["put", "all/caf\u{e9}/menu"], 1),
        (&["sync", "all/caf\u{e9}/", ":alike/other/"], 1),
    ] {
        let ran = user.run(args);
        let is_explained =
            ran.stderr.contains("cafe\u{301}") && ran.stderr.matches("other bytes").count() == 1;
        assert!(ran.code == code && is_explained, "{args:?}: {ran:?}");
    }
    assert!(!user.run(&["cat", "alike/cafe/menu"]).exit(3).stderr.contains("looks"));
    assert_eq!(user.run(&["cat", "alike/cafe\u{301}/menu"]).ok().text(), "x");
}
