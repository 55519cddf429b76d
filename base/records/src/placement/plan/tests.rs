use std::collections::BTreeSet;

use super::*;
use crate::placement::for_uploads;

fn draw(seed: usize, what: usize, below: u64) -> u64 {
    (scramble(what, seed + 1) >> 32) % below
}

fn equal(ids: impl IntoIterator<Item = u64>) -> Vec<PlacedNode> {
    ids.into_iter().map(|id| PlacedNode { id, space_bytes: 1 << 40, ..PlacedNode::default() }).collect()
}

/// The most that fits if chunks could be divided at will, by bisection.
fn ideal_bytes(copies: u64, nodes: &[PlacedNode]) -> u64 {
    let fits = |bytes: u64| {
        let mut zones = BTreeMap::new();
        for node in nodes {
            *zones.entry(node.failure_zone()).or_insert(0) += node.space_bytes.min(bytes);
        }
        let once: u64 = zones.values().map(|space| bytes.min(*space)).sum();
        once >= copies.min(zones.len() as u64) * bytes && zones.values().sum::<u64>() >= copies * bytes
    };
    (0..56).rev().fold(0, |bytes, bit| if fits(bytes | 1 << bit) { bytes | 1 << bit } else { bytes })
}

/// Each plan begins with that of the seed before, whose nodes, zones and copies are others.
#[test]
fn uneven_machines_fill_up_together() {
    let mut former = Placement::default();
    for seed in 0..40 {
        let copies = 2 + draw(seed, 0, 3);
        let zones = draw(seed, 1, 5);
        let node = |id: u64| PlacedNode {
            id,
            space_bytes: (1 + draw(seed, 10 + id as usize, 32)) << 38,
            zone: if zones == 0 { String::new() } else { draw(seed, 100 + id as usize, zones).to_string() },
            duty: 0,
        };
        let nodes: Vec<_> = (0..copies + draw(seed, 2, 10)).map(node).collect();
        let placed = plan(&former, Copies::Whole(copies as u8), nodes.clone());
        assert!(placed.is_valid() && placed.table.len() == SHARDS * copies as usize, "seed {seed}");
        assert_eq!(placed.capacity_bytes(), capacity_bytes(placed.scheme(), &nodes), "seed {seed}");
        assert!(for_uploads(placed.capacity_bytes()) * 10 >= ideal_bytes(copies, &nodes) * 9, "seed {seed}");
        let zones = nodes.iter().map(PlacedNode::failure_zone).collect::<BTreeSet<_>>().len();
        for shard in Shard::all() {
            let used: BTreeSet<_> = placed.assignees_of(shard).map(|node| placed.zone_of(node)).collect();
            assert_eq!(used.len(), zones.min(copies as usize), "seed {seed}");
        }
        assert!(plan(&placed, placed.scheme(), nodes) == placed, "seed {seed}: shards move without a reason");
        former = placed;
    }
}

#[test]
fn a_machine_that_joins_or_leaves_moves_little_more_than_its_share() {
    for seed in 0..8 {
        let copies = 2 + seed as u8 % 3;
        let mut ids: Vec<u64> = (0..u64::from(copies) + draw(seed, 0, 12)).collect();
        let mut former = plan(&Placement::default(), Copies::Whole(copies), equal(ids.clone()));
        for step in 1..12 {
            if ids.len() > copies as usize && draw(seed, step, 2) == 0 {
                ids.remove(draw(seed, 100 + step, ids.len() as u64) as usize);
            } else {
                ids.push(100 + step as u64);
            }
            let placed = plan(&former, Copies::Whole(copies), equal(ids.clone()));
            let new = |shard| {
                placed
                    .assignees_of(shard)
                    .filter(|node| former.assignees_of(shard).all(|old| old != *node))
                    .count()
            };
            let moved: usize = Shard::all().map(new).sum();
            let share = placed.table.len() / ids.len().max(former.nodes.len());
            assert!(moved * 10 <= share * 12, "seed {seed}, step {step}: {moved} for a share of {share}");
            former = placed;
        }
    }
}

#[test]
fn all_survivors_take_part_in_a_rebuild() {
    let grown =
        (3..=9).fold(Placement::default(), |former, count| plan(&former, Copies::Whole(3), equal(0..count)));
    for lost in 0..9 {
        let shards = Shard::all().filter(|shard| grown.assignees_of(*shard).any(|node| node == lost));
        assert_eq!(shards.flat_map(|shard| grown.assignees_of(shard)).collect::<BTreeSet<_>>().len(), 9);
    }
}

/// The number of pieces that nodes have to fetch for `placed`.
fn count_new(former: &Placement, placed: &Placement) -> usize {
    let is_new = |shard, (node, form)| former.form_of(node, shard) != Some(form);
    Shard::all().map(|shard| placed.forms_of(shard).filter(|place| is_new(shard, *place)).count()).sum()
}

#[test]
fn pieces_keep_their_positions_and_a_removal_leaves_a_gap() {
    let copies = Copies::Parity { data: 3, parity: 2 };
    let five = plan(&Placement::default(), copies, equal(0..5));
    assert_eq!(five.capacity_bytes(), 3 << 40);
    let four = plan(&five, copies, equal(1..5));
    assert!(four.is_valid() && four.table.iter().filter(|at| **at == VACANT).count() == SHARDS);
    assert_eq!(count_new(&five, &four), 0);
    assert_eq!(four.shards_without(|node| node != 1), 0);
    assert_eq!(four.shards_without(|node| node > 2), SHARDS);
    let again = plan(&four, copies, equal(1..6));
    assert_eq!(count_new(&four, &again), SHARDS);
    assert!(count_new(&again, &plan(&again, copies, equal(1..7))) <= SHARDS * 5 / 6 * 11 / 10);
}

#[test]
fn no_zone_has_more_pieces_than_may_be_lost() {
    let mut former = Placement::default();
    let mut planned = 0;
    for seed in 0..30 {
        let parity = 1 + draw(seed, 1, 2) as u8;
        let copies = Copies::Parity { data: 2 + draw(seed, 0, 3) as u8, parity };
        let node = |id: u64| PlacedNode {
            id,
            space_bytes: (1 + draw(seed, 10 + id as usize, 32)) << 38,
            zone: (id % (2 + draw(seed, 3, 4))).to_string(),
            duty: 0,
        };
        let nodes: Vec<_> = (0..4 + draw(seed, 2, 6)).map(node).collect();
        former = plan(&former, copies, nodes.clone());
        assert!(former.is_valid(), "seed {seed}");
        let survives =
            |lost: &PlacedNode| former.shards_without(|id| former.zone_of(id) != lost.failure_zone()) == 0;
        match check_machines(copies, &nodes) {
            Ok(()) => {
                assert!(nodes.iter().all(survives) && !former.table.contains(&VACANT), "seed {seed}");
                assert_eq!(former.capacity_bytes(), capacity_bytes(copies, &nodes), "seed {seed}");
                planned += 1;
            }
            Err(Unplaceable::Zones(_)) => assert!(!nodes.iter().all(survives), "seed {seed}"),
            Err(Unplaceable::Machines { .. }) => assert!(former.table.contains(&VACANT), "seed {seed}"),
        }
    }
    assert!(planned > 5);
}

#[test]
fn zones_count_only_if_a_table_could_survive_their_loss() {
    let are_too_uneven = |zones: &[(&str, Duty)]| {
        let node = |(id, (zone, duty)): (u64, &(&str, Duty))| PlacedNode {
            id,
            space_bytes: 1,
            zone: (*zone).to_owned(),
            duty: (*duty).into(),
        };
        let nodes = (0..).zip(zones).map(node).collect();
        are_zones_too_uneven(&Placement { copies: 2, data_pieces: 2, nodes, ..Placement::default() })
    };
    let [a, b] = ["a", "b"].map(|zone| (zone, Duty::Data));
    assert!(are_too_uneven(&[a, a, a, b]));
    assert!(!are_too_uneven(&[a, a, a]));
    assert!(!are_too_uneven(&[a, a, b, ("c", Duty::Absent)]));
}

#[test]
fn unconverted_chunks_are_judged_by_every_table_that_they_may_follow() {
    let place = |former: &Placement, copies: &str| plan(former, copies.parse().unwrap(), equal(0..5));
    let whole = place(&place(&Placement::default(), "2"), "3");
    assert!(whole.former_tables.is_empty(), "levels without parity have no such field");
    let narrow = place(&Placement::default(), "4+1");
    let halfway = place(&narrow, "3");
    let again = place(&place(&halfway, "5"), "5");
    assert_eq!([&narrow, &halfway, &again].map(|placed| placed.former_tables.len()), [0, 1, 2]);
    for placed in [&halfway, &again] {
        assert_eq!(placed.count_shards_at_risk(|node| node > 0), 0);
        assert_eq!(placed.shards_without(|node| node > 1), 0);
        assert_eq!(placed.count_shards_at_risk(|node| node > 1), SHARDS);
    }
    let grown = (6..26).fold(narrow, |former, count| plan(&former, Copies::Whole(3), equal(0..count)));
    assert!(grown.is_valid() && grown.count_shards_at_risk(|node| node > 1) == SHARDS);
}
