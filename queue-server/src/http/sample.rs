//! Gives this machine's web page a sample of the cluster's state every ten seconds. From these, the page draws the last hour.
//!
//! If the page asked as a client does, every node would report ten times a second for the next five seconds.

use std::future::pending;
use std::time::Duration;

use gossamer_proto::limits::BEAT;
use gossamer_proto::v1::{Description, List, Outcome, outcome, task};
use prost::Message;
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep};

use crate::queue::Queue;
use crate::server::Server;

/// Time between two samples.
pub const SAMPLE_EVERY: Duration = Duration::from_secs(10);
/// How long a test read may take, including retries.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The state of the cluster at one moment.
#[derive(Debug)]
pub struct Sample {
    /// What the nodes have reported to this queue server.
    pub description: Description,
    /// How long a small read took; `None` if it got no answer.
    pub read: Option<Duration>,
}

/// Sends samples to the page, if there is one. Never returns.
pub(crate) async fn send_samples(server: &Server) {
    let Some(pages) = &server.pages else { return pending().await };
    // The first sample is delayed: a read right after the start would only measure how long the nodes take to connect.
    let mut every = interval_at(Instant::now() + SAMPLE_EVERY, SAMPLE_EVERY);
    every.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        every.tick().await;
        let read = time_read(server).await;
        // The description is taken after the read, which can last seconds, because the page assumes that the reports are current.
        let description = server.describe();
        pages.note(Sample { description, read }).await;
    }
}

/// Measures how long a small read takes, retrying it as clients do.
async fn time_read(server: &Server) -> Option<Duration> {
    let began = Instant::now();
    let deadline = began + READ_TIMEOUT;
    while Instant::now() < deadline {
        if is_answered(server, deadline).await {
            return Some(began.elapsed());
        }
        sleep(BEAT).await;
    }
    None
}

async fn is_answered(server: &Server, deadline: Instant) -> bool {
    let list = task::Kind::List(List { limit: 1, ..List::default() });
    let answer = server.ask(Queue::Read, list, deadline).await;
    let outcome = answer.ok().and_then(|outcome| Outcome::decode(outcome).ok());
    matches!(outcome.and_then(|outcome| outcome.kind), Some(outcome::Kind::Listing(_)))
}
