//! MQTT over WebSockets. The page answers the HTTP request, and hands the connection over; `stream` makes bytes of its messages.
//!
//! # Invariants
//! - Nobody is served who could not use an MQTT port, although the port of the page faces the whole network.

mod stream;

use std::net::SocketAddr;

use gossamer_proto::limits::{PAGE_CONNECTIONS, PAGE_CONNECTIONS_OF_ONE};
use gossamer_proto::transport::listener::ConnectionSlots;
use gossamer_world::World;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;

use self::stream::ByteStream;
use crate::accept::serve;
use crate::client::Origin;
use crate::refusals::Identity;
use crate::{Broker, CONNECT_TIMEOUT};

/// Who is served over WebSockets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WebSockets {
    /// Nobody.
    #[default]
    Off,
    /// Clients on this machine.
    Loopback,
    /// Also clients on other machines, with TLS.
    Encrypted,
    /// All clients, also without TLS.
    Plain,
}

/// A client that asks for a WebSocket.
#[derive(Clone, Copy, Debug)]
pub struct WebSocketClient {
    /// Its address.
    pub addr: SocketAddr,
    /// Whether it uses TLS.
    pub is_encrypted: bool,
    /// Whether it is the page of another website. It then needs a key even if topics are open, as any website can open a WebSocket.
    pub is_foreign: bool,
}

/// Why a client gets no WebSocket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WebSocketRefusal {
    /// See [`WebSockets::Off`].
    #[error("MQTT is switched off on this machine")]
    Off,
    /// See [`WebSockets::Loopback`].
    #[error("this machine does not serve MQTT to other machines; `gossamer config set lan tls` changes that")]
    Remote,
    /// See [`WebSockets::Encrypted`].
    #[error(
        "MQTT clients on other machines have to use wss://, unless `gossamer config set lan plain` allows ws://"
    )]
    Unencrypted,
    /// The broker has not read its journal yet.
    #[error("the MQTT broker is starting; try again")]
    Starting,
    /// A limit on connections is reached.
    #[error("this machine has too many WebSockets; use another one")]
    Full,
}

/// What all WebSockets of a broker share.
pub(crate) struct WebSocketPort {
    served: watch::Sender<WebSockets>,
    /// Fewer than for other clients, because each may have a whole frame in memory.
    slots: ConnectionSlots,
}

impl WebSocketPort {
    pub(crate) fn new(world: &World) -> Self {
        let slots = ConnectionSlots::new(PAGE_CONNECTIONS, PAGE_CONNECTIONS_OF_ONE)
            .with_alerts(&world.alerts, "MQTT over WebSockets");
        WebSocketPort { served: watch::Sender::default(), slots }
    }
}

impl WebSockets {
    fn check(self, client: WebSocketClient) -> Result<(), WebSocketRefusal> {
        match self {
            WebSockets::Off => Err(WebSocketRefusal::Off),
            _ if client.addr.ip().to_canonical().is_loopback() => Ok(()),
            WebSockets::Loopback => Err(WebSocketRefusal::Remote),
            WebSockets::Encrypted if !client.is_encrypted => Err(WebSocketRefusal::Unencrypted),
            WebSockets::Encrypted | WebSockets::Plain => Ok(()),
        }
    }
}

impl Broker {
    /// Sets who is served over WebSockets, and disconnects all others.
    pub fn set_websockets(&self, served: WebSockets) {
        self.0.websockets.served.send_replace(served);
    }

    /// Accepts a client. `upgraded` resolves to its connection once the caller has answered the handshake.
    pub fn accept_websocket<S>(
        &self,
        client: WebSocketClient,
        upgraded: impl Future<Output = Option<S>> + Send + 'static,
    ) -> Result<(), WebSocketRefusal>
    where
        S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let (context, mut served) = (self.0.clone(), self.0.websockets.served.subscribe());
        let checked = served.borrow().check(client);
        let slot = checked
            .and_then(|()| context.websockets.slots.take(client.addr.ip()).ok_or(WebSocketRefusal::Full))
            .inspect_err(|refusal| {
                context.refusals.log(&Identity::unknown(client.addr), &refusal.to_string())
            })?;
        self.0.runtime.get().ok_or(WebSocketRefusal::Starting)?.spawn(async move {
            let _slot = slot;
            let Ok(Some(stream)) = timeout(CONNECT_TIMEOUT, upgraded).await else { return };
            let (stream, origin) =
                (ByteStream::new(stream).await, Origin { addr: client.addr, needs_key: client.is_foreign });
            tokio::select! {
                () = Box::pin(serve(context, stream, origin, None, None)) => {}
                _ = served.wait_for(|served| served.check(client).is_err()) => {}
            }
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests;
