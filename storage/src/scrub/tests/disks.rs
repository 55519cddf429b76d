//! A machine with several chunk disks, whose seeks are counted.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use gossamer_meter::Meter;
use gossamer_records::hash::Hash;
use gossamer_world::memory::Memory;
use gossamer_world::{Files, World};
use tokio::time::{Instant, sleep};

use super::{Machine, Node, commit, found_cluster};
use crate::collect;
use crate::disks::{DiskFiles, Disks, Editor, own_dir};
use crate::extents::{Config, Purpose};
use crate::scrub::{POLL_INTERVAL, Scrub};

const PATHS: [&str; 2] = ["/a", "/b"];
const MIB: usize = 1 << 20;
/// Each has seven chunks.
const EXTENTS_PER_DISK: u64 = 3;

struct HardDisks {
    machine: Machine,
    memories: [Memory; 2],
    meters: [Meter; 2],
}

impl HardDisks {
    /// Large chunks fill both disks alike, and every third one is dead.
    async fn filled() -> (HardDisks, Arc<Disks>, Scrub) {
        let memories: [Memory; 2] = Default::default();
        let meters = memories.clone().map(|memory| Meter::new(Arc::new(memory)));
        let hard = HardDisks { machine: Machine::new(), memories, meters };
        let world = hard.machine.world();
        let mut editor = Editor::open(&world, Path::new("/node")).unwrap();
        for (path, memory) in PATHS.iter().zip(&hard.memories) {
            memory.set_capacity(1 << 40);
            let disk = World { files: Arc::new(memory.clone()), ..world.clone() };
            editor.add(&disk, Path::new(path), b"ours").unwrap();
        }
        editor.spare_folder();
        editor.save().unwrap();

        let (disks, scrub) = hard.open().await;
        found_cluster(&scrub);
        let mut kept = Vec::new();
        for number in 0..2 * 7 * EXTENTS_PER_DISK as u8 {
            let data = Bytes::from(vec![number; MIB]);
            let hash = Hash::of(&data);
            scrub.chunks.put(hash, &data, Purpose::Upload).unwrap();
            kept.extend((number % 3 != 1).then_some((hash, data)));
        }
        scrub.chunks.sync().unwrap();
        commit(&hard.machine, &scrub, 4, &kept);
        scrub.chunks.index.lock().replayed();
        (1..=2).for_each(|number| hard.machine.collect(&scrub.chunks, number));
        collect::sweep(&world, &scrub.chunks, Duration::ZERO).await.unwrap();
        assert_eq!(scrub.chunks.disks.stored_bytes() / MIB as u64, kept.len() as u64);
        (hard, disks, scrub)
    }

    async fn open(&self) -> (Arc<Disks>, Scrub) {
        let meters = self.meters.clone();
        let files: DiskFiles = Arc::new(move |path| {
            Arc::new(meters[PATHS.iter().position(|known| Path::new(known) == path).unwrap()].clone())
        });
        let disks = Disks::find(&self.machine.world(), files, Path::new("/node")).unwrap();
        let config = Config { extent_bytes: 8 * MIB as u64, reserve_bytes: 0, after_crash: false };
        let chunks = disks.open_chunks(self.machine.backend.clone(), config).unwrap();
        (disks, self.machine.scrub_of(chunks).await)
    }

    /// Starts the scrub and repair, and counts from there.
    fn run(&self, scrub: Scrub) -> Node {
        self.meters.iter().for_each(|meter| _ = meter.take());
        self.machine.run(scrub)
    }
}

/// Each disk has 21 MiB, and reads 1 MiB per second. Afterwards the node reads nothing from them but their labels, which stay cached.
#[tokio::test(start_paused = true)]
async fn disks_are_read_together_and_in_order_and_then_sleep() {
    let (hard, disks, scrub) = HardDisks::filled().await;
    let node = hard.run(scrub);
    node.until("a pass", |scrub| scrub.progress.standing().finished_ms > 0).await;
    let standing = node.scrub.progress.standing();
    assert!((21_000..21_500).contains(&(standing.finished_ms - standing.begun_ms)), "{standing:?}");
    for counts in hard.meters.iter().map(Meter::take) {
        println!("{EXTENTS_PER_DISK} extents: {counts:?}");
        assert!(counts.seeks <= 3 * EXTENTS_PER_DISK, "{counts:?}");
        assert_eq!(counts.read_bytes / MIB as u64, 7 * EXTENTS_PER_DISK);
    }

    let Scrub { world, chunks, .. } = node.scrub.clone();
    tokio::spawn(disks.run(chunks.clone(), node.shutdown.clone()));
    tokio::spawn(collect::run(world, chunks.clone(), node.shutdown.clone()));
    for number in 3..6 {
        hard.machine.collect(&chunks, number);
        sleep(Duration::from_secs(11)).await;
    }
    for ((meter, memory), path) in hard.meters.iter().zip(&hard.memories).zip(PATHS) {
        let label = memory.open(&own_dir(path).join("label"), gossamer_world::files::Mode::Read).unwrap();
        let (counts, label_bytes) = (meter.take(), label.len().unwrap());
        assert!((1..=33).contains(&counts.opens), "{counts:?}");
        assert_eq!(
            (counts.seeks, counts.read_bytes, counts.written_bytes),
            (counts.opens, counts.opens * label_bytes, 0)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn each_disk_continues_after_a_restart() {
    let (hard, disks, scrub) = HardDisks::filled().await;
    let node = hard.run(scrub);
    sleep(Duration::from_secs(16)).await;
    node.shutdown.cancel();
    sleep(POLL_INTERVAL).await;
    disks.close();
    drop(node);
    hard.machine.disk.kill();

    let (_disks, scrub) = hard.open().await;
    let (node, began) = (hard.run(scrub), Instant::now());
    node.until("the rest", |scrub| scrub.progress.standing().finished_ms > 0).await;
    assert_eq!(began.elapsed().as_secs(), 7);
    assert_eq!(hard.meters.each_ref().map(|meter| meter.take().read_bytes / MIB as u64), [7, 7]);
}
