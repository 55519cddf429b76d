//! Carries out the jobs of git repositories (ADR 140). Each one checks the disk by a scan, and the store by a transaction.
//!
//! - `scan`: lists a repository on the disk; `download`: fetches files of the state, and reads digests and pack lists
//! - `packs`: looks for missing objects in the indexes of packs
//! - `send`: changes the store; `receive`: changes the disk, under the `locks` of git; `copy`: makes a conflict copy

mod copy;
mod download;
mod locks;
mod packs;
mod receive;
mod scan;
mod send;

use self::copy::Copier;
use self::download::Downloads;
use self::locks::Locks;
use self::packs::PackSearcher;
use self::receive::Receiver;
use self::scan::Scanner;
use self::send::Sender;
use super::eviction::Eviction;
use super::log::{Failure, Log};
use super::trash::Trash;
use super::{Guard, Outcome, Sides, conclude};
use crate::plan::Fact;
use crate::plan::repository::{Ending, Job, Member, Plan, Verdict, View, Work};
use crate::{Condition, FolderError, Name, Part, Side, Store, StoreError, Transacted, Trouble, Verb};

/// Why a job has ended early.
enum Abort {
    /// The store is not as the plan expects.
    OutdatedThere,
    Failure(Failure),
}

impl From<Failure> for Abort {
    fn from(failure: Failure) -> Abort {
        Abort::Failure(failure)
    }
}

impl From<FolderError> for Abort {
    fn from(error: FolderError) -> Abort {
        Abort::Failure(error.into())
    }
}

impl From<super::Halt> for Abort {
    fn from(halt: super::Halt) -> Abort {
        Abort::Failure(halt.into())
    }
}

impl From<StoreError> for Abort {
    fn from(error: StoreError) -> Abort {
        match error {
            StoreError::Changed | StoreError::Uncertain(_) => Abort::OutdatedThere,
            error => Abort::Failure(error.into()),
        }
    }
}

pub(crate) async fn run_job<S: Sides>(guard: Guard<'_, S>, Job { repository, work }: Job) -> Outcome {
    let guard = &guard;
    let log = Log::default();
    let ended = match work {
        Work::Digest(files) => Box::pin(Downloads::new(guard).read_digests(&files)).await,
        Work::ReadPackLists(lists, side) => {
            Box::pin(Downloads::new(guard).read_pack_lists(&lists, side)).await
        }
        Work::SearchPacks(searches) => Box::pin(PackSearcher { guard }.search_all(searches)).await,
        Work::Scan(known) => Box::pin(Scanner { guard }.begin(&repository, &known)).await,
        Work::Probe => Box::pin(probe_transactions(guard, &repository)).await,
        Work::Act(plan) => Box::pin(carry_out(guard, &log, &plan)).await,
        Work::Predict(verdict, view) => {
            log.note(predict(guard, verdict, &view));
            Ok(Ending::Predicted)
        }
    };
    match ended {
        Ok(ending) => log.note([Fact::Repository(repository, ending)]),
        Err(Abort::OutdatedThere) => log.note([Fact::Repository(repository, Ending::OutdatedThere)]),
        Err(Abort::Failure(Failure::StepError(error))) => {
            log.note([Fact::Repository(repository, Ending::Failed(error))])
        }
        Err(Abort::Failure(Failure::Halt(halt))) => log.halt(halt),
    }
    Box::pin(Eviction(Trash { guard, log: &log }).trim_if_grown()).await;
    conclude(guard, log).await
}

/// It does not matter whether the condition holds.
async fn probe_transactions<S: Sides>(guard: &Guard<'_, S>, repository: &Name) -> Result<Ending, Abort> {
    let part = Part::Require { name: repository.clone(), condition: Condition::IfAbsent };
    match guard.store().transact(vec![part]).await? {
        Transacted::Unavailable => Err(Failure::from(Trouble::NoTransactions).into()),
        Transacted::Applied { .. } | Transacted::ConditionFailed { .. } => Ok(Ending::Probed),
    }
}

async fn carry_out<S: Sides>(guard: &Guard<'_, S>, log: &Log, plan: &Plan) -> Result<Ending, Abort> {
    if matches!(plan.verdict, Verdict::Send | Verdict::Conflict | Verdict::Remove(Side::There)) {
        // The user has gone on from whatever an unfinished job has left.
        let mut locks = Locks::new(guard, log, &plan.scan);
        locks.is_mixed = false;
        locks.release().await?;
    }
    if let Verdict::Remove(_) = plan.verdict {
        download::discard_older_copies(guard.folder(), &plan.view.files).await;
    }
    match plan.verdict {
        Verdict::Send | Verdict::Remove(Side::There) => Box::pin(Sender { guard, log, plan }.send()).await,
        Verdict::Receive => Box::pin(Receiver { guard, log, plan }.receive()).await,
        Verdict::Remove(Side::Here) => Box::pin(Receiver { guard, log, plan }.remove()).await,
        Verdict::Conflict => Box::pin(Copier { guard, log, plan }.copy()).await,
    }
}

/// What becomes of a file when this side is changed.
fn describe_change(side: Side, member: &Member) -> Fact {
    let size = match side {
        Side::Here => member.there.map(|record| record.size),
        Side::There => member.here.map(|(file, _)| file.stamp.size),
    };
    Fact::did(side, &member.name, size.map_or(Verb::Delete, |sent_bytes| Verb::Write { sent_bytes }))
}

fn predict<S: Sides>(guard: &Guard<'_, S>, verdict: Verdict, view: &View) -> Vec<Fact> {
    let (side, pruned): (Side, Vec<&Name>) = match verdict {
        Verdict::Send | Verdict::Remove(Side::There) => {
            (Side::There, view.objects.pruned_here.iter().map(|(name, _)| name).collect())
        }
        _ => (Side::Here, view.objects.pruned_there.iter().map(|(name, _)| name).collect()),
    };
    let changes =
        view.files.iter().filter(|member| member.differs()).map(|member| describe_change(side, member));
    let mut facts: Vec<Fact> =
        changes.chain(pruned.iter().map(|name| Fact::did(side, name, Verb::Delete))).collect();
    if verdict == Verdict::Conflict {
        let copy = copy::list_names(guard, view).swap_remove(0);
        facts.push(Fact::did(Side::Here, &view.repository, Verb::Conflict { copy }));
    }
    facts
}
