//! Names of operations, by which the cluster applies each one once however often it is sent.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use gossamer_proto::v1::{Code, Failure, Operation, Task, task};
use gossamer_world::Clock;
use gossamer_world::clock::Moment;
use parking_lot::Mutex;
use prost::Message;

use crate::Client;
use crate::describe::{Inquiry, describe_once};
use crate::retry::{AskError, RetryBudget};

/// How long the client uses a known log index before it asks for a new one. A shared operation can be renewed for the same time. The
/// cluster refuses operations with an old index, because it may forget outcomes after two minutes.
const MAX_INDEX_AGE: Duration = Duration::from_secs(30);

/// This client's session.
pub(crate) struct Operations {
    session: Bytes,
    /// Whether other clients use this session, too.
    pub(crate) shared: bool,
    sequence: AtomicU64,
    clock: Arc<dyn Clock>,
    known: Mutex<Option<KnownIndex>>,
}

/// The highest log index that the client has heard of, and when that was.
#[derive(Clone, Copy)]
struct KnownIndex {
    index: u64,
    heard: Moment,
}

impl Operations {
    /// `given` is a session that this client shares with others. Without one, the client uses its own, which
    /// `drawn` returns.
    pub(crate) fn new(
        given: Option<[u8; 16]>,
        drawn: impl FnOnce() -> [u8; 16],
        clock: Arc<dyn Clock>,
    ) -> Self {
        let (shared, session) = (given.is_some(), given.unwrap_or_else(drawn));
        let session = Bytes::copy_from_slice(&session);
        Operations { session, shared, sequence: AtomicU64::new(1), clock, known: Mutex::new(None) }
    }

    pub(crate) fn now(&self) -> Moment {
        Moment::now(&*self.clock)
    }

    /// Notes a log index that the cluster has applied.
    pub(crate) fn heard(&self, index: u64) {
        let now = KnownIndex { index, heard: self.now() };
        let mut known = self.known.lock();
        if index > 0 && known.is_none_or(|highest| highest.index <= index) {
            *known = Some(now);
        }
    }

    fn fresh(&self) -> Option<u64> {
        let known = *self.known.lock();
        known.filter(|known| self.is_fresh(known.heard)).map(|known| known.index)
    }

    /// Whether less than [`MAX_INDEX_AGE`] has passed since `then`.
    fn is_fresh(&self, then: Moment) -> bool {
        then.is_within(MAX_INDEX_AGE, &*self.clock)
    }
}

impl Client {
    /// A new operation. If no recent log index is known, asks for one first.
    pub(crate) async fn operation(&self, budget: &mut RetryBudget<'_>) -> Result<Operation, AskError> {
        let known_index = self.known_index(budget).await?;
        let operations = &self.0.operations;
        let sequence = operations.sequence.fetch_add(1, Ordering::Relaxed);
        let session = operations.session.clone();
        let shared = operations.shared;
        Ok(Operation { session, sequence, known_index, shared, ..Operation::default() })
    }

    async fn known_index(&self, budget: &mut RetryBudget<'_>) -> Result<u64, AskError> {
        let operations = &self.0.operations;
        loop {
            if let Some(index) = operations.fresh() {
                return Ok(index);
            }
            let why = match budget.explaining(describe_once(&self.0.queue_servers, Inquiry::Brief)).await {
                Ok(description) if description.known_index > 0 => {
                    operations.heard(description.known_index);
                    // The index may be below the highest known one and is then not noted, but the queue server
                    // reported it just now.
                    return Ok(description.known_index);
                }
                Ok(_) => Failure::new(Code::Unavailable, "the queue server knows no node of a cluster yet"),
                Err(failure) if failure.code() == Code::Refused => return Err(budget.failed(failure)),
                Err(failure) => failure,
            };
            budget.wait(&why).await?;
        }
    }

    /// The operation with this name, which other clients may have sent before. Without a name, a new one.
    pub(crate) async fn named_operation(
        &self,
        name: Option<[u8; 16]>,
        budget: &mut RetryBudget<'_>,
    ) -> Result<Operation, AskError> {
        let operation = self.operation(budget).await?;
        let Some(name) = name else { return Ok(operation) };
        let session = Bytes::copy_from_slice(&name);
        Ok(Operation { session, sequence: 1, shared: true, ..operation })
    }

    /// Replaces an operation that the cluster refused as too old and did not carry out. A shared operation, which other clients may send
    /// too, keeps its name and gets a newer log index. Returns `None` for a shared operation if `named_at` is so long ago that the cluster
    /// may have forgotten what those clients have done since.
    pub(crate) async fn renew_operation(
        &self,
        operation: Operation,
        named_at: Moment,
        budget: &mut RetryBudget<'_>,
    ) -> Result<Option<Operation>, AskError> {
        if !operation.shared {
            return Ok(Some(Operation {
                mount: operation.mount,
                is_reserved: operation.is_reserved,
                ..self.operation(budget).await?
            }));
        }
        if !self.0.operations.is_fresh(named_at) {
            return Ok(None);
        }
        let known_index = self.known_index(budget).await?;
        Ok(Some(Operation { known_index, ..operation }))
    }

    /// Returns `task` with a [renewed](Client::renew_operation) operation. `None` if the task has no operation, or its operation cannot be
    /// renewed.
    pub(crate) async fn renew_task(
        &self,
        task: &Bytes,
        named_at: Moment,
        budget: &mut RetryBudget<'_>,
    ) -> Result<Option<Bytes>, AskError> {
        let mut task = Task::decode(task.clone()).unwrap_or_default();
        let Some(operation) = task.kind.as_mut().and_then(task::Kind::operation_mut) else { return Ok(None) };
        let Some(renewed) = self.renew_operation(operation.clone(), named_at, budget).await? else {
            return Ok(None);
        };
        *operation = renewed;
        Ok(Some(task.encode_to_vec().into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The client asks for a new log index after a while, and after the machine has slept, although its monotonic clock then stood still.
    /// Otherwise the cluster would refuse the next write as too old.
    #[tokio::test(start_paused = true)]
    async fn after_a_sleep() {
        let clock = Arc::new(AtomicU64::new(1_700_000_000_000));
        let operations = Operations::new(None, || [7; 16], clock.clone());
        assert_eq!(operations.fresh(), None);
        operations.heard(5);
        assert_eq!(operations.fresh(), Some(5));
        clock.fetch_add(600_000, Ordering::Relaxed);
        assert_eq!(operations.fresh(), None);
        operations.heard(5);
        assert_eq!(operations.fresh(), Some(5));
        tokio::time::advance(MAX_INDEX_AGE).await;
        assert_eq!(operations.fresh(), None);
    }
}
