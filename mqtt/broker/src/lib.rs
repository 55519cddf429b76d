//! An MQTT broker on every machine. Clients connect to any of them, and notice little when one dies.
//!
//! # Layout
//! - [`codec`]: MQTT on the wire; `topic_tree`: finds the subscribers of a topic; `message`: what is published
//! - `accept`: takes a new connection through TLS and its limits; `client`: a client's connection; `signal`: wakes its task
//! - `websocket`: clients at the port of the page; `refusals`: logs why clients are refused
//! - `journal`: saves the state, and restores it
//! - `state`: what the broker knows, and all its rules, as a value without tasks
//! - `links`: the connections to the brokers of the other nodes
//! - [`relays`]: processes without a folder, which serve clients for a broker
//! - `files`: files as topics; [`cluster`]: what the broker needs of its cluster; [`account`]: who a client is, and what it may do
//!
//! # Invariants
//! - A message is acknowledged when every broker that has a subscriber for it has it in memory, or has been silent for a second.
//! - A persistent session is stored at two brokers, if there are two, and so is the will of each client.
//! - An orderly stop loses nothing, in whichever order brokers stop and start.
//! - Every queue is bounded. Dropped messages are counted, and the client is told how many there were.
//!
//! # What it does not guarantee
//! - That an acknowledged message is on a disk. If all machines lose power, the last two seconds are lost, and ten of retained messages
//!   with QoS 0. What has to survive that belongs in a file.

mod accept;
pub mod account;
mod client;
pub mod cluster;
mod files;
#[doc(hidden)]
pub mod fuzz;
mod journal;
mod links;
mod message;
mod refusals;
pub mod relays;
mod signal;
mod state;
mod topic_tree;
mod websocket;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use gossamer_mqtt_codec::topic;
pub use gossamer_mqtt_codec::{self as codec, ID, LOST, OWN};
use gossamer_proto::certificate::Certificate;
use gossamer_proto::input::address::is_loopback;
use gossamer_proto::limits::{CONNECT, TOPIC_CLIENTS, TOPIC_CLIENTS_OF_ONE};
use gossamer_proto::rights::MEMBER;
use gossamer_proto::serving::turns::Turns;
use gossamer_proto::transport::channel::Expect;
use gossamer_proto::transport::listener::{Accepted, Bound, ConnectionSlots, PendingSlots};
use gossamer_proto::{Protocol, v1};
use gossamer_world::World;
use gossamer_world::alerts::{About, Alert};
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::accept::{receive, serve};
use self::account::Account;
use self::cluster::Cluster;
use self::journal::Journal;
use self::refusals::Refusals;
use self::relays::supervisor::{self, Supervisor};
use self::state::BrokerState;
use self::websocket::WebSocketPort;

pub use state::Counts;
pub use websocket::{WebSocketClient, WebSocketRefusal, WebSockets};

/// How long a client may take to send its first packet. Some devices are slow, and their network is slower.
const CONNECT_TIMEOUT: Duration = CONNECT.saturating_mul(5);
/// Maximum number of clients that have not signed in yet.
const MAX_PENDING_CLIENTS: usize = 1024;
/// Interval between two ticks, at which timers are checked, while there are sessions.
const TICK_INTERVAL: Duration = Duration::from_millis(100);
/// Interval between two checks of rights and expired data, and between two ticks while there are no sessions.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// How long each step of a stop may take: clients leave, and other brokers take the sessions and the remaining messages.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The broker of a machine. Clones share it.
#[derive(Clone)]
pub struct Broker(Arc<BrokerContext>);

/// What all tasks of a broker share.
pub(crate) struct BrokerContext {
    pub(crate) world: World,
    state: Mutex<BrokerState>,
    cluster: watch::Sender<Option<Arc<dyn Cluster>>>,
    /// The folder for the journal.
    dir: PathBuf,
    /// Cancelled once the journal was read, and clients may connect.
    ready: CancellationToken,
    /// Limits how many large packets may be arriving at the same time.
    pub(crate) large_packet_slots: Turns,
    /// Limits the clients of each address. `state` limits all of them together.
    address_slots: ConnectionSlots,
    /// Cancelled when the broker stops, once its clients have left.
    pub(crate) stopping: CancellationToken,
    /// Where its tasks run.
    runtime: OnceLock<Handle>,
    /// A copy of the counters, for threads that must not wait for the lock on `state`: the broker's threads may hold it at a low priority.
    counts_snapshot: watch::Sender<Counts>,
    /// The addresses at which it serves clients.
    served: Mutex<Vec<SocketAddr>>,
    websockets: WebSocketPort,
    pub(crate) refusals: Refusals,
    supervisor: Supervisor,
}

impl BrokerContext {
    pub(crate) fn state(&self) -> MutexGuard<'_, BrokerState> {
        self.state.lock()
    }

    /// The cluster, once the node on this machine is a member.
    pub(crate) fn cluster(&self) -> Option<Arc<dyn Cluster>> {
        self.cluster.borrow().clone()
    }
}

impl Broker {
    /// A broker that keeps what has to survive a restart in `dir`. It accepts no clients until it has joined a cluster.
    pub fn new(world: &World, dir: PathBuf) -> Self {
        // Zero stands for no process.
        let mut state = BrokerState::new(world.random.number().max(1));
        state.clock.set(world.clock.unix_ms(), Instant::now());
        let address_slots =
            ConnectionSlots::new(usize::MAX, TOPIC_CLIENTS_OF_ONE).with_alerts(&world.alerts, "MQTT");
        let (world, runtime) = (world.clone(), OnceLock::new());
        let (cluster, ready, stopping, served) = Default::default();
        let (counts_snapshot, counts) = watch::channel(Counts::default());
        world.metrics.publish("mqtt", move |scrape| {
            let Counts { clients, brokers, published, delivered, lost, .. } = *counts.borrow();
            scrape.number("mqtt_clients", "MQTT clients that are connected.", clients);
            scrape.number("mqtt_brokers", "Brokers of other machines that answer.", brokers);
            scrape.number(
                "mqtt_published_total",
                "Messages that MQTT clients have published here.",
                published,
            );
            scrape.number("mqtt_delivered_total", "Messages that were sent to MQTT clients.", delivered);
            scrape.number("mqtt_lost_total", "Messages that slow MQTT clients have not got.", lost);
        });
        let large_packet_slots = client::make_large_packet_slots();
        Broker(Arc::new(BrokerContext {
            websockets: WebSocketPort::new(&world),
            refusals: Refusals::default(),
            supervisor: Supervisor::default(),
            world,
            state: Mutex::new(state),
            cluster,
            dir,
            ready,
            large_packet_slots,
            address_slots,
            stopping,
            runtime,
            counts_snapshot,
            served,
        }))
    }

    /// Makes the broker part of a cluster or, with `None`, takes it out.
    pub fn join(&self, cluster: Option<Arc<dyn Cluster>>) {
        self.0.cluster.send_replace(cluster);
    }

    /// The counters since the start, as of the last tick.
    pub fn counts(&self) -> Counts {
        *self.0.counts_snapshot.borrow()
    }

    /// The relays below this broker, each followed by those below it.
    pub fn relays(&self) -> Vec<v1::RelayReport> {
        self.0.supervisor.reports()
    }

    /// The address of this broker for clients that reach this machine as `host`. A listener on loopback counts only if `host` is loopback,
    /// too.
    pub fn address(&self, host: &str) -> Option<String> {
        let served = self.0.served.lock();
        let is_here = is_loopback(host);
        let reached = served
            .iter()
            .filter(|at| is_here || !at.ip().to_canonical().is_loopback())
            .min_by_key(|at| at.port())?;
        Some(format!("{host}:{}", reached.port()))
    }

    /// Runs timers, follows the cluster and saves messages, until shutdown.
    pub async fn run(&self, shutdown: CancellationToken) {
        let Some(journal) = shutdown.run_until_cancelled(Journal::open(&self.0)).await else { return };
        self.0.runtime.get_or_init(Handle::current);
        self.0.ready.cancel();
        let stopped = CancellationToken::new();
        let serve = async {
            let tick_and_leave = async {
                shutdown.run_until_cancelled(self.tick()).await;
                self.leave().await;
            };
            tokio::select! {
                () = tick_and_leave => {}
                () = Box::pin(self.follow(&shutdown)) => {}
            }
            self.0.stopping.cancel();
            self.wait_until(|state| !state.is_taken_from()).await;
            self.0.state().finish_stop();
            stopped.cancel();
            sleep(journal::WRITE_TIMEOUT).await;
            tracing::warn!(
                "the disk does not answer, so the latest MQTT messages and sessions may not be saved"
            );
        };
        tokio::select! {
            () = Box::pin(serve) => {}
            () = Box::pin(journal.run(&stopped)) => {}
        }
    }

    /// Disconnects the clients, and leaves their sessions to the other brokers.
    async fn leave(&self) {
        self.0.supervisor.stop();
        self.0.state().begin_stop();
        self.wait_until(|state| state.connected_clients() == 0).await;
        // Twice: a new copy lacks the messages that were published before all brokers knew of it.
        for _ in 0..2 {
            self.0.state().leave_sessions(Instant::now());
            self.wait_until(BrokerState::has_left_sessions).await;
        }
    }

    /// Waits for a step of the stop.
    async fn wait_until(&self, is_done: impl Fn(&BrokerState) -> bool) {
        let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
        while !is_done(&self.0.state()) && Instant::now() < deadline {
            sleep(TICK_INTERVAL / 10).await;
        }
    }

    /// Serves clients at an address until shutdown.
    pub async fn serve(
        &self,
        bound: Bound,
        certificate: Option<Arc<Certificate>>,
        shutdown: CancellationToken,
    ) {
        let slots = PendingSlots::new(MAX_PENDING_CLIENTS, MAX_PENDING_CLIENTS / 4 * 3);
        self.0.served.lock().push(bound.addr());
        loop {
            let next = async {
                self.0.ready.cancelled().await;
                slots.room().await;
                bound.accept_plain().await
            };
            let Some(accepted) = shutdown.run_until_cancelled(next).await else { break };
            let Some(slot) = slots.take(accepted.from().ip(), Instant::now()) else { continue };
            tokio::spawn(receive(self.0.clone(), accepted, certificate.clone(), slot));
        }
        self.0.served.lock().retain(|at| *at != bound.addr());
    }

    /// Serves the broker of another node, which has proven that it belongs to the cluster. `expect` refuses calls that are meant for
    /// another node. Before this broker has started, it closes the connection, and the other one tries again.
    pub fn link(&self, accepted: Accepted, expect: Expect) {
        if let Some(runtime) = self.0.runtime.get() {
            runtime.spawn(links::serve(self.0.clone(), accepted, expect));
        }
    }

    /// Serves a client or relay that has proven who it is. It needs no password.
    pub fn welcome(&self, mut accepted: Accepted) {
        let Some(runtime) = self.0.runtime.get() else { return };
        if accepted.protocol() == Protocol::Relay {
            runtime.spawn(supervisor::serve(self.0.clone(), accepted));
            return;
        }
        let (context, from, by) = (self.0.clone(), accepted.from(), accepted.by());
        let account = if by == MEMBER {
            Some(Account::of_everybody())
        } else {
            let grants = context.cluster().and_then(|cluster| cluster.grants(by));
            grants.map(|grants| Account { by, key: None, grants })
        };
        if account.is_some() {
            runtime.spawn(async move {
                accepted.change_runtime();
                serve(context, accepted.into_stream(), from.into(), None, account).await;
            });
        }
    }

    async fn tick(&self) {
        let woken = self.0.state().woken.clone();
        let mut ticks = interval(TICK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut swept_at = Instant::now();
        loop {
            ticks.tick().await;
            let now = Instant::now();
            let (counts, is_idle) = {
                let mut state = self.0.state();
                state.clock.set(self.0.world.clock.unix_ms(), Instant::now());
                state.tick(now);
                (state.counts(), state.is_idle())
            };
            self.0.counts_snapshot.send_replace(counts);
            if counts.clients >= TOPIC_CLIENTS as u64 {
                let next =
                    format!("it has reached its limit of {TOPIC_CLIENTS}: spread them over more machines");
                let alert = Alert::problem(About::Mqtt, "MQTT takes no more clients", next);
                self.0.world.alerts.raise_for("MQTT clients", SWEEP_INTERVAL * 2, alert);
            }
            if now >= swept_at + SWEEP_INTERVAL {
                swept_at = now;
                self.0.refusals.sweep(now);
                self.0.supervisor.renew_reports();
                let cluster = self.0.cluster();
                let mut state = self.0.state();
                state.sweep(now);
                if let Some(cluster) = cluster {
                    state.recheck_rights(|by| cluster.grants(by));
                }
            }

            if is_idle {
                let _ = timeout(SWEEP_INTERVAL, woken.notified()).await;
            }
        }
    }

    /// Follows the cluster to which this machine belongs. From shutdown on, it keeps the last one: the node stops at the same time,
    /// and the links are still needed.
    async fn follow(&self, shutdown: &CancellationToken) {
        let mut joined = self.0.cluster.subscribe();
        loop {
            let cluster = joined.borrow_and_update().clone();
            let follow = async {
                if let Some(cluster) = &cluster {
                    tokio::join!(
                        links::follow(&self.0, cluster),
                        links::copy(&self.0, cluster),
                        links::reconcile(&self.0, cluster),
                        files::follow(&self.0, cluster),
                        follow_rights(&self.0, cluster)
                    );
                }
                std::future::pending::<()>().await;
            };
            let changed = async {
                if joined.changed().await.is_err() || shutdown.is_cancelled() {
                    std::future::pending::<()>().await;
                }
            };
            tokio::select! {
                () = follow => {}
                () = changed => {}
            }
        }
    }
}

/// Disconnects clients as soon as this machine learns that their rights have changed. [`Broker::tick`] finds those that were being let in
/// at that moment.
async fn follow_rights(context: &BrokerContext, cluster: &Arc<dyn Cluster>) {
    let mut rights = cluster.rights_changed();
    while rights.changed().await.is_ok() {
        context.state().recheck_rights(|by| cluster.grants(by));
    }
}

#[cfg(test)]
mod tests;
