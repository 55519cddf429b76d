//! Sends requests at a fixed rate, whether or not earlier ones were answered: half writes, half reads, of small files,
//! each request with a name of its own.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::sleep;
use std::time::Duration;

use anyhow::ensure;
use bytes::Bytes;
use gossamer_client::{Client, PutOptions};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior};

use crate::cluster::Cluster;
use crate::lab::HostRuntime;

/// Interval between requests.
const REQUEST_INTERVAL: Duration = Duration::from_millis(5);
/// Number of clients, which take turns.
const CLIENTS: usize = 4;
/// Number of names: more than there are ever requests in flight.
const NAME_COUNT: usize = 4096;
/// Maximum of requests in flight; reached only if nothing is answered for ten seconds.
const MAX_IN_FLIGHT: usize = 2048;
/// If the next request is sent later than this, this process itself was stalled.
const STALL_THRESHOLD: Duration = Duration::from_millis(100);
/// Every request ends within this time, successfully or not, because the clients give up sooner.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Size of a file, bytes.
const FILE_BYTES: usize = 256;
/// Files that exist before the first read.
const INITIAL_FILES: usize = 64;

/// A stream of requests that runs until it is stopped.
pub struct Traffic {
    runtime: HostRuntime,
    log: Arc<RequestLog>,
    sender: JoinHandle<()>,
}

#[derive(Default)]
struct RequestLog {
    stop: AtomicBool,
    requests: Mutex<Vec<Request>>,
    /// Start times of the requests in flight, by number.
    in_flight: Mutex<BTreeMap<usize, Instant>>,
    /// Periods in which this process itself was stalled.
    stalls: Mutex<Vec<(Instant, Instant)>>,
}

/// One request, with the times at which it was sent and answered.
#[derive(Clone, Copy, Debug)]
struct Request {
    writes: bool,
    begun: Instant,
    ended: Instant,
    succeeded: bool,
}

/// What happened in a period.
pub struct Window {
    /// The longest time without an acknowledged write.
    pub write_silence: Duration,
    /// The longest time without an answered read.
    pub read_silence: Duration,
    /// The slowest request that began in the period.
    pub slowest: Duration,
    /// Requests in flight during the period that ended with an error, even if they ended after the period.
    pub failed: usize,
    /// The longest stall of this process itself: the machine was too busy to run it.
    pub stalled: Duration,
}

impl RequestLog {
    fn requests(&self) -> MutexGuard<'_, Vec<Request>> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn in_flight(&self) -> MutexGuard<'_, BTreeMap<usize, Instant>> {
        self.in_flight.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn stalls(&self) -> MutexGuard<'_, Vec<(Instant, Instant)>> {
        self.stalls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn stalled(&self, from: Instant, to: Instant) -> Duration {
        let there = |stall: &&(Instant, Instant)| stall.0 <= to && stall.1 >= from;
        self.stalls().iter().filter(there).map(|(begun, ended)| *ended - *begun).max().unwrap_or_default()
    }
}

impl Traffic {
    /// Starts the requests, after creating the first files.
    pub fn start(cluster: &Cluster) -> anyhow::Result<Traffic> {
        let runtime = HostRuntime::enter(&cluster.lab, cluster.clients())?;
        let clients = cluster.connect(&runtime, CLIENTS, Cluster::CLIENT_PATIENCE)?;
        let log = Arc::new(RequestLog::default());
        let first = clients[0].clone();
        runtime.run(async move {
            for number in 0..INITIAL_FILES {
                first.put_bytes(&name(number), content(), PutOptions::default()).await?;
            }
            anyhow::Ok(())
        })?;
        let sender = runtime.spawn(send(clients, log.clone()));
        Ok(Traffic { runtime, log, sender })
    }

    /// When the first write and the first read that began after `moment` were answered successfully; None if either takes
    /// longer than `within`.
    pub fn first_after(&self, moment: Instant, within: Duration) -> Option<(Instant, Instant)> {
        loop {
            let first = |writes: bool| {
                let requests = self.log.requests();
                let those = requests.iter().rev().take_while(|request| request.ended >= moment);
                let succeeded = those.filter(|it| it.writes == writes && it.succeeded && it.begun >= moment);
                succeeded.map(|request| request.ended).min()
            };
            if let (Some(write), Some(read)) = (first(true), first(false)) {
                return Some((write, read));
            }
            if moment.elapsed() > within {
                return None;
            }
            sleep(Duration::from_millis(5));
        }
    }

    /// What happened in a period; waits until every request that began before its end has ended. So a request belongs to
    /// at most one window, if one window ends before the next begins.
    pub fn window(&self, from: Instant, to: Instant) -> anyhow::Result<Window> {
        while self.log.in_flight().values().any(|begun| *begun <= to) {
            ensure!(
                to.elapsed() < REQUEST_TIMEOUT,
                "a request had no answer {REQUEST_TIMEOUT:?} after all was whole again"
            );
            sleep(Duration::from_millis(5));
        }
        let requests = self.log.requests();
        let there: Vec<&Request> =
            requests.iter().filter(|request| request.ended >= from && request.begun <= to).collect();
        let silence = |writes: bool| {
            let mut longest = Duration::ZERO;
            let mut last = from;
            // Requests are recorded in the order in which they end.
            for request in there.iter().filter(|it| it.writes == writes && it.succeeded && it.ended <= to) {
                longest = longest.max(request.ended.saturating_duration_since(last));
                last = last.max(request.ended);
            }
            longest.max(to.saturating_duration_since(last))
        };
        let began = there.iter().filter(|request| request.begun >= from);
        Ok(Window {
            write_silence: silence(true),
            read_silence: silence(false),
            slowest: began.map(|request| request.ended - request.begun).max().unwrap_or_default(),
            failed: there.iter().filter(|request| !request.succeeded).count(),
            stalled: self.log.stalled(from, to),
        })
    }

    /// Stops the requests; returns how many failed. Fails if none was sent.
    pub fn stop(self) -> anyhow::Result<usize> {
        self.log.stop.store(true, Ordering::Relaxed);
        let sender = self.sender;
        self.runtime.run(sender)?;
        let requests = self.log.requests();
        let succeeded = requests.iter().filter(|request| request.succeeded).count();
        let failed = requests.len() - succeeded;
        eprintln!("{} requests, {failed} of them failed", requests.len());
        ensure!(succeeded > 0, "nothing succeeded");
        Ok(failed)
    }
}

fn name(number: usize) -> String {
    format!("failover/{}", number % NAME_COUNT)
}

fn content() -> Bytes {
    Bytes::from_static(&[7; FILE_BYTES])
}

async fn send(clients: Vec<Client>, log: Arc<RequestLog>) {
    let mut ticks = tokio::time::interval(REQUEST_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);
    let permits = Arc::new(Semaphore::new(MAX_IN_FLIGHT));
    let (mut number, mut last) = (0, Instant::now());
    while !log.stop.load(Ordering::Relaxed) {
        ticks.tick().await;
        let now = Instant::now();
        if now - last > STALL_THRESHOLD {
            log.stalls().push((last, now));
        }
        last = now;
        let Ok(permit) = permits.clone().try_acquire_owned() else { continue };
        let (client, log) = (clients[number / 2 % clients.len()].clone(), log.clone());
        let request = number;
        number += 1;
        let begun = Instant::now();
        log.in_flight().insert(request, begun);
        tokio::spawn(async move {
            let writes = request % 2 == 0;
            let answer = if writes {
                let put = client.put_bytes(&name(request / 2), content(), PutOptions::default()).await;
                put.map(drop).map_err(|error| error.to_string())
            } else {
                let got = client.get_bytes(&name(request / 2 % INITIAL_FILES), FILE_BYTES as u64).await;
                got.map(drop).map_err(|error| error.to_string())
            };
            let ended = Instant::now();
            if let Err(error) = &answer {
                eprintln!("a request failed after {:?}: {error}", ended - begun);
            }
            let mut requests = log.requests();
            requests.push(Request { writes, begun, ended, succeeded: answer.is_ok() });
            drop((requests, permit));
            log.in_flight().remove(&request);
        });
    }
    // Waits for all requests in flight.
    let _ = permits.acquire_many(MAX_IN_FLIGHT as u32).await;
}
