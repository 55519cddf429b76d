//! Keeps a pair running through whatever ends a session: no cluster, an unmounted disk, changed exclusions, a pause.
//!
//! # Invariants
//! - An order is meant for the deletions that the user has seen, so it does not outlast a session that fails.
//! - Nothing is open in a folder that is not there, so that its disk can be mounted again.

use std::time::Duration;

use gossamer_pair::real::site;
use gossamer_pair::state::relay::Request;
use gossamer_pair::state::{Pairing, StateFolder, status};
use gossamer_pair::{Mode, Order};
use tokio::sync::{Notify, mpsc};
use tokio::time::{Instant, sleep};

use super::desktop;
use super::pause::explain_pause;
use super::reporter::{Audience, Reporter};
use super::session::Session;
use crate::args::Common;
use crate::failure::{Failure, REFUSED, UNAVAILABLE};
use crate::show::tell;

/// How often the state folder is looked at, for requests and for changes of the pairing.
const STATE_INTERVAL: Duration = Duration::from_secs(1);
/// The first pause after a failure. It doubles each time.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(20);
/// After this long without a sync, the desktop is told, and again after each further such time.
const STALE_TIME: Duration = Duration::from_secs(24 * 3600);
/// But only after failures for this long: a laptop that wakes up has to find its network first.
const STALE_GRACE: Duration = Duration::from_secs(600);
/// The desktop is told of a failure that has lasted this long. Not so if the cluster is out of reach, which is usual for a laptop.
const FAILURE_GRACE: Duration = Duration::from_secs(10);
/// How often it is checked whether the desktop has to be told of single names.
const NOTICE_INTERVAL: Duration = Duration::from_secs(3);
const MAX_WAITING_ORDERS: usize = 4;

pub(super) struct Watch<'a> {
    common: &'a Common,
    state: &'a StateFolder,
    audience: Audience,
    /// Lasts from one session to the next, so that nothing is said twice.
    reporter: Option<Reporter<'a>>,
    outage: Option<Outage>,
}

/// Failures without a sync in between.
struct Outage {
    began: Instant,
    delay: Duration,
    /// The last one that was printed.
    message: String,
    /// Since when the failures have had another cause than a cluster out of reach.
    failing_since: Option<Instant>,
    /// The exit codes of the failures that the desktop has been told of.
    shown_codes: Vec<u8>,
    stale_shown: Option<Instant>,
}

/// Why a watch lets go of its lock.
enum Break {
    Stopped,
    /// The pairing was changed or is gone, or a pause has begun or ended.
    Changed,
}

impl<'a> Watch<'a> {
    pub(super) fn new(common: &'a Common, state: &'a StateFolder, audience: Audience) -> Watch<'a> {
        Watch { common, state, audience, reporter: None, outage: None }
    }

    /// Runs until it is told to stop. With somebody at the terminal, a refusal ends it, too.
    pub(super) async fn run(mut self, mut order: Option<Order>) -> Result<(), Failure> {
        loop {
            match Box::pin(self.hold_folder(order.take())).await {
                Ok(Break::Stopped) => {
                    tell!(
                        "gossamer: another command has ended this watch of {}",
                        self.state.root().display()
                    );
                    return Ok(());
                }
                Ok(Break::Changed) => {}
                Err(failure) => {
                    note_failure(&mut self.outage, self.state, self.audience, failure)?;
                    sleep(MIN_RETRY_DELAY).await;
                }
            }
        }
    }

    async fn hold_folder(&mut self, order: Option<Order>) -> Result<Break, Failure> {
        let Watch { common, state, audience, reporter, outage } = self;
        let common = *common;
        let state = *state;
        let audience = *audience;
        let pairing = state.require_pairing()?;
        site::check_place(state.root()).map_err(|unfit| state.refuse_unfit(&unfit))?;
        let _lock = state.lock().await?.ok_or_else(|| state.refuse_busy())?;
        reporter.take_if(|reporter| !reporter.is_of(&pairing));
        let reporter = &*reporter.get_or_insert_with(|| Reporter::new(common, state, &pairing, audience));
        if state.is_paused() {
            *outage = None;
            reporter.note_pause();
            return Ok(wait_out_pause(state, &pairing).await);
        }
        let (orders, mut received) = mpsc::channel(MAX_WAITING_ORDERS);
        if let Some(order) = order {
            let _ = orders.try_send(order);
        }
        let asked = Notify::new();
        let sessions = async {
            loop {
                let session = async {
                    Session::connect(common, state, &pairing)
                        .await?
                        .run(Mode::Watch, &mut received, reporter)
                        .await
                };
                let Err(failure) = Box::pin(session).await else { return Ok(Break::Stopped) };
                while received.try_recv().is_ok() {}
                if reporter.take_settled() {
                    *outage = None;
                }
                reporter.note_problem(&failure);
                let delay = note_failure(outage, state, audience, failure)?;
                let _ = tokio::time::timeout(delay, asked.notified()).await;
            }
        };
        let notices = async {
            loop {
                sleep(NOTICE_INTERVAL).await;
                reporter.notify_unsynced();
            }
        };
        let ended = tokio::select! {
            ended = sessions => ended,
            ended = notices => ended,
            ended = follow_state(state, &pairing, reporter, &orders, &asked) => Ok(ended),
        };
        if reporter.take_settled() {
            *outage = None;
        }
        ended
    }
}

/// Holds the lock meanwhile, so that a command can still end the watch. Consent to deletions is not kept for later.
async fn wait_out_pause(state: &StateFolder, pairing: &Pairing) -> Break {
    tell!("gossamer: {}", explain_pause(state));
    let mut reminder = Some(Instant::now() + STALE_TIME);
    loop {
        sleep(STATE_INTERVAL).await;
        if !state.is_paused() || state.read_pairing().ok().flatten().as_ref() != Some(pairing) {
            return Break::Changed;
        }
        if Request::take(state, drop) == Some(Request::Stop) {
            return Break::Stopped;
        }
        if reminder.take_if(|due| *due <= Instant::now()).is_some() {
            desktop::notify("A folder has not been synced for a day", &explain_pause(state));
        }
    }
}

async fn follow_state(
    state: &StateFolder,
    pairing: &Pairing,
    reporter: &Reporter<'_>,
    orders: &mpsc::Sender<Order>,
    asked: &Notify,
) -> Break {
    loop {
        sleep(STATE_INTERVAL).await;
        if state.is_paused() || state.read_pairing().ok().flatten().as_ref() != Some(pairing) {
            return Break::Changed;
        }
        let Some(request) = Request::take(state, |request| reporter.note_request(request, orders)) else {
            continue;
        };
        let Some(order) = request.to_order() else {
            return if request == Request::Stop { Break::Stopped } else { Break::Changed };
        };
        // Consent covers what was deleted before it, also if that has not been reported yet. If the channel is full, the sender sees that
        // its deletions are still held.
        let _ = orders.try_send(Order::Refresh);
        if order != Order::Refresh {
            let _ = orders.try_send(order);
        }
        asked.notify_one();
    }
}

/// Says what is new about a failure, and returns the pause before the next attempt. Fails if the watch has to end.
fn note_failure(
    outage: &mut Option<Outage>,
    state: &StateFolder,
    audience: Audience,
    failure: Failure,
) -> Result<Duration, Failure> {
    if failure.code == REFUSED && audience != Audience::Nobody {
        return Err(failure);
    }
    let outage = outage.get_or_insert_with(|| Outage {
        began: Instant::now(),
        delay: MIN_RETRY_DELAY / 2,
        message: String::new(),
        failing_since: None,
        shown_codes: Vec::new(),
        stale_shown: None,
    });
    // Messages differ in how long something has taken.
    let cause = |message: &str| message.replace(|letter: char| letter.is_ascii_digit(), "");
    if cause(&outage.message) != cause(&failure.message) {
        failure.tell();
        tell!("gossamer: trying again until it works");
    }
    let root = state.root().display();
    outage.failing_since =
        (failure.code != UNAVAILABLE).then(|| outage.failing_since.unwrap_or_else(Instant::now));
    let is_lasting = outage.failing_since.is_some_and(|since| since.elapsed() >= FAILURE_GRACE);
    if (failure.code == REFUSED || is_lasting) && !outage.shown_codes.contains(&failure.code) {
        outage.shown_codes.push(failure.code);
        desktop::notify(&format!("{root} is not synced"), &failure.message);
    }
    if outage.began.elapsed() >= STALE_GRACE
        && outage.stale_shown.is_none_or(|shown| shown.elapsed() >= STALE_TIME)
    {
        let synced_ms = status::Status::read(state).synced_ms;
        let stale = synced_ms.map_or_else(
            || outage.began.elapsed(),
            |ms| Duration::from_millis(status::now_ms().saturating_sub(ms)),
        );
        if stale >= STALE_TIME {
            outage.stale_shown = Some(Instant::now());
            desktop::notify(&format!("{root} has not been synced for more than a day"), &failure.message);
        }
    }
    outage.message = failure.message;
    outage.delay = (outage.delay * 2).min(MAX_RETRY_DELAY);
    Ok(outage.delay)
}
