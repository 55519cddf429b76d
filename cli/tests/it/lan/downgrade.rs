//! A machine between a client and its cluster lets only connections without encryption through.

use std::fs;

use super::lab::Lab;
use crate::cluster::wait;

/// Passes a connection on to the queue server only if it begins with the plain greeting, and records what the client sends.
const RELAY: &str = r#"
first=$(dd bs=1 count=1 status=none)
[ "$first" = G ] || exit 0
{ printf G; cat; } | tee -a "$0.sent" | socat - TCP:10.1.0.1:4068
"#;
/// Length of the first message of the plain greeting, which has no secret and no proof.
const HELLO_BYTES: usize = 48;

/// The client stops with exit code 6 and names the cause. It has sent nothing but first messages: no proof, no name and no content.
#[test]
fn refused() {
    let Some(lab) = Lab::start(3) else { return };
    let clients = lab.found("h1", "lab");
    clients.wait_voters("h1", 1);
    let relay = lab.path("h2").join("relay");
    fs::write(&relay, RELAY).unwrap();
    let script = format!("EXEC:sh {}", relay.display());
    lab.spawn("h2", "relay", &["socat", "TCP-LISTEN:4068,fork,reuseaddr", &script], &[]);
    let listens = || lab.run("h3", &["bash", "-c", ": </dev/tcp/10.1.0.2/4068"]).code == 0;
    wait("the relay", || listens().then_some(()));

    let put =
        clients.run("h3", &["put", "/etc/services", "letters/to-anna", "--queue", "10.1.0.2:4068"]).exit(6);
    assert!(put.stderr.contains("stops encrypted connections"), "{}", put.stderr);
    let sent = fs::read(relay.with_extension("sent")).unwrap();
    assert!(!sent.is_empty(), "the plain greeting gets through");
    assert!(sent.chunks(HELLO_BYTES).all(|hello| hello.starts_with(b"GOSSAMER")), "{}", sent.escape_ascii());
    clients.run("h1", &["stat", "letters/to-anna"]).exit(3);
}
