//! What a server does only in the container image: it gives up root, and notes where the health check and other commands find it.
//!
//! The image starts as root, because Docker creates missing folders of the host for root.
//!
//! # Invariants
//! - A server runs as the user who owns its data. No stored file ever changes its owner.

use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;
use std::{fs, io};

use gossamer_world::World;
use rustix::fs::{Access, access};
use rustix::io::Errno;
use rustix::process::{geteuid, getgroups};

use crate::folders::disks;
use crate::owner_only::STICKY_BIT;
use crate::{Config, Error, Event, Machine, place, restart};

/// Only the image has this folder. It belongs to the image's user, and everybody may write in it.
const NOTES_DIR: &str = "/var/lib/gossamer-container";
/// A file there with the URL for the health check.
const HEALTH_FILE: &str = "health";
/// A link there to the data folder of MinIO mode.
const DATA_LINK: &str = "data";
/// The lowest port that needs no privileges. Docker sets it to 0.
const FIRST_OPEN_PORT_FILE: &str = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
const OTHERS_MAY_ENTER: u32 = 0o001;
/// How often a server checks that it may still use its data folder.
const ACCESS_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The data folder, if the process has become its owner and could write in it then.
static OWNED_DIR: OnceLock<PathBuf> = OnceLock::new();

#[derive(Clone, Copy)]
struct User {
    uid: u32,
    gid: u32,
}

impl User {
    fn owner_of(path: impl AsRef<Path>) -> Option<User> {
        fs::metadata(path).ok().map(|found| User { uid: found.uid(), gid: found.gid() })
    }

    fn is_root(self) -> bool {
        self.uid == 0
    }

    fn may_enter(self, dir: &Path) -> bool {
        fs::metadata(dir).is_ok_and(|dir| dir.uid() == self.uid || dir.mode() & OTHERS_MAY_ENTER != 0)
    }

    fn take(self, path: &Path) -> io::Result<()> {
        chown(path, Some(self.uid), Some(self.gid))
    }

    /// Makes this the user of the process, for good. Groups that were added to the container stay.
    #[allow(unsafe_code, reason = "only the C library changes the user of all threads")]
    fn assume(self) -> io::Result<()> {
        let groups: Vec<u32> = getgroups()?.iter().map(|gid| gid.as_raw()).filter(|gid| *gid != 0).collect();
        // SAFETY: The only pointer is to `groups`, which has the given length and outlives the call.
        let is_done = unsafe {
            libc::setgroups(groups.len() as _, groups.as_ptr()) == 0
                && libc::setgid(self.gid) == 0
                && libc::setuid(self.uid) == 0
        };
        if is_done { Ok(()) } else { Err(io::Error::last_os_error()) }
    }
}

/// Goes on as the owner of the data folder. If that is not possible, the user is told, and the server stays root. After a restart
/// that is an error.
pub(crate) fn leave_root(machine: &Config) -> Result<(), Error> {
    let Some(of_image) = User::owner_of(NOTES_DIR).filter(|_| geteuid().is_root()) else { return Ok(()) };
    if let Err(error) = become_owner(machine, of_image) {
        if restart::must_leave_root() {
            return Err(Error::part(error));
        }
        machine.events.send(Event::StaysRoot(error));
    } else if !is_closed(&machine.dir) {
        OWNED_DIR.get_or_init(|| machine.dir.clone());
    }
    restart::tie_to_parent();
    Ok(())
}

/// Whether the server may no longer write in the data folder whose owner it has become. Blocks.
pub(crate) fn has_lost_access() -> bool {
    OWNED_DIR.get().is_some_and(|dir| is_closed(dir))
}

fn is_closed(dir: &Path) -> bool {
    access(dir, Access::WRITE_OK) == Err(Errno::ACCESS)
}

/// Resolves when a server in the image may no longer use its data folder, as after the `chown -R` of a job that starts beside it. It cannot
/// become the new owner, but its next start does. In MinIO mode, [`restart`] sees to that.
pub(crate) async fn notice_lost_access(dir: PathBuf) -> Error {
    if !is_in_image() {
        return std::future::pending().await;
    }
    loop {
        tokio::time::sleep(ACCESS_CHECK_INTERVAL).await;
        let folder = dir.clone();
        if World::real().blocking.run(move || is_closed(&folder)).await {
            return Error::LostAccess(dir);
        }
    }
}

fn become_owner(machine: &Config, of_image: User) -> io::Result<()> {
    let Config { dir, ports, .. } = machine;
    let first_open = fs::read_to_string(FIRST_OPEN_PORT_FILE).ok().and_then(|text| text.trim().parse().ok());
    let mut given = [ports.s3, ports.http].into_iter().filter_map(|at| at?.port());
    if !dir.exists()
        && let Some(mode) = &machine.minio
    {
        if let Some(port) = given.find(|port| (1..first_open.unwrap_or(0)).contains(port)) {
            return Err(io::Error::other(format!("only root may listen on port {port}")));
        }
        create_data_folder(&mode.volume, dir, of_image)?;
    }
    // The server itself says what is wrong with a disk.
    let _ = disks::unlisted(dir, &machine.disks).and_then(|new| disks::create_for_owner(dir, &new));
    match sign_of_owner(dir).and_then(User::owner_of) {
        Some(owner) if !owner.is_root() => owner.assume().map_err(|error| {
            let uid = owner.uid;
            io::Error::other(format!(
                "it cannot become user {uid}: {error}; give the container `user: \"{uid}\"`"
            ))
        }),
        _ => Err(io::Error::other(format!("the data in {} belongs to root", dir.display()))),
    }
}

/// The file or folder whose owner counts as the owner of the data in `dir`.
pub(crate) fn sign_of_owner(dir: &Path) -> Option<PathBuf> {
    // A container that was told to run as root has left root's files in a folder of the image's user.
    let files = ["lock", "token", "cluster"].into_iter().map(|name| dir.join(name));
    files.chain(dir.ancestors().map(Path::to_owned)).find(|path| path.exists())
}

/// Creates `dir` for the owner of the volume. A volume of root goes to the image's user, who has to remove the folders of buckets there.
fn create_data_folder(volume: &Path, dir: &Path, of_image: User) -> io::Result<()> {
    create_open_folder(volume)?;
    let of_volume = User::owner_of(volume).filter(|owner| !owner.is_root());
    let user = of_volume.unwrap_or(of_image);
    if let Some(closed) = volume.ancestors().skip(1).find(|above| !user.may_enter(above)) {
        return Err(io::Error::other(format!("user {} may not enter {}", user.uid, closed.display())));
    }
    if of_volume.is_none() && fs::metadata(volume)?.mode() & STICKY_BIT == 0 {
        user.take(volume)?;
    }
    fs::create_dir(dir)?;
    user.take(dir)
}

/// Creates what is missing of a path, so that the user who the server becomes may enter it.
pub(crate) fn create_open_folder(path: &Path) -> io::Result<()> {
    let missing: Vec<&Path> = path.ancestors().take_while(|above| !above.exists()).collect();
    fs::create_dir_all(path)?;
    missing.iter().try_for_each(|new| fs::set_permissions(new, fs::Permissions::from_mode(0o755)))
}

pub(crate) fn is_in_image() -> bool {
    Path::new(NOTES_DIR).is_dir()
}

/// Notes where a machine is found. Outside the image, and on a read-only file system, this does nothing.
pub(crate) fn note(machine: &Machine) {
    let [health, data] = [HEALTH_FILE, DATA_LINK].map(|name| Path::new(NOTES_DIR).join(name));
    let _ = [&health, &data].map(fs::remove_file);
    let check = if machine.config.minio.is_some() {
        let _ = symlink(&machine.config.dir, data);
        machine.s3.as_ref().and_then(|s3| s3.listener.addr()).zip(Some("minio/health/ready"))
    } else {
        machine.queue_server().map(|queue| (queue.http, "healthz"))
    };
    if let Some((at, path)) = check {
        let _ = fs::write(health, format!("http://{}/{path}\n", place::reached_locally(at)));
    }
}

/// The data folder of the server in this container, if it runs in MinIO mode.
pub(crate) fn data_folder() -> Option<PathBuf> {
    fs::read_link(Path::new(NOTES_DIR).join(DATA_LINK)).ok()
}
