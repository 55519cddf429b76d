//! The saves of each name, and how they have ended. A save is what a user would call one: the empty or half-written file on the way is none.

use std::collections::BTreeMap;

use super::Content;

/// docs/reference/undo.md: after ten quick rewrites, a file keeps only one version a minute, and its previous one.
const REWRITES_RETAINED: usize = 10;
/// A mount may store a file when it is made or truncated, halfway, and at the end.
const REWRITES_PER_MOUNTED_SAVE: usize = 3;

/// The current files.
pub(crate) type Tree = BTreeMap<String, Content>;

/// The number of steps so far.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Tick(u32);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Author {
    Mount,
    Other,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Departure {
    Replaced,
    Deleted,
    Moved,
}

#[derive(Clone, Copy)]
pub(crate) struct Save {
    pub(crate) content: Content,
    author: Author,
    pub(crate) began: Tick,
    /// `None` while it is current.
    pub(crate) end: Option<End>,
}

#[derive(Clone, Copy)]
pub(crate) struct End {
    pub(crate) tick: Tick,
    pub(crate) departure: Departure,
    pub(crate) author: Author,
}

#[derive(Clone, Default)]
pub(crate) struct Files {
    now: Tick,
    /// The oldest first.
    saves: BTreeMap<String, Vec<Save>>,
    /// Whether the cluster may have older saves, which snapshots have brought through a restore.
    pub(crate) has_unknown_past: bool,
}

impl Files {
    pub(crate) fn begin_step(&mut self) {
        self.now.0 += 1;
    }

    pub(crate) fn now(&self) -> Tick {
        self.now
    }

    pub(crate) fn content(&self, name: &str) -> Option<Content> {
        self.saves(name).last().filter(|save| save.end.is_none()).map(|save| save.content)
    }

    pub(crate) fn tree(&self) -> Tree {
        self.saves.keys().filter_map(|name| Some((name.clone(), self.content(name)?))).collect()
    }

    pub(crate) fn saves(&self, name: &str) -> &[Save] {
        self.saves.get(name).map_or(&[], Vec::as_slice)
    }

    /// All names that have or had a file, in a folder or as this file.
    pub(crate) fn names(&self, scope: &str) -> Vec<String> {
        self.saves.keys().filter(|name| is_within(name, scope)).cloned().collect()
    }

    /// Those of [`Files::names`] that have a file now.
    pub(crate) fn current_names(&self, scope: &str) -> Vec<String> {
        self.names(scope).into_iter().filter(|name| self.content(name).is_some()).collect()
    }

    pub(crate) fn is_filled_folder(&self, scope: &str) -> bool {
        scope.ends_with('/') && !self.current_names(scope).is_empty()
    }

    /// The saves of a name that have ended after this step, the oldest first.
    pub(crate) fn list_ended_after(&self, name: &str, tick: Tick) -> impl Iterator<Item = Save> {
        self.saves(name).iter().copied().filter(move |save| save.end.is_some_and(|end| end.tick > tick))
    }

    pub(crate) fn has_lost_save(&self, name: &str, after: Tick) -> bool {
        self.list_ended_after(name, after).next().is_some()
    }

    /// Whether undo may have dropped a save that has ended after this step.
    pub(crate) fn may_be_thinned(&self, scope: &str, tick: Tick) -> bool {
        let is_at_stake = |name: &String| self.is_in_burst(name) && self.has_lost_save(name, tick);
        self.names(scope).iter().any(is_at_stake)
    }

    pub(crate) fn is_in_burst(&self, name: &str) -> bool {
        let rewrites = self.saves(name).iter().map(|save| match save.author {
            Author::Mount => REWRITES_PER_MOUNTED_SAVE,
            Author::Other => 1,
        });
        rewrites.sum::<usize>() > REWRITES_RETAINED
    }

    pub(crate) fn write(&mut self, name: &str, content: Content, author: Author) {
        self.vacate(name, Departure::Replaced, author);
        self.saves.entry(name.to_owned()).or_default().push(Save {
            content,
            author,
            began: self.now,
            end: None,
        });
    }

    pub(crate) fn vacate(&mut self, name: &str, departure: Departure, author: Author) -> Option<Content> {
        let current = self.saves.get_mut(name)?.last_mut().filter(|save| save.end.is_none())?;
        current.end = Some(End { tick: self.now, departure, author });
        Some(current.content)
    }

    pub(super) fn forget_past(&mut self) {
        self.saves.values_mut().for_each(|saves| saves.retain(|save| save.end.is_none()));
    }
}

/// Whether a name is this file or folder, or lies in this folder.
pub(super) fn is_within(name: &str, scope: &str) -> bool {
    name == scope || (scope.ends_with('/') && name.starts_with(scope))
}
