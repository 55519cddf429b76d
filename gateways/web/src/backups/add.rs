//! Adds a job in two requests with the same body. The first answers with a new key, and the second brings that key back.

use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::{NewBackupBucket, NewBackupJob, new_backup_job};
use hyper::Response;
use serde::{Deserialize, Serialize};

use super::{CALL_TIMEOUT, connect, find_machine};
use crate::answer::json;
use crate::page::Page;
use crate::refusal::Refusal;

/// It has secrets. Unknown fields are refused, so that nobody believes to have set a retention.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewJob {
    /// The id of its node.
    machine: u64,
    name: String,
    target: Target,
    /// 0: only on request.
    every_ms: u64,
    #[serde(default)]
    time: String,
    #[serde(default)]
    zone: String,
    #[serde(default)]
    key: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Target {
    Folder(String),
    S3 {
        url: String,
        access_key: String,
        secret: String,
        #[serde(default)]
        region: String,
        #[serde(default)]
        ca: String,
    },
}

#[derive(Serialize)]
struct PreparedResponse {
    key: String,
    keeps: String,
    warning: Option<String>,
}

impl From<NewJob> for NewBackupJob {
    fn from(NewJob { name, target, every_ms, time, zone, key, .. }: NewJob) -> Self {
        let target = match target {
            Target::Folder(path) => new_backup_job::Target::Folder(path),
            Target::S3 { url, access_key, secret, region, ca } => {
                new_backup_job::Target::Bucket(NewBackupBucket { url, access_key, secret, region, ca })
            }
        };
        NewBackupJob { name, target: Some(target), every_ms, time, zone, key }
    }
}

pub(super) async fn prepare(page: &Page, job: NewJob) -> Result<Response<Body>, Refusal> {
    let machine = find_machine(page, job.machine).await?;
    let prepared = machine.call(CALL_TIMEOUT, connect(&machine).prepare(NewBackupJob::from(job))).await?;
    let warning = Some(prepared.warning).filter(|warning| !warning.is_empty());
    Ok(json(&PreparedResponse { key: prepared.key, keeps: prepared.retention, warning }))
}

pub(super) async fn add(page: &Page, job: NewJob) -> Result<(), Refusal> {
    let machine = find_machine(page, job.machine).await?;
    machine.call(CALL_TIMEOUT, connect(&machine).add(NewBackupJob::from(job))).await?;
    Ok(())
}
