//! Tells the leader that a mount is alive, and learns from it whether the session still exists.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use gossamer_proto::mount::TRUSTED_FOR;
use gossamer_proto::v1::{self, outcome, task};
use gossamer_world::clock::Moment;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::locks::FindConflict;
use super::{Inode, Lease, SessionId};
use crate::Client;

/// Time between two renewals of a session with leases.
const LEASE_INTERVAL: Duration = Duration::from_millis(500);
/// The same without leases.
const IDLE_INTERVAL: Duration = Duration::from_secs(20);
/// Pause after a failed renewal of a session with leases.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// After this many refusals, the key has ended, and the session with it. Fewer may come from a machine that has yet to learn of the key.
const MAX_REFUSALS: u32 = 30;

/// What a mount knows of its session.
#[derive(Clone, Copy)]
pub(super) enum Standing {
    /// It existed after this moment, at which a request was sent.
    Confirmed(Moment),
    Ended,
}

/// What a session shares with the task that renews it.
pub(super) struct Renewal {
    pub(super) standing: watch::Sender<Standing>,
    pub(super) wanted: watch::Sender<Vec<Lease>>,
    /// The inodes of the leases that it may have, with 0 for its folder.
    pub(super) leases: Mutex<BTreeSet<u64>>,
    /// Asks for a renewal at once.
    pub(super) due: Notify,
    pub(super) find_conflict: OnceLock<Box<FindConflict>>,
    /// What each renewal says of the program of an exclusive mount.
    pub(super) program: Mutex<Option<v1::ProgramState>>,
    /// Is cancelled when the session should hand its folder over.
    pub(super) handover: CancellationToken,
}

impl Renewal {
    pub(super) fn new(begun: Moment) -> Self {
        Renewal {
            standing: watch::Sender::new(Standing::Confirmed(begun)),
            wanted: watch::Sender::default(),
            leases: Mutex::default(),
            due: Notify::new(),
            find_conflict: OnceLock::new(),
            program: Mutex::default(),
            handover: CancellationToken::new(),
        }
    }

    pub(super) fn is_ended(&self) -> bool {
        matches!(*self.standing.borrow(), Standing::Ended)
    }

    /// The end is final.
    pub(super) fn note(&self, new: Standing) {
        self.standing.send_modify(|standing| {
            if let Standing::Confirmed(_) = standing {
                *standing = new;
            }
        });
    }

    fn answer_question(&self, question: v1::LockQuestion) -> Option<v1::LockAnswer> {
        let conflict = self.find_conflict.get()?(Inode(question.file?.inode), question.lock?);
        Some(v1::LockAnswer { conflict, number: question.number })
    }

    pub(super) async fn run(self: Arc<Self>, client: Client, id: SessionId) {
        let mut lock_answer = None;
        let (mut pause, mut refusals) = (IDLE_INTERVAL, 0);
        while !self.is_ended() {
            let _ = timeout(pause, self.due.notified()).await;
            let program = self.program.lock().clone();
            let renewal = v1::RenewMount { session: id.0, answer: lock_answer.take(), program };
            let task = task::Kind::RenewMount(renewal).into();
            let sent = client.0.operations.now();
            // A later answer would confirm nothing.
            let answer = client.attempt(&task, TRUSTED_FOR, &mut false, &[]).await;
            let has_leases = !self.leases.lock().is_empty();
            pause = if has_leases { RETRY_PAUSE } else { LEASE_INTERVAL };
            match answer.map(|answer| answer.kind) {
                Ok(outcome::Kind::MountRenewed(v1::MountRenewed { wanted, question, hands_over })) => {
                    if hands_over {
                        self.handover.cancel();
                    }
                    lock_answer = question.and_then(|question| self.answer_question(question));
                    if lock_answer.is_some() {
                        self.due.notify_one();
                    }
                    refusals = 0;
                    self.note(Standing::Confirmed(sent));
                    if !wanted.is_empty() || !self.wanted.borrow().is_empty() {
                        self.wanted.send_replace(
                            wanted
                                .into_iter()
                                .map(|it| Lease::File { name: it.name, inode: Inode(it.inode) })
                                .collect(),
                        );
                    }
                    if sent.is_within(LEASE_INTERVAL, &*client.0.world.clock) {
                        pause = if has_leases { LEASE_INTERVAL } else { IDLE_INTERVAL };
                    }
                }
                Err(failure) if failure.code() == v1::Code::Refused => {
                    refusals += 1;
                    if failure.mount_refusal() == v1::MountRefusal::Ended || refusals == MAX_REFUSALS {
                        self.note(Standing::Ended);
                    }
                }
                _ => {}
            }
        }
    }
}
