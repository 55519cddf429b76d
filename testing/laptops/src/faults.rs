//! What goes wrong. A fault that lasts is ended by its next strike on that laptop, or by healing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gossamer_pair::STATE_FOLDER;
use rand::RngExt;

use crate::content::Content;
use crate::disk::paths::descend;
use crate::disk::{Mount, Node};
use crate::laptop::Laptop;
use crate::store::{Access, Stored};
use crate::world::World;

const DAY: Duration = Duration::from_secs(24 * 3600);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Kill,
    PowerCut,
    PowerCutInCommit,
    Offline,
    /// Calls fail, answers get lost, and writes are applied long after their sender has given up.
    FlakyNetwork,
    FlakyDisk,
    FeedGap,
    LostEvents,
    /// The cluster comes back from a backup.
    Restore,
    LostState,
    /// The folder is replaced by a copy that has the state folder, but lacks some files.
    IncompleteCopy,
    Unmount,
    RevokedRead,
    RevokedWrite,
    Unreadable,
    Exclusion,
    ClockJump,
    /// So long that the trash expires.
    MonthPasses,
}

impl Fault {
    pub(crate) const ALL: [Fault; 18] = [
        Fault::Kill,
        Fault::PowerCut,
        Fault::PowerCutInCommit,
        Fault::Offline,
        Fault::FlakyNetwork,
        Fault::FlakyDisk,
        Fault::FeedGap,
        Fault::LostEvents,
        Fault::Restore,
        Fault::LostState,
        Fault::IncompleteCopy,
        Fault::Unmount,
        Fault::RevokedRead,
        Fault::RevokedWrite,
        Fault::Unreadable,
        Fault::Exclusion,
        Fault::ClockJump,
        Fault::MonthPasses,
    ];
}

/// Deals the faults.
#[derive(Default)]
pub(crate) struct Nemesis {
    backup: Option<BTreeMap<String, Stored>>,
}

impl Nemesis {
    pub(crate) fn strike(&mut self, fault: Fault, laptop: &mut Laptop) {
        if matches!(fault, Fault::Kill | Fault::PowerCut | Fault::IncompleteCopy | Fault::Exclusion) {
            laptop.kill();
        }
        let world = &mut *laptop.seat.enter();
        let at = laptop.seat.laptop;
        let path = world.draw_path();
        let top = descend(&path).next().filter(|_| world.one_in(2)).unwrap_or(&path);
        world.log(
            "FAULT",
            format_args!("{fault:?} strikes {}, or ends; if at a path, then {top:?}", laptop.seat.name()),
        );
        let toggle = |place: &mut Option<String>| *place = place.take().xor(Some(top.to_owned()));
        let disk = &mut world.disks[at];
        let access = &mut world.cluster.access[at];
        match fault {
            Fault::Kill => {}
            Fault::PowerCut => cut_power(world, at),
            Fault::PowerCutInCommit => disk.base.plan_power_cut(Some(world.random.random_range(0..3))),
            Fault::Offline => access.is_offline ^= true,
            Fault::FlakyNetwork => access.is_flaky ^= true,
            Fault::FlakyDisk => disk.is_flaky ^= true,
            Fault::FeedGap => access.gaps += 1,
            Fault::LostEvents => disk.touched = None,
            Fault::Restore => match self.backup.take() {
                Some(backup) => destroy(world, |world| world.cluster.restore(backup)),
                None => self.backup = Some(world.cluster.files.clone()),
            },
            Fault::LostState | Fault::IncompleteCopy if disk.mount != Mount::Mounted => {}
            Fault::LostState => destroy(world, |world| {
                close_trashed_files(world, at);
                world.disks[at].remove(STATE_FOLDER);
            }),
            Fault::IncompleteCopy => destroy(world, |world| copy_incompletely(world, at)),
            Fault::Unmount => {
                disk.touched = None;
                disk.mount = match disk.mount {
                    Mount::Mounted => Mount::Gone,
                    Mount::Gone if laptop.is_running() => Mount::Gone,
                    Mount::Gone | Mount::GoneAndNoticed => Mount::Mounted,
                };
            }
            Fault::RevokedRead => toggle(&mut access.hidden),
            Fault::RevokedWrite => toggle(&mut access.read_only),
            Fault::Unreadable => toggle(&mut disk.unreadable),
            Fault::Exclusion => toggle(&mut disk.excluded),
            Fault::ClockJump => {
                disk.wall_clock = disk.wall_clock + DAY * world.random.random_range(0..2) * 2 - DAY * 9 / 8
            }
            Fault::MonthPasses => {
                (0..world.disks.len()).for_each(|at| close_trashed_files(world, at));
                world.pass_time(DAY * 32);
            }
        }
    }

    /// Ends all faults but exclusions, which are the user's wish.
    pub(crate) fn heal(&self, laptop: &mut Laptop) {
        let at = laptop.seat.laptop;
        if laptop.seat.enter().disks[at].mount == Mount::Gone {
            laptop.kill();
        }
        let world = &mut *laptop.seat.enter();
        let access = &mut world.cluster.access[at];
        *access = Access { gaps: access.gaps, ..Access::default() };
        let disk = &mut world.disks[at];
        if disk.mount != Mount::Mounted {
            disk.mount = Mount::Mounted;
            disk.touched = None;
        }
        disk.unreadable = None;
        disk.is_flaky = false;
        disk.base.plan_power_cut(None);
    }
}

/// All that a user could still get without looking into trash or undo.
fn list_present_contents(world: &World) -> BTreeSet<Content> {
    let returning = world.disks.iter().flat_map(|disk| disk.volume.list_returning_contents());
    world.list_visible_contents().into_iter().chain(returning).collect()
}

/// Runs a fault that may take the last copy of a content. The copies that remain are flushed, so that they count as durable.
fn destroy(world: &mut World, fault: impl FnOnce(&mut World)) {
    let before = list_present_contents(world);
    fault(world);
    world.disks.iter_mut().for_each(|disk| disk.volume.flush_all());
    for content in before.difference(&list_present_contents(world)) {
        world.log("FAULT", format_args!("has destroyed the last copy of {content}"));
        world.ledger.release(*content);
    }
}

fn cut_power(world: &mut World, at: usize) {
    let before = list_present_contents(world);
    world.disks[at].volume.cut_power(&mut world.random);
    world.disks[at].base.cut_power(&mut world.random);
    for content in before.difference(&list_present_contents(world)) {
        world.log("FAULT", format_args!("has destroyed the last copy of {content}"));
        world.ledger.release_if_volatile(*content);
    }
}

fn copy_incompletely(world: &mut World, at: usize) {
    let disk = &mut world.disks[at];
    disk.marker += 1;
    disk.volume.open.clear();
    let files = disk.volume.list_visible().filter(|(_, node)| *node != Node::Folder);
    let missed: Vec<String> =
        files.map(|(path, _)| path.clone()).filter(|_| world.random.random_ratio(1, 3)).collect();
    missed.iter().for_each(|path| disk.remove(path));
    world.log("FAULT", format_args!("the copy lacks {missed:?}"));
}

/// Nothing is promised for a descriptor that outlives its file's time in the trash.
fn close_trashed_files(world: &mut World, at: usize) {
    let volume = &mut world.disks[at].volume;
    let trashed = volume.list_within(STATE_FOLDER);
    volume.open.retain(|id| !trashed.iter().any(|(_, node)| *node == Node::File(*id)));
}
