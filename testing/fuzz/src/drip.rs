//! Calls to a node of a registry without a server. A call that is accepted still means the same when it is forwarded, and a token is valid
//! for only one call.

use std::time::Duration;

use gossamer_drip::call::HeaderMap;
use gossamer_drip::client::Method;
use gossamer_drip::entry::Key;
use gossamer_drip::id::{Digest, NodeId, Run};
use gossamer_drip::member::{Event, Member, Now, State, Status};
use gossamer_drip::sign::{self, Call, Receiver, Signer, Unproven, Verifier};
use gossamer_drip::wire::{Delete, PeerCall, Put, Route, json, parsed};
use gossamer_drip::{call, path};

const SENDER: NodeId = NodeId(0xab);
const RECEIVER: NodeId = NodeId(0xcd);

/// The input is a call: method and path, one header per line, an empty line, and the body. The value of `authorization` is used as the
/// header and claims of a token, and the correct proof is added to them.
pub fn run(bytes: &[u8]) {
    let end = bytes.windows(2).position(|pair| pair == b"\n\n").unwrap_or(bytes.len());
    let (head, body) = (&bytes[..end], bytes.get(end + 2..).unwrap_or_default());
    let Ok(head) = std::str::from_utf8(head) else { return };
    let mut lines = head.lines();
    let Some((method, path)) = lines.next().and_then(|line| line.split_once(' ')) else { return };
    let mut headers = HeaderMap::new();
    for (name, value) in lines.filter_map(|line| line.split_once(": ")) {
        if let (Ok(name), Ok(value)) = (name.parse::<call::HeaderName>(), value.parse()) {
            headers.append(name, value);
        }
    }
    check_tokens(&Call { method, path, headers: &headers, body });
    let Ok(method) = method.parse::<Method>() else { return };
    match Route::of(&method, path.split('?').next().unwrap_or_default()) {
        Some(Route::Peer(route)) => {
            let Ok(peer_call) = PeerCall::decode(route, &headers, body, SENDER) else { return };
            check_forwarding(&peer_call);
            check_handling(peer_call);
        }
        Some(Route::Key(key)) => {
            if let Ok(key) = path::decoded(key) {
                assert_eq!(path::decoded(&path::encoded(&key)), Ok(key));
            }
            if let Ok(put) = parsed::<Put>(body) {
                assert_eq!(parsed::<Put>(&json(&put)), Ok(put));
            }
            if let Ok(delete) = parsed::<Delete>(body) {
                assert_eq!(parsed::<Delete>(&json(&delete)), Ok(delete));
            }
        }
        _ => {}
    }
}

/// Asserts that a signed call is admitted exactly once, and that a call with forged claims is never admitted.
fn check_tokens(call: &Call<'_>) {
    let (key, age) = (sign::Key::new(&[7; 32]), Duration::from_secs(1));
    let mut verifier = Verifier::new(key.clone(), Run(1));
    if let Some(header) = call.headers.get("authorization") {
        assert!(verifier.admit(Some(header.as_bytes()), call, age).is_err(), "nobody can guess the proof");
        let made_up = key.prove(&String::from_utf8_lossy(header.as_bytes()));
        // The proof is right, but the checksum of the call cannot be guessed either.
        assert!(verifier.admit(Some(made_up.as_bytes()), call, age).is_err());
    }
    let token = Signer::new(key, SENDER, 1).sign(Receiver { run: Run(1), age }, call, 0);
    assert_eq!(verifier.admit(Some(token.as_bytes()), call, age), Ok(SENDER));
    assert_eq!(verifier.admit(Some(token.as_bytes()), call, age), Err(Unproven::Replay));
}

fn check_forwarding(peer_call: &PeerCall) {
    let sent = peer_call.encode(SENDER);
    let Some(Route::Peer(route)) = Route::of(&sent.method, &sent.path) else { panic!("{}", sent.path) };
    assert_eq!(PeerCall::decode(route, &sent.headers, &sent.body, SENDER).as_ref(), Ok(peer_call));
}

/// Asserts that a node still answers after it has handled a peer's message.
fn check_handling(peer_call: PeerCall) {
    let PeerCall::Message(message) = peer_call else { return };
    let now = Now { ms: 1, unix_ms: 1 };
    let mut member = Member::new(RECEIVER, Run(1), 1, Vec::new(), now);
    let status = Status { state: State::Active, node: SENDER, run: Run(2), digest: Digest(0) };
    member.on(now, Event::Heard(status));
    member.on(now, Event::Received { from: SENDER, message });
    member.on(now, Event::Beat);
    assert_eq!(member.status().node, RECEIVER);
    assert!(member.list(now, "").all(|entry| Key::new(entry.key.as_str()).is_ok()));
}
