//! Groups requests on their way to the connection.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::Stream;
use tokio::sync::mpsc;

/// A stream that sends requests together if tasks of one thread make them at the same moment, for example because their answers
/// arrived together.
///
/// tokio runs a task that was just woken before the tasks that are already queued. The first request would therefore leave alone,
/// with a write, a read and perhaps an fdatasync of its own, while the others are still being made. This stream holds it back until
/// the other tasks have run.
pub(super) struct CoalescedRequests<T> {
    requests: mpsc::Receiver<T>,
    /// Every request that arrived has been passed on.
    idle: bool,
}

impl<T> CoalescedRequests<T> {
    pub(super) fn new(requests: mpsc::Receiver<T>) -> Self {
        CoalescedRequests { requests, idle: true }
    }
}

impl<T> Stream for CoalescedRequests<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        if self.idle && !self.requests.is_empty() {
            self.idle = false;
            // A task that wakes itself goes to the end of the run queue.
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        let next = self.requests.poll_recv(context);
        self.idle = next.is_pending();
        next
    }
}

#[cfg(test)]
mod tests {
    use futures_util::StreamExt;

    use super::*;

    /// Requests from tasks that were ready at the same moment are all there when the first is taken. There is only one worker
    /// thread, so that no other thread steals a task.
    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn all_of_a_moment() {
        let took = tokio::spawn(async {
            let (sender, requests) = mpsc::channel(8);
            let taker = tokio::spawn(async move {
                let (mut requests, mut left) = (CoalescedRequests::new(requests), Vec::new());
                while requests.next().await.is_some() {
                    left.push(requests.requests.len());
                }
                left
            });
            tokio::task::yield_now().await;
            for _ in 0..3 {
                let sender = sender.clone();
                tokio::spawn(async move { sender.send(()).await });
            }
            drop(sender);
            taker.await.unwrap()
        });
        assert_eq!(took.await.unwrap(), [2, 1, 0]);
    }
}
