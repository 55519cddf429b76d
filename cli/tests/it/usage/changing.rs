//! Files that change while they are read, and things that are not regular files.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;

use gossamer_client::{FileSource, Kind, Progress, PutOptions};
use gossamer_world::World;
use tokio::runtime::Runtime;

use super::User;
use crate::content::{self, MIB};

/// Appends to the file at this path whenever some of it has been sent.
struct AppendOnProgress(PathBuf);

impl Progress for AppendOnProgress {
    fn total(&self, _: Option<u64>) {}

    fn waiting(&self, _: &str) {}

    fn moved(&self, _: u64) {
        let mut log = File::options().append(true).open(&self.0).unwrap();
        log.write_all(b"x").unwrap();
    }
}

/// A file that grows while it is read is refused, and nothing is stored.
#[test]
fn growing() {
    let user = User::new();
    let log = AppendOnProgress(user.path("log"));
    content::write(&log.0, 5_000, 8 * MIB);
    let refused = Runtime::new().unwrap().block_on(async {
        let source = FileSource::open(&World::real(), &log.0).await.unwrap();
        let client = user.cluster.client();
        client.put("changing/log", source, PutOptions::default(), &log).await.unwrap_err()
    });
    let is_told = refused.to_string().contains("changed while it was read");
    assert!(is_told && refused.kind() == Kind::Failed, "{refused}");
    user.run(&["stat", "changing/log"]).fails(3, "changing/log");
    user.run(&["put", "log", "changing/log"]).ok();
}

/// Anything but a regular file is refused with a hint, and a missing file with its path; for a folder the message says
/// how to store it.
#[test]
fn no_files() {
    let user = User::new();
    user.run(&["put", ".", "changing/folder"]).fails(1, "put -r .");
    std::fs::create_dir(user.path("a folder")).unwrap();
    user.run(&["put", "a folder", "changing/folder"]).fails(1, "put -r 'a folder'");
    user.run(&["put", "/dev/zero", "changing/device"]).fails(1, "not a regular file");
    user.run(&["put", "missing", "changing/missing"]).fails(1, "missing");
    assert_eq!(user.run(&["ls", "changing/folder"]).ok().text(), "");
}
