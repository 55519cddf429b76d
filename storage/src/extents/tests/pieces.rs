//! Pieces beside whole copies: in the index, in their extents, and through conversions.

use std::collections::BTreeSet;
use std::time::Duration;

use gossamer_records::placement::{Form, Forms, PieceId, SHARDS};
use gossamer_records::v1::{self, command::Kind};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tokio::time::sleep;

use super::super::{ChunkError, ExtentCheck, Pieces, Provision, expand, take_inventory};
use super::order::{LARGE_BYTES, Node};
use super::*;
use crate::copies::DropSweep;
use crate::parity::Piece;

/// Gives the node each position of `K+1` for some shards.
fn place(node: &Node, data_pieces: u32) {
    place_after(node, data_pieces, Loss::None);
}

/// What was lost before a placement.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Loss {
    None,
    Machine,
}

fn place_after(node: &Node, data_pieces: u32, loss: Loss) {
    let width = data_pieces + 1;
    let row = |shard: u32| (0..width).map(move |position| (position + shard) % width);
    node.apply(Kind::SetPlacement(v1::Placement {
        index: node.stores.catalogue.placement().index,
        copies: 2,
        data_pieces,
        nodes: (0..width.into()).map(|id| v1::PlacedNode { id, ..Default::default() }).collect(),
        table: (0..SHARDS as u32).flat_map(row).collect(),
        may_have_pieces: true,
        is_rebalance: loss == Loss::None,
        ..Default::default()
    }));
    while node.stores.chunks.index.lock().reconcile_some().unwrap() {}
}

/// Runs a sweep that the node itself and these others confirm.
fn drop_surplus(node: &Node, others: &[u64]) {
    let mut sweep = DropSweep::default();
    while let Some(mut round) = sweep.begin_round(&node.stores).unwrap() {
        if let Some(own) = round.questions().get(&0) {
            node.stores.compare_pieces(round.terms, own, &round.checksums_for(0, own)).unwrap();
            round.confirmed(0, &node.stores.permit_drop(round.terms, own).unwrap());
        }
        others.iter().for_each(|other| round.confirmed(*other, &[]));
        sweep.finish_round(&node.stores, &round).unwrap();
    }
}

fn node_with_whole_copies(chunk_bytes: usize, chunks: usize) -> Node {
    let mut node = Node::new(chunk_bytes);
    (0..3).for_each(|name| node.commit(&name.to_string(), chunks, chunks));
    for hash in node.files.concat() {
        node.stores.chunks.put(hash, &node.contents[&hash], Purpose::Repair).unwrap();
    }
    node.stores.chunks.sync().unwrap();
    node.stores.chunks.index.lock().settle(&node.files.concat()).unwrap();
    node
}

#[test]
fn whole_copies_become_pieces_in_their_order_once_all_assignees_confirm() {
    let node = node_with_whole_copies(2000, 400);
    let chunks = &node.stores.chunks;
    let whole_bytes = chunks.disks.stored_bytes();
    place(&node, 2);
    let uncut_bytes = chunks.index.uncut_bytes();
    assert_eq!((chunks.missing_count(), chunks.index.surplus_bytes()), (0, whole_bytes));

    node.fixture.faults.written.store(0, Ordering::Relaxed);
    drop_surplus(&node, &[1]);
    assert_eq!(node.fixture.faults.written.load(Ordering::Relaxed), 0, "pieces were cut in vain");
    drop_surplus(&node, &[1, 2]);
    node.fixture.sweep(chunks);
    assert_eq!((chunks.index.surplus_bytes(), chunks.index.uncut_bytes()), (0, 0));
    assert_eq!((chunks.disks.stored_bytes(), chunks.missing_count()), (uncut_bytes, 0));
    node.assert_contiguous("from all to 2+1", 99.0);
    assert!(node.fixture.faults.written.load(Ordering::Relaxed) < uncut_bytes * 11 / 10);
}

#[tokio::test(start_paused = true)]
async fn another_code_moves_chunks_in_their_order_and_a_loss_endangers_them() {
    let node = node_with_whole_copies(LARGE_BYTES, 20);
    let chunks = &node.stores.chunks;
    expand(chunks).unwrap();
    place(&node, 2);
    drop_surplus(&node, &[1, 2]);
    place(&node, 3);
    assert_eq!((chunks.missing_count(), chunks.index.health().healing().moving), (60, 60));
    drop_surplus(&node, &[1, 2, 3]);
    assert!(node.files.concat().iter().all(|hash| !Pieces(chunks).forms(hash).unwrap().is_empty()));

    let damaged = node.files[0][0];
    let piece = Pieces(chunks).get_all(&damaged).unwrap().remove(0);
    node.fixture.damage(&piece.head().encode());
    chunks.suspect(&damaged).unwrap();
    assert_eq!((chunks.missing_count(), chunks.index.health().healing().moving), (60, 59));

    chunks.index.bulk_room().measure_bulk_space().unwrap();
    node.repair(Duration::ZERO).await;
    drop_surplus(&node, &[1, 2, 3]);
    assert_eq!(chunks.index.surplus_bytes(), 0);
    node.assert_contiguous("from 2+1 to 3+1", 95.0);
}

/// Begins to go from `2+1` to `3+1`, with room for about half of the new pieces.
fn node_that_converts_nearly_full(loss: Loss) -> Node {
    let node = node_with_whole_copies(LARGE_BYTES, 20);
    let index = &node.stores.chunks.index;
    index.lock().assume(0, Provision { space_bytes: Some(3 << 20), ..Provision::default() }).unwrap();
    place(&node, 2);
    drop_surplus(&node, &[1, 2]);
    index.bulk_room().measure_bulk_space().unwrap();
    place_after(&node, 3, loss);
    node
}

#[tokio::test(start_paused = true)]
async fn a_conversion_pauses_before_the_disk_is_full_while_an_assignee_is_down() {
    for loss in [Loss::None, Loss::Machine] {
        let node = node_that_converts_nearly_full(loss);
        let chunks = &node.stores.chunks;
        let repair = tokio::spawn(node.repair_task(Duration::ZERO));
        for _ in 0..60 {
            sleep(Duration::from_secs(5)).await;
            drop_surplus(&node, &[1, 2]);
        }
        assert!((10..50).contains(&chunks.missing_count()), "{loss:?}: {}", chunks.missing_count());
        assert_eq!(chunks.index.bulk_room().takes_bulk(200_000, 0), Ok(()), "{loss:?}");

        for _ in 0..20 {
            drop_surplus(&node, &[1, 2, 3]);
            sleep(Duration::from_secs(5)).await;
        }
        assert_eq!((chunks.missing_count(), chunks.index.surplus_bytes()), (0, 0), "{loss:?}");
        repair.abort();
    }
}

/// After a loss, no chunk counts as moving, so there is no second search.
#[tokio::test(start_paused = true)]
async fn a_paused_conversion_still_repairs_chunks_without_a_former_form() {
    let node = node_that_converts_nearly_full(Loss::Machine);
    let chunks = &node.stores.chunks;
    chunks.index.bulk_room().set_silent_assignee(true);
    let repair = tokio::spawn(node.repair_task(Duration::ZERO));
    sleep(Duration::from_secs(120)).await;
    let is_missing = |hash: &Hash| !Pieces(chunks).has_sufficient(hash).unwrap();
    let damaged = node.files.concat().into_iter().rfind(is_missing).unwrap();
    let former = Pieces(chunks).get_all(&damaged).unwrap().remove(0);
    node.fixture.damage(&former.head().encode());
    chunks.suspect(&damaged).unwrap();
    sleep(Duration::from_secs(120)).await;
    assert!(!is_missing(&damaged) && chunks.missing_count() > 5, "{}", chunks.missing_count());
    repair.abort();
}

#[tokio::test(start_paused = true)]
async fn rot_is_repaired_while_a_conversion_waits() {
    let node = node_that_converts_nearly_full(Loss::None);
    let chunks = &node.stores.chunks;
    let repair = tokio::spawn(node.repair_task(Duration::ZERO));
    sleep(Duration::from_secs(6)).await;
    let damaged = node.files[0][0];
    let pieces = Pieces(chunks).get_all(&damaged).unwrap();
    let converted = pieces.iter().find(|piece| piece.head().id.data_pieces() == 3).unwrap();
    node.fixture.damage(&converted.head().encode());
    chunks.suspect(&damaged).unwrap();
    sleep(Duration::from_secs(3)).await;
    let healing = chunks.index.health().healing();
    assert!(healing.moving > 10 && healing.healed == 1, "{healing:?}");
    repair.abort();
}

#[test]
fn an_upload_waits_for_the_room_of_cuts_unless_an_assignee_is_down() {
    let node = node_with_whole_copies(LARGE_BYTES, 4);
    let space = &node.stores.chunks.space;
    place(&node, 2);
    node.fixture.faults.free.store(space.min_free(), Ordering::Relaxed);
    assert!(matches!(space.would_fit(100_000), Err(ChunkError::Freeing { .. })));
    drop_surplus(&node, &[1]);
    assert!(matches!(space.would_fit(100_000), Err(ChunkError::NoSpace { .. })));
}

#[test]
fn stand_ins_have_extents_of_their_own_and_only_pieces_raise_the_format() {
    let node = Node::new(500);
    let chunks = &node.stores.chunks;
    let formats =
        || Vec::from_iter(node.fixture.extents().iter().map(|path| std::fs::read(path).unwrap()[8]));
    put(chunks, 1000, 100);
    assert_eq!(formats(), [1]);
    place(&node, 2);
    let mut extents = [BTreeSet::new(), BTreeSet::new()];
    for seed in 0..200 {
        let (hash, data) = chunk(seed, 500);
        Pieces(chunks).cut(hash, &data, PieceId::new(2, 0).unwrap(), Purpose::Upload).unwrap();
        chunks.put(hash, &data, Purpose::Upload).unwrap();
        for at in chunks.index.held(&hash).unwrap().iter() {
            extents[usize::from(at.form == Form::Whole)].insert(at.extent);
        }
    }
    assert!(extents[0].is_disjoint(&extents[1]));
    assert!(formats()[1..].iter().all(|format| *format == 2));
}

/// Whole copies and pieces go to two extents at a time here, and an index that is behind or lost has to find both.
#[test]
fn every_form_outlives_restarts_compaction_and_the_damage_of_another() {
    let all = [0, 0x20, 0x22, 0x34].map(|byte| Form::decode(byte).unwrap());
    for seed in 0..6 {
        let mut random = SmallRng::seed_from_u64(seed);
        let fixture = Fixture::new();
        let placement = Arc::new(v1::Placement { data_pieces: 2, ..Default::default() });
        let mut chunks = fixture.open();
        let mut model = BTreeMap::<u64, Forms>::new();
        for _ in 0..150 {
            chunks.index.lock().place(&placement);
            let number = random.random_range(0..12);
            let (hash, data) = chunk(number, 700);
            let form = all[random.random_range(0..all.len())];
            let forms = model.entry(number).or_default();
            match random.random_range(0..12) {
                0..7 => {
                    match form {
                        Form::Whole => chunks.put(hash, &data, Purpose::Upload).unwrap(),
                        Form::Piece(id) => Pieces(&chunks).cut(hash, &data, id, Purpose::Upload).unwrap(),
                    }
                    *forms |= form.into();
                }
                7 | 8 if let Some(id) = form.piece() => {
                    let wrong = !Piece::cut(&hash, &data, id).head().checksum;
                    Pieces(&chunks).compare(&hash, id, wrong).unwrap();
                    *forms = forms.without(form);
                }
                9 => {
                    chunks.sync().unwrap();
                    while take_inventory(&chunks.disks).unwrap() {}
                    fixture.sweep(&chunks);
                }
                _ => {
                    chunks.sync().unwrap();
                    let has_crashed = random.random();
                    if has_crashed && random.random() {
                        fixture.lose_index();
                    }
                    chunks = fixture.open_after(has_crashed);
                }
            }
            let mut bytes = 0;
            for (number, forms) in &model {
                let hash = chunk(*number, 700).0;
                assert_eq!(Pieces(&chunks).forms(&hash).unwrap(), *forms, "seed {seed}");
                bytes += chunks.index.held(&hash).unwrap().span();
            }
            assert_eq!((chunks.disks.stored_bytes(), chunks.index.unreferenced().bytes()), (bytes, bytes));
        }
    }
}

#[test]
fn the_scrub_drops_a_damaged_piece_and_lists_parity() {
    let fixture = Fixture::new();
    let chunks = fixture.open();
    let (hash, data) = chunk(1, 600);
    let ids: Vec<PieceId> = PieceId::all(2).collect();
    ids.iter().for_each(|id| Pieces(&chunks).cut(hash, &data, *id, Purpose::Upload).unwrap());
    fixture.damage(&data[400..420]);
    let mut check = ExtentCheck::new(1);
    while check.step(&chunks).unwrap().is_some() {}
    assert_eq!(check.parity, [(hash, ids[2]), (hash, ids[3])]);
    let intact = [0, 2, 3].into_iter().map(|position| Form::Piece(ids[position])).collect();
    assert_eq!(Pieces(&chunks).forms(&hash).unwrap(), intact);
}
