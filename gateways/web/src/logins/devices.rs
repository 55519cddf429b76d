//! Checks the generated passwords with which devices use WebDAV.
//!
//! # Invariants
//! - Guesses have the limits of a sign-in, but are counted apart: a phone that still tries an ended password keeps nobody off the page.
//! - The right password of a suspended person is refused, but is no guess.
//! - The cluster refuses the key of an ended password, even while this machine remembers it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use gossamer_client::logins::{ProgramPassword, Protocol};
use gossamer_client::{AskError, Client, Token};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::failures::{Attempt, Failures};

/// For how long the passwords of a person are used without asking the cluster again.
const REMEMBERED_FOR: Duration = Duration::from_secs(2);

/// Why a device is not let in.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotAdmitted {
    #[error(
        "the name or the password is wrong. WebDAV requires a password from Connect in the web UI, or from `gossamer connect webdav`"
    )]
    Wrong,
    #[error("this account is suspended: sign in to the web UI, and open Account")]
    Suspended,
    #[error("too many wrong passwords were tried: try again in {0} s")]
    Limited(u64),
    #[error(transparent)]
    Ask(#[from] AskError),
}

/// The WebDAV passwords of the people who are using this machine.
#[derive(Default)]
pub(crate) struct Devices {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    failures: Failures,
    /// By person, with the time when they were read.
    known: BTreeMap<String, (Instant, Vec<ProgramPassword>)>,
}

impl Devices {
    /// Returns the key of the password. `token` is that of `member`, and `name` is one that a key can have.
    pub(crate) async fn verify(
        &self,
        (member, token): (&Client, &Token),
        from: IpAddr,
        name: &str,
        password: &str,
    ) -> Result<Token, NotAdmitted> {
        let attempt = Attempt { from, name: name.to_owned() };
        if let Some(key) = self.state.lock().recall(&attempt, password)? {
            return Ok(key);
        }
        let read_at = Instant::now();
        let all = Box::pin(member.read_program_passwords(token, Protocol::WebDav, name)).await?;
        let mut state = self.state.lock();
        // Guesses that have arrived together are counted like guesses in a row.
        state.check_limits(&attempt)?;
        if find_key(&all.suspended, name, password).is_some() {
            return Err(NotAdmitted::Suspended);
        }
        let Some(key) = find_key(&all.usable, name, password) else {
            tracing::info!(%from, "a wrong name or password for WebDAV");
            state.failures.note_failure(attempt, Instant::now());
            return Err(NotAdmitted::Wrong);
        };
        state.known.retain(|_, (at, _)| at.elapsed() < REMEMBERED_FOR);
        state.known.insert(name.to_owned(), (read_at, all.usable));
        state.failures.note_success(attempt);
        Ok(key)
    }

    /// Makes the next check of a person's password ask the cluster.
    pub(crate) fn forget(&self, name: &str) {
        self.state.lock().known.remove(name);
    }
}

impl State {
    fn check_limits(&mut self, attempt: &Attempt) -> Result<(), NotAdmitted> {
        self.failures.check(attempt, Instant::now()).map_err(|limit| NotAdmitted::Limited(limit.wait_s()))
    }

    fn recall(&mut self, attempt: &Attempt, password: &str) -> Result<Option<Token>, NotAdmitted> {
        self.check_limits(attempt)?;
        let known = self.known.get(&attempt.name).filter(|(at, _)| at.elapsed() < REMEMBERED_FOR);
        let key = known.and_then(|(_, all)| find_key(all, &attempt.name, password));
        if key.is_some() {
            self.failures.note_success(attempt.clone());
        }
        Ok(key)
    }
}

fn find_key(all: &[ProgramPassword], name: &str, password: &str) -> Option<Token> {
    // Hashes are compared in constant time.
    let given = blake3::hash(password.as_bytes());
    let found =
        all.iter().find(|known| known.name == name && blake3::hash(known.password.as_bytes()) == given);
    found.map(|known| known.key.clone())
}
