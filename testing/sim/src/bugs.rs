//! Reintroduces known bugs, one at a time: the simulation must be able to find them.

use std::ops::Range;
use std::process::{Command, ExitCode};

use anyhow::Result;
use gossamer_sim::setup::{PARITY_SEEDS, TWO_MACHINE_SEEDS};
use gossamer_world::known_bug::KnownBug;

use crate::seeds;

/// The symptom of the bugs that are looked for by the seeds of `drops`.
const LOST_COPY: &str = "copies are left";

/// The text that the report of a run must contain for the bug to count as found. Other failures do not count.
fn symptom(bug: KnownBug) -> &'static str {
    match bug {
        KnownBug::AcknowledgedBeforeSync => "have it on disk",
        KnownBug::BarrierBeforeClaim => "have no linearization",
        KnownBug::TransactionAppliedInPart => "files/set/c\" have no linearization",
        KnownBug::SealedUnderAnotherMembership => "was sealed under",
        KnownBug::CollectedUnderUncommitted => "was sealed at Collect",
        KnownBug::IdUsedTwice => "have the node id",
        KnownBug::LateResultAccepted => "which was over",
        KnownBug::NewBeforeLevel => "another catalogue than others",
        KnownBug::PinKeepsPendingDrop
        | KnownBug::ConfirmedBeforeApplied
        | KnownBug::ConfirmedUnderAnotherPlacement
        | KnownBug::SealedUnderAnotherPlacement
        | KnownBug::DroppedBelowCopies
        | KnownBug::DroppedBeforeSync
        | KnownBug::DroppedDuringReplay
        | KnownBug::FolderCountedTwice
        | KnownBug::DrainedWithoutPlacement
        | KnownBug::ArbiterCountedAsWhole
        | KnownBug::SealedWithoutSparePiece
        | KnownBug::DroppedBeforeOwnPiece
        | KnownBug::PiecesOfTwoCodesMixed
        | KnownBug::ShiftedRowUnnoticed
        | KnownBug::DeduplicatedAgainstTornSet
        | KnownBug::WrongParityTrusted
        | KnownBug::AnyPieceCountsAsHealthy => LOST_COPY,
        KnownBug::LeadsWithoutDisk => "although a majority can store",
        KnownBug::ConfirmedOnFailedDisk => "have its chunks on disk",
        KnownBug::WriteOfEndedSession => "whose session had ended",
        KnownBug::TwoLeaseOwners => "two mounts trust",
        KnownBug::CopyInheritsOwner => "get mounted/app/log",
        KnownBug::CommittedWithoutPartner | KnownBug::ReleasedOnlyInMemory => "lacks the entry",
        KnownBug::SealedBeforePairing => "sealed without the partner",
        KnownBug::LeadsWithoutPartner => "leads unasked",
        _ => unreachable!("{bug:?} has no symptom in the simulation"),
    }
}

/// The seed that found the bug last. It is tried first, because it usually finds the bug again.
fn last_found_by(bug: KnownBug) -> u64 {
    match bug {
        KnownBug::AcknowledgedBeforeSync => 0,
        KnownBug::BarrierBeforeClaim => 36,
        KnownBug::SealedUnderAnotherMembership => 0,
        KnownBug::CollectedUnderUncommitted => 3,
        KnownBug::IdUsedTwice => 0,
        KnownBug::LateResultAccepted => 26,
        KnownBug::LeadsWithoutDisk => 0,
        KnownBug::NewBeforeLevel => 103,
        KnownBug::ConfirmedOnFailedDisk => 21,
        KnownBug::WriteOfEndedSession | KnownBug::TwoLeaseOwners => 2,
        KnownBug::CopyInheritsOwner => 18,
        KnownBug::TransactionAppliedInPart => 9,
        KnownBug::PinKeepsPendingDrop => 0,
        KnownBug::ConfirmedBeforeApplied => 1,
        KnownBug::ConfirmedUnderAnotherPlacement => 2,
        KnownBug::SealedUnderAnotherPlacement => 3,
        KnownBug::DroppedBelowCopies => 4,
        KnownBug::DroppedBeforeSync => 5,
        KnownBug::DroppedDuringReplay => 6,
        KnownBug::FolderCountedTwice => 7,
        KnownBug::DrainedWithoutPlacement => 8,
        KnownBug::ArbiterCountedAsWhole => 9,
        KnownBug::SealedWithoutSparePiece => PARITY_SEEDS,
        KnownBug::DroppedBeforeOwnPiece => PARITY_SEEDS + 1,
        KnownBug::PiecesOfTwoCodesMixed => PARITY_SEEDS + 2,
        KnownBug::ShiftedRowUnnoticed | KnownBug::AnyPieceCountsAsHealthy => PARITY_SEEDS + 3,
        KnownBug::DeduplicatedAgainstTornSet => PARITY_SEEDS + 4,
        KnownBug::WrongParityTrusted => PARITY_SEEDS + 5,
        KnownBug::CommittedWithoutPartner | KnownBug::ReleasedOnlyInMemory => TWO_MACHINE_SEEDS,
        KnownBug::SealedBeforePairing => TWO_MACHINE_SEEDS + 4,
        KnownBug::LeadsWithoutPartner => TWO_MACHINE_SEEDS + 2,
        _ => 0,
    }
}

/// Looks for a seed that finds each bug; fails if a bug is not found.
pub(crate) fn run(bug: Option<KnownBug>, seeds: Range<u64>) -> Result<ExitCode> {
    let mut all_found = true;
    for bug in KnownBug::SIMULATED.into_iter().filter(|other| bug.is_none_or(|bug| bug == *other)) {
        let first = last_found_by(bug);
        let seeds = match first {
            ..TWO_MACHINE_SEEDS => seeds.clone(),
            TWO_MACHINE_SEEDS..PARITY_SEEDS => seeds::of_two_machines(seeds.clone()),
            PARITY_SEEDS.. => seeds::with_parity(seeds.clone()),
        };
        let found = std::iter::once(first).chain(seeds.clone()).find_map(|seed| {
            let why = match symptom(bug) {
                LOST_COPY => run_drops(seed, bug)?,
                _ => seeds::run_one(seed, Some(bug)).err()?.to_string(),
            };
            why.contains(symptom(bug)).then_some((seed, why))
        });
        match found {
            Some((seed, why)) => println!("{bug:?}: found by seed {seed}: {}", first_line(&why)),
            None => {
                println!("{bug:?}: not found by the seeds {seeds:?}");
                all_found = false;
            }
        }
    }
    Ok(if all_found { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns the errors of a run, in a process of its own.
fn run_drops(seed: u64, bug: KnownBug) -> Option<String> {
    let arguments = ["drops", &format!("{seed}..{}", seed + 1), "--bug", &format!("{bug:?}")];
    let ran =
        Command::new(std::env::current_exe().ok()?).args(arguments).env_remove("RUST_LOG").output().ok()?;
    String::from_utf8(ran.stderr).ok()
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}
