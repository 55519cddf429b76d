//! Reports a server's state to systemd: `READY=1`, `STATUS=` and `STOPPING=1`, over the socket that `NOTIFY_SOCKET` names (sd_notify(3)).
//! Without that variable nothing is sent.
//!
//! When a server is ready, the next machine may be restarted. So a server reports that it is ready only once the cluster would survive that
//! restart.

use std::ffi::OsStr;
use std::io;
#[cfg(target_os = "linux")]
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use gossamer_proto::report::standing::Standing;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

/// After this time without any leader a server counts as ready: machines that boot together must not wait for one another.
const LEADERLESS_READY_TIMEOUT: Duration = Duration::from_secs(60);
/// After this time a server counts as ready whatever it lacks: a machine that boots must not hang.
const READY_TIMEOUT: Duration = Duration::from_secs(300);
/// How long a message may wait for a supervisor that does not read.
const SEND_TIMEOUT: Duration = Duration::from_secs(1);

/// Reports the server's state to systemd, for as long as the server runs.
pub(crate) async fn follow(mut standing: watch::Receiver<Standing>) {
    let began = Instant::now();
    let (mut leaderless_since, mut last_status, mut is_ready) = (None, String::new(), false);
    loop {
        let now = standing.borrow_and_update().clone();
        leaderless_since = note_leaderless(&now, leaderless_since);
        let status = status(&now);
        if status != last_status {
            send(&status);
            last_status = status;
        }
        tokio::select! {
            changed = standing.changed() => if changed.is_err() { return },
            () = sleep_until(ready_at(&now, began, leaderless_since)), if !is_ready => {
                // Without this message systemd would wait for ever.
                is_ready = send("READY=1");
                if !is_ready {
                    sleep(SEND_TIMEOUT).await;
                }
            }
        }
    }
}

/// Resolves when the server counts as ready, for those who ask instead of being told. They do not wait for it as systemd does, so a time
/// without a leader does not shorten the wait.
pub(crate) async fn until_ready(mut standing: watch::Receiver<Standing>) {
    let began = Instant::now();
    loop {
        let now = standing.borrow_and_update().clone();
        tokio::select! {
            Ok(()) = standing.changed() => {}
            () = sleep_until(ready_at(&now, began, None)) => return,
        }
    }
}

/// Since when a server has had no leader. `before` is the previous result.
fn note_leaderless(standing: &Standing, before: Option<Instant>) -> Option<Instant> {
    match standing {
        Standing::Leaderless(_) => before.or_else(|| Some(Instant::now())),
        Standing::Behind(_) | Standing::Whole => None,
    }
}

/// Says that a program is ready which is no server of the cluster.
pub fn ready() {
    send("READY=1");
}

/// Says that the server has begun to stop.
pub fn stopping() {
    send("STOPPING=1");
}

/// The time at which a server counts as ready, unless its standing changes first.
fn ready_at(standing: &Standing, began: Instant, leaderless_since: Option<Instant>) -> Instant {
    match (standing, leaderless_since) {
        (Standing::Whole, _) => began,
        (_, Some(since)) => (since + LEADERLESS_READY_TIMEOUT).min(began + READY_TIMEOUT),
        (_, None) => began + READY_TIMEOUT,
    }
}

fn status(standing: &Standing) -> String {
    match standing {
        Standing::Leaderless(what) | Standing::Behind(what) => {
            // A line break would begin another message.
            let escaped = |letter: char| {
                if letter.is_control() { letter.escape_default().to_string() } else { letter.into() }
            };
            format!("STATUS=waiting for {}", what.chars().map(escaped).collect::<String>())
        }
        Standing::Whole => "STATUS=running".to_owned(),
    }
}

/// Sends a message to systemd. Returns false if the supervisor did not read it in time, so that sending it again may help.
fn send(line: &str) -> bool {
    let socket = std::env::var_os("NOTIFY_SOCKET").filter(|socket| !socket.is_empty());
    let Some(Err(error)) = socket.map(|socket| send_to(&socket, line)) else { return true };
    tracing::warn!(%error, line, "NOTIFY_SOCKET cannot be used");
    error.kind() != io::ErrorKind::WouldBlock
}

fn send_to(socket: &OsStr, line: &str) -> io::Result<()> {
    let address = match socket.as_bytes() {
        #[cfg(target_os = "linux")]
        [b'@', name @ ..] => SocketAddr::from_abstract_name(name)?,
        _ => SocketAddr::from_pathname(socket)?,
    };
    let sender = UnixDatagram::unbound()?;
    sender.set_write_timeout(Some(SEND_TIMEOUT))?;
    sender.send_to_addr(line.as_bytes(), &address).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A server that lacks nothing is ready at once. One without a leader is ready after a minute, any other after five, counted from its
    /// start.
    #[test]
    fn when_it_is_ready() {
        let began = Instant::now();
        let after = |standing: Standing, leaderless_after: Option<u64>| {
            let since = leaderless_after.map(|seconds| began + Duration::from_secs(seconds));
            ready_at(&standing, began, since).duration_since(began).as_secs()
        };
        let lacks = || "something".to_owned();
        assert_eq!(after(Standing::Whole, None), 0);
        assert_eq!(after(Standing::Behind(lacks()), None), 300);
        assert_eq!(after(Standing::Leaderless(lacks()), Some(10)), 70);
        assert_eq!(after(Standing::Leaderless(lacks()), Some(290)), 300);
    }

    /// No address or name in a status can inject a `READY=1` message.
    #[test]
    fn one_message() {
        assert_eq!(status(&Standing::Behind("x\nREADY=1".to_owned())), "STATUS=waiting for x\\nREADY=1");
    }
}
