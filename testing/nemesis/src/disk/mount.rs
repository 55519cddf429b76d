//! Mounting and unmounting.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fuser::{BackgroundSession, Config, MountOption, Session, SessionACL};
use gossamer_world::memory::Memory;
use rustix::mount::{UnmountFlags, unmount};

use super::Disk;
use super::adapter::Adapter;
use super::fuse::Fuse;

/// The mount name of our disks; the process id follows.
const MOUNT_NAME_PREFIX: &str = "gossamer-disk-";
/// Threads that serve requests in parallel.
const THREADS: usize = 4;

impl Disk {
    /// Mounts an empty disk on an empty directory. Needs [`Need::Fuse`](gossamer_testbed::Need::Fuse).
    pub fn mount(at: &Path) -> io::Result<Disk> {
        unmount_leftovers();
        let memory = Memory::new();
        let adapter = Arc::new(Adapter::new(memory.clone()));
        let at = at.canonicalize()?;
        let session = Mutex::new(Some(start_session(&adapter, &at)?));
        Ok(Disk { memory, adapter, at, session })
    }

    /// Unmounts the disk and keeps its content: an empty directory is left. The programs that use the disk must have ended.
    pub fn unmount(&self) -> io::Result<()> {
        unmount_from(&self.at)?;
        // The session ends here: if it ended after the next mount, it could undo that mount.
        drop(self.session().take());
        Ok(())
    }

    /// Mounts the disk again after [`Disk::unmount`]. Only programs that are started afterwards see it.
    pub fn mount_again(&self) -> io::Result<()> {
        self.adapter.forget_all();
        *self.session() = Some(start_session(&self.adapter, &self.at)?);
        Ok(())
    }

    fn session(&self) -> MutexGuard<'_, Option<BackgroundSession>> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // Fails if the disk is not mounted now.
        let _ = unmount_from(&self.at);
        // The FUSE thread may end later: it runs until the last process that sees the mount has exited. fuser would wait for that.
        let session = self.session().take();
        std::thread::spawn(move || drop(session));
    }
}

fn start_session(adapter: &Arc<Adapter>, at: &Path) -> io::Result<BackgroundSession> {
    let mut config = Config::default();
    let name = format!("{MOUNT_NAME_PREFIX}{}", std::process::id());
    config.mount_options = vec![MountOption::FSName(name)];
    config.acl = SessionACL::All;
    config.n_threads = Some(THREADS);
    config.clone_fd = true;
    Session::new(Fuse(adapter.clone()), at, &config)?.spawn()
}

/// Unmounts the disk. If a process still has a file open, unmounts lazily, which hides the disk from all other processes.
fn unmount_from(at: &Path) -> io::Result<()> {
    unmount(at, UnmountFlags::empty()).or_else(|_| unmount(at, UnmountFlags::DETACH))?;
    Ok(())
}

/// Unmounts the disks of processes that were killed: any access to such a mount only returns an error.
fn unmount_leftovers() {
    for mount in fs::read_to_string("/proc/self/mounts").unwrap_or_default().lines() {
        let mut words = mount.split(' ');
        let (Some(name), Some(at)) = (words.next(), words.next()) else { continue };
        let Some(process) = name.strip_prefix(MOUNT_NAME_PREFIX) else { continue };
        if !Path::new("/proc").join(process).exists() {
            let _ = unmount(PathBuf::from(at), UnmountFlags::DETACH);
        }
    }
}
