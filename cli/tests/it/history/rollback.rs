//! `rollback`, and what `undo` says about it.

use gossamer_client::mount::{Edit, Lease};

use crate::usage::User;
use crate::volumes::{edit, find, mount};

impl User {
    /// Each name in a folder, with what a rollback has to bring back of it.
    fn state(&self, folder: &str) -> Vec<String> {
        let listed = self.run(&["ls", "-r", "--json", folder]).ok().json();
        listed.iter().map(|file| format!("{} {} {}", file["name"], file["blake3"], file["mtime"])).collect()
    }

    fn log_index(&self) -> u64 {
        self.stores("rollback-index/now", "");
        self.types("stat --json rollback-index/now").ok().json()[0]["version"].as_u64().unwrap()
    }
}

/// More names than fit a page, and a file and a folder that have changed places. The printed line leads back.
#[test]
fn there_and_back() {
    let user = User::with_history();
    let many = |prefix: &'static str| (0..1_100).map(move |number| format!("rollback/a/{prefix}/{number}"));
    user.fill(many("old").chain(["rollback/a/empty/".to_owned()]));
    for name in ["a/kept", "a/edited", "a/place", "beside"] {
        user.stores(&format!("rollback/{name}"), "first");
    }
    let then = user.state("rollback/a/");
    let index = user.log_index();
    user.types("rm -r --yes rollback/a/old/ rollback/a/empty/ rollback/a/place").ok();
    user.fill(many("place").chain(["rollback/a/new/".to_owned()]));
    user.stores("rollback/a/edited", "second");
    user.stores("rollback/beside", "second");
    let now = user.state("rollback/a/");

    let line = format!("rollback rollback/a/ --to {index}");
    user.types(&line).fails(2, "bring back 1,101 files");
    let planned = user.types(&format!("{line} --dry-run")).ok().text();
    assert!(planned.starts_with("replace rollback/a/edited\nrestore rollback/a/old/0\n"), "{planned}");
    assert_eq!(user.state("rollback/a/"), now);

    let done = user.types(&format!("{line} --yes --json")).ok();
    assert_eq!(done.json().len(), planned.lines().count());
    assert_eq!(user.state("rollback/a/"), then);
    assert_eq!(user.types("cat rollback/beside").ok().text(), "second");
    assert!(user.types(&line).ok().stderr.contains("is as it was"), "a repetition has nothing to do");
    user.undoes(done.stderr.lines().find(|line| line.starts_with("To undo")).unwrap()).ok();
    assert_eq!(user.state("rollback/a/"), now);
    assert!(!user.types("mounts").ok().text().contains("rollback/a/"));
}

/// Whenever a part of the state is unknown, nothing changes, and the way that the message names works.
#[test]
fn incomplete_states() {
    let user = User::with_history();
    user.stores("rollback-gone/a/f", "first");
    user.types("snapshot add gone-inner rollback-gone/a/").ok();
    user.stores("rollback-gone/a/f", "second");
    let index = user.log_index();
    user.stores("rollback-gone/a/f", "third");
    user.types("rollback rollback-gone/ --to gone-inner --yes")
        .fails(2, "the snapshot has only rollback-gone/a/");
    user.types("rollback rollback-gone/a --to gone-inner --yes").fails(2, "write rollback-gone/a/");
    user.types(&format!("rollback rollback-gone/b/ --to {index} --yes")).fails(3, "no such folder");
    user.types("rollback rollback-gone/a/ --to 99999999999 --yes").fails(2, "no log index");
    user.types("rollback rollback-gone/a/ --to 2020-01-01 --yes").fails(7, "would work: ");
    user.types("purge --yes rollback-gone/a/f").ok();
    user.types(&format!("rollback rollback-gone/a/ --to {index} --yes")).fails(7, "gone-inner");
    assert_eq!(user.types("cat rollback-gone/a/f").ok().text(), "third");
    user.types("rollback rollback-gone/a/ --to gone-inner --yes").ok();
    assert_eq!(user.types("cat rollback-gone/a/f").ok().text(), "first");
}

/// A locked file stops a rollback. Afterwards mode and attributes are back, and the log that a program has left is gone.
#[test]
fn in_a_mount() {
    let user = User::with_history();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let (volume, session) = runtime.block_on(mount(&user.cluster, "rollback-mount/"));
    let first = runtime.block_on(session.create("rollback-mount/db", &edit(&volume, b"rows"))).unwrap();
    user.types("snapshot add mount-before rollback-mount/").ok();
    let mut changed = Edit::of(&first);
    changed.metadata.mode = 0o100_666;
    changed.xattrs.insert("user.colour".to_owned(), "red".into());
    let lock = Lease::File { name: "rollback-mount/db".to_owned(), inode: first.entry().metadata.inode };
    runtime.block_on(async {
        session.write(&first, &changed).await.unwrap();
        session.create("rollback-mount/db-wal", &edit(&volume, b"log")).await.unwrap();
        session.acquire(&lock).await.unwrap();
    });
    let undone = user.types("undo rollback-mount/ --since mount-before --replace --yes").ok().stderr;
    assert!(
        undone.contains("not deleted: 1 file")
            && undone.contains("rollback rollback-mount/ --to mount-before"),
        "{undone}"
    );

    let line = "rollback rollback-mount/ --to mount-before --yes";
    user.types(line).fails(6, "a file is locked on attic");
    assert_eq!(user.all("rollback-mount/").len(), 2);
    runtime.block_on(session.release(&lock)).unwrap();
    user.types(line).ok();
    let back = runtime.block_on(find(&volume, "rollback-mount/db"));
    assert_eq!((back.entry().metadata.mode, back.xattrs().len()), (0o100_640, 0));
    assert_eq!(user.all("rollback-mount/").len(), 1);
}
