//! Holds back the files of a backup that was put over the folder, as by `tar x` or `rsync -a`. To the base, they look like edits.
//!
//! Three properties are read from the stamps:
//!
//! | a file is | if |
//! |---|---|
//! | *rewritten* | it was changed, but its modification time has not advanced |
//! | *backdated* | it is rewritten, with other content and an earlier time |
//! | *copied in* | it is new or edited, and its modification time lies well before that change |
//!
//! One backdated file is what `cp -p` or `mv` leaves. It is a restore if several files were rewritten at about the same time.
//!
//! # Invariants
//! - The files of a restore that are backdated or copied in are not sent, not even as conflict copies, until the user decides.
//! - The store may never have had their content, so they never go to the trash.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

use super::decide::decide_step;
use super::marks::Mark;
use super::row::{Here, Local, Row, nanos};
use super::task::{Displaced, Fate, Step};
use super::tree::Tree;
use crate::known_bug::{self, KnownBug};
use crate::sets::git;
use crate::{Name, Order, Stamp};

/// This many rewritten files are a restore. In a small pair, so are two or more that make up most of it.
const RESTORE_FILES: usize = 5;
/// Change times are counted in periods of this length.
const PERIOD_NS: i64 = 10_000_000_000;
/// Files were changed at about the same time if at most this many periods lie between them.
const NEAR_PERIODS: i64 = 3;
const MAX_PERIODS: usize = 4096;
/// A program that saves by renaming a draft takes less than this.
const SAVE_NS: i128 = 100_000_000;
/// How many files of the same size and time are considered as the former self of a renamed one.
const MAX_CANDIDATES: usize = 8;
/// The files are judged when none has come for this long, and at the latest after the longest wait.
const QUIET: Duration = Duration::from_secs(2);
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// Some of the rewritten files of each period.
#[derive(Default)]
pub(super) struct Rewritten(BTreeMap<i64, BTreeSet<Name>>);

impl Rewritten {
    /// A file that has passed as an edit does not count against later ones.
    fn remove(&mut self, name: &Name, stamp: Stamp) {
        if let Some(names) = self.0.get_mut(&(stamp.changed_ns / PERIOD_NS)) {
            names.remove(name);
        }
    }

    fn count_near(&self, stamp: Stamp) -> usize {
        let period = stamp.changed_ns / PERIOD_NS;
        let near = self.0.range(period - NEAR_PERIODS..=period + NEAR_PERIODS);
        near.flat_map(|(_, names)| names).collect::<BTreeSet<_>>().len()
    }
}

/// Takes in a change of a row, before the tree's indexes do.
pub(super) fn note_change(tree: &mut Tree, name: &Name, old: &Row, new: &Row) {
    let stamp = match new.here {
        Here::File(local) => Some(local.file.stamp),
        _ => None,
    };
    for mark in [Mark::OldFile, Mark::Rejected] {
        let Some(held) = tree.marks.get(mark, name) else { continue };
        let is_saved_anew = old.here != new.here && stamp.is_some_and(|stamp| encode_time(stamp) != held);
        let is_gone = old.here != new.here && new.here == Here::Absent;
        if is_saved_anew || is_gone || old.base != new.base && new.base.is_some() {
            tree.marks.remove(mark, name);
        }
    }
    if let Some(stamp) = stamp
        && old.here != new.here
        && is_rewritten(new, stamp)
        && !is_renamed(tree, name, stamp)
        && git::find_repository(name).is_none()
    {
        let names = tree.rewritten.0.entry(stamp.changed_ns / PERIOD_NS).or_default();
        if names.len() < RESTORE_FILES {
            names.insert(name.clone());
        }
        if tree.rewritten.0.len() > MAX_PERIODS {
            tree.rewritten.0.pop_first();
        }
    }
}

fn encode_time(stamp: Stamp) -> u64 {
    nanos(stamp.modified) as u64
}

/// If the synced time lies after the change, a clock was ahead, and an ordinary edit has an earlier time.
fn is_rewritten(row: &Row, stamp: Stamp) -> bool {
    row.synced().filter(|synced| !synced.is_copied()).is_some_and(|synced| {
        let former = synced.file.stamp;
        stamp != former
            && stamp.modified <= former.modified
            && nanos(former.modified) <= stamp.changed_ns.into()
    })
}

pub(super) fn is_backdated(row: &Row, stamp: Stamp) -> bool {
    is_rewritten(row, stamp) && row.synced().is_some_and(|synced| stamp.modified < synced.file.stamp.modified)
}

fn is_renamed(tree: &Tree, name: &Name, stamp: Stamp) -> bool {
    let alike = tree.contents.find_alike(stamp.size, stamp.modified).take(MAX_CANDIDATES);
    let mut others =
        alike.filter(|other| *other != name).filter_map(|other| tree.row(other.as_str()).synced());
    others.any(|other| other.file.stamp.inode == stamp.inode)
}

/// The local file, if a step would spread its content under any name.
fn find_spread(row: &Row, step: &Step) -> Option<Local> {
    let Here::File(local) = row.here else { return None };
    let spreads = match step {
        Step::Put { .. } => row.record().is_none_or(|record| Some(record.hash) != row.local_hash()),
        Step::CopyAsideThere(_) | Step::SetAsideThere(_) => true,
        Step::Displace(old) | Step::Fetch { displaced: Some(old), .. } => old.fate == Fate::ConflictCopy,
        _ => false,
    };
    spreads.then_some(local)
}

/// What becomes of a step that would spread an old file.
pub(super) enum Verdict {
    /// It is planned anew once it has been judged.
    Wait,
    Hold,
    /// The user wants the version of the store, which this step leads to.
    Reject(Step),
}

/// What the files that have waited turn out to be.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Finding {
    Edits,
    Restore,
}

#[derive(Default)]
pub(super) struct OldFiles {
    waiting: BTreeSet<Name>,
    first_at: Duration,
    last_at: Duration,
    permitted: BTreeMap<Name, Stamp>,
}

impl OldFiles {
    pub(super) fn check_step(
        &mut self,
        tree: &Tree,
        name: &Name,
        step: &Step,
        now: Duration,
    ) -> Option<Verdict> {
        let is_marked = tree.marks.has(Mark::OldFile, name);
        let is_rejected = tree.marks.has(Mark::Rejected, name);
        let is_idle = !is_marked && !is_rejected && tree.rewritten.0.is_empty();
        if is_idle || known_bug::is_back(KnownBug::OldFilesSpread) {
            return None;
        }
        let row = tree.row(name.as_str());
        let local = find_spread(&row, step)?;
        let stamp = local.file.stamp;
        if is_rejected {
            let displace =
                |hash| Step::Displace(Displaced { stamp, hash, fate: Fate::Rejected, own_bit: None });
            return Some(Verdict::Reject(row.local_hash().map_or(Step::Hash(local.file), displace)));
        }
        if is_marked {
            return Some(Verdict::Hold);
        }
        if self.permitted.get(name) == Some(&stamp) || !is_suspect(tree, name, &row, stamp) {
            return None;
        }
        if self.waiting.is_empty() {
            self.first_at = now;
        }
        self.last_at = now;
        self.waiting.insert(name.clone());
        Some(Verdict::Wait)
    }

    pub(super) fn is_pending(&self) -> bool {
        !self.waiting.is_empty()
    }

    pub(super) fn is_quiet(&self, now: Duration) -> bool {
        now >= self.last_at + QUIET
    }

    pub(super) fn is_overdue(&self, now: Duration) -> bool {
        now >= self.first_at + LONGEST_WAIT
    }

    pub(super) fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let overdue_at = self.first_at + LONGEST_WAIT;
        self.is_pending()
            .then(|| if self.is_quiet(now) { overdue_at } else { overdue_at.min(self.last_at + QUIET) })
    }

    /// Marks or permits the files that wait, and has them planned anew.
    pub(super) fn judge(&mut self, tree: &mut Tree) -> Finding {
        let mut names = mem::take(&mut self.waiting);
        // A restore that takes long goes on after its first files are held.
        let has_begun = tree.marks.list(Mark::OldFile).next().is_some();
        let mut finding = Finding::Edits;
        let mut suspects = Vec::new();
        for name in &names {
            let row = tree.row(name.as_str());
            let Some(local) = find_spread(&row, &decide_step(tree, name)) else { continue };
            let stamp = local.file.stamp;
            if !is_suspect(tree, name, &row, stamp) {
                continue;
            }
            let near = tree.rewritten.count_near(stamp);
            let is_many = near >= RESTORE_FILES || near >= 2 && near as u64 * 2 > tree.files;
            if is_many && (has_begun || is_backdated(&row, stamp)) {
                finding = Finding::Restore;
            }
            suspects.push((name.clone(), stamp));
        }
        for (name, stamp) in suspects {
            if finding == Finding::Restore {
                tree.marks.set(Mark::OldFile, &name, encode_time(stamp));
            } else {
                tree.rewritten.remove(&name, stamp);
                self.permitted.insert(name, stamp);
            }
        }
        tree.changed.append(&mut names);
        finding
    }

    /// Has the held files sent, or replaced by what the store has.
    pub(super) fn take_order(&mut self, tree: &mut Tree, order: Order) {
        let held: Vec<Name> = tree.marks.list(Mark::OldFile).cloned().collect();
        if !held.is_empty() {
            tree.rewritten = Rewritten::default();
        }
        for name in held {
            let Here::File(local) = tree.row(name.as_str()).here else { continue };
            tree.marks.remove(Mark::OldFile, &name);
            if order == Order::Refetch {
                // With its row, the free name would be a deletion after a kill.
                tree.set_base(&name, None);
                tree.marks.set(Mark::Rejected, &name, encode_time(local.file.stamp));
            } else {
                self.permitted.insert(name.clone(), local.file.stamp);
            }
            tree.changed.insert(name);
        }
    }

    /// Drops a decision that has been carried out.
    pub(super) fn forget(&mut self, name: &Name) {
        self.permitted.remove(name);
    }
}

fn is_suspect(tree: &Tree, name: &Name, row: &Row, stamp: Stamp) -> bool {
    let is_copied_in = || {
        let is_older = nanos(stamp.modified) + SAVE_NS < stamp.changed_ns.into();
        is_older && tree.rewritten.count_near(stamp) >= 2
    };
    (is_backdated(row, stamp) || is_copied_in()) && !is_renamed(tree, name, stamp)
}
