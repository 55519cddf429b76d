//! Undo, snapshots, S3 versions and object locks, and what mounts add to them.

mod acls;
mod devices;
mod differences;
mod folders;
mod hard_links;
mod links;
mod locks;
mod model;
mod mounts;
mod moves;
mod quotas;
mod reservations;
mod saves;
mod schedules;
mod transactions;
mod undo;

use std::sync::Arc;

use gossamer_records::rights::{MEMBER, Rights};
use gossamer_records::v1::{self, HistorySelection, command::Kind, history_change::Kind as Change};

use super::random::{at, operation, own, put};
use super::{fake, keys};
use crate::catalogue::{Applied, Catalogue, Entry, Payload};
use crate::kv::backend::Backend;
use crate::kv::memory::Memory;

/// The beginning of a minute.
const FOUNDED_MS: u64 = 1_800_000_000_000;

struct Store {
    backend: Arc<dyn Backend>,
    catalogue: Catalogue,
    log: Vec<Entry>,
    now_ms: u64,
    clocks_agree: bool,
}

impl Store {
    fn new() -> Self {
        Self::raised(v1::Raise { level: 3, members: Vec::new(), founding: true })
    }

    fn raised(raise: v1::Raise) -> Self {
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        let (catalogue, _) = fake::catalogue(&backend);
        let log = vec![Entry { at: at(1), payload: Payload::Raise(raise) }];
        catalogue.apply(log.clone()).unwrap();
        let mut store = Store { backend, catalogue, log, now_ms: FOUNDED_MS, clocks_agree: true };
        store.trim();
        store
    }

    fn index(&self) -> u64 {
        self.log.len() as u64
    }

    fn batch(&mut self, commands: Vec<v1::Command>) -> Vec<Applied> {
        let agreed_ms = if self.clocks_agree { self.now_ms } else { 0 };
        let payload = Payload::Batch(v1::Batch { commands, now_ms: self.now_ms, agreed_ms });
        let entry = Entry { at: at(self.index() + 1), payload };
        self.log.push(entry.clone());
        self.catalogue.apply(vec![entry]).unwrap().remove(0)
    }

    fn apply(&mut self, by: u64, kind: Kind) -> Applied {
        let operation = Some(v1::Operation { by, ..operation(1, self.index(), self.index()) });
        self.batch(vec![v1::Command { operation, kind: Some(kind) }]).remove(0)
    }

    fn change(&mut self, change: Change) -> Applied {
        self.apply(MEMBER, history(change))
    }

    /// Returns the version.
    fn put(&mut self, name: &str, content: &str) -> u64 {
        let applied = self.apply(MEMBER, Kind::Put(put(name, content.as_bytes())));
        assert!(matches!(applied, Applied::Written { .. } | Applied::VersionWritten { .. }), "{applied:?}");
        self.index()
    }

    fn add_key(&mut self, name: &str, scope: &str, rights: Rights) -> u64 {
        assert_eq!(self.apply(MEMBER, keys::add(name, &[(scope, rights)])), Applied::Configured);
        self.index()
    }

    /// Does what the leader would.
    fn trim(&mut self) {
        for _ in 0..100 {
            let due = self.catalogue.due_trims(self.clocks_agree.then_some(self.now_ms)).unwrap();
            if due.is_empty() {
                return;
            }
            self.batch(due.into_iter().map(history).map(own).collect());
        }
        panic!("something stays due");
    }

    fn list(&self, selection: HistorySelection, since: Option<u64>) -> Vec<v1::ListedVersion> {
        let list = v1::ListHistory { selection: selection.into(), since, limit: 3, ..Default::default() };
        pages(list, |list| self.catalogue.past(MEMBER).unwrap().list(list).unwrap())
    }

    fn versions(&self, selection: HistorySelection, since: Option<u64>) -> Vec<u64> {
        self.list(selection, since).into_iter().map(|entry| entry.file.unwrap().version).collect()
    }
}

fn pages(
    mut list: v1::ListHistory,
    page: impl Fn(&v1::ListHistory) -> v1::HistoryPage,
) -> Vec<v1::ListedVersion> {
    let mut all = Vec::new();
    loop {
        let v1::HistoryPage { entries, next } = page(&list);
        all.extend(entries);
        if next.is_none() {
            return all;
        }
        assert_ne!(list.after, next);
        list.after = next;
    }
}

fn history(change: Change) -> Kind {
    Kind::History(v1::HistoryChange { kind: Some(change) })
}

fn remove(name: &str) -> Kind {
    Kind::Remove(v1::Remove { name: name.into(), marks_missing: true, ..Default::default() })
}

fn snapshot(name: &str, folder: &str) -> Change {
    Change::AddSnapshot(v1::AddSnapshot { name: name.into(), folder: folder.into(), for_ms: 0 })
}

fn purge(scope: &str) -> Change {
    Change::Purge(v1::Purge { scope: scope.into(), upto: u64::MAX, after: None })
}

fn bucket() -> v1::SetBucket {
    v1::SetBucket { bucket: "try".into(), ..Default::default() }
}
