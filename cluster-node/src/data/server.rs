//! Connections of the data port and their routes.

use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::Protocol;
use gossamer_proto::limits::{CHUNK_BYTES, STOP};
use gossamer_proto::trace::{self, Event};
use gossamer_proto::transport::channel::within_stall;
use gossamer_proto::transport::listener::{Accepted, Bound};
use hyper::StatusCode;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::http::{Head, Http};
use super::refusal::Refusal;
use super::slots::{Slot, Slots};
use super::{Port, forms, have, read, receive, suspect, watch};

/// Accepts connections until shutdown, then waits a while for requests in progress.
pub(super) async fn serve(bound: Bound, port: Arc<Port>, shutdown: CancellationToken) {
    let (pool, tracker) = (Slots::new(&shutdown), TaskTracker::new());
    while let Some(accepted) = shutdown.run_until_cancelled(bound.accept()).await {
        if matches!(accepted.protocol(), Protocol::Topics | Protocol::Relay) {
            // The broker has slots of its own. Without a broker, this ends the connection.
            if let Some(broker) = &port.config.broker {
                broker.welcome(accepted);
            }
            continue;
        }
        let (port, pool, source) = (port.clone(), pool.clone(), accepted.source());
        tracker.spawn(async move {
            let Some(slot) = pool.enter(source).await else { return };
            let slot = Arc::new(slot);
            tokio::select! {
                () = connection(accepted, port, slot.clone()) => {}
                () = slot.overdue() => {}
            }
        });
    }
    tracker.close();
    let _ = tokio::time::timeout(STOP, tracker.wait()).await;
}

/// Answers requests until the client closes the connection, or the slot is needed.
async fn connection(accepted: Accepted, port: Arc<Port>, slot: Arc<Slot>) {
    let (from, by) = (accepted.from(), accepted.by());
    let served = match accepted.protocol() {
        Protocol::Http | Protocol::Links => {
            http(&port, from.ip(), Http::new(accepted.into_stream()), &slot).await
        }
        Protocol::Read => read::serve(&port, accepted.into_stream(), &slot).await,
        Protocol::Changes => watch::serve(&port, (from.ip(), by), accepted.into_stream(), &slot).await,
        Protocol::Topics | Protocol::Relay | Protocol::Tunnel => return,
    };
    if let Err(error) = served {
        tracing::debug!(%from, %error, "a data connection broke");
    }
}

/// Answers one request after the other, as [`read::serve`] does.
async fn http(port: &Arc<Port>, from: IpAddr, mut http: Http, slot: &Slot) -> io::Result<()> {
    loop {
        let head = tokio::select! {
            head = within_stall(http.next()) => head?,
            () = slot.told_to_leave() => return Ok(()),
        };
        let Some(head) = head else { return Ok(()) };
        slot.begin();
        let served = unless_unable(port, pin!(route(port, from, slot, &head, &mut http))).await;
        let is_last = !slot.end() || !head.keep_alive;
        match served {
            Ok(answer) => http.answer(StatusCode::OK, &answer, is_last).await?,
            Err(refusal) => {
                tracing::debug!(%refusal, "refused");
                let is_final = refusal.status() == StatusCode::INSUFFICIENT_STORAGE;
                let event = if is_final { Event::Failed } else { Event::Retry };
                trace::log(
                    event,
                    head.request,
                    refusal.status(),
                    format_args!("node: an upload from {from} failed: {refusal}"),
                );
                // Part of the body may be unread, so no request can follow.
                http.answer(refusal.status(), format!("{refusal}\n").as_bytes(), true).await?;
                http.drain().await;
                return Ok(());
            }
        }
        if is_last {
            return Ok(());
        }
    }
}

/// Serves a request, unless this node cannot store and another one leads. A client then opens its upload again, there.
pub(super) async fn unless_unable<T>(
    port: &Port,
    request: impl Future<Output = Result<T, Refusal>>,
) -> Result<T, Refusal> {
    let Some(succession) = &port.config.succession else { return request.await };
    let served = tokio::select! {
        biased;
        () = succession.bypassed() => return Err(Refusal::CannotStore),
        served = request => served,
    };
    let is_full = matches!(&served, Err(Refusal::Chunks(error)) if error.is_lack_of_room());
    if is_full && succession.find_room(CHUNK_BYTES as u64).await {
        return Err(Refusal::CannotStore);
    }
    served
}

async fn route(
    port: &Arc<Port>,
    from: IpAddr,
    slot: &Slot,
    head: &Head,
    http: &mut Http,
) -> Result<Bytes, Refusal> {
    match (&*head.method, &*head.path) {
        ("POST", "/have") => have::handle(port, &head.ticket, http).await,
        ("POST", "/upload") => receive::handle(port, from, slot, &head.ticket, http).await,
        ("POST", "/piece") => forms::take_piece(port, slot, &head.ticket, http).await,
        ("POST", "/suspect") => suspect::handle(port, &head.ticket, http).await,
        _ => Err(Refusal::Route),
    }
}
