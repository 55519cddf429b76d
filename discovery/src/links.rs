//! The sockets: two for each interface, opened when an interface appears and closed when it goes.

use std::io;
use std::net::SocketAddrV4;
use std::sync::Arc;
use std::time::Duration;

use gossamer_proto::limits::DISCOVERY_INTERFACES;
use gossamer_world::alerts::{About, Alert};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use crate::config::Config;
use crate::counters::Count;
use crate::event::What;
use crate::lan::{Datagrams, Interface, Opened, Purpose};
use crate::packet::BROADCAST_BYTES;
use crate::shared::SharedExchange;

/// Time limit for sending. A datagram that the kernel has not accepted by then is dropped, like any other lost datagram.
const SEND_TIMEOUT: Duration = Duration::from_millis(100);
/// Pause after a failed receive; it doubles up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The sockets on all interfaces.
pub(crate) struct Links<'a> {
    config: &'a Config,
    shared: Arc<SharedExchange>,
    links: Vec<Link>,
}

struct Link {
    interface: Interface,
    talk: Option<Talk>,
    listener: Option<AbortOnDropHandle<()>>,
    /// The error that kept a socket from being opened, as it was last reported.
    failure: Option<What>,
}

struct Talk {
    socket: Arc<dyn Datagrams>,
    broadcast: SocketAddrV4,
    reader: AbortOnDropHandle<()>,
}

impl<'a> Links<'a> {
    pub(crate) fn new(config: &'a Config, shared: Arc<SharedExchange>) -> Self {
        Links { config, shared, links: Vec::new() }
    }

    /// Enumerates the interfaces and opens the sockets that are missing. Returns whether an interface is new.
    pub(crate) fn refresh(&mut self) -> bool {
        let interfaces = match self.config.lan.interfaces() {
            Ok(mut interfaces) => {
                interfaces.sort();
                interfaces.dedup();
                interfaces.truncate(DISCOVERY_INTERFACES);
                interfaces
            }
            Err(error) => {
                tracing::debug!(%error, "the interfaces cannot be enumerated; going on with those known");
                self.links.iter().map(|link| link.interface.clone()).collect()
            }
        };
        for gone in self.links.extract_if(.., |link| !interfaces.contains(&link.interface)) {
            self.shared.report(&gone.interface, || What::Gone);
        }
        let mut news = false;
        for interface in &interfaces {
            if !self.links.iter().any(|link| link.interface == *interface) {
                news = true;
                let interface = interface.clone();
                self.links.push(Link { interface, talk: None, listener: None, failure: None });
            }
        }
        for link in &mut self.links {
            link.open(self.config, &self.shared);
        }
        self.shared.forget(&interfaces);
        self.update_alert();
        news
    }

    /// Shows the operator the first socket that cannot be opened.
    fn update_alert(&self) {
        let Config { world, port, .. } = self.config;
        let what = "discovery does not work";
        let failed = self.links.iter().find_map(|link| match &link.failure {
            Some(What::NotOpened { why, .. }) => Some((&link.interface, why)),
            _ => None,
        });
        let Some((interface, why)) = failed else { return world.alerts.clear(what) };
        let next = format!("UDP port {port} on {interface}: {why}; clients may need --queue ADDR");
        world.alerts.raise(what, Alert::warning(About::Port, what, next));
    }

    /// Broadcasts one round of requests and censuses on every interface.
    pub(crate) async fn ask(&self) {
        let (request, census) = self.shared.with(|exchange| exchange.round());
        for link in &self.links {
            let Some(talk) = &link.talk else { continue };
            // Requests go first, because a machine that has answered a request ignores the census that follows.
            if request {
                self.broadcast(link, talk, false).await;
            }
            if census {
                self.broadcast(link, talk, true).await;
            }
        }
    }

    async fn broadcast(&self, link: &Link, talk: &Talk, census: bool) {
        let (interface, to, now) = (&link.interface, talk.broadcast, Instant::now());
        let datagram = self.shared.with(|exchange| {
            if census { exchange.census(interface, now) } else { exchange.request(interface, now) }
        });
        let Some(datagram) = datagram else { return };
        if send(&self.shared, interface, &*talk.socket, &datagram, to).await {
            self.shared.counters.add(Count::Sent);
            self.shared
                .report(interface, || if census { What::AskedAnybody(to) } else { What::AskedCluster(to) });
        }
    }
}

impl Link {
    /// Opens the sockets that are not open: at first, and again if one could not be opened or its reader has ended.
    fn open(&mut self, config: &Config, shared: &Arc<SharedExchange>) {
        if self.talk.as_ref().is_none_or(|talk| talk.reader.is_finished()) {
            self.listener = None;
            self.talk = self.try_open(config, shared, Purpose::Talk).map(|(opened, broadcast)| {
                let socket: Arc<dyn Datagrams> = Arc::from(opened.socket);
                let reader = self.read(shared, socket.clone(), socket.clone());
                Talk { socket, broadcast, reader }
            });
        }
        // Datagrams that the listener receives are answered through the other socket.
        let Some(answers) = self.talk.as_ref().map(|talk| talk.socket.clone()) else { return };
        if config.listen && self.listener.as_ref().is_none_or(AbortOnDropHandle::is_finished) {
            self.listener = self
                .try_open(config, shared, Purpose::Listen(config.port))
                .map(|(opened, _)| self.read(shared, Arc::from(opened.socket), answers));
        }
    }

    fn try_open(
        &mut self,
        config: &Config,
        shared: &SharedExchange,
        purpose: Purpose,
    ) -> Option<(Opened, SocketAddrV4)> {
        match config.lan.open(&self.interface, purpose) {
            Ok(opened) => {
                let broadcast = SocketAddrV4::new(opened.broadcast, config.port);
                let not_device = opened.not_device.as_ref().map(io::Error::to_string);
                shared.report(&self.interface, || What::Opened { purpose, broadcast, not_device });
                self.failure = None;
                Some((opened, broadcast))
            }
            Err(error) => {
                let failure = What::NotOpened { purpose, why: error.to_string() };
                // Opening is tried every second, but the error is reported once.
                if self.failure.as_ref() != Some(&failure) {
                    tracing::warn!(interface = %self.interface, ?purpose, %error, "cannot open a socket for discovery");
                    shared.report(&self.interface, || failure.clone());
                    self.failure = Some(failure);
                }
                None
            }
        }
    }

    fn read(
        &self,
        shared: &Arc<SharedExchange>,
        socket: Arc<dyn Datagrams>,
        answers: Arc<dyn Datagrams>,
    ) -> AbortOnDropHandle<()> {
        AbortOnDropHandle::new(tokio::spawn(read(shared.clone(), self.interface.clone(), socket, answers)))
    }
}

/// Receives and answers datagrams. Never returns, not even after an error.
async fn read(
    shared: Arc<SharedExchange>,
    interface: Interface,
    socket: Arc<dyn Datagrams>,
    answers: Arc<dyn Datagrams>,
) {
    // One byte more than the longest datagram, so that a longer one is recognized.
    let mut buffer = [0; BROADCAST_BYTES + 1];
    let mut pause = FIRST_PAUSE;
    loop {
        match socket.recv_from(&mut buffer).await {
            Ok((length, from)) => {
                pause = FIRST_PAUSE;
                if let Some(reply) = shared.hear(&interface, from, &buffer[..length]) {
                    send(&shared, &interface, &*answers, &reply, from).await;
                }
            }
            Err(error) => {
                shared.counters.add(Count::ReceiveFailed);
                shared.report(&interface, || What::NotReceived { why: error.to_string() });
                sleep(pause).await;
                pause = (pause * 2).min(MAX_PAUSE);
            }
        }
    }
}

async fn send(
    shared: &SharedExchange,
    interface: &Interface,
    socket: &dyn Datagrams,
    datagram: &[u8],
    to: SocketAddrV4,
) -> bool {
    let sent = timeout(SEND_TIMEOUT, socket.send_to(datagram, to)).await;
    let Err(error) = sent.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) else { return true };
    shared.counters.add(Count::SendFailed);
    shared.report(interface, || What::NotSent { to, why: error.to_string() });
    false
}
