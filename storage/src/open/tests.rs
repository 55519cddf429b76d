//! Folders that are opened again after a stop, a kill or a crash, and with parts that are damaged or gone.

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::v1::{self, command::Kind};

use super::*;
use crate::catalogue::tests::random::{at, entry, own, put};
use crate::catalogue::{Entry, Payload};
use crate::extents::tests::Fixture;
use crate::folder::identity::Member;

/// A machine with the folder of node 1 of a cluster.
struct Machine {
    fixture: Fixture,
    dir: tempfile::TempDir,
}

impl Machine {
    /// Founds a cluster with these voters. Entries 0 to 5 are in the log and applied.
    async fn founded(voters: &[u64]) -> (Machine, Folder, Storage) {
        let machine = Machine { fixture: Fixture::new(), dir: tempfile::tempdir().unwrap() };
        let (mut folder, storage) = machine.open().await;
        let storage = storage.unwrap();
        // The role in the folder is misleading on purpose: the membership decides who has a copy of the log.
        let founder = voters.len() > 1;
        let (cluster_id, cluster_name) = (Bytes::from_static(&[7; 16]), "lab".to_owned());
        folder.enter(Member { cluster_id, cluster_name, node_id: 1, founder, epoch: 0 }).unwrap();
        let entries = (0..6).map(|index| (index, Bytes::from_static(b"entry"))).collect();
        storage.log.append(entries, Box::new(|written| written.unwrap())).await.unwrap();
        apply(&storage, voters);
        (machine, folder, storage)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    async fn open(&self) -> (Folder, Result<Storage, OpenError>) {
        self.await_sled();
        let world = self.fixture.world.clone();
        let mut folder = Folder::open(&world, self.dir.path()).unwrap();
        let config = Config {
            disk_files: crate::disks::files_of(&world),
            world,
            backend: BackendKind::Sled,
            segment_bytes: 1 << 16,
            reserve_bytes: 0,
            progress: Progress::default(),
        };
        let storage = storage(config, &mut folder).await;
        (folder, storage)
    }

    /// Waits for threads of sled, which may hold its lock for a moment after the store was dropped.
    fn await_sled(&self) {
        while fs::File::open(self.path("catalogue/rows/db")).is_ok_and(|file| file.try_lock().is_err()) {
            std::thread::yield_now();
        }
    }

    /// Stops the node cleanly.
    async fn stop(&self, folder: Folder, storage: Storage) {
        storage.log.close().await.unwrap();
        storage.close(&self.fixture.world, self.dir.path()).unwrap();
        folder.close().unwrap();
    }

    /// Builds a snapshot of all entries, and removes them from the log.
    async fn cut(&self, storage: &Storage) {
        storage.snapshots.build(&storage.catalogue, &|| Ok(())).unwrap();
        storage.log.purge(5, Bytes::new()).await.unwrap();
    }

    /// Flips a bit of the snapshot; a second call restores it. The bit is in the first byte, where it is noticed at once, or among the
    /// rows.
    fn flip_snapshot(&self, among_rows: bool) {
        let mut bytes = fs::read(self.path("snapshots/current")).unwrap();
        let at = if among_rows { bytes.len() / 2 } else { 0 };
        bytes[at] ^= 1;
        fs::write(self.path("snapshots/current"), bytes).unwrap();
    }

    /// Makes the last run look like one that a crash of the machine has ended.
    fn crash(&self) {
        fs::write(self.path("running"), "another boot").unwrap();
    }
}

fn membership(index: u64, voters: &[u64]) -> Entry {
    let membership =
        v1::Membership { configs: vec![v1::Voters { ids: voters.to_vec() }], nodes: voters.to_vec() };
    Entry { at: at(index), payload: Payload::Membership(membership) }
}

/// Applies the membership, and five files with the same content.
fn apply(storage: &Storage, voters: &[u64]) {
    let first = membership(0, voters);
    let file = |index| entry(index, vec![own(Kind::Put(put(&format!("files/{index}"), b"content")))]);
    storage.catalogue.apply(std::iter::once(first).chain((1..6).map(file)).collect()).unwrap();
}

/// Returns the last applied entry, and the entries in the log.
fn held(storage: &Storage) -> (Option<u64>, std::ops::Range<u64>) {
    (storage.catalogue.applied().at.map(|at| at.index), storage.log.indexes())
}

/// After a clean stop, everything is as it was. If a row has changed since then, or if the machine has crashed, the catalogue is rebuilt:
/// it has applied nothing, and the log still has everything. The chunks stay.
#[tokio::test]
async fn what_is_trusted() {
    let (machine, folder, storage) = Machine::founded(&[1, 2, 3]).await;
    machine.stop(folder, storage).await;
    let (folder, storage) = machine.open().await;
    let storage = storage.unwrap();
    assert_eq!(held(&storage), (Some(5), 0..6));
    machine.stop(folder, storage).await;

    machine.await_sled();
    let rows = on_disk::open(&machine.fixture.world, &machine.path("catalogue")).unwrap();
    rows.write(vec![(Bytes::from_static(b"ffiles/1"), Some(Bytes::new()))]).unwrap();
    drop(rows);
    for round in 0..3 {
        let (folder, storage) = machine.open().await;
        let storage = storage.unwrap();
        assert_eq!(held(&storage), (None, 0..6), "round {round}");
        assert!(storage.chunks.has(&Hash::of(b"content")).unwrap() && folder.is_trusted());
        apply(&storage, &[1, 2, 3]);
        machine.stop(folder, storage).await;
        machine.crash();
        if round == 1 {
            fs::remove_dir_all(machine.path("catalogue")).unwrap();
        }
    }
}

/// A node was killed before its rows reached the store, and the log no longer has their entries. The rows are restored from the snapshot.
/// Once the store has them, a damaged snapshot is not needed, and is removed.
#[tokio::test]
async fn rows_from_the_snapshot() {
    let (machine, folder, storage) = Machine::founded(&[1, 2, 3]).await;
    machine.cut(&storage).await;
    storage.log.close().await.unwrap();
    drop((folder, storage));
    let (folder, storage) = machine.open().await;
    let storage = storage.unwrap();
    assert_eq!(held(&storage), (Some(5), 6..6));
    machine.stop(folder, storage).await;
    machine.flip_snapshot(false);
    let (_folder, storage) = machine.open().await;
    let storage = storage.unwrap();
    assert_eq!(held(&storage), (Some(5), 6..6));
    assert!(storage.snapshots.current().is_none());
}

/// The catalogue is gone, the log begins after the snapshot, and the snapshot is damaged. Nothing is left that names the other voters, so
/// the founder refuses to start and changes nothing: once the snapshot is restored, everything is there.
#[tokio::test]
async fn no_other_node_is_known() {
    let (machine, folder, storage) = Machine::founded(&[1, 2, 3]).await;
    machine.cut(&storage).await;
    machine.stop(folder, storage).await;
    machine.await_sled();
    fs::remove_dir_all(machine.path("catalogue")).unwrap();
    machine.flip_snapshot(false);
    let (folder, opened) = machine.open().await;
    assert!(matches!(opened, Err(OpenError::OnlyCopy(_))));
    drop(folder);
    machine.flip_snapshot(false);
    let (_folder, storage) = machine.open().await;
    assert_eq!(held(&storage.unwrap()), (Some(5), 6..6));
}

/// After a crash, the log begins after the snapshot, and the snapshot is damaged. If there are other voters, the node becomes a new one,
/// and keeps its chunks. The only voter refuses to start and changes nothing: its catalogue stays, and once the snapshot is restored,
/// everything is there.
#[tokio::test]
async fn no_sound_copy_is_left() {
    for voters in [&[1, 2, 3][..], &[1]] {
        let (machine, folder, storage) = Machine::founded(voters).await;
        machine.cut(&storage).await;
        machine.stop(folder, storage).await;
        machine.crash();
        machine.flip_snapshot(true);
        let (folder, opened) = machine.open().await;
        if voters.len() > 1 {
            let storage = opened.unwrap();
            assert_eq!(held(&storage), (None, 0..0));
            assert!(storage.chunks.has(&Hash::of(b"content")).unwrap());
            assert_eq!((&folder.identity().member, folder.identity().replaces[0].node_id), (&None, 1));
        } else {
            assert!(matches!(opened, Err(OpenError::OnlyCopy(_))));
            drop(folder);
            machine.await_sled();
            let rows = on_disk::open(&machine.fixture.world, &machine.path("catalogue")).unwrap();
            assert!(rows.get(b"ffiles/1").unwrap().is_some());
            drop(rows);
            machine.flip_snapshot(true);
            let (_folder, storage) = machine.open().await;
            assert_eq!(held(&storage.unwrap()), (Some(5), 6..6));
        }
    }
}

/// A node is killed right after the voters have changed, and loses its log. The new voters decide whether it joins as a new node or
/// refuses to start.
#[tokio::test]
async fn killed_after_the_voters_changed() {
    for (before, after) in [(&[1][..], &[1, 2, 3][..]), (&[1, 2, 3], &[1])] {
        let (machine, folder, storage) = Machine::founded(before).await;
        storage.catalogue.flush().unwrap();
        storage.catalogue.apply(vec![membership(6, after)]).unwrap();
        storage.log.close().await.unwrap();
        drop((folder, storage));
        fs::remove_dir_all(machine.path("log")).unwrap();
        let (folder, opened) = machine.open().await;
        assert_eq!(matches!(opened, Err(OpenError::OnlyCopy(_))), after == [1]);
        assert_eq!(folder.identity().member.is_some(), after == [1]);
    }
}

/// A crash has set the rows back to the time when the node voted alone. The snapshot is later, and names other voters.
#[tokio::test]
async fn rows_older_than_the_snapshot() {
    let (machine, folder, storage) = Machine::founded(&[1]).await;
    machine.stop(folder, storage).await;
    let (later, folder, storage) = Machine::founded(&[1]).await;
    storage.catalogue.apply(vec![membership(6, &[1, 2, 3])]).unwrap();
    storage.snapshots.build(&storage.catalogue, &|| Ok(())).unwrap();
    later.stop(folder, storage).await;
    fs::copy(later.path("snapshots/current"), machine.path("snapshots/current")).unwrap();
    fs::remove_dir_all(machine.path("log")).unwrap();
    let (folder, opened) = machine.open().await;
    assert_eq!(held(&opened.unwrap()), (None, 0..0));
    assert_eq!(folder.identity().member, None);
}

/// If the node cannot tell whether there is a log, nothing is changed, because the next start may find it. A log that is gone counts as
/// damaged.
#[tokio::test]
async fn a_log_that_is_away() {
    let (machine, folder, storage) = Machine::founded(&[1, 2, 3]).await;
    machine.stop(folder, storage).await;
    let (log_dir, away) = (machine.path("log"), machine.path("away"));
    fs::rename(&log_dir, &away).unwrap();
    fs::write(&log_dir, "no folder").unwrap();
    let (folder, opened) = machine.open().await;
    assert!(matches!(opened, Err(OpenError::Log(log::OpenError::Io(_)))));
    drop(folder);
    fs::remove_file(&log_dir).unwrap();
    fs::rename(&away, &log_dir).unwrap();
    let (folder, storage) = machine.open().await;
    let storage = storage.unwrap();
    assert_eq!(held(&storage), (Some(5), 0..6));
    machine.stop(folder, storage).await;

    fs::remove_dir_all(&log_dir).unwrap();
    let (folder, storage) = machine.open().await;
    assert_eq!(held(&storage.unwrap()), (None, 0..0));
    assert_eq!(folder.identity().member, None);
}

/// A stop fails if files of the catalogue cannot be synced. Nothing can be applied after it in any case.
#[tokio::test]
async fn nothing_after_the_stop() {
    let (machine, _folder, storage) = Machine::founded(&[1]).await;
    storage.chunks.sync().unwrap();
    machine.fixture.faults.sync_fails.store(true, Ordering::Relaxed);
    assert!(storage.close(&machine.fixture.world, machine.dir.path()).is_err());
    assert!(storage.catalogue.apply(vec![entry(6, Vec::new())]).is_err());
}

/// The feed of changes survives a stop. If the catalogue is rebuilt, so is the feed.
#[tokio::test]
async fn the_feed_goes_with_the_catalogue() {
    let (machine, folder, storage) = Machine::founded(&[1, 2, 3]).await;
    let all = storage.changes.read(0);
    assert_eq!(all.as_ref().map(|piece| piece.last), Some(5));
    machine.stop(folder, storage).await;
    let (folder, storage) = machine.open().await;
    let storage = storage.unwrap();
    assert_eq!(storage.changes.read(0), all);
    machine.stop(folder, storage).await;
    machine.crash();
    let (folder, storage) = machine.open().await;
    let storage = storage.unwrap();
    assert_eq!(storage.changes.read(0).map(|piece| piece.last), Some(0));
    apply(&storage, &[1, 2, 3]);
    assert_eq!(storage.changes.read(0), all);
    machine.stop(folder, storage).await;
}

/// If an extent is gone after a clean stop, the disk has lost it. After a kill this is no damage, as the extent may have been freed before.
#[tokio::test]
async fn a_missing_extent() {
    for is_killed in [false, true] {
        let (machine, folder, storage) = Machine::founded(&[1]).await;
        if is_killed {
            storage.catalogue.flush().unwrap();
            storage.log.close().await.unwrap();
            drop((folder, storage));
        } else {
            machine.stop(folder, storage).await;
        }
        fs::remove_dir_all(machine.path("extents")).unwrap();
        let (_folder, storage) = machine.open().await;
        let storage = storage.unwrap();
        let found = (storage.chunks.missing_count(), storage.chunks.index.health().healing().bad);
        assert_eq!(found, (1, u64::from(!is_killed)));
    }
}

/// A catalogue in memory has no files to sync, and sled has folders among its files. Any other file that cannot be opened is an error.
#[test]
fn what_is_synced() {
    let (world, dir) = (World::real(), tempfile::tempdir().unwrap());
    let catalogue = dir.path().join("catalogue");
    sync_catalogue(&world, dir.path()).unwrap();
    fs::create_dir_all(catalogue.join("blobs")).unwrap();
    sync_catalogue(&world, dir.path()).unwrap();
    std::os::unix::fs::symlink("itself", catalogue.join("itself")).unwrap();
    assert!(sync_catalogue(&world, dir.path()).is_err());
    fs::remove_dir_all(&catalogue).unwrap();
    fs::write(&catalogue, "no folder").unwrap();
    assert!(sync_catalogue(&world, dir.path()).is_err());
}
