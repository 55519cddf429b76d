//! Interleaves seals, Collects, placements, drops, power cuts and rejoins for one chunk, and counts its copies on the disks.
//!
//! The stores and their rules are the real ones. There is no network and no Raft: the log is one list, which each node applies at its own
//! pace. So a run takes milliseconds, and reaches orders of events that whole clusters hardly ever do.
//!
//! The first seeds are the [`SCHEDULES`] as they are written. Each later one joins several of them, on other machines, leaves steps out and
//! adds random ones. The seeds from [`PARITY_SEEDS`] on do the same with the schedules of `parity`.

mod cluster;
mod machine;
mod parity;

use anyhow::{Context, Result};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use self::cluster::{Cluster, MACHINES};
use self::parity::ParityCluster;
use crate::setup::PARITY_SEEDS;

/// A step is an action, and the machines that take it or that it is about.
const FOUNDING: &str = "vote:013 place:01 barrier:0123";

/// Each of them loses a copy if one rule is left out.
pub const SCHEDULES: [&str; 10] = [
    // The file is deleted, collected and stored again while answers are on their way.
    "open confirm:23 commit catch_up:0123 receive:01 begin:23 answer:01 delete collect collect catch_up:0123 free:01 \
     open confirm:23 commit catch_up:23 finish:23",
    // The assignees have yet to apply the Collects.
    "open confirm:01 commit catch_up:01 delete collect collect catch_up:23 open confirm:23 commit catch_up:23 \
     begin:23 answer:01 finish:23 apply:000111 free:01",
    // A drained node is asked by one that lags.
    "open confirm:02 commit catch_up:2 drain:1 place:03 catch_up:01 report:1 begin:2 receive:1 answer:01 finish:2 remove:1",
    // A node is drained between its confirmation and the commit.
    "open confirm:01 drain:1 place:02 catch_up:1 report:1 commit remove:1",
    // A shard has only one assignee.
    "open confirm:01 commit place:0 catch_up:01 begin:1 answer:0 finish:1",
    // An assignee has just received the chunk.
    "open confirm:02 commit catch_up:012 receive:1 begin:2 answer:01 finish:2",
    // Restarted nodes pass through a placement with fewer copies.
    "open confirm:01 commit place:0123 catch_up:012 open confirm:012 commit power_cut:012 apply:012 begin:2 answer:01 finish:2",
    // A folder gets a new id during a seal.
    "open confirm:0 rejoin:0 catch_up:0 confirm:0 commit",
    // A folder with a new id has no shards yet.
    "open confirm:01 rejoin:1 barrier:1 report:1 commit remove:1",
    // With `copies all`, an arbiter is to replace one of the two voters that have the chunk.
    "arbiter:2 catch_up:0123 open confirm:01 commit vote:023",
];

/// Random runs also have these, in which drops succeed: a substitute passes the chunk on, and a shard moves and comes back.
const ORDINARY_SCHEDULES: [&str; 2] = [
    "open confirm:23 commit catch_up:0123 receive:01 begin:23 answer:01 finish:23 free:23",
    "open confirm:01 commit place:23 catch_up:0123 receive:23 begin:01 answer:23 finish:0 place:01 catch_up:023 receive:0 \
     begin:23 catch_up:1 answer:01 finish:123",
];

/// Number of schedules in a random run.
const JOINED_SCHEDULES: usize = 4;

type Step = (&'static str, Vec<usize>);

/// Runs one seed. Returns how often the chunk was dropped.
pub fn run(seed: u64) -> Result<usize> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build()?;
    match seed.checked_sub(PARITY_SEEDS) {
        None => runtime.block_on(run_whole(seed)),
        Some(seed) => runtime.block_on(run_parity(seed)),
    }
}

async fn run_whole(seed: u64) -> Result<usize> {
    // The leader returns to `all` only after checks that are not made here.
    let [spread @ .., _] = SCHEDULES;
    let pool = [&spread[..], &ORDINARY_SCHEDULES, &ORDINARY_SCHEDULES].concat();
    let drawn = || draw(seed, &pool, "place:01 barrier:0123");
    let steps = SCHEDULES.get(seed as usize).map_or_else(drawn, |schedule| parse(schedule));
    let mut cluster = Cluster::new()?;
    for (action, machines) in parse(FOUNDING).into_iter().chain(steps) {
        tracing::info!(action, ?machines);
        cluster.step(action, &machines).await.with_context(|| format!("after {action} {machines:?}"))?;
    }
    Ok(cluster.drops)
}

async fn run_parity(seed: u64) -> Result<usize> {
    let [whole @ .., _] = SCHEDULES;
    let [coded @ .., _] = parity::SCHEDULES;
    let pool = [&whole[..], &coded, &parity::ORDINARY_SCHEDULES, &parity::ORDINARY_SCHEDULES].concat();
    let drawn = || draw(seed, &pool, "place2:012 barrier:0123");
    let mut written = parity::SCHEDULES.into_iter().chain(parity::ORDINARY_SCHEDULES);
    let steps = written.nth(seed as usize).map_or_else(drawn, parse);
    let mut cluster = ParityCluster::new()?;
    for (action, machines) in parse(parity::FOUNDING).into_iter().chain(steps) {
        tracing::info!(action, ?machines);
        cluster.step(action, &machines).await.with_context(|| format!("after {action} {machines:?}"))?;
    }
    Ok(cluster.cluster.drops)
}

fn parse(schedule: &'static str) -> Vec<Step> {
    let step = |word: &'static str| {
        let (action, machines) = word.split_once(':').unwrap_or((word, ""));
        (action, machines.bytes().map(|digit| usize::from(digit - b'0')).collect())
    };
    schedule.split_whitespace().map(step).collect()
}

/// Joins schedules of the `pool`, each followed by `reset`.
fn draw(seed: u64, pool: &[&'static str], reset: &'static str) -> Vec<Step> {
    let (mut random, mut steps) = (SmallRng::seed_from_u64(seed), Vec::new());
    let spread: Vec<Vec<Step>> = pool.iter().copied().map(parse).collect();
    let any = spread.concat();
    let renumbered = |(action, machines): &Step, order: &[usize]| {
        (*action, machines.iter().map(|at| order[*at]).collect())
    };
    let [mut order, mut other]: [[usize; MACHINES]; 2] = [std::array::from_fn(|at| at); 2];
    for _ in 0..JOINED_SCHEDULES {
        let disorder = [0.05, 0.2, 0.5][random.random_range(0..3)];
        for step in &spread[random.random_range(0..spread.len())] {
            while random.random_bool(disorder) {
                other.shuffle(&mut random);
                steps.push(renumbered(&any[random.random_range(0..any.len())], &other));
            }
            if !random.random_bool(disorder / 4.0) {
                steps.push(renumbered(step, &order));
            }
        }
        order.shuffle(&mut random);
        steps.extend(parse(reset).iter().map(|step| renumbered(step, &order)));
    }
    steps
}
