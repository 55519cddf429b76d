//! Deleting on a full disk. The disk is in memory, so that it counts its space and can lose power.

use std::time::Duration;

use gossamer_world::memory::Memory as MemoryDisk;

use super::super::{ChunkError, Remedy};
use super::*;
use crate::collect::sweep;
use crate::extents::take_inventory;

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;

/// A store that one upload has filled.
struct Full {
    fixture: Fixture,
    disk: MemoryDisk,
    chunks: Arc<Chunks>,
    hashes: Vec<Hash>,
}

impl Full {
    fn new(extent_bytes: u64, reserve_bytes: u64, room: u64, chunk_bytes: u64) -> Self {
        let (mut fixture, disk) = (Fixture::new(), MemoryDisk::new());
        disk.set_capacity(reserve_bytes + room);
        fixture.world.files = Arc::new(disk.clone());
        let chunks = fixture.open_with(Config { extent_bytes, reserve_bytes, after_crash: false });
        chunks.index.lock().replayed();
        let store = |number: u64| {
            let data = Bytes::from(number.to_le_bytes().repeat(chunk_bytes as usize / 8));
            let hash = Hash::of(&data);
            chunks.put(hash, &data, Purpose::Upload).ok().map(|()| hash)
        };
        let hashes = (0..room).map_while(store).collect();
        chunks.sync().unwrap();
        Full { fixture, disk, chunks, hashes }
    }

    /// Commits the chunks, and deletes every `step`-th. Returns how many that are.
    fn delete(&mut self, step: usize) -> u64 {
        self.fixture.reference(&self.chunks, 1, &self.hashes, 0);
        assert!(matches!(self.chunks.space.would_fit(MIB), Err(ChunkError::NoSpace { .. })));
        assert!(!self.needs_collect());
        let gone: Vec<Hash> = self.hashes.iter().copied().step_by(step).collect();
        self.fixture.dereference(&self.chunks, 1, &gone, 0);
        self.hashes.retain(|hash| !gone.contains(hash));
        gone.len() as u64
    }

    fn needs_collect(&self) -> bool {
        self.chunks.space.review().unwrap();
        self.chunks.space.outlook().needs_collect
    }

    async fn collect_twice(&self) -> Result<(), ChunkError> {
        for number in 1..=2 {
            self.fixture.transact(&self.chunks, |index, txn| index.collected(txn, number));
        }
        sweep(&self.fixture.world, &self.chunks, Duration::ZERO).await
    }

    fn check(&self, chunks: &Chunks) {
        assert!(self.hashes.iter().all(|hash| chunks.get_checked(hash).unwrap().is_some()));
    }
}

/// Nine tenths of the space return, however the deleted chunks are spread, without the disk ever running over.
#[tokio::test(start_paused = true)]
async fn the_space_returns() {
    for (case, extent, reserve, room, chunk, step) in [
        ("a third", 256 * KIB, MIB, 8 * MIB, 16 * KIB, 3),
        ("less than the reserve", 256 * KIB, 64 * MIB, 4 * MIB, 16 * KIB, 5),
        ("thinly spread", MIB, 2 * MIB, 8 * MIB, 16 * KIB, 50),
        ("one open extent", 8 * MIB, 16 * MIB, MIB, 4 * KIB, 3),
        ("all of one open extent", 8 * MIB, 16 * MIB, MIB, 4 * KIB, 1),
        ("extents larger than the free space", 6 * MIB, 2 * MIB, 12 * MIB, 256 * KIB, 8),
    ] {
        let mut full = Full::new(extent, reserve, room, chunk);
        let (before, deleted) = (full.disk.used(), full.delete(step) * chunk);
        assert!(matches!(full.chunks.space.would_fit(2 * chunk), Err(ChunkError::Freeing { .. })), "{case}");
        assert!(full.needs_collect(), "{case}");
        full.collect_twice().await.unwrap();
        let listed =
            full.disk.files().unwrap().into_iter().filter(|(path, _)| path.extension().unwrap() != "extent");
        let returned = before + listed.map(|(_, bytes)| bytes).sum::<u64>() - full.disk.used();
        assert!(returned * 10 >= deleted * 9, "{case}: {returned} of {deleted}");
        full.chunks.space.would_fit(2 * chunk).unwrap();
        assert!(!full.needs_collect() && full.disk.events().full == 0, "{case}");
        full.check(&full.chunks);
    }
}

/// The catalogue grows by more than deleting frees. The room returns all the same, also after a restart, until half of the reserve is used.
#[tokio::test(start_paused = true)]
async fn the_reserve_pays_for_the_catalogue() {
    let reserve_bytes = 512 * MIB;
    let mut full = Full::new(256 * KIB, reserve_bytes, MIB, KIB);
    full.disk.create_dir_all(Path::new("/rows")).unwrap();
    let rows = full.disk.open(Path::new("/rows/db"), Mode::Create).unwrap();
    full.chunks.space.reserve().charge_to_reserve(vec!["/rows".into()]);
    let wanted = full.delete(3) * KIB * 9 / 10;
    rows.set_len(40 * MIB).unwrap();
    assert!(matches!(full.chunks.space.would_fit(wanted), Err(ChunkError::Freeing { .. })));
    full.collect_twice().await.unwrap();
    full.chunks.space.would_fit(wanted).unwrap();

    let chunks = full.fixture.open_with(Config::new(reserve_bytes, false));
    chunks.space.reserve().charge_to_reserve(vec!["/rows".into()]);
    chunks.space.would_fit(wanted).unwrap();
    rows.set_len(300 * MIB).unwrap();
    assert_eq!((chunks.space.room().unwrap(), chunks.space.min_free()), (0, reserve_bytes / 2));

    // After a time with room, only new growth counts, however large the catalogue is.
    for room in [100 * MIB, MIB] {
        full.disk.set_capacity(full.disk.used() + reserve_bytes + room);
        assert_eq!(chunks.space.room().unwrap(), room);
    }
    rows.set_len(400 * MIB).unwrap();
    assert_eq!(chunks.space.room().unwrap(), MIB);
}

/// Deleting is advised only if it can be enough.
#[tokio::test(start_paused = true)]
async fn the_remedy() {
    let full = Full::new(256 * KIB, MIB, MIB, 16 * KIB);
    full.fixture.reference(&full.chunks, 1, &full.hashes, 0);
    for (bytes, expected) in [(MIB / 2, Remedy::DeleteFiles), (2 * MIB, Remedy::FreeOtherSpace)] {
        assert!(
            matches!(full.chunks.space.would_fit(bytes), Err(ChunkError::NoSpace { remedy, .. }) if remedy == expected)
        );
    }
}

/// A whole extent is copied for one small chunk only if that lets a refused upload fit.
#[tokio::test(start_paused = true)]
async fn the_last_bytes_are_freed_on_demand() {
    let mut full = Full::new(2 * MIB, 4 * MIB, MIB, KIB);
    let (before, wanted) = (full.disk.used(), full.chunks.space.room().unwrap() + KIB / 2);
    full.delete(usize::MAX);
    full.collect_twice().await.unwrap();
    assert_eq!(full.disk.used(), before);
    assert!(matches!(full.chunks.space.would_fit(wanted), Err(ChunkError::Freeing { .. })));
    sweep(&full.fixture.world, &full.chunks, Duration::ZERO).await.unwrap();
    full.chunks.space.would_fit(wanted).unwrap();
}

/// An upload that is too large does not wait for its own space. Once it is given up, others do.
#[tokio::test(start_paused = true)]
async fn an_abandoned_upload() {
    let full = Full::new(256 * KIB, MIB, MIB, 16 * KIB);
    for _ in 0..3 {
        tokio::time::advance(Duration::from_secs(5)).await;
        assert!(matches!(full.chunks.space.would_fit(MIB / 2), Err(ChunkError::FilledByUploads { .. })));
        full.chunks.pin(&full.hashes).unwrap();
    }
    assert!(full.needs_collect());
    tokio::time::advance(Duration::from_secs(10)).await;
    assert!(matches!(full.chunks.space.would_fit(2 * MIB), Err(ChunkError::NoSpace { .. })));
    assert!(matches!(full.chunks.space.would_fit(MIB / 2), Err(ChunkError::Freeing { .. })));
    full.collect_twice().await.unwrap();
    assert_eq!(full.disk.used(), 0);
}

/// The power fails at each sync of a compaction in turn, of whole extents and of their tails, and while inventories are written.
#[tokio::test(start_paused = true)]
async fn no_power_loss_costs_a_chunk() {
    for (extent, reserve, room, chunk) in
        [(8 * KIB, 16 * KIB, 44 * KIB, KIB), (3 * MIB, 3 * MIB / 2, 5 * MIB, 256 * KIB)]
    {
        for sync in 1..100 {
            let mut full = Full::new(extent, reserve, room, chunk);
            while take_inventory(&full.chunks.disks).unwrap() {}
            let deleted = full.delete(4) * chunk;
            full.disk.crash_at_sync(sync, Some(sync));
            let done = full.collect_twice().await;
            if !full.disk.power_on() {
                assert!(done.is_ok() && sync > 8 && full.chunks.space.room().unwrap() > deleted / 2);
                break;
            }
            full.fixture.lose_index();
            full.chunks = full.fixture.open_with(Config {
                extent_bytes: extent,
                reserve_bytes: reserve,
                after_crash: true,
            });
            full.check(&full.chunks);
            // The copies of the interrupted step do not keep the disk full.
            full.fixture.reference(&full.chunks, 1, &full.hashes, 0);
            full.chunks.index.lock().replayed();
            full.collect_twice().await.unwrap();
            assert!(full.chunks.space.room().unwrap() > deleted / 2, "extents of {extent}, sync {sync}");
            full.check(&full.chunks);
        }
    }
}
