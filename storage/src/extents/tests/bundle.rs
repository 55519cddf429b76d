//! Starts with bundles that are right, lost, torn or outdated, and with extents that have changed behind them.

use gossamer_meter::Meter;
use gossamer_records::level;
use gossamer_world::memory;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::catalogue::tests::random::at;
use crate::catalogue::{Catalogue, Entry, Payload};
use crate::copies::{DROP_CHECKS, Stores, Terms};
use crate::extents::compact::{Vacated, compact_one, cut};
use crate::extents::free::{free_some, unlink_some};
use crate::extents::{ExtentCheck, take_inventory, write_bundle};

const DIR: &str = "/extents";
/// Four chunks of this size fill an extent.
const CHUNK_LENGTH: usize = 200;
const RECORD_BYTES: u64 = 248;
const EXTENT_BYTES: u64 = 128 + 4 * RECORD_BYTES;

/// A node whose disk is in memory, and metered.
struct Node {
    fixture: Fixture,
    disk: memory::Memory,
    meter: Meter,
    bundle_extents: usize,
}

impl Node {
    fn new(bundle_extents: usize) -> Node {
        let disk = memory::Memory::new();
        let meter = Meter::new(Arc::new(disk.clone()));
        let mut fixture = Fixture::new();
        fixture.world.files = Arc::new(meter.clone());
        Node { fixture, disk, meter, bundle_extents }
    }

    fn start_at_first_level(&self, after_crash: bool) -> Arc<Chunks> {
        self.disk.kill();
        let config = Config { extent_bytes: EXTENT_BYTES, reserve_bytes: 0, after_crash };
        let backend = self.fixture.backend.clone();
        let chunks = Chunks::open(&self.fixture.world, Path::new(DIR), backend, config).unwrap();
        chunks.disks.bundling.set_max_extents(self.bundle_extents);
        chunks
    }

    fn start(&self, after_crash: bool) -> Arc<Chunks> {
        let chunks = self.start_at_first_level(after_crash);
        chunks.disks.bundling.allow();
        chunks
    }

    fn start_after_power_cut(&self) -> Arc<Chunks> {
        self.disk.crash();
        self.fixture.lose_index();
        self.start(true)
    }

    fn list(&self, extension: &str) -> Vec<PathBuf> {
        let names = self.disk.list(Path::new(DIR)).unwrap();
        names.iter().filter(|name| name.ends_with(extension)).map(|name| Path::new(DIR).join(name)).collect()
    }

    fn read(&self, path: &Path) -> Vec<u8> {
        let file = self.disk.open(path, Mode::Read).unwrap();
        file.read_new(file.len().unwrap() as usize, 0).unwrap()
    }

    fn write(&self, path: &Path, bytes: &[u8]) {
        let file = self.disk.open(path, Mode::CreateOrWrite).unwrap();
        file.set_len(0).unwrap();
        file.write_all_at(bytes, 0).unwrap();
        file.sync_data().unwrap();
        self.disk.sync_dir(Path::new(DIR)).unwrap();
    }

    fn copy_bundles(&self) -> Vec<(PathBuf, Vec<u8>)> {
        self.list(".bundle").into_iter().map(|path| (path.clone(), self.read(&path))).collect()
    }

    /// Frees all chunks but these. Their extents stay.
    fn keep_only(&self, chunks: &Chunks, kept: &[Hash]) {
        chunks.index.reset_references().unwrap();
        self.fixture.reference(chunks, 1, kept, 0);
        chunks.index.lock().replayed();
        for _ in 0..2 {
            let number = chunks.index.collect_number() + 1;
            self.fixture.transact(chunks, |index, txn| index.collected(txn, number));
        }
        free_some(chunks, None, usize::MAX).unwrap();
    }
}

fn store(chunks: &Chunks, seeds: std::ops::Range<u64>) -> Vec<Hash> {
    let mut hashes = Vec::new();
    for (hash, content) in seeds.map(|seed| chunk(seed, CHUNK_LENGTH)) {
        // Another purpose would be refused for a moment after the disk was full.
        chunks.put(hash, &content, Purpose::Apply).unwrap();
        hashes.push(hash);
    }
    chunks.sync().unwrap();
    write_all_bundles(chunks);
    hashes
}

fn write_all_bundles(chunks: &Chunks) {
    while take_inventory(&chunks.disks).unwrap() {}
    while write_bundle(&chunks.disks).unwrap() {}
}

fn assert_readable(chunks: &Chunks, hashes: &[Hash]) {
    for hash in hashes {
        assert!(chunks.get_checked(hash).unwrap().is_some(), "{hash} is not held");
    }
}

#[test]
fn a_start_opens_each_bundle_and_few_extents() {
    let node = Node::new(128);
    let chunks = node.start(false);
    let hashes: Vec<Hash> = (0..64).flat_map(|file| store(&chunks, file * 32..file * 32 + 32)).collect();
    assert_eq!((node.list(".extent").len(), node.list(".bundle").len()), (512, 4));
    node.meter.take();
    node.start(false);
    let clean = node.meter.take();
    let chunks = node.start_after_power_cut();
    let power_cut = node.meter.take();
    assert!(clean.opens < 30 && power_cut.opens < 40 && power_cut.seeks < 50, "{clean:?}, {power_cut:?}");
    assert_readable(&chunks, &hashes);

    // Of each bundle, a quarter of the extents stay.
    let kept: Vec<Hash> = hashes.chunks(16).flat_map(|some| &some[..4]).copied().collect();
    node.keep_only(&chunks, &kept);
    unlink_some(&chunks, u64::MAX).unwrap();
    write_all_bundles(&chunks);
    assert_eq!((node.list(".extent").len(), node.list(".bundle").len()), (128, 1));
    assert_readable(&node.start_after_power_cut(), &kept);
}

#[test]
fn bundles_begin_with_their_level() {
    let node = Node::new(4);
    let chunks = node.start_at_first_level(false);
    let catalogue = Catalogue::open(node.fixture.backend.clone(), chunks.clone()).unwrap();
    for (index, level) in [(0, level::BUNDLES - 1), (1, level::BUNDLES)] {
        let raise = gossamer_records::v1::Raise { level, ..Default::default() };
        catalogue.apply(vec![Entry { at: at(index), payload: Payload::Raise(raise) }]).unwrap();
        store(&chunks, 0..20);
        assert_eq!(node.list(".bundle").len() as u64, index, "level {level}");
    }
}

/// The first extent has lost the last two of its four records, and the index has all four from its bundle.
fn start_with_truncated_extent(node: &Node) -> (Arc<Chunks>, Vec<Hash>) {
    let chunks = node.start(false);
    let hashes = [store(&chunks, 0..20), store(&chunks, 20..40)].concat();
    let first = &node.list(".extent")[0];
    node.write(first, &node.read(first)[..128 + 2 * RECORD_BYTES as usize]);
    let chunks = node.start_after_power_cut();
    assert!(chunks.has(&hashes[3]).unwrap(), "the start has not opened the extent");
    (chunks, hashes)
}

#[test]
fn no_chunk_of_a_truncated_extent_is_confirmed_or_sent() {
    type Use = fn(&Node, &Chunks, &(Hash, Bytes));
    let uses: [Use; 3] = [
        |_, chunks, (hash, _)| assert_eq!(chunks.pin(&[*hash]).unwrap(), [*hash]),
        |_, chunks, (hash, _)| assert!(chunks.payload(hash).unwrap().is_none()),
        |node, chunks, small| {
            node.fixture.transact(chunks, |index, txn| index.put(txn, std::slice::from_ref(small)).unwrap());
            assert_readable(chunks, &[small.0]);
        },
    ];
    for first_use in uses {
        let node = Node::new(8);
        let (chunks, hashes) = start_with_truncated_extent(&node);
        first_use(&node, &chunks, &chunk(3, CHUNK_LENGTH));
        assert_eq!(chunks.index.health().healing().bad, 1);
        assert_eq!(chunks.pin(&hashes[..2]).unwrap(), []);
        assert!(!node.start(false).has(&hashes[2]).unwrap(), "the next start opens it");
    }
}

#[test]
fn the_scrub_finds_what_a_bundled_extent_has_lost() {
    let node = Node::new(8);
    let (chunks, hashes) = start_with_truncated_extent(&node);
    let mut check = ExtentCheck::new(1);
    while check.step(&chunks).unwrap().is_some() {}
    assert_eq!(chunks.index.health().healing().bad, 2);
    node.disk.sync_dir(Path::new(DIR)).unwrap();
    let chunks = node.start_after_power_cut();
    assert!(!chunks.has(&hashes[2]).unwrap() && !chunks.has(&hashes[3]).unwrap());
    assert_readable(&chunks, &hashes[..2]);
}

/// Zeros in place of the lost records would look like chunks to the next start.
#[test]
fn a_cut_does_not_lengthen_a_truncated_extent() {
    let node = Node::new(8);
    let (chunks, hashes) = start_with_truncated_extent(&node);
    node.keep_only(&chunks, &hashes[2..]);
    assert_eq!(compact_when_full(&node, &chunks), 1);
    assert_eq!(node.start(false).pin(&hashes[2..4]).unwrap(), hashes[2..4]);
}

/// The chunks of a drop come in the order of hashes, so each may cost a seek.
#[test]
fn a_drop_is_confirmed_in_parts_while_extents_have_to_be_opened() {
    let node = Node::new(64);
    let chunks = node.start(false);
    let hashes: Vec<Hash> = (0..32).flat_map(|file| store(&chunks, file * 32..file * 32 + 32)).collect();
    let chunks = node.start(false);
    chunks.index.lock().replayed();
    let catalogue = Arc::new(Catalogue::open(node.fixture.backend.clone(), chunks.clone()).unwrap());
    let assignee = Stores { node: 1, catalogue, chunks };
    let asked = &hashes[..3 * 4 * DROP_CHECKS];
    for parts_left in [2, 1, 0] {
        node.meter.take();
        let unconfirmed = assignee.permit_drop(Terms::default(), asked).unwrap();
        assert_eq!(node.meter.take().opens, DROP_CHECKS as u64);
        assert_eq!(unconfirmed.len(), parts_left * 4 * DROP_CHECKS);
    }
}

#[test]
fn the_bundles_of_another_disk_are_discarded() {
    let (node, other) = (Node::new(8), Node::new(8));
    let hashes = store(&node.start(false), 0..80);
    let foreign = store(&other.start(false), 100..180);
    other.copy_bundles().iter().for_each(|(path, bytes)| node.write(path, bytes));
    let chunks = node.start_after_power_cut();
    assert_eq!(node.list(".bundle").len(), 0);
    assert_readable(&chunks, &hashes);
    assert!(foreign.iter().all(|hash| !chunks.has(hash).unwrap()));
}

#[test]
fn a_disk_that_was_set_back_is_noticed_at_the_start() {
    let node = Node::new(8);
    let chunks = node.start(false);
    let earlier = store(&chunks, 0..42);
    let backup = node.disk.durable_copy();
    let later = store(&chunks, 42..80);
    node.disk.set_back(&backup);
    let chunks = node.start(false);
    assert_readable(&chunks, &earlier);
    assert!(later.iter().all(|hash| !chunks.has(hash).unwrap()));
}

/// Compacts with room for only one chunk, so that extents are cut. Returns the number of cuts.
fn compact_when_full(node: &Node, chunks: &Chunks) -> usize {
    unlink_some(chunks, u64::MAX).unwrap();
    node.disk.sync_dir(Path::new(DIR)).unwrap();
    node.disk.set_capacity(node.disk.used() + 128 + RECORD_BYTES);
    let step = compact_one(chunks);
    node.disk.set_capacity(0);
    match step {
        Ok(Some(Vacated::Tail(tail))) => {
            cut(chunks, &tail).unwrap();
            1
        }
        Err(error) if !error.is_lack_of_room() => panic!("{error}"),
        _ => 0,
    }
}

/// Chunks are stored and freed, extents are cut and unlinked, and their numbers are used again. Meanwhile bundles are lost, torn and
/// replaced by earlier ones, and the power fails, also while one is written. After each start, the index has every chunk that was kept,
/// and none that cannot be read.
#[test]
fn no_fate_of_a_bundle_loses_or_invents_a_chunk() {
    let mut cuts = 0;
    for seed in 0..40 {
        let mut random = SmallRng::seed_from_u64(seed);
        let node = Node::new(4);
        let mut chunks = node.start(false);
        let mut ever = Vec::new();
        let mut kept = Vec::new();
        let mut former_bundles = Vec::new();
        for _ in 0..80 {
            match random.random_range(0..8) {
                0 | 1 => {
                    let first = ever.len() as u64;
                    let stored = store(&chunks, first..first + random.random_range(1..14));
                    kept.extend(&stored);
                    ever.extend(stored);
                    former_bundles.extend(node.copy_bundles());
                }
                2 => {
                    kept.truncate(kept.len().saturating_sub(random.random_range(0..16)));
                    kept.retain(|_| random.random_ratio(3, 4));
                    node.keep_only(&chunks, &kept);
                    for _ in 0..3 {
                        cuts += compact_when_full(&node, &chunks);
                    }
                    unlink_some(&chunks, u64::MAX).unwrap();
                    chunks.sync().unwrap();
                }
                3 => node.list(".bundle").iter().for_each(|path| node.disk.remove(path).unwrap()),
                4 | 5 if !former_bundles.is_empty() => {
                    let (path, bytes) = &former_bundles[random.random_range(0..former_bundles.len())];
                    let length = random.random_range(0..bytes.len() * 4).min(bytes.len());
                    node.write(path, &bytes[..length]);
                }
                _ => {
                    if random.random() {
                        node.disk.crash_at_sync(random.random_range(1..5), Some(seed));
                        while write_bundle(&chunks.disks).unwrap_or(false) {}
                        node.disk.power_on();
                        chunks = node.start_after_power_cut();
                    } else {
                        chunks = node.start(random.random());
                    }
                    for hash in &ever {
                        let is_held = chunks.has(hash).unwrap();
                        assert!(is_held || !kept.contains(hash), "seed {seed}: lost");
                        assert!(!is_held || chunks.get_checked(hash).is_ok(), "seed {seed}: invented");
                    }
                    assert_eq!(chunks.index.health().healing().bad, 0, "seed {seed}");
                }
            }
        }
    }
    assert!(cuts > 20, "{cuts} cuts");
}
