//! Lists a folder of the store, and then follows its changes. Tasks of their own fetch both, so that the engine may stop waiting at any
//! moment.
//!
//! # Invariants
//! - The changes begin before the listing, but none takes a name back behind what the listing has shown.

use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use gossamer_client::{Client, Info, Watch, WatchError, What};
use gossamer_proto::limits::LIST_PAGE;
use gossamer_proto::v1::{self, List, Listed};
use gossamer_sync::rule::Mode;
use tokio::sync::mpsc;
use tokio_util::task::AbortOnDropHandle;

use super::records::Marks;
use super::{Link, convert_general};
use crate::{Change, Feed, Record, StoreError};

/// Pages or messages that wait for the engine.
const MAX_WAITING: usize = 2;
/// A node sends a message every few seconds. A watch itself would wait for its cluster without a limit.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// See [`Feed`].
pub struct ClusterFeed {
    link: Rc<Link>,
    /// The last log entry before the listing.
    began: u64,
    pages: Fetched<Vec<Listed>>,
    /// The versions in the listing that are newer than its beginning.
    ahead: HashMap<String, u64>,
    messages: Option<Fetched<v1::Changes>>,
}

/// What a task sends. It ends after an error.
struct Fetched<T> {
    received: mpsc::Receiver<Result<T, StoreError>>,
    _task: AbortOnDropHandle<()>,
}

impl<T> Fetched<T> {
    fn spawn<F: Future<Output = ()> + Send + 'static>(
        task: impl FnOnce(mpsc::Sender<Result<T, StoreError>>) -> F,
    ) -> Self {
        let (sender, received) = mpsc::channel(MAX_WAITING);
        Fetched { received, _task: AbortOnDropHandle::new(tokio::spawn(task(sender))) }
    }
}

impl ClusterFeed {
    pub(super) async fn begin(link: Rc<Link>) -> Result<ClusterFeed, StoreError> {
        let began = link.client.last_index().await.map_err(|error| convert_general(error.kind(), error))?;
        link.records.forget_special();
        link.refusals.forget_old();
        let pages = Fetched::spawn(|pages| send_pages(link.client.clone(), link.there.clone(), pages));
        Ok(ClusterFeed { link, began, pages, ahead: HashMap::new(), messages: None })
    }

    /// The name within the pair. `None` for the paired folder itself.
    fn shorten(&self, name: &str) -> Option<String> {
        name.strip_prefix(&self.link.there).filter(|rest| !rest.is_empty()).map(str::to_owned)
    }

    fn convert_changes(&mut self, message: v1::Changes) -> Result<Vec<Change>, StoreError> {
        let v1::Changes { mut changes, finished, upto, .. } = message;
        changes.extend(finished);
        changes.sort_by_key(|change| change.index);
        changes.retain(|change| self.ahead.get(&change.name).is_none_or(|listed| change.index > *listed));
        self.ahead.retain(|_, listed| *listed > upto);
        let mut converted = Vec::with_capacity(changes.len());
        for change in changes {
            let Some(name) = self.shorten(&change.name) else { continue };
            let index = change.index;
            let marks = Marks { posix: change.posix, is_unfinished: change.is_unfinished };
            let record = match gossamer_client::Change::of_wire(change).ok_or_else(refuse_nonsense)?.what {
                What::Created(info) | What::Replaced(info) => Some(self.link.records.convert(&info, marks)),
                What::Removed { name, version } => {
                    self.link.records.note_mode(&name, version, Mode::OPEN);
                    None
                }
            };
            converted.push(Change { index, name, record });
        }
        Ok(converted)
    }
}

impl Feed for ClusterFeed {
    async fn listed(&mut self) -> Result<Option<Vec<(String, Record)>>, StoreError> {
        let page = self.pages.received.recv().await.ok_or(StoreError::Gap)??;
        if page.is_empty() {
            return Ok(None);
        }
        let mut converted = Vec::with_capacity(page.len());
        for listed in page {
            let Some(name) = self.shorten(&listed.name) else { continue };
            let marks = Marks { posix: listed.posix, is_unfinished: listed.is_unfinished };
            let info = Info::of_listed(listed).ok_or_else(refuse_nonsense)?;
            converted.push((name, self.link.records.convert(&info, marks)));
            if info.version > self.began {
                self.ahead.insert(info.name, info.version);
            }
        }
        Ok(Some(converted))
    }

    async fn changes(&mut self) -> Result<Vec<Change>, StoreError> {
        let Link { client, there, .. } = &*self.link;
        let from = self.began + 1;
        let follow = |messages| send_changes(client.clone(), there.clone(), from, messages);
        let messages = self.messages.get_or_insert_with(|| Fetched::spawn(follow));
        let message = messages.received.recv().await.ok_or(StoreError::Gap)??;
        self.convert_changes(message)
    }
}

/// Only an empty page ends a listing, so that the end of this task is not taken for the end of the names.
async fn send_pages(client: Client, prefix: String, pages: mpsc::Sender<Result<Vec<Listed>, StoreError>>) {
    let mut list = Some(List { prefix, limit: LIST_PAGE as u32, ..List::default() });
    loop {
        let page =
            Box::pin(client.next_page(&mut list)).await.map_err(|error| convert_general(error.kind(), error));
        let has_failed = page.is_err();
        if pages.send(page.map(Option::unwrap_or_default)).await.is_err() || has_failed {
            return;
        }
    }
}

async fn send_changes(
    client: Client,
    prefix: String,
    from: u64,
    messages: mpsc::Sender<Result<v1::Changes, StoreError>>,
) {
    let follow = async {
        let mut watch = Watch::new(&client, &prefix, Some(from)).map_err(convert_watch_error)?;
        loop {
            let message = tokio::time::timeout(SILENCE_TIMEOUT, Box::pin(watch.next_message())).await;
            let message = message
                .map_err(|_| StoreError::Unreachable("the cluster has stopped answering".to_owned()))?;
            if messages.send(Ok(message.map_err(convert_watch_error)?)).await.is_err() {
                return Ok(());
            }
        }
    };
    if let Err(error) = follow.await {
        let _ = messages.send(Err(error)).await;
    }
}

fn convert_watch_error(error: WatchError) -> StoreError {
    match error {
        WatchError::Compacted { .. } => StoreError::Gap,
        error => convert_general(error.kind(), error),
    }
}

fn refuse_nonsense() -> StoreError {
    StoreError::Failed("the cluster has sent a record that this gossamer does not understand".to_owned())
}
