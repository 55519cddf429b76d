//! Combines read index requests from lower levels of the tree: all that are waiting go up as one.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Mutex;

use super::BarrierError;
use crate::storage::position::Position;

type ReadIndexResult = Result<Position, BarrierError>;

/// Sends one request at a time. Its answer serves callers that came before the request was sent, and none that came later.
#[derive(Default)]
pub(super) struct Relay {
    /// Number of requests sent so far.
    asked: AtomicU64,
    /// The last answer and the number of its request. Locked while a request is in progress.
    last: Mutex<Option<(u64, ReadIndexResult)>>,
}

impl Relay {
    /// Returns the answer to a request that is sent after this call began, either by `ask` or by another caller.
    pub(super) async fn answer(&self, ask: impl Future<Output = ReadIndexResult>) -> ReadIndexResult {
        let before = self.asked.load(Ordering::SeqCst);
        let mut last = self.last.lock().await;
        if let Some((number, answer)) = &*last
            && *number > before
        {
            return answer.clone();
        }
        let number = self.asked.fetch_add(1, Ordering::SeqCst) + 1;
        let answer = ask.await;
        *last = Some((number, answer.clone()));
        answer
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tokio::sync::mpsc;
    use tokio::sync::oneshot;

    use super::*;

    /// Callers that arrive while a request is in progress wait for the next one, and all of them share it.
    #[tokio::test]
    async fn only_later_questions_count() {
        let relay = Arc::new(Relay::default());
        let (asks, mut asked) = mpsc::channel::<oneshot::Sender<u64>>(8);
        let come = || {
            let (relay, asks) = (relay.clone(), asks.clone());
            tokio::spawn(async move {
                let ask = async {
                    let (answer, index) = oneshot::channel();
                    asks.send(answer).await.unwrap();
                    Ok(Position { index: index.await.unwrap(), ..Position::default() })
                };
                relay.answer(ask).await.unwrap().index
            })
        };
        let first = come();
        let answer_first = asked.recv().await.unwrap();
        let later = [come(), come(), come()];
        while Arc::strong_count(&relay) < 5 {
            tokio::task::yield_now().await;
        }
        tokio::task::yield_now().await;
        answer_first.send(1).unwrap();
        assert_eq!(first.await.unwrap(), 1);
        asked.recv().await.unwrap().send(2).unwrap();
        for later in later {
            assert_eq!(later.await.unwrap(), 2);
        }
        assert!(asked.try_recv().is_err(), "one question was enough");
    }
}
