//! The retry budget: repeats a request, with pauses, until nothing has moved for too long, and tells the user why it waits.

use std::pin::pin;
use std::time::Duration;

use gossamer_proto::limits::STALL;
use gossamer_proto::trace::{self, Event, RequestId, Stage};
use gossamer_proto::v1::{Absence, Code, Failure};
use tokio::time::{Instant, timeout};

use crate::Client;
use crate::cause::Cause;
use crate::kind::Kind;
use crate::progress::Progress;

/// First pause between attempts.
const PAUSE_MIN: Duration = Duration::from_millis(10);
/// Longest pause, unless the cluster asks for a longer one.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Time after which the user is told that the client waits, and why. The message is repeated at this interval.
const WAIT_REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// After a slow answer, the first message waits twice as long as that answer took, up to this time. Otherwise each client of an overloaded
/// cluster would add a question to each request.
const MAX_FIRST_REPORT_DELAY: Duration = Duration::from_secs(5);
/// Time until the client looks for a cause that only its error would show. An overloaded cluster answers sooner.
const UNREPORTED_CAUSE_DELAY: Duration = Duration::from_secs(10);
/// How often the client looks for a cause as long as there is none to report. A node that has just fallen silent is not noticed
/// at once.
const CAUSE_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// No step of an operation takes longer than this, unless the process was stopped meanwhile, as with Ctrl-Z, or the step has no limit
/// ([`RetryBudget::note_long_step`]).
const MAX_STEP_TIME: Duration = Duration::from_secs(25);

const _: () = assert!(MAX_STEP_TIME.as_secs() > 2 * STALL.as_secs());

/// Why the cluster did not do what it was asked.
#[derive(Debug, thiserror::Error)]
pub enum AskError {
    /// The request was not carried out, and nothing was changed.
    #[error("{doing}: {last}. Nothing was changed; given up after {waited:?}")]
    Unavailable {
        /// What was asked for.
        doing: String,
        /// The time limit that was reached.
        waited: Duration,
        /// What is missing, or the error of the last attempt.
        last: String,
    },
    /// The request was sent, and no answer tells what became of it.
    #[error(
        "{doing}: {last}. The outcome is UNKNOWN: it may or may not have happened; check when the cluster answers again"
    )]
    Unknown {
        /// What was asked for.
        doing: String,
        /// The error of the last attempt.
        last: String,
    },
    /// The cluster answered with a definite failure.
    #[error("{doing}: {}", failure.message)]
    Failure {
        /// What was asked for.
        doing: String,
        /// The cluster's answer.
        failure: Failure,
    },
    /// The answer does not fit the question.
    #[error(
        "{doing}: the cluster's answer is invalid ({what}); are client and cluster of different versions?"
    )]
    Nonsense {
        /// What was asked for.
        doing: String,
        /// What does not fit.
        what: &'static str,
    },
}

impl AskError {
    /// The kind of this error.
    pub fn kind(&self) -> Kind {
        match self {
            AskError::Unavailable { .. } => Kind::Unavailable,
            AskError::Unknown { .. } => Kind::Unknown,
            AskError::Failure { failure, .. } => Kind::of(failure.code()),
            AskError::Nonsense { .. } => Kind::Failed,
        }
    }

    /// Whether the cluster has found that no machine has the content any more.
    pub fn is_lost(&self) -> bool {
        matches!(self, AskError::Failure { failure, .. } if failure.absence() == Absence::Lost)
    }

    /// Whether the cluster answers, but the content may only be on a machine or disk that does not.
    pub fn is_awaited(&self) -> bool {
        matches!(self, AskError::Failure { failure, .. } if failure.absence() == Absence::Awaited)
    }

    /// The code of a definite failure.
    pub(crate) fn code(&self) -> Option<Code> {
        match self {
            AskError::Failure { failure, .. } => Some(failure.code()),
            _ => None,
        }
    }
}

/// The retry budget of one operation, and what its attempts have shown.
pub(crate) struct RetryBudget<'a> {
    client: &'a Client,
    progress: &'a dyn Progress,
    limit: Duration,
    since: Instant,
    /// When this process was last known to be running.
    ran: Instant,
    pause: Duration,
    doing: String,
    /// Why the cluster did not answer, at the last check.
    cause: Option<Cause>,
    cause_checked_at: Option<Instant>,
    /// The machine or disk that may have the content, as the cluster has last named it.
    awaited: Option<Box<Failure>>,
    /// The last known step of a folder's move for which the request waits.
    move_stepped_at: u64,
    /// What to tell the user if the request is slow although the cluster is healthy.
    pub(crate) working: Option<&'static str>,
    /// An attempt may have been carried out, and no later answer has settled that.
    pub(crate) uncertain: bool,
    /// The request changes nothing, so that a lost answer leaves no doubt.
    pub(crate) only_asks: bool,
    /// After a refusal, the caller finds out for itself what became of an attempt that is in doubt.
    pub(crate) checks_refusals: bool,
}

impl<'a> RetryBudget<'a> {
    /// `doing` names the operation and its object in messages to the user.
    pub(crate) fn new(
        client: &'a Client,
        limit: Duration,
        progress: &'a dyn Progress,
        doing: String,
    ) -> Self {
        let now = Instant::now();
        RetryBudget {
            client,
            progress,
            limit,
            since: now,
            ran: now,
            pause: PAUSE_MIN,
            doing,
            cause: None,
            cause_checked_at: None,
            awaited: None,
            move_stepped_at: 0,
            working: None,
            uncertain: false,
            only_asks: false,
            checks_refusals: false,
        }
    }

    /// Restarts the time limit, because the operation has made progress.
    pub(crate) fn note_progress(&mut self) {
        self.since = Instant::now();
        self.ran = self.since;
        self.pause = PAUSE_MIN;
        self.cause = None;
        self.awaited = None;
    }

    /// Notes that the process is running; call it at least once in each step. Time in which the process was stopped does not count against
    /// the budget.
    pub(crate) fn note_running(&mut self) {
        let before = std::mem::replace(&mut self.ran, Instant::now());
        let step = self.ran.saturating_duration_since(before);
        if step > MAX_STEP_TIME {
            self.since += step;
        }
    }

    /// Notes that the process was running during the whole last step, however long it took, so that the step is not mistaken for a stop.
    pub(crate) fn note_long_step(&mut self) {
        self.ran = Instant::now();
    }

    /// Allows `by` more time without progress.
    pub(crate) fn extend(&mut self, by: Duration) {
        self.limit += by;
    }

    /// Time until the budget runs out; never zero, so that one attempt is always made.
    pub(crate) fn left(&self) -> Duration {
        self.limit.saturating_sub(self.since.elapsed()).max(PAUSE_MIN)
    }

    /// Waits for an answer. If it takes long, tells the user why, as far as the queue servers know.
    pub(crate) async fn explaining<T>(&mut self, answer: impl Future<Output = T>) -> T {
        let _stage = trace::enter(Stage::Cluster);
        let mut answer = pin!(answer);
        loop {
            self.note_running();
            if let Ok(answer) = timeout(self.until_cause_check(), &mut answer).await {
                return answer;
            }
            tokio::select! {
                biased;
                answer = &mut answer => return answer,
                cause = self.client.0.last_cause.find(&self.client.0.queue_servers) => self.note_cause(cause, self.working),
            }
        }
    }

    /// Time until the client should check why there is no answer; shorter if the time limit is short.
    fn until_cause_check(&self) -> Duration {
        let usual = 2 * self.client.0.queue_servers.last_answer_time();
        let delay = match self.progress.wants_reasons() {
            true => usual.clamp(WAIT_REPORT_INTERVAL, MAX_FIRST_REPORT_DELAY),
            false => UNREPORTED_CAUSE_DELAY,
        };
        let first = self.since + delay.min(self.limit / 2);
        let is_clear = self.cause.as_ref().is_some_and(|cause| !cause.is_passing);
        let again = if is_clear { WAIT_REPORT_INTERVAL } else { CAUSE_POLL_INTERVAL };
        let next =
            self.cause_checked_at.map_or(first, |cause_checked_at| first.max(cause_checked_at + again));
        next.saturating_duration_since(Instant::now())
    }

    /// Stores the cause and reports it to the user. `otherwise` says what the client waits for if the cluster is healthy.
    fn note_cause(&mut self, cause: Option<Cause>, otherwise: Option<&str>) {
        self.cause_checked_at = Some(Instant::now());
        let before = std::mem::replace(&mut self.cause, cause);
        let why = match &self.cause {
            // A passing cause is reported only if it is found a second time.
            Some(cause) if cause.is_passing && before.is_none() => None,
            Some(cause) => Some(&*cause.text),
            None => otherwise,
        };
        // An operation that gives up earlier has the cause in its error.
        if let Some(why) = why.filter(|_| self.since.elapsed() >= WAIT_REPORT_INTERVAL) {
            self.progress.waiting(why);
        }
    }

    /// Logs why an attempt has failed.
    pub(crate) fn log_attempt(&self, why: &Failure) {
        let line = format_args!("client: {}: an attempt failed: {}", self.doing, why.message);
        trace::log(Event::Retry, RequestId::current(), &why.message, line);
    }

    /// Logs a failed attempt, and then [pauses](RetryBudget::pause).
    pub(crate) async fn wait(&mut self, why: &Failure) -> Result<(), AskError> {
        self.log_attempt(why);
        self.pause(why).await
    }

    /// Pauses before the next attempt, or fails because the budget has run out.
    pub(crate) async fn pause(&mut self, why: &Failure) -> Result<(), AskError> {
        let _stage = trace::enter(Stage::Retry);
        self.note_running();
        if why.move_stepped_at > self.move_stepped_at {
            // A move that advances is waited for, however large its folder is.
            self.move_stepped_at = why.move_stepped_at;
            // In whole milliseconds, because an error shows the limit.
            let waited = Duration::from_millis(self.since.elapsed().as_millis() as u64);
            self.limit = self.limit.max(waited.saturating_add(self.client.0.patience));
            self.pause = PAUSE_MIN;
        }
        if why.absence() == Absence::Awaited {
            self.note_awaited(why);
        }
        // An attempt that has only run out of time says less than an earlier answer.
        let message = self.awaited.as_deref().unwrap_or(why).message.clone();
        if self.until_cause_check().is_zero() {
            let cause = self.client.0.last_cause.find(&self.client.0.queue_servers).await;
            self.note_cause(cause, Some(&message));
        }
        let left = self.limit.saturating_sub(self.since.elapsed());
        if left.is_zero() {
            return Err(match self.awaited.take().filter(|_| self.cause.is_none()) {
                Some(awaited) => self.failed(*awaited),
                None => self.exhausted(&why.message),
            });
        }
        // Between half and all of the pause, so that clients that failed together do not come back together.
        let jittered = self.pause.mul_f64(0.5 + (self.client.0.world.random.number() % 512) as f64 / 1024.0);
        let pause = jittered.max(Duration::from_millis(why.retry_after_ms)).min(left);
        self.pause = (self.pause * 2).min(PAUSE_MAX);
        tokio::time::sleep(pause).await;
        Ok(())
    }

    /// A mount or gateway has nobody to tell why it waits, so it logs that.
    fn note_awaited(&mut self, why: &Failure) {
        if self.awaited.is_none() && !self.progress.wants_reasons() {
            tracing::warn!("{}: waiting, as {}", self.doing, why.message);
        }
        self.awaited = Some(Box::new(why.clone()));
    }

    fn is_in_doubt(&self) -> bool {
        self.uncertain && !self.only_asks
    }

    /// The error for a budget that has run out. `last` is the last failure, which is shown unless a cause is known.
    pub(crate) fn exhausted(&self, last: &str) -> AskError {
        trace::command::note_failure();
        let (why, look) = match &self.cause {
            None => (last, "see `gossamer status`"),
            Some(Cause { text, is_known: true, .. }) => (&**text, "see `gossamer status`"),
            Some(Cause { text, is_known: false, .. }) => (&**text, "`gossamer doctor` looks for the cause"),
        };
        let last = format!("{why}; {look}");
        let doing = self.doing.clone();
        if self.is_in_doubt() {
            AskError::Unknown { doing, last }
        } else {
            AskError::Unavailable { doing, waited: self.limit, last }
        }
    }

    /// The error for a definite failure.
    pub(crate) fn failed(&self, failure: Failure) -> AskError {
        if Event::of(&failure) != Event::Ordinary {
            trace::command::note_failure();
        }
        // These codes settle what became of earlier attempts: the log knows it, or the request can never succeed. A full disk,
        // a node of another cluster and "too old to tell" say nothing of an attempt that is in doubt.
        let knows = matches!(failure.code(), Code::Condition | Code::NotFound | Code::Invalid)
            || failure.refusal != 0
            || failure.mount_refusal != 0
            || (self.checks_refusals && failure.code() == Code::Refused);
        if self.is_in_doubt() && !knows {
            return AskError::Unknown { doing: self.doing.clone(), last: failure.message };
        }
        // No node has answered, and no change is in doubt.
        if failure.code() == Code::Parked {
            let failure = Failure::new(Code::Unavailable, failure.message);
            return AskError::Failure { doing: self.doing.clone(), failure };
        }
        AskError::Failure { doing: self.doing.clone(), failure }
    }

    /// The error for an answer that does not fit the question.
    pub(crate) fn nonsense(&self, what: &'static str) -> AskError {
        AskError::Nonsense { doing: self.doing.clone(), what }
    }

    /// The receiver of progress reports.
    pub(crate) fn progress(&self) -> &'a dyn Progress {
        self.progress
    }
}

#[cfg(test)]
mod tests {
    use gossamer_world::World;
    use tokio::time::advance;

    use super::*;
    use crate::{Config, Silent};

    /// A parked read means that the cluster is unavailable. A parked change may have been carried out.
    #[tokio::test]
    async fn parked() {
        let client = Client::new(Config::new(World::real(), Vec::new())).unwrap();
        for (uncertain, only_asks, expected) in
            [(false, false, Kind::Unavailable), (true, true, Kind::Unavailable), (true, false, Kind::Unknown)]
        {
            let mut budget = client.budget(&Silent, "ask".to_owned());
            (budget.uncertain, budget.only_asks) = (uncertain, only_asks);
            assert_eq!(budget.failed(Failure::new(Code::Parked, "no answer")).kind(), expected);
        }
    }

    /// A command that was stopped for a while goes on, and does not give up at once. One that waits in vain does give up.
    #[tokio::test(start_paused = true)]
    async fn stopped() {
        let config = Config::new(World::real(), Vec::new());
        let patience = config.patience;
        let client = Client::new(config).unwrap();
        let mut budget = client.budget(&Silent, "wait".to_owned());
        advance(patience * 10).await;
        budget.note_running();
        assert_eq!(budget.left(), patience);
        for _ in 0..4 {
            advance(patience / 3).await;
            budget.note_running();
        }
        assert_eq!(budget.left(), PAUSE_MIN);
        budget.note_progress();
        advance(patience).await;
        budget.note_long_step();
        budget.note_running();
        assert_eq!(budget.left(), PAUSE_MIN, "a slow chunk is no stop");
    }
}
