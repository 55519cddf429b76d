//! Changes the disks of any machine, through its service `Disks`. That machine names the consequences, because only it sees the paths.

use std::time::Duration;

use gossamer_actions::Consequences;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::disks_client::DisksClient;
use gossamer_proto::v1::{ChangeDisk, DiskChange, DiskConsequences, UnusedDisksRequest};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::confirmation::Confirmation;
use crate::member::Member;
use crate::page::Page;
use crate::refusal::Refusal;

/// How long a machine may take: as long as a disk has to spin up. Two calls fit into the 30 s that a browser waits.
const CALL_TIMEOUT: Duration = Duration::from_secs(12);

#[derive(Deserialize)]
pub(super) struct DiskRequest {
    path: String,
    change: Change,
    #[serde(flatten)]
    confirmation: Confirmation,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Change {
    Add,
    Retire,
    GiveUp,
}

impl From<Change> for DiskChange {
    fn from(change: Change) -> Self {
        match change {
            Change::Add => DiskChange::Add,
            Change::Retire => DiskChange::Retire,
            Change::GiveUp => DiskChange::GiveUp,
        }
    }
}

#[derive(Serialize)]
struct UnusedDisk {
    path: String,
    free_bytes: u64,
    total_bytes: u64,
}

/// `GET /api/machines/ID/unused-disks`.
pub(super) async fn list_unused(page: &Page, node: u64) -> Result<Response<Body>, Refusal> {
    let member = find_member(page, node).await?;
    let mut client = DisksClient::new(member.channel());
    let unused = member.call(CALL_TIMEOUT, client.list_unused(UnusedDisksRequest {})).await?;
    let disks: Vec<UnusedDisk> = unused
        .disks
        .into_iter()
        .map(|disk| UnusedDisk {
            path: disk.path,
            free_bytes: disk.free_bytes,
            total_bytes: disk.total_bytes,
        })
        .collect();
    Ok(json(&disks))
}

/// `POST /api/machines/ID/disks`.
pub(super) async fn change(page: &Page, node: u64, request: DiskRequest) -> Result<Response<Body>, Refusal> {
    let member = find_member(page, node).await?;
    let change =
        ChangeDisk { path: request.path, change: DiskChange::from(request.change).into(), dry_run: false };
    let DiskConsequences { lines, question } =
        send(&member, ChangeDisk { dry_run: true, ..change.clone() }).await?;
    let changed = async { send(&member, change).await.map(|_| status(StatusCode::NO_CONTENT)) };
    request.confirmation.run(Consequences { lines, question }, Box::pin(changed)).await
}

async fn send(member: &Member, change: ChangeDisk) -> Result<DiskConsequences, Refusal> {
    let mut client = DisksClient::new(member.channel());
    member.call(CALL_TIMEOUT, Box::pin(client.change(change))).await
}

async fn find_member(page: &Page, node: u64) -> Result<Member, Refusal> {
    if page.clients.token().is_none() {
        return Err(Refusal::invalid("this cluster has no token, so only `gossamer disk` changes its disks"));
    }
    Box::pin(Member::find(page, node)).await
}
