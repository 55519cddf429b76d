//! The storage screen: what uses the space, and what limits it. For the token and administrators.
//!
//! # Layout
//! - `usage`: what each bucket holds; `buckets`: quotas, undo periods and purges; `schedules`: snapshots on a schedule
//!
//! # Invariants
//! - Figures come from the counters of the catalogue. No request lists files.

mod buckets;
mod schedules;
mod usage;

use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use hyper::Response;

use crate::files::purge;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::{Call, nothing_here};
use crate::session::Session;

/// Answers the requests below `/api/storage/`.
pub(crate) async fn route(
    page: &Page,
    call: &Call,
    session: &Session,
    body: Sent,
) -> Result<Response<Body>, Refusal> {
    session.check_administrator().await?;
    let client = &session.client;
    match (call.parts.method.as_str(), call.parts.uri.path()) {
        ("GET", "/api/storage/buckets") => Box::pin(usage::list(client)).await,
        ("PUT", "/api/storage/quota") => {
            Box::pin(buckets::set_quota(client, page.read_body(call, body).await?)).await
        }
        ("PUT", "/api/storage/keep") => {
            Box::pin(buckets::set_keep(client, page.read_body(call, body).await?)).await
        }
        ("GET", "/api/storage/purge") => Box::pin(purge::show_last_index(client)).await,
        ("POST", "/api/storage/purge") => {
            Box::pin(buckets::purge(client, page.read_body(call, body).await?)).await
        }
        ("GET", "/api/storage/schedules") => Box::pin(schedules::list(client)).await,
        ("POST", "/api/storage/schedules") => {
            Box::pin(schedules::add(client, page.read_body(call, body).await?)).await
        }
        ("PUT", "/api/storage/schedules") => {
            Box::pin(schedules::change(client, page.read_body(call, body).await?)).await
        }
        ("DELETE", "/api/storage/schedules") => {
            Box::pin(schedules::remove(client, page.read_body(call, body).await?)).await
        }
        _ => Err(nothing_here()),
    }
}
