//! The MQTT broker, which runs beside each node.
//!
//! It has a thread of its own with a lower priority: however busy topics are, Raft and files do not wait for them.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use gossamer_broker::Broker;
use gossamer_proto::certificate::Certificate;
use gossamer_proto::listener::{BindError, Bound};
use gossamer_proto::trust::Trust;
use gossamer_world::World;
use gossamer_world::alerts::{About, Alert};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use crate::config::MqttAt;
use crate::place::{self, ProgramPort};
use crate::{Config, Error, Event};

/// The port of MQTT without encryption.
const PLAIN_PORT: ProgramPort =
    ProgramPort { option: "--mqtt", port: 1883, encrypted_by: "--cert and --key for port 8883" };
/// The usual port of MQTT within TLS.
const TLS_PORT: u16 = 8883;
/// Added to the nice value of the broker's thread. On a busy machine, the thread gets a tenth of the CPU time of a normal thread.
const NICE_INCREMENT: i32 = 10;

/// A broker whose ports are bound.
pub(crate) struct BoundBroker {
    pub(crate) broker: Broker,
    ports: Vec<(Bound, Option<Arc<Certificate>>)>,
}

impl BoundBroker {
    pub(crate) fn addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.ports.iter().map(|(bound, _)| bound.addr())
    }
}

/// Binds the ports. A default port that is in use is skipped. The broker keeps its file in `dir`.
pub(super) async fn bind(
    world: &World,
    dir: &Path,
    at: Option<MqttAt>,
    machine: &Config,
    trust: &Trust,
) -> Result<BoundBroker, Error> {
    let (broker, mut ports) = (Broker::new(world, dir.to_owned()), Vec::new());
    let typed = match at {
        Some(MqttAt::Off) => return Ok(BoundBroker { broker, ports }),
        Some(MqttAt::At(listen)) => Some(listen),
        None => None,
    };
    let plain = port(world, PLAIN_PORT.at(typed, machine.plain, trust)?, typed.is_some(), trust).await?;
    ports.extend(plain.map(|bound| (bound, None)));
    if machine.certificate.is_some() {
        match port(world, SocketAddr::new(place::host(trust), TLS_PORT), false, trust).await? {
            Some(bound) => ports.push((bound, machine.certificate.clone())),
            None => machine.events.send(Event::MqttPortTaken(TLS_PORT)),
        }
    }
    Ok(BoundBroker { broker, ports })
}

async fn port(world: &World, at: SocketAddr, is_wanted: bool, trust: &Trust) -> Result<Option<Bound>, Error> {
    match Bound::bind(world, at, trust).await {
        Ok(bound) => Ok(Some(bound)),
        Err(error @ BindError::Io(..)) if !is_wanted => {
            tracing::info!(%error, "MQTT clients are not served at a port that is taken");
            let what = format!("MQTT port {} is not served", at.port());
            let next = format!("{error}; free it and start again, or give --mqtt off");
            world.alerts.raise(&what, Alert::warning(About::Port, &what, next));
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

/// Runs the broker until shutdown.
pub(super) async fn serve(bind: BoundBroker, shutdown: CancellationToken) -> Result<(), Error> {
    let (ended, end) = oneshot::channel();
    let run = move || {
        let ran = run(bind, shutdown);
        // If the receiver is gone, the process is ending, and the result does not matter.
        let _ = ended.send(ran);
    };
    std::thread::Builder::new().name("mqtt".to_owned()).spawn(run).map_err(Error::Broker)?;
    end.await.map_err(|_| Error::BrokerEnded)?.map_err(Error::Broker)
}

fn run(BoundBroker { broker, ports }: BoundBroker, shutdown: CancellationToken) -> io::Result<()> {
    // Threads that the runtime starts for blocking calls inherit this priority. If the system refuses it, the broker runs without it.
    let _ = rustix::process::nice(NICE_INCREMENT);
    // A message wakes a dozen short tasks. Several threads would wake each other for them, with a system call each time.
    let runtime = Builder::new_current_thread().enable_all().thread_name("mqtt").build()?;
    runtime.block_on(async {
        for (bound, certificate) in ports {
            let (broker, shutdown) = (broker.clone(), shutdown.clone());
            tokio::spawn(async move { broker.serve(bound, certificate, shutdown).await });
        }
        broker.run(shutdown).await;
    });
    Ok(())
}
