//! `ChangeHistory`: checks a change, proposes it, and explains its result.

use gossamer_proto::history::{
    MAX_SCHEDULED_SNAPSHOTS, MAX_SCHEDULES, PlanError, SNAPSHOT_NAME_BYTES, is_snapshot_name,
};
use gossamer_proto::name::{self, NameError};
use gossamer_proto::setting::{Setting, SettingError};
use gossamer_proto::v1::{self, Code, Failure, command, history_change::Kind, outcome};

use crate::lead::Lead;
use crate::lead::mounts::outlast_spare_room;
use crate::lead::tasks::failed;
use crate::raft::ProposeError;
use crate::steal::answer::{Answer, NO_AGREED_TIME, TOO_OLD, definite};
use crate::storage::catalogue::Applied;

/// Why a change can never succeed.
#[derive(Debug, thiserror::Error)]
enum Invalid {
    #[error(transparent)]
    Name(#[from] NameError),
    #[error(transparent)]
    Keep(#[from] SettingError),
    #[error(
        "the name of a snapshot has at most {SNAPSHOT_NAME_BYTES} bytes, no slash, no control character, and no space at its ends"
    )]
    SnapshotName,
    #[error("{0} is not a folder; a snapshot is of a folder, or of everything")]
    NoFolder(String),
    #[error(transparent)]
    Plan(#[from] PlanError),
    #[error("only the leader itself makes this change")]
    OnlyLeader,
}

pub(in crate::lead) async fn change(lead: &Lead, task: v1::ChangeHistory, term: u64) -> Answer {
    let operation = task.operation.filter(|operation| operation.session.len() == 16);
    let (Some(operation), Some(kind)) = (operation, task.change.and_then(|change| change.kind)) else {
        return definite(Code::Invalid, "this node does not understand the change");
    };
    if let Err(error) = check(&kind) {
        return definite(Code::Invalid, error);
    }
    if let Kind::DropLost(drop) = &kind
        && let Err(error) = super::lost::check(lead, drop.clone()).await
    {
        return error.into();
    }
    let missing = match kind {
        Kind::RemoveSnapshot(_) | Kind::RenewSnapshot(_) | Kind::KeepSnapshot(_) => {
            "there is no such snapshot"
        }
        Kind::SetSchedule(_) | Kind::RemoveSchedule(_) => "there is no such schedule",
        Kind::SetQuota(_) => "it has no quota",
        _ => "there is no such version",
    };
    let changed = match &kind {
        Kind::SetSchedule(set) if set.if_revision == 0 => "a schedule with this name exists",
        Kind::SetSchedule(_) => "the schedule has changed meanwhile",
        _ => "the version has changed meanwhile",
    };
    let sets_schedule = matches!(kind, Kind::SetSchedule(_));
    let limited = match &kind {
        Kind::SetQuota(set) if set.bytes.is_some() || set.files.is_some() => Some(set.bucket.clone()),
        _ => None,
    };
    let kind = command::Kind::History(v1::HistoryChange { kind: Some(kind) });
    let done = |changed| Answer::Done(outcome::Kind::HistoryChanged(changed));
    let nothing = v1::HistoryChanged::default();
    match lead.node.proposer.propose(v1::Command { operation: Some(operation), kind: Some(kind) }, term).await
    {
        Ok(Applied::Configured) => {
            if let Some(bucket) = limited {
                outlast_spare_room(lead, &bucket).await;
            }
            done(nothing)
        }
        Ok(Applied::SnapshotAdded(moment)) => done(v1::HistoryChanged { snapshot: Some(moment), ..nothing }),
        Ok(Applied::Released(released)) => done(v1::HistoryChanged { released: Some(*released), ..nothing }),
        Ok(Applied::VersionChanged { id, is_marker }) => {
            done(v1::HistoryChanged { version_id: id.into(), was_marker: is_marker, ..nothing })
        }
        Ok(Applied::Refused(_)) if sets_schedule => definite(
            Code::Refused,
            format!(
                "a cluster has at most {MAX_SCHEDULES} schedules, and their --keep options, with 1 more for each schedule, \
                 may add up to {MAX_SCHEDULED_SNAPSHOTS}"
            ),
        ),
        Ok(Applied::Refused(refusal)) => Answer::Done(outcome::Kind::Failure(Failure::from(refusal))),
        Ok(Applied::NotFound) => definite(Code::NotFound, missing),
        Ok(Applied::Condition { .. }) => definite(Code::Condition, changed),
        Ok(Applied::NoAgreedTime) => definite(Code::Unavailable, NO_AGREED_TIME),
        Ok(Applied::Denied) => {
            definite(Code::Refused, "the right to do this was revoked while the request was in progress")
        }
        Ok(Applied::Invalid) => definite(Code::Invalid, "a value in this change is out of range"),
        Ok(Applied::TooOld) => definite(Code::Expired, TOO_OLD),
        Err(error @ ProposeError::Unknown(_)) => definite(Code::Unknown, error),
        other => failed(other),
    }
}

fn check(kind: &Kind) -> Result<(), Invalid> {
    match kind {
        Kind::SetBucket(set) => {
            name::check_scope(&format!("{}/", set.bucket))?;
            Setting::Keep.check(set.keep_ms())?;
        }
        Kind::AddSnapshot(add) if !add.name.is_empty() && !is_snapshot_name(&add.name) => {
            return Err(Invalid::SnapshotName);
        }
        Kind::AddSnapshot(add) => check_folder(&add.folder)?,
        Kind::SetSchedule(set) => {
            let plan = set.plan.as_ref().ok_or(PlanError::Name)?;
            plan.check()?;
            check_folder(&plan.folder)?;
        }
        Kind::RemoveSchedule(_) | Kind::KeepSnapshot(_) => {}
        Kind::SetQuota(set) => name::check_scope(&format!("{}/", set.bucket))?,
        Kind::Purge(purge) => name::check_scope(&purge.scope)?,
        Kind::RemoveVersion(remove) => name::check_entry(&remove.name)?,
        Kind::Amend(amend) => name::check_entry(&amend.name)?,
        Kind::RemoveSnapshot(_) | Kind::RenewSnapshot(_) | Kind::DropLost(_) => {}
        Kind::TrimUndo(_)
        | Kind::TrimSnapshot(_)
        | Kind::ShortenUndo(_)
        | Kind::TrimTimeline(_)
        | Kind::TakeScheduled(_)
        | Kind::PruneScheduled(_)
        | Kind::CountFiles(_) => {
            return Err(Invalid::OnlyLeader);
        }
    }
    Ok(())
}

fn check_folder(folder: &str) -> Result<(), Invalid> {
    if !folder.is_empty() && !name::is_folder(folder) {
        return Err(Invalid::NoFolder(folder.to_owned()));
    }
    Ok(name::check_scope(folder)?)
}
