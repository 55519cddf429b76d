//! `gossamer backup prune`: removes what a job no longer keeps, without making a backup. It needs no cluster.

use gossamer_backup::format::{BackupId, Owner};
use gossamer_backup::save::Pruning;
use gossamer_machine::backup::JobLock;
use gossamer_machine::credentials;
use serde::Serialize;

use super::opened::{Opened, find_own_job, no_own_job};
use super::policy::count_backups;
use crate::args::{BackupJob, Common};
use crate::failure::{Failure, REFUSED};
use crate::show::{self, size, tell};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    List,
    Remove,
}

/// The result in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Pruned<'a> {
    name: &'a str,
    dry_run: bool,
    removed: Vec<String>,
    kept: usize,
    /// None in a dry run.
    freed_bytes: Option<u64>,
}

pub(super) async fn run(common: &Common, job: &BackupJob, mode: Mode) -> Result<(), Failure> {
    let name = job.name.as_str();
    let access = job.to_access();
    let find_job = || find_own_job(common, name, &access)?.ok_or_else(|| no_own_job(name));
    let dir = find_job()?.0;
    let busy = || Failure::new(REFUSED, format!("a run of {name} is under way, and prunes when it ends"));
    let lock = match mode {
        Mode::List => None,
        Mode::Remove => Some(JobLock::acquire(&dir, name, common.timeout).await?.ok_or_else(busy)?),
    };
    // It may have been changed during the wait.
    let job = find_job()?.1;
    let token = credentials::kept(&dir)?.ok_or_else(|| no_own_job(name))?.token;
    let (owner, retention) = (Owner::new(&token, &job.id, &job.key), job.retention);
    let (opened, repository) = Opened::at(common, job.location, job.key).await?;
    let prune = move || {
        let _lock = lock;
        let pruning = Pruning::plan(&repository, &owner, &retention)?;
        let freed_bytes = (mode == Mode::Remove).then(|| pruning.execute()).transpose()?;
        Ok((pruning.surplus, pruning.kept.len(), freed_bytes))
    };
    let (surplus, kept, freed_bytes) = opened.blocking("pruning", prune).await?;
    let removed: Vec<_> = surplus.iter().map(BackupId::to_string).collect();
    if common.json {
        return show::unless_closed(show::json(&Pruned {
            name,
            dry_run: mode == Mode::List,
            removed,
            kept,
            freed_bytes,
        }));
    }
    show::unless_closed(removed.iter().try_for_each(|backup| show::line(backup)))?;
    let (removed, kept) = (count_backups(removed.len()), format!("{kept} ({retention})"));
    match freed_bytes {
        _ if common.quiet => {}
        Some(bytes) => tell!("gossamer: removed {removed} and {}; kept {kept}", size::bytes(bytes)),
        None => tell!("gossamer: would remove {removed}, and keep {kept}"),
    }
    Ok(())
}
