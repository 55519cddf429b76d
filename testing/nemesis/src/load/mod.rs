//! Clients that write, read and delete a few names, and a record of what they saw.
//!
//! - [`journal`]: the record; [`operation`]: performs and records one operation

pub mod journal;
pub mod operation;

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::Client;
use gossamer_history::{Call, Condition, Return, content};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinHandle;

use crate::cluster::Cluster;
use crate::lab::HostRuntime;
use journal::Journal;

/// Number of clients. The checker's search grows with it.
const CLIENTS: usize = 6;
/// Names in use at a time: few, so that clients compete for them.
const ACTIVE_NAMES: u64 = 4;
/// Operations on each name before a new name replaces it. The checker's search grows with it.
const OPERATIONS_PER_NAME: u64 = 400;
/// How long a client waits without progress: less than most faults last, so that many operations end with an unknown outcome.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(4);
/// Longest pause between two operations of a client.
const MAX_PAUSE_MS: u64 = 40;

/// Clients that work until they are stopped.
pub struct Workload {
    runtime: HostRuntime,
    /// The record of what they do and see.
    pub journal: Arc<Journal>,
    working: Vec<JoinHandle<()>>,
}

impl Workload {
    /// Starts the clients.
    pub fn start(cluster: &Cluster, seed: u64) -> anyhow::Result<Workload> {
        Workload::start_in(cluster, "nemesis", seed)
    }

    /// Starts the clients, with names in a folder that has no files yet.
    pub fn start_in(cluster: &Cluster, folder: &str, seed: u64) -> anyhow::Result<Workload> {
        let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
        let journal = Arc::new(Journal::new(seed));
        let clients = cluster.connect(&runtime, CLIENTS, CLIENT_TIMEOUT)?;
        let work = |(number, client)| {
            let random = SmallRng::seed_from_u64(seed ^ (number as u64 + 1) << 32);
            runtime
                .spawn(Worker { client, journal: journal.clone(), random, folder: folder.to_owned() }.run())
        };
        let working = clients.into_iter().enumerate().map(work).collect();
        Ok(Workload { runtime, journal, working })
    }

    /// Stops the clients, waits for their last operations, and returns the record.
    pub fn stop(self) -> anyhow::Result<Arc<Journal>> {
        self.journal.close();
        for worker in self.working {
            self.runtime.run(worker)?;
        }
        Ok(self.journal)
    }
}

struct Worker {
    client: Client,
    journal: Arc<Journal>,
    random: SmallRng,
    folder: String,
}

impl Worker {
    async fn run(mut self) {
        let mut seen = None;
        while self.journal.is_open() {
            let number = self.journal.next();
            let generation = number / (ACTIVE_NAMES * OPERATIONS_PER_NAME);
            let name = format!("{}/{generation}-{}", self.folder, self.random.random_range(0..ACTIVE_NAMES));
            let call = self.draw(&seen);
            let interrupt = self.interrupt(&call);
            match operation::perform(&self.client, &self.journal, &name, call, interrupt).await {
                Return::Written(version) | Return::Found { version, .. } => seen = Some(version),
                Return::Removed(_) | Return::Nothing => seen = None,
                Return::Committed | Return::ConditionFailed | Return::Failed | Return::Unknown => {}
            }
            let pause = self.random.random_range(1..MAX_PAUSE_MS);
            tokio::time::sleep(Duration::from_millis(pause)).await;
        }
    }

    fn draw(&mut self, seen: &Option<u64>) -> Call {
        let condition = match (self.random.random_range(0..100), seen) {
            (0..25, _) => Condition::None,
            (25..35, _) => Condition::IfAbsent,
            (35..45, Some(version)) => Condition::IfVersion(*version),
            (45..55, _) => return Call::Delete,
            _ => return Call::Get,
        };
        Call::Put { value: self.journal.value(), condition }
    }

    /// The time after which this call is interrupted and repeated, if at all. Most unconditional puts of large files are interrupted, at a
    /// random stage; other calls never are.
    fn interrupt(&mut self, call: &Call) -> Option<Duration> {
        let Call::Put { value, condition: Condition::None } = call else { return None };
        let interrupted = content::is_large(*value) && self.random.random_bool(0.8);
        interrupted.then(|| Duration::from_millis(self.random.random_range(10..150)))
    }
}
