//! Remembers which keys were used at this node, and has the leader note the day. A key costs one write a day, however busy it is.
//!
//! # What it does not guarantee
//! - A use is lost if the node stops within seconds of it, or the cluster stores nothing then. The next use makes up for it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use gossamer_client::{Client, Config};
use gossamer_proto::login::day_of;
use gossamer_proto::rights::MEMBER;
use gossamer_proto::{level, password};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::context::NodeContext;

/// For how long uses are collected, so that the keys of a morning share their writes.
const COLLECT_TIME: Duration = Duration::from_secs(5);

/// The requesters that were seen lately.
#[derive(Default)]
pub(crate) struct KeyUse {
    seen: Mutex<BTreeSet<u64>>,
    has_grown: Notify,
}

impl KeyUse {
    pub(crate) fn note(&self, by: u64) {
        if by != MEMBER && self.seen.lock().insert(password::key_of(by)) {
            self.has_grown.notify_one();
        }
    }
}

/// Never returns. It sleeps while no key is used.
pub(crate) async fn run(node: Arc<NodeContext>) {
    loop {
        node.key_use.has_grown.notified().await;
        tokio::time::sleep(COLLECT_TIME).await;
        let seen = std::mem::take(&mut *node.key_use.seen.lock());
        let keys = keep_outdated(&node, seen, day_of(node.world.clock.unix_ms()));
        if keys.is_empty() {
            continue;
        }
        let queues = node.config.queues.borrow().clone();
        let config = Config { trust: node.config.trust.clone(), ..Config::new(node.world.clone(), queues) };
        let Ok(client) = Client::new(config) else { continue };
        if let Err(error) = Box::pin(client.note_use(keys)).await {
            tracing::debug!(%error, "the use of keys was not noted");
        }
    }
}

/// Returns those of the keys whose rows have another day.
pub(crate) fn keep_outdated(node: &NodeContext, keys: impl IntoIterator<Item = u64>, today: u32) -> Vec<u64> {
    let Some(access) = node.catalogue.access().filter(|_| node.catalogue.level() >= level::LAST_USE) else {
        return Vec::new();
    };
    let is_outdated =
        |number: &u64| access.clients.keys.get(number).is_some_and(|key| key.record.used_day != today);
    keys.into_iter().filter(is_outdated).collect()
}
