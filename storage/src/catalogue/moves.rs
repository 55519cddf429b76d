//! The folders that move in steps (ADR 93). They are also kept in memory, because every write is checked against them.
//!
//! # Invariants
//! - No two moves under way have a name in common. So moves of the same name are in the order of their ids.
//!
//! # What it does not guarantee
//! - To know every finished move: the oldest ones are forgotten.

use std::sync::Arc;

use gossamer_records::name;
use gossamer_records::v1::{self, command::Kind, history_change, mount_change};

use super::rows::folder_move;
pub use super::rows::folder_move::FolderMove;
use crate::kv::backend::BackendError;
use crate::kv::transaction::Transaction;

/// The moves under way and the latest finished ones, each in the order of their ids.
#[derive(Clone, Debug, Default)]
pub struct Moves {
    under_way: Vec<FolderMove>,
    done: Vec<FolderMove>,
}

impl Moves {
    pub(super) fn read(txn: &Transaction<'_>) -> Result<Arc<Self>, BackendError> {
        let (done, under_way) = folder_move::all(txn)?.into_iter().partition(|stored| stored.is_done);
        Ok(Arc::new(Moves { under_way, done }))
    }

    /// Adds a move, or replaces its earlier state.
    pub(super) fn insert(&mut self, stepped: FolderMove) {
        self.remove(stepped.id);
        let list = if stepped.is_done { &mut self.done } else { &mut self.under_way };
        let place = list.partition_point(|other| other.id < stepped.id);
        list.insert(place, stepped);
    }

    pub(super) fn remove(&mut self, id: u64) {
        self.under_way.retain(|other| other.id != id);
        self.done.retain(|other| other.id != id);
    }

    /// Returns the moves that have steps left.
    pub fn under_way(&self) -> &[FolderMove] {
        &self.under_way
    }

    pub(super) fn ids_under_way(&self) -> impl Iterator<Item = u64> {
        self.under_way.iter().map(|begun| begun.id)
    }

    pub(super) fn done(&self) -> &[FolderMove] {
        &self.done
    }

    /// Returns the move under way that an operation has begun.
    pub fn find_begun_by(&self, operation: &v1::Operation) -> Option<&FolderMove> {
        self.under_way.iter().find(|begun| {
            begun.operation.session == operation.session && begun.operation.sequence == operation.sequence
        })
    }

    /// Returns the name of a requester that has a move under way.
    pub(super) fn find_author(&self, by: u64) -> Option<&str> {
        self.under_way.iter().find(|begun| begun.operation.by == by).map(|begun| begun.author.as_str())
    }

    /// Returns a move for whose end a command has to wait.
    pub(super) fn find_in_way_of(&self, command: &v1::Command) -> Option<&FolderMove> {
        self.under_way.iter().find(|begun| {
            command.affected_names().any(|name| begun.covers(name))
                || whole_folders(command).into_iter().flatten().any(|folder| begun.overlaps(folder))
        })
    }

    /// Returns a move of which the conditions of a transaction would see a half.
    pub(super) fn find_hiding(&self, transaction: &v1::Transaction) -> Option<&FolderMove> {
        self.under_way.iter().find(|begun| {
            transaction.conditions.iter().any(|condition| begun.covers(&condition.name))
                || transaction.folders.iter().any(|condition| begun.overlaps(&condition.folder))
        })
    }

    /// Whether a move that has not ended changes names in this folder.
    pub fn is_moving_in(&self, folder: &str) -> bool {
        self.under_way.iter().any(|begun| begun.overlaps(folder))
    }

    /// Returns the move that may have left a name on either side, as of now.
    pub fn find_half_done(&self, name: &str) -> Option<&FolderMove> {
        self.under_way.iter().find(|begun| begun.is_checked() && begun.covers(name))
    }

    /// Returns a move that was half done in a folder after the entry `index`.
    pub(super) fn find_half_done_at(&self, index: u64, folder: &str) -> Option<&FolderMove> {
        self.checked().find(|checked| {
            checked.checked_at < index
                && (!checked.is_done || index < checked.stepped_at)
                && checked.overlaps(folder)
        })
    }

    /// Whether a move in a folder is half done, or has ended after the entry `index`.
    pub fn has_moved_since(&self, index: u64, folder: &str) -> bool {
        self.checked()
            .any(|checked| (!checked.is_done || checked.stepped_at > index) && checked.overlaps(folder))
    }

    /// Returns what the moves since the entry `index` have made of a name. `None` if none of them had it.
    pub fn follow(&self, name: &str, index: u64) -> Option<String> {
        let mut latest: Option<String> = None;
        for done in self.done.iter().filter(|done| done.id > index) {
            if let Some(rest) = latest.as_deref().unwrap_or(name).strip_prefix(done.from.as_str()) {
                latest = Some(format!("{}{rest}", done.to));
            }
        }
        latest
    }

    fn checked(&self) -> impl Iterator<Item = &FolderMove> {
        self.under_way.iter().filter(|begun| begun.is_checked()).chain(&self.done)
    }
}

/// Returns the folders of which a command depends on all names.
fn whole_folders(command: &v1::Command) -> [Option<&String>; 2] {
    match &command.kind {
        Some(Kind::Mount(change)) => match &change.kind {
            Some(mount_change::Kind::MoveFolder(moved)) => [Some(&moved.from), Some(&moved.to)],
            // That of an exclusive mount, or of a rollback.
            Some(mount_change::Kind::Acquire(lease)) if lease.is_folder() => [Some(&lease.name), None],
            _ => [None, None],
        },
        Some(Kind::History(v1::HistoryChange { kind: Some(history_change::Kind::AddSnapshot(add)) })) => {
            [Some(&add.folder), None]
        }
        Some(Kind::Remove(remove)) if name::is_folder(&remove.name) => [Some(&remove.name), None],
        _ => [None, None],
    }
}
