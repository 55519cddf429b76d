//! The feed has every change of a file or folder, and nothing else.

use std::collections::BTreeMap;
use std::sync::Arc;

use gossamer_records::v1::{self, ChangeKind};

use super::fake;
use super::random::Entries;
use crate::changes::Changes;
use crate::changes::tests::decoded;
use crate::kv::backend::{Backend, BackendError};
use crate::kv::memory::Memory;

fn listed(change: &v1::Change) -> v1::Listed {
    v1::Listed {
        name: change.name.clone(),
        size: change.size,
        version: change.version,
        blake3: change.blake3.clone(),
        modified_ms: change.modified_ms,
        attributes: change.attributes,
        ..v1::Listed::default()
    }
}

/// Random entries are applied, with refused and repeated commands, copies and moves among them. Replaying the feed gives the files of the
/// catalogue after each group. Each change says correctly whether the file existed before.
#[test]
fn replayed() {
    for seed in 0..30 {
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        let feed = Changes::in_memory();
        let catalogue = fake::catalogue(&backend).0.with_changes(feed.clone());
        let (mut files, mut reached, mut removed) = (BTreeMap::new(), 0, 0);
        let entries: Vec<_> = Entries::new(seed).take(400).collect();
        for group in entries.chunks(1 + seed as usize % 7) {
            catalogue.apply(group.to_vec()).unwrap();
            let last = catalogue.applied().at.unwrap().index;
            while reached < last {
                let piece = feed.read(reached).unwrap();
                reached = piece.last;
                for change in decoded(piece) {
                    let before = match change.kind() {
                        ChangeKind::Removed => files.remove(&change.name),
                        _ => files.insert(change.name.clone(), listed(&change)),
                    };
                    assert_eq!(before.is_none(), change.kind() == ChangeKind::Created);
                    if change.kind() == ChangeKind::Removed {
                        assert_eq!(before.map(|file| file.version), Some(change.version));
                        removed += 1;
                    }
                }
            }
            let (there, _) = catalogue.list("", "", usize::MAX).unwrap();
            assert!(files.values().eq(&there), "seed {seed}, entry {last}");
        }
        assert!(removed > 9, "seed {seed}");
    }
}

/// A feed begins after the entries that it has missed: those applied before it was attached, and those that a snapshot has skipped.
#[test]
fn begins_after_what_it_lacks() {
    let [here, there] = [20, 30].map(|entries| {
        let backend: Arc<dyn Backend> = Arc::new(Memory::default());
        fake::catalogue(&backend).0.apply(Entries::new(1).take(entries).collect()).unwrap();
        backend
    });
    let feed = Changes::in_memory();
    let catalogue = fake::catalogue(&here).0.with_changes(feed.clone());
    assert_eq!((feed.reaches(18), feed.reaches(19)), (false, true));
    let (source, _) = fake::catalogue(&there);
    let rows = fake::rows(&there, "a", "{").into_iter().map(Ok);
    catalogue.replace::<BackendError>(source.applied(), source.digest(), rows).unwrap();
    assert_eq!((feed.reaches(28), feed.reaches(29)), (false, true));
}
