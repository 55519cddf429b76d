//! Looks for other queue servers when none of the known ones answers. [`crate::connect`] or the program says how to look.

use std::sync::{Arc, OnceLock};

use gossamer_proto::v1::{Code, Failure};
use gossamer_world::network::BoxFuture;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::QueueServers;
use crate::Client;

/// See [`Client::search_with`].
type Find = Arc<dyn Fn() -> BoxFuture<'static, Result<Vec<String>, String>> + Send + Sync>;

/// How to search, and what the last search has shown.
#[derive(Default)]
pub(super) struct Search {
    find: OnceLock<Find>,
    last: Mutex<LastSearch>,
}

#[derive(Default)]
struct LastSearch {
    ended: Option<Instant>,
    /// Why the cluster refuses this client. It is kept, because the cluster may not answer another search so soon.
    refusal: Option<String>,
}

impl Client {
    /// Lets the client call `find` whenever no queue server that it knows answers. Requests wait for it, so it should end within a
    /// fraction of a second. It returns addresses of queue servers, possibly none, or else why the cluster certainly refuses this client:
    /// then requests fail at once. Only the first such function counts.
    pub fn search_with(
        &self,
        find: impl Fn() -> BoxFuture<'static, Result<Vec<String>, String>> + Send + Sync + 'static,
    ) {
        let find: Find = Arc::new(find);
        let _ = self.0.queue_servers.search.find.set(find);
    }
}

impl QueueServers {
    /// Learns the queue servers that a search finds, for the next attempt. Returns the failure if the cluster refuses this client.
    pub(super) async fn search_for_others(&self) -> Option<Failure> {
        let find = self.search.find.get()?.clone();
        let asked = Instant::now();
        let mut last = self.search.last.lock().await;
        // Requests that have waited for the lock share the result of the search that held it.
        if last.refusal.is_none() && last.ended.is_none_or(|ended| ended < asked) {
            match find().await {
                Ok(found) => self.learn(&found),
                Err(why) => last.refusal = Some(why),
            }
            last.ended = Some(Instant::now());
        }
        last.refusal.clone().map(|why| Failure::new(Code::Refused, why))
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use gossamer_world::World;

    use super::*;
    use crate::Config;

    /// A client whose only queue server has gone, and whose search ends with `found`.
    fn stranded(found: Result<Vec<String>, String>) -> Client {
        let client = Client::new(Config::new(World::real(), vec!["127.0.0.1:1".to_owned()])).unwrap();
        client.search_with(move || Box::pin(ready(found.clone())));
        client
    }

    /// The next attempt may use what a search has found. Only a refusal ends the attempts.
    #[tokio::test]
    async fn found_or_refused() {
        let client = stranded(Ok(vec!["127.0.0.1:2".to_owned()]));
        let servers = &client.0.queue_servers;
        assert_eq!(servers.no_server_failure(&[]).await.code(), Code::Unavailable);
        let known: Vec<String> = servers.clients().map(|(addr, _)| addr).collect();
        assert_eq!(known, ["127.0.0.1:1", "127.0.0.1:2"]);

        let client = stranded(Err("removed".to_owned()));
        let failure = client.0.queue_servers.no_server_failure(&[]).await;
        assert_eq!((failure.code(), failure.message.as_str()), (Code::Refused, "removed"));
    }
}
