//! A new connection of a client, until it is served: TLS, the limit of its address, and the time that it has to sign in.

use std::sync::Arc;

use bytes::BytesMut;
use gossamer_proto::certificate::Certificate;
use gossamer_proto::transport::listener::{Accepted, PendingSlot};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;

use crate::account::Account;
use crate::client::{self, Origin};
use crate::refusals::Identity;
use crate::{BrokerContext, CONNECT_TIMEOUT};

/// Serves one client. It occupies a slot for pending clients until it has signed in.
pub(crate) async fn receive(
    context: Arc<BrokerContext>,
    accepted: Accepted,
    certificate: Option<Arc<Certificate>>,
    mut slot: PendingSlot,
) {
    let from = accepted.from();
    match certificate {
        None => serve(context, accepted.into_stream(), from.into(), Some(slot), None).await,
        Some(certificate) => {
            let accepting = certificate.accept(from.ip(), accepted.into_stream());
            match slot.hold(timeout(CONNECT_TIMEOUT, Box::pin(accepting))).await {
                Some(Ok(Ok(stream))) => serve(context, stream, from.into(), Some(slot), None).await,
                Some(Ok(Err(error))) => {
                    // Monitors connect and say nothing.
                    if error.kind() == std::io::ErrorKind::InvalidData {
                        context.refusals.log(&Identity::unknown(from), &format!("TLS has failed: {error}"));
                    }
                }
                Some(Err(_)) | None => {}
            }
        }
    }
}

/// Serves a client. `known` says who it is if it gives no password.
pub(crate) async fn serve<S>(
    context: Arc<BrokerContext>,
    mut stream: S,
    origin: Origin,
    slot: Option<PendingSlot>,
    known: Option<Account>,
) where
    S: AsyncRead + AsyncWrite + Send + Unpin,
{
    let from = origin.addr;
    let Some(_address_slot) = context.address_slots.take(from.ip()) else {
        context.refusals.log(&Identity::unknown(from), "its address has too many connections");
        let _ = timeout(CONNECT_TIMEOUT, client::refuse_for_quota(&mut stream)).await;
        return;
    };
    let mut arrived = BytesMut::new();
    let connecting =
        timeout(CONNECT_TIMEOUT, client::connect(&context, origin, known, &mut stream, &mut arrived));
    let connected = match slot {
        Some(mut slot) => slot.hold(connecting).await,
        None => Some(connecting.await),
    };
    if let Some(Ok(Some(client))) = connected {
        tracing::debug!(%from, "an MQTT client has connected");
        client::serve(client, stream, arrived).await;
    }
}
