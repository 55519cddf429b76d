//! Clients that work side by side. Each has connections of its own, and sends its next request when the last one is answered.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::work::{Outcome, Work, Worker, prepare};
use crate::cluster::Cluster;
use crate::lab::{Host, HostRuntime};

/// A refused client backs off for so long, as SDKs do.
const BACKOFF: Duration = Duration::from_secs(1);
const GROUP_CLIENTS: usize = 64;

/// The clients of a run. They keep their connections from one phase to the next.
pub(super) struct Crowd<'a> {
    cluster: &'a Cluster,
    work: Work,
    secret: String,
    workers: Vec<Arc<Worker>>,
    /// One for each host of the clients.
    runtimes: Vec<HostRuntime>,
}

/// What the clients saw in one phase. The times are sorted.
#[derive(Default)]
pub(super) struct Phase {
    pub(super) clients: usize,
    pub(super) answered: Vec<Duration>,
    pub(super) refused: Vec<Duration>,
    failures: Vec<anyhow::Error>,
    /// From the first request to the last answer.
    lasted: Duration,
}

impl<'a> Crowd<'a> {
    pub(super) fn new(cluster: &'a Cluster, work: Work) -> anyhow::Result<Self> {
        let hosts = (0..work.hosts()).map(|number| Host(cluster.clients().0 - number));
        let runtimes: Vec<_> =
            hosts.map(|host| HostRuntime::enter(&cluster.lab, host)).collect::<Result<_, _>>()?;
        let secret = prepare(cluster, &runtimes[0])?;
        Ok(Crowd { cluster, work, secret, workers: Vec::new(), runtimes })
    }

    fn runtime(&self, worker: usize) -> &HostRuntime {
        &self.runtimes[worker % self.runtimes.len()]
    }

    /// Adds clients in small groups, each with a first request, until there are so many.
    pub(super) fn connect(&mut self, clients: usize) -> anyhow::Result<()> {
        for first in (self.workers.len()..clients).step_by(GROUP_CLIENTS) {
            self.work_of(first..clients.min(first + GROUP_CLIENTS), Duration::ZERO)?.check_failures()?;
        }
        Ok(())
    }

    /// Lets so many clients work, each for at least one request. All others disconnect.
    pub(super) fn work(&mut self, clients: usize, lasts: Duration) -> anyhow::Result<Phase> {
        self.workers.truncate(clients);
        self.work_of(0..clients, lasts)
    }

    fn work_of(&mut self, numbers: Range<usize>, lasts: Duration) -> anyhow::Result<Phase> {
        for number in self.workers.len()..numbers.end {
            self.workers.push(
                Worker::new(self.cluster, self.runtime(number), self.work, number, &self.secret)?.into(),
            );
        }
        let (clients, began) = (numbers.len(), Instant::now());
        let start =
            |number: usize| self.runtime(number).spawn(repeat(self.workers[number].clone(), began + lasts));
        let working: Vec<_> = numbers.map(start).collect();
        let requests = self.runtime(0).run(async move {
            let mut requests = Vec::new();
            for worker in working {
                requests.extend(worker.await?);
            }
            anyhow::Ok(requests)
        })?;
        let mut phase = Phase { clients, lasted: began.elapsed(), ..Phase::default() };
        for (outcome, time) in requests {
            match outcome {
                Ok(Outcome::Answered) => phase.answered.push(time),
                Ok(Outcome::Refused) => phase.refused.push(time),
                Err(error) => phase.failures.push(error),
            }
        }
        phase.answered.sort_unstable();
        phase.refused.sort_unstable();
        Ok(phase)
    }
}

async fn repeat(worker: Arc<Worker>, until: Instant) -> Vec<(anyhow::Result<Outcome>, Duration)> {
    let mut requests = Vec::new();
    while requests.is_empty() || Instant::now() < until {
        let began = Instant::now();
        let outcome = Box::pin(worker.request()).await;
        let is_answered = matches!(outcome, Ok(Outcome::Answered));
        requests.push((outcome, began.elapsed()));
        if !is_answered {
            tokio::time::sleep_until(until.min(Instant::now() + BACKOFF).into()).await;
        }
    }
    requests
}

impl Phase {
    /// Answered requests per second.
    pub(super) fn rate(&self) -> f64 {
        self.answered.len() as f64 / self.lasted.as_secs_f64()
    }

    pub(super) fn check_failures(&self) -> anyhow::Result<()> {
        let Some(first) = self.failures.first() else { return Ok(()) };
        anyhow::bail!(
            "{} requests of {} clients failed, such as: {first:#}",
            self.failures.len(),
            self.clients
        )
    }
}

impl fmt::Display for Phase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:6} clients {:6.0}/s", self.clients, self.rate())?;
        for (what, times) in [("answered", &self.answered), ("refused", &self.refused)] {
            if let Some(longest) = times.last() {
                let median = times[times.len() / 2];
                write!(out, "; {} {what}, median {median:.1?}, longest {longest:.1?}", times.len())?;
            }
        }
        Ok(())
    }
}
