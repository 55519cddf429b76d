//! `/api/backups`: the backup jobs of all machines (ADR 161). The machine that has a job does the work.
//!
//! # Layout
//! - `jobs`: lists, runs and checks them; `add`: adds one; `browse`: lists a backup, and gets files back
//!
//! # Invariants
//! - Administrators may list, run and check. All else needs the token, because a backup contains it, and every file.
//! - This is the only check of rights: the calls carry the credentials of this machine.

mod add;
mod browse;
mod jobs;

use std::time::Duration;

use bytes::Bytes;
use gossamer_client::NodeChannel;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::unhex;
use gossamer_proto::v1::backup_jobs_client::BackupJobsClient;
use gossamer_proto::v1::{BackupJobId, Description};
use hyper::{Response, StatusCode};
use serde::Deserialize;

use crate::answer::status;
use crate::member::Member;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::{Call, nothing_here};
use crate::session::Session;

/// What all paths begin with.
pub(crate) const PATH: &str = "/api/backups";
/// The path of downloads.
pub(crate) const FILE_PATH: &str = "/api/backups/file";

/// How long a machine may take to answer. It gives up on a target sooner, and says so.
const CALL_TIMEOUT: Duration = Duration::from_secs(55);

/// The body of a request about a job.
#[derive(Deserialize)]
struct JobRequest {
    /// Its id in hexadecimal.
    job: String,
}

/// A job, and the running machine that has it.
struct RemoteJob {
    id: Bytes,
    machine: Member,
}

impl RemoteJob {
    async fn find(page: &Page, id: &str) -> Result<Self, Refusal> {
        let id = parse_id(id)?;
        let Some(node) = find_node(&page.description().await?, &id) else {
            let why = "the machine of this backup job does not answer, or the job has been removed";
            return Err(Refusal::new(RefusalKind::Unavailable, why));
        };
        Ok(RemoteJob { id, machine: find_machine(page, node).await? })
    }

    fn to_id(&self) -> BackupJobId {
        BackupJobId { id: self.id.clone() }
    }
}

pub(crate) async fn route(
    page: &Page,
    call: &Call,
    session: &Session,
    body: Sent,
) -> Result<Response<Body>, Refusal> {
    let path = call.parts.uri.path().strip_prefix(PATH).ok_or_else(nothing_here)?;
    match path {
        "" | "/run" | "/check" | "/stop-check" => session.check_administrator().await?,
        _ => session.check_owner()?,
    }
    match (call.parts.method.as_str(), path) {
        ("GET", "") => return Box::pin(jobs::list(page, session)).await,
        ("GET", "/generations") => return Box::pin(browse::list_backups(page, call)).await,
        ("GET", "/folder") => return Box::pin(browse::list_folder(page, call)).await,
        ("GET", "/file") => return Box::pin(browse::download(page, call)).await,
        ("POST", "/prepare") => return Box::pin(add::prepare(page, page.read_body(call, body).await?)).await,
        ("POST", "/add") => Box::pin(add::add(page, page.read_body(call, body).await?)).await?,
        ("POST", "/run") => Box::pin(jobs::run(page, page.read_body(call, body).await?)).await?,
        ("POST", "/check") => Box::pin(jobs::check(page, page.read_body(call, body).await?)).await?,
        ("POST", "/stop-check") => {
            Box::pin(jobs::stop_check(page, page.read_body(call, body).await?)).await?
        }
        ("POST", "/put-back") => Box::pin(browse::put_back(page, page.read_body(call, body).await?)).await?,
        ("POST", "/stop-put-back") => {
            Box::pin(browse::stop_put_back(page, page.read_body(call, body).await?)).await?
        }
        _ => return Err(nothing_here()),
    }
    Ok(status(StatusCode::NO_CONTENT))
}

/// Returns the name for which a download needs a ticket. No stored file begins with a slash.
pub(crate) fn name_download(call: &Call) -> String {
    format!("/{}/{}/{}", call.query("job"), call.query("backup"), call.query("name"))
}

fn parse_id(text: &str) -> Result<Bytes, Refusal> {
    unhex(text).map(Bytes::from).ok_or_else(|| Refusal::invalid("`job` is not the id of a backup job"))
}

/// Returns the running node whose machine has a job.
fn find_node(description: &Description, job: &[u8]) -> Option<u64> {
    let running = description.nodes.iter().chain(&description.far).filter(|state| state.connected);
    let mut reports = running.flat_map(|state| &state.report);
    reports
        .find(|report| report.backup_progress.iter().any(|progress| progress.id == job))
        .map(|report| report.id)
}

/// Finds the machine of a node. It serves its jobs only if the cluster has a token.
async fn find_machine(page: &Page, node: u64) -> Result<Member, Refusal> {
    if page.clients.token().is_none() {
        let why = "this cluster has no token, so only `gossamer backup` on its machine can do this";
        return Err(Refusal::invalid(why));
    }
    Box::pin(Member::find(page, node)).await
}

fn connect(machine: &Member) -> BackupJobsClient<NodeChannel> {
    BackupJobsClient::new(machine.channel())
}
