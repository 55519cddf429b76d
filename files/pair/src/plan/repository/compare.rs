//! The rules: which side has changed a repository, and what follows from that.
//!
//! # Invariants
//! - A state is replaced or removed only if the base, the journal or the other side has all that counts of it.

use super::remains::{Activity, find_lost_part};
use super::steps::Presence;
use super::view::{Member, View};
use crate::base::Notes;
use crate::known_bug::{self, KnownBug};
use crate::plan::marks::Mark;
use crate::plan::old_files;
use crate::plan::row::Synced;
use crate::plan::tree::Tree;
use crate::sets::git::{self, Format, Role};
use crate::{Hash, LocalFile, Name, Side};

/// What a repository needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The store gets the state of the disk.
    Send,
    /// The disk gets the state of the store.
    Receive,
    /// The repository on the disk is kept as a conflict copy, so that the other state can be received.
    Conflict,
    /// It is removed from this side.
    Remove(Side),
}

/// A side has files of a repository, but lacks this name.
pub(super) struct Incomplete(pub(super) Side, pub(super) Name);

pub(super) struct Comparison<'a> {
    pub(super) view: &'a View,
    pub(super) notes: &'a Notes,
}

impl Comparison<'_> {
    pub(super) fn decide(&self, tree: &Tree, presence: Presence) -> Result<Option<Verdict>, Incomplete> {
        let View { files, objects, folders, .. } = self.view;
        let is_interrupted = !self.notes.journal.is_empty();
        let damaged =
            if presence.in_base && !is_interrupted { self.check_complete(tree, presence)? } else { None };
        let lacks_head = |side| Incomplete(side, git::name_head(self.view.repository.as_str()));
        let has_files_here = files.iter().any(|member| member.here.is_some());
        let has_files_there = files.iter().any(|member| member.there.is_some());
        // Where a side has no repository, what it lacks is no change of that repository.
        let is_changed_here = self
            .list_counted()
            .any(|member| (presence.here || member.here.is_some()) && self.is_changed_here(member));
        let is_changed_there = self
            .list_counted()
            .any(|member| (presence.there || member.there.is_some()) && self.is_changed_there(member));
        let receive = if is_changed_here && !known_bug::is_back(KnownBug::StoredStateWins) {
            Verdict::Conflict
        } else {
            Verdict::Receive
        };
        Ok(Some(match (presence.here, presence.there) {
            (true, true) if self.is_restored_there(tree) => Verdict::Send,
            (true, true) if damaged == Some(Side::Here) => Verdict::Receive,
            (true, true) if damaged == Some(Side::There) => Verdict::Send,
            (true, true) if is_changed_there || self.is_restored_here(tree) => receive,
            (true, true) if is_changed_here => Verdict::Send,
            (true, true) if is_interrupted => Verdict::Receive,
            (true, true) if !objects.pruned_here.is_empty() => Verdict::Send,
            (true, true) if !objects.pruned_there.is_empty() => Verdict::Receive,
            (true, true) => return Ok(None),

            (true, false) if has_files_there && (presence.in_base || is_changed_there) => {
                return Err(lacks_head(Side::There));
            }
            (true, false) if presence.in_base && !is_changed_here => Verdict::Remove(Side::Here),
            (true, false) => Verdict::Send,

            (false, true) if has_files_here && presence.in_base && !is_interrupted => {
                return Err(lacks_head(Side::Here));
            }
            (false, true) if presence.in_base && !is_changed_there && !is_interrupted => {
                Verdict::Remove(Side::There)
            }
            (false, true) => receive,

            (false, false) if is_interrupted && !is_changed_here && folders[0].is_here => {
                Verdict::Remove(Side::Here)
            }
            (false, false) if has_files_here || !objects.new_here.is_empty() => {
                return Err(lacks_head(Side::Here));
            }
            (false, false) if has_files_there => return Err(lacks_head(Side::There)),
            // The record of the folder stays until a removal is finished.
            (false, false) if !objects.pruned_here.is_empty() && folders[0].version.is_some() => {
                Verdict::Remove(Side::There)
            }
            // It was deleted here before its first transaction.
            (false, false) if !folders[0].is_here && tree.row(folders[0].name.as_str()).is_same_there() => {
                Verdict::Remove(Side::There)
            }
            (false, false) => return Ok(None),
        }))
    }

    /// Returns a side that has lost a part and done nothing else, if the other side has a new state to replace it with.
    fn check_complete(&self, tree: &Tree, presence: Presence) -> Result<Option<Side>, Incomplete> {
        let mut damaged = None;
        for (side, other, is_present) in
            [(Side::Here, Side::There, presence.here), (Side::There, Side::Here, presence.there)]
        {
            if is_present && let Some(name) = find_lost_part(tree, self.view, side, self.find_activity(side))
            {
                let is_replaced = presence.here
                    && presence.there
                    && self.list_written(side).next().is_none()
                    && self.find_activity(other) == Activity::Written
                    && (side == Side::Here || !self.is_restored_here(tree));
                if !is_replaced {
                    return Err(Incomplete(side, name));
                }
                damaged = Some(side);
            }
        }
        Ok(damaged)
    }

    fn find_activity(&self, side: Side) -> Activity {
        let is_written = self.list_written(side).any(|member| git::is_locked_by_git(&member.name));
        if is_written { Activity::Written } else { Activity::AtMostDeleted }
    }

    /// The files that this side has changed, and not deleted.
    fn list_written(&self, side: Side) -> impl Iterator<Item = &Member> {
        self.list_counted().filter(move |member| {
            let is_changed = match side {
                Side::Here => self.is_changed_here(member),
                Side::There => self.is_changed_there(member),
            };
            is_changed && member.hash_on(side).is_some()
        })
    }

    /// The contents whose digests have to be read before [`Comparison::decide`]. That of the disk is read at once, while it is there.
    pub(super) fn list_undigested(&self) -> Vec<(Member, Side)> {
        let lacks = |hash: Option<Hash>| hash.is_some_and(|hash| !self.notes.digests.contains_key(&hash));
        let has_format = |member: &&Member| Format::of(&member.name).is_some();
        let is_decided_there = self.list_written(Side::There).any(|member| !has_format(&member));
        let mut undigested = Vec::new();
        for member in self.view.files.iter().filter(has_format) {
            let matters_there = !is_decided_there || member.hash_there() == member.hash_in_base();
            if lacks(member.hash_here()) {
                undigested.push((member.clone(), Side::Here));
            } else if lacks(member.hash_there()) && matters_there {
                undigested.push((member.clone(), Side::There));
                if Format::of(&member.name) == Some(Format::Index) {
                    undigested.extend(
                        self.list_new_shared_indexes(member).map(|shared| (shared.clone(), Side::There)),
                    );
                }
            }
        }
        undigested
    }

    /// Those beside this index that only the store has.
    fn list_new_shared_indexes(&self, index: &Member) -> impl Iterator<Item = &Member> {
        self.view.files.iter().filter(|member| {
            member.here.is_none()
                && member.name.parent() == index.name.parent()
                && git::is_shared_index(&member.name)
        })
    }

    fn list_counted(&self) -> impl Iterator<Item = &Member> {
        self.view.files.iter().filter(|member| member.role == Role::State)
    }

    /// A content whose digest is not known counts byte by byte.
    fn digest(&self, name: &Name, hash: Option<Hash>) -> Option<Hash> {
        if Format::of(name).is_none() {
            return hash;
        }
        let digest = hash.map(|hash| self.notes.digests.get(&hash).copied().unwrap_or(hash));
        digest.filter(|digest| *digest != Format::digest_nothing())
    }

    fn is_changed_here(&self, member: &Member) -> bool {
        let name = &member.name;
        let here = self.digest(name, member.hash_here());
        let bit = member.here.and_then(|(file, _)| file.executable);
        let is_like = |hash: Option<Hash>, other_bit: Option<bool>| {
            self.digest(name, hash) == here && bit.zip(other_bit).is_none_or(|(bit, other)| bit == other)
        };
        let mut journal =
            self.notes.journal.range((name.clone(), None)..).take_while(|(other, _)| other == name);
        !is_like(member.hash_in_base(), member.base.and_then(|synced| synced.file.executable))
            && !is_like(member.hash_there(), member.there.map(|record| record.attributes.executable))
            && !journal.any(|(_, hash)| is_like(*hash, None))
    }

    fn is_changed_there(&self, member: &Member) -> bool {
        let bits = member.base.and_then(|synced| synced.file.executable).zip(member.there);
        self.digest(&member.name, member.hash_there()) != self.digest(&member.name, member.hash_in_base())
            || bits.is_some_and(|(bit, record)| bit != record.attributes.executable)
    }

    /// Whether a restore has brought back a state, and this laptop has had a later one.
    fn is_restored_there(&self, tree: &Tree) -> bool {
        let seen = self.view.files.iter().filter_map(|member| tree.marks.get(Mark::Lost, &member.name)).max();
        seen >= Some(self.view.find_last_version()) && self.list_counted().any(Member::differs)
    }

    /// Whether a changed file may come from a backup. Git itself never gives a reference or an index an earlier time.
    fn is_restored_here(&self, tree: &Tree) -> bool {
        self.list_counted().filter(|member| self.is_changed_here(member)).any(|member| {
            let is_backdated = |(file, _): (LocalFile, _)| {
                old_files::is_backdated(&tree.row(member.name.as_str()), file.stamp)
            };
            member.base.is_some_and(Synced::is_copied)
                || git::is_locked_by_git(&member.name) && member.here.is_some_and(is_backdated)
        })
    }
}
