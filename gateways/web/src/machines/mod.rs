//! The screen "Machines". Administrators see it, and only the token changes machines and disks (ADR 150, 160).
//!
//! # Layout
//! - `list`: the machines and their disks; `membership`: drains and removes a machine; `disks`: changes its disks
//!
//! # Invariants
//! - No answer contains the token, not even the one that a removal has replaced it with.

mod disks;
mod list;
mod membership;

use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use hyper::Response;

use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::{Call, nothing_here};
use crate::session::Session;

/// Answers the requests at and below `/api/machines`.
pub(crate) async fn route(
    page: &Page,
    call: &Call,
    session: &Session,
    body: Sent,
) -> Result<Response<Body>, Refusal> {
    let (method, path) = (call.parts.method.as_str(), call.parts.uri.path());
    if (method, path) == ("GET", "/api/machines") {
        session.check_administrator().await?;
        return Box::pin(list::list(page)).await;
    }
    session.check_owner()?;
    let (node, what) =
        path.strip_prefix("/api/machines/").and_then(|rest| rest.split_once('/')).ok_or_else(nothing_here)?;
    let node: u64 = node.parse().map_err(|_| nothing_here())?;
    let client = &session.client;
    match (method, what) {
        ("POST", "drain") => {
            let confirmation = page.read_body(call, body).await?;
            Box::pin(membership::drain(page, client, node, confirmation)).await
        }
        ("DELETE", "drain") => Box::pin(membership::cancel_drain(client, node)).await,
        ("POST", "removal") => {
            let request = page.read_body(call, body).await?;
            Box::pin(membership::remove(page, client, node, request)).await
        }
        ("GET", "unused-disks") => Box::pin(disks::list_unused(page, node)).await,
        ("POST", "disks") => {
            let request = page.read_body(call, body).await?;
            Box::pin(disks::change(page, node, request)).await
        }
        _ => Err(nothing_here()),
    }
}
