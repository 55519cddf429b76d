//! What has to follow a command however it ends, also after Ctrl-C.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use gossamer_actions::rollback::Lease;
use gossamer_client::history::TemporarySnapshot;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::failure::Failure;
use crate::undo_line::UndoLine;

/// How long the end of a command waits for the cluster. A snapshot or lease that is not released in time expires by itself.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The last step of a command.
pub(crate) enum Step {
    Release(TemporarySnapshot),
    EndLease(Lease),
    Tell(UndoLine),
}

/// Holds the last step, if there is one. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Epilogue(Arc<Mutex<Option<Step>>>);

impl Epilogue {
    pub(crate) async fn set(&self, step: Step) {
        *self.0.lock().await = Some(step);
    }

    /// Takes the last step of a command that has `ended` so. A failure is printed first.
    pub(crate) async fn run(&self, mut ended: Result<(), Failure>) -> Result<(), Failure> {
        let mut step = self.0.lock().await;
        if let (Some(_), Err(failure)) = (&*step, &mut ended) {
            failure.tell();
            failure.message.clear();
        }
        // The line stays until it is printed, because a signal may cancel this call within `sync --watch`.
        if let Some(Step::Tell(line)) = &*step {
            line.tell(&ended, TIMEOUT).await;
        }
        match step.take() {
            Some(Step::Release(snapshot)) => drop(timeout(TIMEOUT, snapshot.release()).await),
            Some(Step::EndLease(lease)) => drop(timeout(TIMEOUT, lease.end()).await),
            Some(Step::Tell(_)) | None => {}
        }
        ended
    }
}

impl fmt::Debug for Epilogue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Epilogue").finish_non_exhaustive()
    }
}
