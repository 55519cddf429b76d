//! Counts and times requests by their operation.
//!
//! # What it does not guarantee
//! - A request counts when its answer begins. A download that breaks off, or a [late](crate::late) error, has the status 200.

use gossamer_world::metrics::{Histogram, Metrics, latencies};
use hyper::StatusCode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use tokio::time::Instant;

use crate::operation::Operation;

/// The status of a request whose client has left before the answer, as in nginx.
const ABANDONED_STATUS: u16 = 499;

type Label<V> = [(&'static str, V); 1];

#[derive(Clone)]
pub(crate) struct RequestMetrics {
    counts: Family<(Label<String>, Label<u16>), Counter>,
    durations: Family<Label<String>, Histogram>,
}

impl RequestMetrics {
    pub(crate) fn published_in(metrics: &Metrics) -> Self {
        let requests =
            RequestMetrics { counts: Family::default(), durations: Family::new_with_constructor(latencies) };
        let RequestMetrics { counts, durations } = requests.clone();
        metrics.publish("s3", move |scrape| {
            scrape.add("s3_requests", "S3 requests, by the status of their answer.", counts.clone());
            scrape.add("s3_request_duration_seconds", "Time until the answer began.", durations.clone());
        });
        requests
    }

    pub(crate) fn begin(&self) -> Measurement<'_> {
        Measurement { metrics: self, arrived: Instant::now(), operation: None, status: None }
    }
}

/// One request. It counts when this is dropped, so also if its client gives up.
pub(crate) struct Measurement<'a> {
    metrics: &'a RequestMetrics,
    pub(crate) arrived: Instant,
    pub(crate) operation: Option<Operation>,
    pub(crate) status: Option<StatusCode>,
}

impl Drop for Measurement<'_> {
    fn drop(&mut self) {
        let operation =
            [("operation", self.operation.map_or_else(|| "Unknown".to_owned(), |it| it.to_string()))];
        let status = [("status", self.status.map_or(ABANDONED_STATUS, u16::from))];
        self.metrics.durations.get_or_create(&operation).observe(self.arrived.elapsed().as_secs_f64());
        self.metrics.counts.get_or_create(&(operation, status)).inc();
    }
}
