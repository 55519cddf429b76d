//! The receivers of alerts.

use std::net::Ipv4Addr;
use std::time::Duration;

use gossamer_proto::rights::Rights;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio::time::timeout;

use crate::browser::Browser;
use crate::cluster::Cluster;

/// Only the token sees and changes them, and never gets a path back.
#[tokio::test(flavor = "multi_thread")]
async fn only_the_token() {
    let cluster = Cluster::start().await;
    let key = cluster.key("anna", &[("", Rights::OWN)]).await;
    let anna = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let owner = Browser::signed_in(cluster.pages[1], &cluster.token.to_string()).await;
    let act = async |action: Value| owner.send("POST", "/api/alerts", action.to_string()).await;
    let host = gossamer_testbed::address();
    let add = json!({ "add": { "name": "phone", "kind": "json", "url": format!("http://{host}/secret") } });
    assert_eq!(anna.send("POST", "/api/alerts", add.to_string()).await.status, 403);
    assert_eq!(anna.get("/api/alerts").await.status, 403);
    assert_eq!((act(add.clone()).await.status, act(add).await.status), (204, 409));
    assert_eq!(act(json!({ "add": { "name": "a", "kind": "pigeon", "url": "" } })).await.status, 400);

    let problem = act(json!({ "test": "phone" })).await.json()["problem"].take();
    assert!(
        problem.as_str().is_some_and(|problem| problem.starts_with(&host) && !problem.contains("secret"))
    );
    let listed = json!([{ "name": "phone", "kind": "json", "host": host, "problem": problem }]);
    assert_eq!(owner.get("/api/alerts").await.json()["receivers"], listed);
    assert_eq!(act(json!({ "mute": "no such thing" })).await.status, 404);
    assert_eq!(act(json!({ "remove": "phone" })).await.status, 204);
    assert_eq!(owner.get("/api/alerts").await.json()["receivers"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edited_receiver_keeps_its_secrets_and_its_messages() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let act = async |action: Value| owner.send("POST", "/api/alerts", action.to_string()).await;
    let receiver = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let url = format!("http://{}/secret", receiver.local_addr().unwrap());
    let add = json!({ "add": { "name": "phone", "kind": "text", "url": url, "password": "sesame" } });
    assert_eq!(act(add).await.status, 204);
    let edit = |name: &str| json!({ "edit": { "name": name, "kind": "json", "url": "" } });
    assert_eq!((act(edit("phone")).await.status, act(edit("other")).await.status), (204, 404));

    let (tested, request) = tokio::join!(act(json!({ "test": "phone" })), accept_message(&receiver));
    assert_eq!(tested.json()["problem"], Value::Null);
    for part in ["POST /secret ", "Bearer sesame", "application/json"] {
        assert!(request.contains(part), "{request}");
    }
    assert_eq!(act(edit("phone")).await.status, 204);
    assert_eq!(owner.get("/api/alerts").await.json()["sent"][0]["title"], "lab: test of alerts");
    for path in ["/api/alerts", "/api/audit"] {
        let shown = owner.get(path).await.json().to_string();
        assert!(
            shown.contains("phone") && !shown.contains("/secret") && !shown.contains("sesame"),
            "{shown}"
        );
    }
}

/// Answers one message in JSON, and returns its request.
async fn accept_message(receiver: &TcpListener) -> String {
    let (mut stream, _) = timeout(Duration::from_secs(30), receiver.accept()).await.unwrap().unwrap();
    let mut request = Vec::new();
    while !request.ends_with(b"}") {
        assert!(stream.read_buf(&mut request).await.unwrap() > 0);
    }
    stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await.unwrap();
    String::from_utf8(request).unwrap()
}
