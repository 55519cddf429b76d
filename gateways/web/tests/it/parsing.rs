//! Requests that would be expensive to parse.

use gossamer_proto::rights::Rights;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::browser::Browser;
use crate::cluster::Cluster;

/// Without the right, a body is not even asked for. With it, lists and messages are bounded.
#[tokio::test(flavor = "multi_thread")]
async fn rights_first() {
    let cluster = Cluster::start().await;
    let at = cluster.pages[0];
    let key = cluster.key("anna", &[("photos/", Rights::READ)]).await;
    let reader = Browser::signed_in(at, &key.to_string()).await.cookie.unwrap();
    for (request, cookie, expected) in [
        ("POST /api/uploads", "", b"401"),
        ("POST /api/delete", &reader, b"403"),
        ("POST /api/tickets", &reader, b"403"),
        ("PUT /api/settings/voters", &reader, b"403"),
    ] {
        let head = format!(
            "{request} HTTP/1.1\r\nHost: {at}\r\nOrigin: http://{at}\r\nX-Gossamer: 1\r\nCookie: {cookie}\r\n\
             Expect: 100-continue\r\nContent-Length: 4000000\r\n\r\n"
        );
        let (mut stream, mut status) = (TcpStream::connect(at).await.unwrap(), [0; 12]);
        stream.write_all(head.as_bytes()).await.unwrap();
        stream.read_exact(&mut status).await.unwrap();
        assert!(status.ends_with(expected), "{request}: {}", status.escape_ascii());
    }
    let key = cluster.key("ben", &[("photos/", Rights::WRITE)]).await;
    let writer = Browser::signed_in(at, &key.to_string()).await;
    for (names, cause) in
        [(json!(vec![""; 100_001]), "more than 100000 names"), (json!("x".repeat(100_000)), "invalid type")]
    {
        let answer = writer.send("POST", "/api/delete", json!({ "names": names }).to_string()).await;
        assert!(
            answer.body.len() < 1000 && answer.json()["error"].as_str().unwrap().contains(cause),
            "{answer:?}"
        );
    }
}
