//! A run of the catalogue's store with one block replaced: the store refuses it, or has no more rows than before, and still takes new ones.

use std::sync::Arc;

use bytes::Bytes;
use gossamer_cluster_node::storage::kv::backend::Backend;
use gossamer_cluster_node::storage::kv::memory::Memory;
use gossamer_cluster_node::storage::kv::runs::Runs;

const ROWS: u8 = 9;

/// The input is the only block of a run.
pub fn run(bytes: &[u8]) {
    let below = Arc::<Memory>::default();
    let rows = (0..ROWS).map(|key| (Bytes::copy_from_slice(&[key]), Some(Bytes::new())));
    Runs::open(below.clone()).unwrap().write(rows.collect()).unwrap();
    // The first key holds the list of runs, and the second the block.
    let (place, _) = below.scan(b"", b"\xff", 2).unwrap().remove(1);
    below.write(vec![(place, Some(Bytes::copy_from_slice(bytes)))]).unwrap();
    let Ok(runs) = Runs::open(below) else { return };
    let rows = runs.scan(b"", b"\xff", usize::MAX).unwrap();
    assert!(rows.len() <= usize::from(ROWS));
    for (key, _) in rows {
        runs.get(&key).unwrap();
    }
    runs.write(vec![(Bytes::from_static(b"more"), Some(Bytes::new()))]).unwrap();
    assert!(runs.get(b"more").unwrap().is_some());
}
