//! Finds out which chunks can be read from their forms, and protects those from the next two Collects.
//!
//! # Invariants
//! - Fewer than K pieces never count as a chunk.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use gossamer_proto::hash::Hash;
use gossamer_proto::limits::CONNECT;
use gossamer_proto::placement::{Forms, Shard};
use gossamer_proto::v1::Placement;
use tokio::time::timeout;

use super::Assembler;
use crate::storage::extents::Pieces;

/// Which nodes are asked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reach {
    /// The assignees that are not silent.
    Assignees,
    /// After those the others that are not silent, for chunks that are not readable yet.
    Responsive,
    /// The same, and the silent ones, too.
    Everybody,
}

/// Returns those of at most [`HAVE_HASHES`](gossamer_proto::limits::HAVE_HASHES) chunks that are readable.
pub(in crate::fetch) async fn pin_readable(
    assembler: &Assembler,
    placement: &Placement,
    others: &[u64],
    hashes: &[Hash],
    reach: Reach,
) -> BTreeSet<Hash> {
    let chunks = assembler.chunks.clone();
    let asked = hashes.to_vec();
    let own = assembler.blocking.run(move || Pieces(&chunks).pin(&asked)).await;
    let mut found: BTreeMap<Hash, Forms> = hashes.iter().map(|hash| (*hash, Forms::NONE)).collect();
    found.extend(hashes.iter().copied().zip(own.unwrap_or_default()));

    let mut questions = BTreeMap::<u64, Vec<Hash>>::new();
    for hash in found.keys() {
        placement
            .assignees_of(Shard::of(hash))
            .for_each(|node| questions.entry(node).or_default().push(*hash));
    }
    questions.retain(|node, _| others.contains(node) && !assembler.ports.is_silent(*node));
    ask_all(assembler, questions, &mut found).await;

    let rest: Vec<Hash> =
        found.iter().filter(|(_, forms)| !forms.are_readable()).map(|(hash, _)| *hash).collect();
    if reach != Reach::Assignees && !rest.is_empty() {
        let asked =
            others.iter().filter(|node| reach == Reach::Everybody || !assembler.ports.is_silent(**node));
        let questions = asked.map(|node| (*node, rest.clone())).collect();
        ask_all(assembler, questions, &mut found).await;
    }
    found.into_iter().filter(|(_, forms)| forms.are_readable()).map(|(hash, _)| hash).collect()
}

async fn ask_all(
    assembler: &Assembler,
    questions: BTreeMap<u64, Vec<Hash>>,
    found: &mut BTreeMap<Hash, Forms>,
) {
    let ask = |(node, hashes): (u64, Vec<Hash>)| async move {
        let answer = timeout(CONNECT, assembler.ports.pin(node, &hashes)).await;
        if answer.is_err() {
            assembler.ports.note_silent(node);
        }
        hashes.into_iter().zip(answer.ok().flatten().unwrap_or_default())
    };
    for (hash, forms) in join_all(questions.into_iter().map(ask)).await.into_iter().flatten() {
        *found.entry(hash).or_default() |= forms;
    }
}
