//! Wall clocks that jump. libfaketime is preloaded into the process and shifts the time of day by the offset in a file;
//! the monotonic clock is not affected.

use std::fs;
use std::path::PathBuf;

use anyhow::Context;

use super::Cluster;
use crate::lab::Host;

/// Debian installs the library here, below one folder per processor architecture.
const LIBRARY: &str = "faketime/libfaketimeMT.so.1";

impl Cluster {
    /// Whether the clocks of this cluster's nodes can jump.
    pub fn has_clocks(&self) -> bool {
        self.plan.clocks
    }

    /// Sets the wall clock of a host's node `ahead` seconds ahead of the real time (behind it if negative).
    pub fn set_clock(&self, host: Host, ahead: i64) -> anyhow::Result<()> {
        let (new, file) = (self.clock(host).with_extension("new"), self.clock(host));
        fs::write(&new, format!("{ahead:+}\n"))?;
        // The file is replaced atomically: a process that read it half-written would see no offset at all.
        fs::rename(&new, &file).with_context(|| file.display().to_string())
    }

    fn clock(&self, host: Host) -> PathBuf {
        self.lab.path(host).join("clock")
    }

    /// The prefix of a command line that makes the program use its host's clock.
    pub(super) fn clock_prefix(&self, host: Host) -> Vec<String> {
        let Some(library) = library().filter(|_| self.plan.clocks) else { return Vec::new() };
        vec![
            "env".to_owned(),
            format!("LD_PRELOAD={}", library.display()),
            format!("FAKETIME_TIMESTAMP_FILE={}", self.clock(host).display()),
            "FAKETIME_NO_CACHE=1".to_owned(),
            "FAKETIME_DONT_FAKE_MONOTONIC=1".to_owned(),
            "DONT_FAKE_MONOTONIC=1".to_owned(),
            "NO_FAKE_STAT=1".to_owned(),
        ]
    }
}

fn library() -> Option<PathBuf> {
    let folders = fs::read_dir("/usr/lib").ok()?.flatten().map(|entry| entry.path().join(LIBRARY));
    folders.into_iter().find(|path| path.exists())
}
