//! Ends the connections of a gateway without cutting off a response. SDKs repeat a request that got no answer, but not a download that
//! breaks halfway.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

/// How long requests may take to finish. Docker kills a container after ten seconds, and the node has yet to stop.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Knows the open connections of a gateway.
#[derive(Default)]
pub(crate) struct Drain {
    has_begun: watch::Sender<bool>,
}

/// Counts as an open connection until it is dropped.
pub(crate) struct OpenConnection {
    has_begun: watch::Receiver<bool>,
}

impl Drain {
    pub(crate) fn add_connection(&self) -> OpenConnection {
        OpenConnection { has_begun: self.has_begun.subscribe() }
    }

    /// Asks all connections to close after their current request, and waits a while for that.
    pub(crate) async fn run(&self) {
        self.has_begun.send_replace(true);
        if timeout(DRAIN_TIMEOUT, self.has_begun.closed()).await.is_err() {
            tracing::warn!(count = self.has_begun.receiver_count(), "unfinished S3 requests are cut off");
        }
    }
}

impl OpenConnection {
    /// Resolves when the connection is to take no further request.
    pub(crate) async fn until_draining(&mut self) {
        // After an error the gateway is gone.
        let _ = self.has_begun.wait_for(|has_begun| *has_begun).await;
    }
}
