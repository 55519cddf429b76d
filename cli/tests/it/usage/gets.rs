//! Where `get` writes files.

use super::User;
use crate::content;

/// Without a path, the file gets the last part of its name, and likewise in a folder. An existing file is
/// replaced. If a folder is in the way or missing, the error says so, and nothing is left behind.
#[test]
fn destinations() {
    let user = User::new();
    let hash = content::write(&user.path("file"), 6_000, 1000);
    user.run(&["put", "file", "gets/a/b.txt"]).ok();
    std::fs::remove_file(user.path("file")).unwrap();
    std::fs::create_dir_all(user.path("folder/taken/b.txt")).unwrap();

    assert_eq!(user.run(&["get", "gets/a/b.txt"]).ok().text(), "b.txt\n");
    std::fs::write(user.path("b.txt"), "to be replaced").unwrap();
    assert_eq!(user.run(&["get", "gets/a/b.txt"]).ok().text(), "b.txt\n");
    assert_eq!(user.run(&["get", "gets/a/b.txt", "folder"]).ok().text(), "folder/b.txt\n");
    for path in ["b.txt", "folder/b.txt"] {
        assert_eq!(content::hash_of(&user.path(path)), hash, "{path}");
    }
    // An existing file is overwritten; if the store has a file with that name as well, a message mentions it.
    user.feed(&["put", "-", "gets-b.txt"], b"other").ok();
    std::fs::write(user.path("gets-b.txt"), "to be replaced").unwrap();
    let ran = user.run(&["get", "gets/a/b.txt", "gets-b.txt"]).ok();
    assert!(ran.stderr.contains("gets-b.txt is in the store, too"), "{}", ran.stderr);
    assert_eq!(content::hash_of(&user.path("gets-b.txt")), hash);
    std::fs::remove_file(user.path("gets-b.txt")).unwrap();
    user.run(&["get", "gets/a/b.txt", "folder/taken"]).fails(1, "not a regular file");
    user.run(&["get", "gets/a/b.txt", "nowhere/x"]).fails(1, "nowhere/x");
    user.run(&["get", "gets/a/b.txt", "nowhere/"]).fails(1, "no folder nowhere/");
    user.run(&["get", "gets/a/b.txt", "/dev/full"]).fails(1, "not a regular file");
    assert_eq!(user.files(), ["b.txt", "folder"]);
    let inside: Vec<_> = std::fs::read_dir(user.path("folder/taken")).unwrap().collect();
    assert_eq!(inside.len(), 1);
}

/// A symbolic link stays, and its target is written, as with other programs. Standard output can be named as a
/// file, too.
#[test]
fn links() {
    let user = User::new();
    user.feed(&["put", "-", "gets/linked"], b"new").ok();
    std::fs::write(user.path("file"), "old").unwrap();
    std::os::unix::fs::symlink("file", user.path("link")).unwrap();
    assert_eq!(user.run(&["get", "gets/linked", "/dev/stdout"]).ok().text(), "new");
    assert_eq!(user.run(&["get", "--dry-run", "gets/linked", "-"]).ok().text(), "-\n");
    user.run(&["get", "gets/linked", "link"]).ok();
    assert!(user.path("link").is_symlink());
    assert_eq!(std::fs::read(user.path("file")).unwrap(), b"new");
}

/// With several names or `-r`, a link to a file is replaced, and its target is left alone: it may be anywhere.
#[test]
fn links_among_several() {
    let user = User::new();
    for name in ["gets/several/a", "gets/several/b"] {
        user.feed(&["put", "-", name], b"newer").ok();
    }
    std::fs::write(user.path("file"), "old").unwrap();
    std::fs::create_dir(user.path("into")).unwrap();
    for get in [["get", "gets/several/a", "gets/several/b", "into/"], ["get", "-r", "gets/several/", "into/"]]
    {
        std::os::unix::fs::symlink("../file", user.path("into/a")).unwrap();
        user.run(&get).ok();
        assert_eq!(std::fs::read(user.path("into/a")).unwrap(), b"newer");
        assert_eq!(std::fs::read(user.path("file")).unwrap(), b"old");
        std::fs::remove_file(user.path("into/a")).unwrap();
    }
}
