//! Undo, rollback, snapshots and `--at`.

mod filling;
mod keys;
mod moments;
mod rollback;
mod schedules;
mod settings;
mod undo;

use std::fs;
use std::path::Path;
use std::process::Stdio;

use gossamer_proto::level;

use crate::cluster::Cluster;
use crate::program::{CommandResult, PROGRAM, finish};
use crate::usage::User;

/// A new cluster rises to its level shortly after it was founded.
fn wait_for_history(cluster: &Cluster) {
    cluster.wait("the level", || {
        (cluster.status()["level"].as_u64() >= Some(level::HIGHEST.into())).then_some(())
    });
}

impl User {
    fn with_history() -> Self {
        let user = User::new();
        wait_for_history(&user.cluster);
        user
    }

    /// Runs a command none of whose words has a space.
    fn types(&self, line: &str) -> CommandResult {
        self.run(&line.split(' ').collect::<Vec<_>>())
    }

    #[track_caller]
    fn stores(&self, name: &str, text: &str) {
        self.feed(&["put", "-", name], text.as_bytes()).ok();
    }

    fn saves(&self, path: &str, text: &str) {
        fs::create_dir_all(self.path(path).parent().unwrap()).unwrap();
        fs::write(self.path(path), text).unwrap();
    }

    /// Gives the last line of a command's messages to a shell.
    #[track_caller]
    fn undoes(&self, stderr: &str) -> CommandResult {
        let line = stderr.lines().last().and_then(|line| line.strip_prefix("To undo: ")).expect(stderr);
        let mut shell = gossamer_testbed::command("/bin/sh");
        shell
            .env("PATH", Path::new(PROGRAM).parent().unwrap())
            .env("GOSSAMER_QUEUE", self.cluster.queue_addrs());
        finish(
            shell
                .args(["-c", line])
                .stdin(Stdio::null())
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap(),
        )
    }
}
