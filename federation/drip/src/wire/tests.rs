use std::sync::Arc;

use super::*;
use crate::entry::{Key, Version};
use crate::id::Run;
use crate::member::State;

const FROM: NodeId = NodeId(0xab);

fn entry(value: Option<&str>) -> Entry {
    let version = Version { clock: 7, node: FROM };
    let value = value.map(|value| Value::new(value).unwrap());
    Entry { key: Key::new("a/b").unwrap(), value, version, base: None, ttl_ms: Some(5), age_ms: 1 }
}

/// The sender's call, as the receiver understands it.
fn received(sent: &HttpCall) -> Result<PeerCall, Refusal> {
    let Some(Route::Peer(route)) = Route::of(&sent.method, &sent.path) else { panic!("{}", sent.path) };
    PeerCall::decode(route, &sent.headers, &sent.body, FROM)
}

/// Every call of a peer is decoded as it was encoded.
#[test]
fn there_and_back() {
    let flood = FloodId { node: NodeId(9), counter: u64::MAX };
    let commit = |transaction, entries: Vec<Entry>| Message::Commit {
        flood,
        hops: 3,
        transaction,
        entries: entries.into(),
    };
    let status = Status { state: State::Sync, node: FROM, run: Run(1), digest: Digest(2) };
    let mut all = vec![PeerCall::Heartbeat(status), PeerCall::Active, PeerCall::Inactive];
    all.extend(
        [
            Message::Voting { flood, hops: 1000, entry: entry(Some("[1.0,\"x y\"]")) },
            Message::Answer { flood, yes: true },
            Message::Answer { flood, yes: false },
            commit(Transaction::Update, vec![entry(None), entry(Some("7"))]),
            commit(Transaction::Sync { complete: false }, vec![entry(Some("{}"))]),
            commit(Transaction::Sync { complete: true }, Vec::new()),
            Message::Sync { buckets: None },
            Message::Sync { buckets: Some(Arc::new([Digest(u64::MAX); BUCKETS])) },
        ]
        .map(PeerCall::Message),
    );
    for peer_call in all {
        let sent = peer_call.encode(FROM);
        assert!(sent.body.len() <= MAX_BODY_BYTES);
        assert_eq!(received(&sent), Ok(peer_call));
    }
}

/// Invalid calls are refused with the reason, and no missing value is guessed.
#[test]
fn wrong() {
    let vote = PeerCall::Message(Message::Answer { flood: FloodId { node: FROM, counter: 1 }, yes: true })
        .encode(FROM);
    let changed = |change: &dyn Fn(&mut HttpCall)| {
        let mut sent = vote.clone();
        change(&mut sent);
        received(&sent).unwrap_err().error
    };
    assert!(
        changed(&|sent| sent.path = format!("/node/{}/response/yes", NodeId(1))).contains("another node")
    );
    assert!(changed(&|sent| sent.path = "/node/x/response/yes".to_owned()).contains("hexadecimal"));
    assert!(changed(&|sent| _ = sent.headers.remove(COUNTER_HEADER)).contains("missing"));
    assert!(
        changed(&|sent| _ = sent.headers.insert(COUNTER_HEADER, HeaderValue::from_static("-1")))
            .contains("number")
    );
    assert!(changed(&|sent| _ = sent.headers.append(COUNTER_HEADER, 2_u64.into())).contains("twice"));
    let commit = |body: &str| HttpCall { path: "/commit".to_owned(), body: body.into(), ..vote.clone() };
    let version = format!("[1,\"{FROM}\"]");
    for (body, why) in [
        ("", "EOF"),
        ("{}", "sequence"),
        (r#"[{"key":"a"}]"#, "missing field"),
        (&format!(r#"[{{"key":"a","version":{version},"base":null}}]"#)[..], "missing field `value`"),
        (&format!(r#"[{{"key":"","value":1,"version":{version},"base":null}}]"#)[..], "1 to 256 bytes"),
        (
            &format!(r#"[{{"key":"a","value":1,"version":[9007199254740992,"{FROM}"],"base":null}}]"#)[..],
            "at most",
        ),
    ] {
        let refusal = received(&commit(body)).unwrap_err();
        assert!(refusal.error.contains(why) && refusal.status == 400, "{body}: {}", refusal.error);
    }
    assert_eq!(Route::of(&Method::GET, "/commit"), None);
    assert_eq!(Route::of(&Method::GET, "/keys/a/b"), Some(Route::Key("a/b")));
    assert_eq!(parsed::<Put>(br#"{"value":1,"if":null}"#).unwrap().only_if, If::Absent);
    assert_eq!(parsed::<Put>(br#"{"value":1}"#).unwrap().only_if, If::Any);
    assert!(parsed::<Put>(br#"{"if":null}"#).is_err() && parsed::<Put>(br#"{"value":1,"ttl":1}"#).is_err());
}
