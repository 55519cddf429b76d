//! Finds out whether a chunk could be stored now, by writing a file beside the extents.

use std::io;
use std::sync::atomic::Ordering;

use gossamer_world::files::Mode;

use super::disk_set::DiskSet;

/// No release takes this for an extent, so a file that a crash leaves behind does no harm.
const PROBE_NAME: &str = "probe";
const PROBE_BYTES: usize = 128 << 10;

impl DiskSet {
    /// Whether the file system has refused a file or a write since the last probe that succeeded. Does not block.
    pub fn needs_probe(&self) -> bool {
        self.folder().needs_probe.load(Ordering::Relaxed)
    }

    /// Creates, writes, syncs and removes a file. A failure stops the node if it would for an extent. Calls must not overlap.
    pub fn probe(&self) -> io::Result<()> {
        let probed = self.write_probe();
        self.folder().needs_probe.store(probed.is_err(), Ordering::Relaxed);
        probed
    }

    fn write_probe(&self) -> io::Result<()> {
        let path = self.folder().dir.join(PROBE_NAME);
        let file = self.folder().files.open(&path, Mode::CreateOrWrite)?;
        // A file system that compresses would need no room for zeros.
        let mut content = vec![0; PROBE_BYTES];
        self.folder().random.fill(&mut content);
        let written = file.write_all_at(&content, 0).and_then(|()| file.sync_data());
        if let Err(error) = &written
            && !gossamer_world::files::is_full(error)
        {
            self.folder().fail(error);
        }
        let removed = self.folder().files.remove(&path);
        written.and(removed)
    }
}
