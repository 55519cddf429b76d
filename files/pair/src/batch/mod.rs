//! Carries out tasks, many at a time. Batches run beside each other, and share nothing with the planner.
//!
//! # Invariants
//! - A batch acts, flushes what it has touched, and only then reports it. So the base never describes what a power cut can take back.
//! - Each step checks what the plan expects: by a condition in the store, and by a look on the disk.
//! - The epoch is checked before the store is changed, and between reading the store and changing the disk.

mod eviction;
mod guard;
mod inbound;
mod log;
mod outbound;
mod place;
mod rejected;
mod repository;
mod trash;

use futures_util::future::join;
use futures_util::stream::{self, StreamExt};

use self::eviction::Eviction;
pub(crate) use self::guard::{Guard, Halt, Sides};
use self::inbound::Inbound;
use self::log::Log;
pub(crate) use self::log::{CHANGED, Failure};
use self::outbound::Outbound;
pub(crate) use self::repository::run_job as run_repository_job;
use self::trash::Trash;
pub(crate) use self::trash::{Review, TRASH_DELAY, prepare_state_folder};
use crate::ignore::is_ignore_file;
use crate::known_bug::{self, KnownBug};
use crate::plan::{Fact, Lane, Task};
use crate::sets::Databases;
use crate::{Folder, Side, Stop};

/// How many tasks are checked against their sets at a time.
const MAX_CHECKS: usize = 16;

/// What a batch has done.
pub(crate) struct Outcome {
    /// They hold even if the batch was halted.
    pub(crate) facts: Vec<Fact>,
    pub(crate) halt: Option<Halt>,
}

/// Runs `tasks`, and for a dry run reports what the `predicted` ones would do.
pub(crate) async fn run_batch<S: Sides>(
    guard: Guard<'_, S>,
    tasks: Vec<Task>,
    predicted: Vec<Task>,
    lane: Lane,
) -> Outcome {
    // Enough small files for the leader to fill its batches, and enough large ones to fill a link.
    let width = if lane == Lane::Small { 128 } else { 2 };
    let log = Log::default();
    let predicted = admit_tasks(&guard, &log, &predicted).await;
    let tasks = admit_tasks(&guard, &log, &tasks).await;
    let (inbound, outbound) = tasks.into_iter().partition(|task| task.step.side() == Some(Side::Here));
    let to_store = Outbound { guard: &guard, log: &log };
    let to_disk = Inbound { guard: &guard, log: &log };
    join(Box::pin(to_store.run_tasks(outbound, width)), Box::pin(to_disk.run_tasks(inbound, width))).await;
    Box::pin(Eviction(Trash { guard: &guard, log: &log }).trim_if_grown()).await;
    let mut outcome = conclude(&guard, log).await;
    outcome.facts.extend(predict_tasks(&guard, &predicted));
    outcome
}

/// Returns the tasks that no set holds back.
async fn admit_tasks<'t, S: Sides>(guard: &Guard<'_, S>, log: &Log, tasks: &'t [Task]) -> Vec<&'t Task> {
    let databases = &Databases { guard };
    let admit = |task: &'t Task| async move {
        if log.is_halted() {
            return None;
        }
        // Deleting an invalid ignore file is one way to correct it.
        let is_remedy = is_ignore_file(task.name.as_str()) && task.step.is_deletion();
        if task.step.side() == Some(Side::There) && !is_remedy {
            log.check(&task.name, guard.folder().check_ignore_file().map_err(Failure::from))?;
        }
        log.check(&task.name, Box::pin(databases.check_task(task)).await).map(|()| task)
    };
    stream::iter(tasks).map(admit).buffered(MAX_CHECKS).filter_map(std::future::ready).collect().await
}

pub(crate) async fn review_trash<S: Sides>(guard: Guard<'_, S>, review: Review) -> Outcome {
    let log = Log::default();
    match guard.check_marker().await {
        Ok(()) => {
            let trash = Trash { guard: &guard, log: &log };
            trash.review(review).await;
            Box::pin(Eviction(trash).trim()).await;
        }
        Err(halt) => log.halt(halt),
    }
    conclude(&guard, log).await
}

async fn conclude<S: Sides>(guard: &Guard<'_, S>, log: Log) -> Outcome {
    let (outcome, unflushed) = log.close();
    let is_flushed = unflushed.is_empty() || known_bug::is_back(KnownBug::BaseBeforeFlush);
    let flushed = if is_flushed { Ok(()) } else { guard.folder().flush(&unflushed).await };
    match guard.check_marker().await.and_then(|()| flushed.map_err(|error| Stop::Folder(error).into())) {
        Ok(()) => outcome,
        Err(halt) => Outcome { facts: Vec::new(), halt: Some(halt) },
    }
}

fn predict_tasks<S: Sides>(guard: &Guard<'_, S>, tasks: &[&Task]) -> Vec<Fact> {
    let names = guard.copy_names();
    tasks.iter().flat_map(|task| task.predict(|name, hash| names.name_copy(name, hash, 1))).collect()
}
