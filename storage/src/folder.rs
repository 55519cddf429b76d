//! The data folder: the node's identity, and whether its last run ended cleanly.
//!
//! ```text
//! lock         held while a process uses the folder
//! format       the level that a program has to know for these files
//! identity     storage id, cluster, node id
//! ports        the two ports the node listened on last
//! scrub        the progress of scrubbing; may be lost
//! queue-servers  where queue servers were; may be lost
//! voters       what is remembered of voters (`enter/recall.rs`); may be lost
//! neighbours   other clusters, as this node last knew them; may be lost
//! program      which program has used the folder, and for how long (`program.rs`); may be lost
//! running      boot id of the machine while a process uses the folder; gone after a clean stop
//! entering     the node is not yet a member; its log, snapshots and catalogue are empty
//! log/ snapshots/ catalogue/ extents/
//! chunk-disks/ which further disks hold chunks, and their state ([`crate::disks`])
//! terms        which leader wrote which entries (`raft/terms.rs`); may be lost
//! damaged-N/   the last log that was set aside, as its durable bytes were damaged or others remember a later log; may be deleted
//! successor    the next identity of a suspended node (`enter/suspended.rs`)
//! forgiven     what a node that resumed with an older copy may lack (`enter/recall.rs`)
//! ignored      recoveries that this node does not follow (`enter/recall.rs`)
//! diverged, suspended, recover   the node takes no part in its cluster, and why (`barred.rs`)
//! log-before-N/  the log from before the cluster's Nth recovery, which this node began (`node/recover.rs`); may be deleted
//! log-before-N.M/  the log from before an Nth recovery that the cluster did not follow; may be deleted
//! diverged-N/  all files of a node that had diverged; may be deleted when none of them is needed any more
//! ```
//!
//! The source files in brackets are in the crate `cluster-node`, except for `barred.rs` and `program.rs`, which are in `folder/`.

pub mod barred;
pub mod checksum;
mod format;
pub mod identity;
pub mod names;
mod program;

use std::io;
use std::path::{Path, PathBuf};

use gossamer_records::level::{self, Wish};
use gossamer_world::World;
use gossamer_world::files::Lock;
use gossamer_world::small_file::replace_line;
pub use gossamer_world::small_file::{read, read_bytes, replace, replace_unsynced};

use self::barred::Barred;
pub use self::format::{FORMAT, FORMAT_PREFIX, Format};
use self::identity::{Identity, Member, decode, encode};
use self::names::damaged_number;
pub use self::program::Program;
use crate::{ballast, disks};

/// Name of the file that exists while the node has not joined a cluster, so that its log has never been used.
const ENTERING_FILE: &str = "entering";
/// Content of `running` until the catalogue is rebuilt. It never equals a boot id, so no start before that trusts the folder.
const DISTRUSTED_MARKER: &str = "distrusted\n";

/// Why a folder cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    /// Another process uses the folder.
    #[error("{0} is in use by another process; stop that one or give another --dir")]
    Locked(PathBuf),
    /// Written by a newer Gossamer.
    #[error("{dir} has format {found}, this program reads up to {known}; use a newer gossamer")]
    Newer {
        /// The folder.
        dir: PathBuf,
        /// Its format.
        found: u32,
        /// The highest one that this program knows.
        known: u32,
    },
    /// Not a node's folder, or damaged.
    #[error("{0}: {1}")]
    Damaged(PathBuf, &'static str),
    /// The file system refused.
    #[error("{0}: {1}")]
    Io(PathBuf, io::Error),
}

/// An opened, locked data folder.
pub struct Folder {
    world: World,
    dir: PathBuf,
    identity: Identity,
    barred: Option<Barred>,
    trusted: bool,
    ended_well: bool,
    boot: String,
    format: Format,
    program: Program,
    _lock: Box<dyn Lock>,
}

impl Folder {
    /// Opens the folder, making it if needed. Blocking.
    pub fn open(world: &World, dir: &Path) -> Result<Self, FolderError> {
        Folder::open_up_to(world, dir, level::HIGHEST)
    }

    /// Opens the folder like [`Folder::open`], for a node that knows no [`level`] after `highest`.
    pub fn open_up_to(world: &World, dir: &Path, highest: u32) -> Result<Self, FolderError> {
        let failed = |error| FolderError::Io(dir.to_owned(), error);
        world.files.create_dir_durably(dir).map_err(failed)?;
        let lock = world.files.lock(&dir.join("lock")).map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => FolderError::Locked(dir.to_owned()),
            _ => failed(error),
        })?;
        ballast::make_room(&*world.files, &dir.join("catalogue"), 0);
        let barred = barred::find(world, dir).map_err(failed)?;
        let format = Format::new(world, dir, highest);
        format.set_barred(barred.is_some(), barred.is_some())?;
        let mut identity = match read(world, &dir.join("identity")).map_err(failed)? {
            Some(text) => {
                decode(&text).ok_or_else(|| FolderError::Damaged(dir.join("identity"), "is damaged"))?
            }
            None => Identity {
                storage_id: world.random.id(),
                member: None,
                replaces: Vec::new(),
                run: 0,
                unknown: Vec::new(),
            },
        };
        identity.run += 1;
        replace(world, dir, "identity", encode(&identity))
            .map_err(|error| FolderError::Io(dir.join("identity"), error))?;
        // This comes after the run was counted. After a crash in between, the run is taken for one of an older program. In the other order,
        // a run of an older program could be taken for one of this program.
        let program = Program::begin(world, dir, highest, identity.run).map_err(failed)?;
        let running = read(world, &dir.join("running")).map_err(failed)?;
        let boot = boot_id(world);
        let ended_well = running.is_none();
        // After a crash of the process alone, all files are as the process left them. After a crash of the machine, those of sled may not
        // be.
        let trusted = running.is_none_or(|before| !boot.is_empty() && before == boot);
        let folder = Folder {
            world: world.clone(),
            dir: dir.to_owned(),
            identity,
            barred,
            trusted,
            ended_well,
            boot,
            format,
            program,
            _lock: lock,
        };
        // An untrusted folder gets the boot id only in `trust`. If this start fails before that, the next one must not trust the folder
        // either.
        folder.write("running", if trusted { &folder.boot } else { DISTRUSTED_MARKER })?;
        Ok(folder)
    }

    /// The folder's path.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Which programs may open the folder.
    pub fn format(&self) -> &Format {
        &self.format
    }

    /// Which program uses the folder, and for how long it has done so.
    pub fn program(&self) -> Program {
        // A node that ran in this process before may have changed the file.
        Program::find(&self.world, &self.dir).unwrap_or(self.program)
    }

    /// Stores durably an operator's decision about when the level is raised.
    pub fn decide(&mut self, wish: Wish) -> Result<(), FolderError> {
        self.replace_program(self.program().with_wish(wish))
    }

    /// Notes durably that the folder is filled with rows of `level`. If an older program could open those, the way back to it stays open
    /// for a day, as after an upgrade.
    pub fn inherit_level(&mut self, level: u32) -> Result<(), FolderError> {
        if level < level::HIGHEST { self.replace_program(self.program().with_new_trial()) } else { Ok(()) }
    }

    fn replace_program(&mut self, program: Program) -> Result<(), FolderError> {
        self.program = program;
        let written = self.program.write(&self.world, &self.dir);
        written.map_err(|error| FolderError::Io(self.dir.clone(), error))
    }

    /// The identity of this node.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Why this node must take no part in its cluster; `None` if it may. While there is a reason, only a recovery may write to its stores.
    pub fn barred(&self) -> Option<&Barred> {
        self.barred.as_ref()
    }

    /// Keeps this node from taking part in its cluster, also after a restart. Durable when it returns.
    pub fn bar(&mut self, barred: Barred) -> Result<(), FolderError> {
        let failed = |error| FolderError::Io(self.dir.clone(), error);
        barred::note(&self.world, &self.dir, &barred).map_err(failed)?;
        self.barred = Some(barred);
        self.format.set_barred(true, true)
    }

    /// Lets this node take part again.
    pub fn unbar(&mut self) -> Result<(), FolderError> {
        self.format.set_barred(true, false)?;
        let failed = |error| FolderError::Io(self.dir.clone(), error);
        barred::forget(&self.world, &self.dir).map_err(failed)?;
        self.barred = None;
        Ok(())
    }

    /// Makes this the folder of a new node, which replaces the diverged one. All files of the diverged node are moved to another folder,
    /// whose path is returned. None is deleted.
    pub fn replace_diverged(&mut self) -> Result<PathBuf, FolderError> {
        let failed = |error| FolderError::Io(self.dir.clone(), error);
        let disks = disks::set_aside(&self.world, &self.dir, &self.identity.storage_id);
        let disks = disks.map_err(|error| failed(io::Error::other(error)))?;
        let moved = barred::move_away(&self.world, &self.dir).map_err(failed)?;
        if !disks.disks.is_empty() {
            disks::write_list(&self.world, &moved, &disks).map_err(failed)?;
        }
        self.replace_node(self.world.random.id())?;
        // If a crash prevents this step, the folder is barred and has no member. That tells the next start that all files were moved.
        self.unbar()?;
        Ok(moved)
    }

    /// Gives up an older copy: from now on this is the folder of a new node, which replaces the former one. The next opening sets its log
    /// aside.
    pub fn succeed(&mut self, storage_id: [u8; 16]) -> Result<(), FolderError> {
        // This comes first: after a crash in between, the folder is barred and has no member, which shows that it was given up.
        self.replace_node(storage_id)?;
        self.unbar()
    }

    /// Lets the node resume with an older copy of its folder. Its run number becomes higher than the highest one that others know.
    pub fn resume(&mut self, known_run: u64) -> Result<(), FolderError> {
        self.identity.run = self.identity.run.max(known_run) + 1;
        self.write("identity", &encode(&self.identity))?;
        self.unbar()
    }

    /// Completes a recovery: the node continues alone, in this epoch. Called last, when its log and catalogue are ready.
    pub fn recovered(&mut self, epoch: u64) -> Result<(), FolderError> {
        if let Some(member) = &mut self.identity.member {
            (member.epoch, member.founder) = (epoch, false);
        }
        // Other nodes order this node's addresses by run number. The node counts its addresses from 0 again, so it needs a new run.
        self.identity.run += 1;
        self.write("identity", &encode(&self.identity))?;
        self.unbar()
    }

    /// Whether what was written without fsync can be trusted: the last run ended cleanly, or only its process died.
    pub fn is_trusted(&self) -> bool {
        self.trusted
    }

    /// Whether the last run ended cleanly. Otherwise its process died, and the files are checked more thoroughly, even if they are trusted.
    pub fn ended_well(&self) -> bool {
        self.ended_well
    }

    /// Notes that all data that could not be trusted is gone. Data written from now on can be trusted as long as the machine keeps running.
    pub fn trust(&mut self) -> Result<(), FolderError> {
        if !self.trusted {
            self.write("running", &self.boot)?;
            self.trusted = true;
        }
        Ok(())
    }

    /// Makes the next opening of the stores rebuild the catalogue instead of trusting it, for example because it or a sync has failed.
    pub fn distrust(&mut self) -> Result<(), FolderError> {
        self.trusted = false;
        replace_line(&self.world, &self.dir, "running", DISTRUSTED_MARKER)
            .map_err(|error| FolderError::Io(self.dir.join("running"), error))
    }

    /// Stores durably which cluster the node has joined, and its id there.
    pub fn enter(&mut self, member: Member) -> Result<(), FolderError> {
        // This comes first, because from here on the log may have entries.
        let failed = |error| FolderError::Io(self.dir.clone(), error);
        if self.world.files.exists(&self.dir.join(ENTERING_FILE)).map_err(failed)? {
            self.world.files.remove(&self.dir.join(ENTERING_FILE)).map_err(failed)?;
            self.world.files.sync_dir(&self.dir).map_err(failed)?;
        }
        self.identity.member = Some(member);
        self.write("identity", &encode(&self.identity))
    }

    /// Sets a damaged log aside, with all that was built from it, and becomes a new node that replaces the old one.
    /// Chunks stay: they are named by their content.
    pub(crate) fn set_log_aside(&mut self) -> Result<(), FolderError> {
        // The identity comes first: after a crash in between, a folder that has a log but no member shows that the log cannot be used.
        self.replace_node(self.world.random.id())?;
        self.clear_non_member()
    }

    /// Gives the folder the identity of a new node, which replaces the former one. Durable when it returns.
    fn replace_node(&mut self, storage_id: [u8; 16]) -> Result<(), FolderError> {
        if let Some(member) = self.identity.member.take() {
            self.identity.replace(member.node_id);
        }
        self.identity.storage_id = storage_id;
        // These lines describe the former node.
        self.identity.unknown.clear();
        self.write("identity", &encode(&self.identity))
    }

    /// Removes what is of use only to a member of a cluster: the log, and what was built from it. A log that has ever been used is kept
    /// under another name, so that it can be examined.
    pub(crate) fn clear_non_member(&self) -> Result<(), FolderError> {
        debug_assert!(self.identity.member.is_none());
        let failed = |error| FolderError::Io(self.dir.clone(), error);
        let names = self.world.files.list(&self.dir).map_err(failed)?;
        let has = |name: &str| names.iter().any(|there| there == name);
        if has("log") && has(ENTERING_FILE) {
            // The node was stopped while it waited for its cluster. Its log is empty, but hundreds of megabytes are preallocated.
            self.world.files.remove_dir_all(&self.dir.join("log")).map_err(failed)?;
        } else if has("log") {
            let before: Vec<u32> = names.iter().map(String::as_str).filter_map(damaged_number).collect();
            let aside = |number: u32| self.dir.join(format!("damaged-{number}"));
            let newest = aside(before.iter().max().map_or(1, |last| last + 1));
            self.world.files.rename(&self.dir.join("log"), &newest).map_err(failed)?;
            tracing::warn!(kept = %newest.display(), "a log that cannot be used; it may be deleted");
            for number in before {
                self.world.files.remove_dir_all(&aside(number)).map_err(failed)?;
            }
        }
        for derived in ["snapshots", "catalogue"].into_iter().filter(|name| has(name)) {
            self.world.files.remove_dir_all(&self.dir.join(derived)).map_err(failed)?;
        }
        self.world.files.sync_dir(&self.dir).map_err(failed)?;
        self.write(ENTERING_FILE, "")
    }

    /// The ports used last: control and data.
    pub fn ports(&self) -> Option<(u16, u16)> {
        let text = read(&self.world, &self.dir.join("ports")).ok().flatten()?;
        let (control, data) = text.trim().split_once(' ')?;
        Some((control.parse().ok()?, data.parse().ok()?))
    }

    /// Keeps the ports for the next start.
    pub fn keep_ports(&self, control: u16, data: u16) -> Result<(), FolderError> {
        self.write("ports", &format!("{control} {data}\n"))
    }

    /// Marks the end of a clean run: everything has been flushed and synced.
    pub fn close(self) -> Result<(), FolderError> {
        let failed = |error| FolderError::Io(self.dir.clone(), error);
        self.world.files.remove(&self.dir.join("running")).map_err(failed)?;
        self.world.files.sync_dir(&self.dir).map_err(failed)
    }

    /// Replaces a small file, durably and atomically.
    fn write(&self, name: &str, text: &str) -> Result<(), FolderError> {
        replace(&self.world, &self.dir, name, text)
            .map_err(|error| FolderError::Io(self.dir.join(name), error))
    }
}

/// Returns the cluster membership of a folder's node; `None` if there is no node, or it has not joined a cluster. Only reads the file
/// `identity`. Blocking.
pub fn member(world: &World, dir: &Path) -> Result<Option<Member>, FolderError> {
    let path = dir.join("identity");
    match read(world, &path) {
        Ok(Some(text)) => match decode(&text) {
            Some(identity) => Ok(identity.member),
            None => Err(FolderError::Damaged(path, "is damaged")),
        },
        Ok(None) => Ok(None),
        Err(error) => Err(FolderError::Io(path, error)),
    }
}

/// The random id that Linux generates at every boot. Empty on a system without one, where un-synced data is not trusted after any crash.
fn boot_id(world: &World) -> String {
    read(world, Path::new("/proc/sys/kernel/random/boot_id")).ok().flatten().unwrap_or_default()
}

#[cfg(test)]
mod tests;
