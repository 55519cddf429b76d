//! Tells the queue servers how far a slow start is. Until the node has its sessions, they would take it for dead.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join_all;
use gossamer_proto::v1::StartReport;
use tokio::time::{sleep, timeout};

use super::AdmissionClient;
use crate::storage::open::Progress;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);

impl AdmissionClient {
    /// Runs a part of the start, and reports its progress meanwhile.
    pub(crate) async fn reporting<T>(&self, progress: &Progress, part: impl Future<Output = T>) -> T {
        tokio::select! {
            biased;
            done = part => done,
            never = Box::pin(self.report_start(progress)) => match never {},
        }
    }

    async fn report_start(&self, progress: &Progress) -> Infallible {
        let Some(member) = &self.identity.member else { return std::future::pending().await };
        let mut clients = BTreeMap::new();
        loop {
            sleep(REPORT_INTERVAL).await;
            let queues = self.queues.borrow().clone();
            let mut calls = Vec::new();
            for queue in &queues {
                let Ok(mut client) = self.client(&mut clients, queue, Some(member)) else { continue };
                let report = StartReport { node: member.node_id, progress: progress.to_string() };
                calls.push(timeout(REPORT_INTERVAL, async move { client.note_start(report).await }));
            }
            // Nothing depends on the answers, and older programs do not know the call.
            join_all(calls).await;
        }
    }
}
