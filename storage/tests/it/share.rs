//! What a node misses and drops, while small and large files share chunks, its shards change, and it installs snapshots.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_records::hash::Hash;
use gossamer_records::placement::{SHARDS, is_bulk};
use gossamer_records::v1::{self, command::Kind};
use gossamer_storage::catalogue::{Applied, Catalogue, Entry, Payload};
use gossamer_storage::copies::Stores;
use gossamer_storage::extents::{Chunks, Config, Provision, Purpose};
use gossamer_storage::kv::memory::Memory as Rows;
use gossamer_storage::position::Position;
use gossamer_storage::snapshot::Snapshots;
use gossamer_world::World;
use gossamer_world::memory::Memory;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

const NODE: u64 = 0;

fn open(world: &World, rows: &Arc<Rows>) -> Stores {
    let chunks = Chunks::open(world, Path::new("/extents"), rows.clone(), Config::new(0, false)).unwrap();
    let catalogue = Arc::new(Catalogue::open(rows.clone(), chunks.clone()).unwrap());
    chunks.index.lock().assume(NODE, Provision::default()).unwrap();
    chunks.index.lock().replayed();
    Stores { node: NODE, catalogue, chunks }
}

fn apply(catalogue: &Catalogue, kind: Kind) {
    let at = Position { index: catalogue.applied().at.unwrap().index + 1, ..Position::default() };
    let batch =
        v1::Batch { commands: vec![v1::Command { operation: None, kind: Some(kind) }], ..Default::default() };
    let applied = catalogue.apply(vec![Entry { at, payload: Payload::Batch(batch) }]).unwrap();
    assert!(!matches!(applied[0][0], Applied::Invalid | Applied::SealAgain));
}

/// Exactly the wanted chunks are missing, and exactly the others are dropped. One small file makes a chunk wanted everywhere.
#[test]
fn missing_and_surplus_follow_references_and_placement() {
    for seed in 0..20 {
        let mut random = SmallRng::seed_from_u64(seed);
        let world = World { files: Arc::new(Memory::new()), ..World::real() };
        let rows = Arc::new(if seed % 2 == 0 { Rows::default() } else { Rows::large() });
        let mut node = open(&world, &rows);
        let voters = v1::Membership { configs: vec![v1::Voters { ids: vec![NODE] }], nodes: vec![NODE] };
        node.catalogue
            .apply(vec![Entry { at: Position::default(), payload: Payload::Membership(voters) }])
            .unwrap();
        let mut files = BTreeMap::new();
        for _ in 0..200 {
            let (data, name) = (
                Bytes::from(vec![random.random_range(0..5u8)]),
                format!("files/{}", random.random_range(0..8)),
            );
            let (hash, index) = (Hash::of(&data), node.catalogue.placement().index);
            match random.random_range(0..17) {
                0..6 => {
                    let (size, chunks) =
                        (if random.random_ratio(1, 4) { 1 } else { 1 << 20 }, Hash::join(&[hash]));
                    files.insert(name.clone(), (hash, size));
                    let (blake3, sealed_under) = (chunks.clone(), Some(v1::LogId::default()));
                    apply(
                        &node.catalogue,
                        Kind::Commit(v1::Commit {
                            name,
                            size,
                            blake3,
                            chunks,
                            sealed_under,
                            placed_under: index,
                            ..Default::default()
                        }),
                    );
                }
                6..8 => {
                    files.remove(&name);
                    apply(&node.catalogue, Kind::Remove(v1::Remove { name, ..Default::default() }));
                }
                8..11 => node.chunks.put(hash, &data, Purpose::Upload).unwrap(),
                11 => {
                    let nodes = (0..3).map(|id| v1::PlacedNode { id, ..Default::default() }).collect();
                    let table = (0..SHARDS).flat_map(|_| [random.random_range(0..2), 2]).collect();
                    apply(
                        &node.catalogue,
                        Kind::SetPlacement(v1::Placement {
                            index,
                            copies: 2,
                            nodes,
                            table,
                            ..Default::default()
                        }),
                    );
                }
                12 => node = open(&world, &rows),
                13 => install_snapshot(&world, &node.catalogue),
                _ => check_and_drop(&node, &files, seed),
            }
        }
    }
}

fn install_snapshot(world: &World, catalogue: &Catalogue) {
    let snapshots = Snapshots::open(world, Path::new("/snapshots")).unwrap();
    snapshots.build(catalogue, &|| Ok(())).unwrap();
    snapshots.restore(catalogue, true).unwrap();
}

fn check_and_drop(node: &Stores, files: &BTreeMap<String, (Hash, u64)>, seed: u64) {
    let (chunks, placement) = (&node.chunks, node.catalogue.placement());
    while chunks.index.lock().reconcile_some().unwrap() {}
    let shards = placement.shards_of(NODE);
    let named: BTreeSet<Hash> = files.values().map(|(hash, _)| *hash).collect();
    let is_common =
        |hash: &Hash| placement.index == 0 || files.values().any(|(of, size)| of == hash && !is_bulk(*size));
    let (wanted, mut surplus): (Vec<Hash>, Vec<Hash>) =
        named.iter().partition(|hash| is_common(hash) || shards.covers(hash));
    surplus.retain(|hash| chunks.has(hash).unwrap());

    // Without repair, a chunk that has arrived stays among the missing ones.
    let missing = chunks.index.missing(None, 100).unwrap();
    assert!(missing.iter().all(|hash| wanted.contains(hash)), "seed {seed}");
    assert!(wanted.iter().all(|hash| missing.contains(hash) || chunks.has(hash).unwrap()), "seed {seed}");
    let common = missing.iter().filter(|hash| is_common(hash)).count();
    assert_eq!(
        (chunks.missing_count(), chunks.missing_common()),
        (missing.len() as u64, common as u64),
        "seed {seed}"
    );

    let (stored, counted) = (chunks.disks.stored_bytes(), chunks.index.surplus_bytes());
    let dropped = node.begin_drop(None).unwrap().map(|mut round| {
        round.confirmed(1, &[]);
        assert_eq!(node.finish_drop(&round).unwrap(), []);
        round.confirmed(2, &[]);
        node.finish_drop(&round).unwrap()
    });
    assert_eq!(dropped.unwrap_or_default(), surplus, "seed {seed}");
    assert_eq!(
        (stored - chunks.disks.stored_bytes(), chunks.index.surplus_bytes()),
        (counted, 0),
        "seed {seed}"
    );
}
