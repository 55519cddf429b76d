//! Uploads in parts.

use gossamer_proto::hash::Hash;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::browser::Browser;
use crate::cluster::Cluster;

/// An upload begins at one machine and ends at another one, which gets only the ticket and no cookie. The ticket opens nothing else. The
/// file is whole, and replaces none that was there.
#[tokio::test(flavor = "multi_thread")]
async fn goes_on_at_another_machine() {
    let cluster = Cluster::start().await;
    let [here, there] = cluster.pages;
    let owner = Browser::signed_in(here, &cluster.token.to_string()).await;
    let content: Vec<u8> = (0..(33 << 20) + 7).map(|at: u32| (at / 777 + at) as u8).collect();
    let begin = json!({ "name": "films/a b", "size": content.len(), "modified_ms": 1_700_000_000_123_u64 });
    let begun = owner.send("POST", "/api/uploads", begin.to_string()).await.json();
    let part_bytes = begun["part_bytes"].as_u64().unwrap() as usize;
    let path =
        |step: &str| format!("/api/uploads/{}{step}?name=films/a%20b", begun["upload"].as_str().unwrap());
    let mut parts = (1..).zip(content.chunks(part_bytes));
    let (number, first) = parts.next().unwrap();
    assert_eq!(owner.send("PUT", &path(&format!("/{number}")), first.to_vec()).await.status, 204);

    let other = Browser::new(there);
    let origin = format!("http://{here}");
    let ticket = [("x-gossamer-ticket", begun["ticket"].as_str().unwrap()), ("origin", origin.as_str())];
    let stored = other.send_with("GET", &path(""), &ticket, "").await;
    assert_eq!(stored.json()["parts"], json!([1]));
    assert_eq!(stored.header("access-control-allow-origin"), origin);
    let early = other.send_with("POST", &path("/complete"), &ticket, r#"{"parts": 3}"#).await;
    assert_eq!((early.status, &early.json()["kind"]), (404, &json!("missing")));
    for (number, part) in parts {
        let answer = other.send_with("PUT", &path(&format!("/{number}")), &ticket, part.to_vec()).await;
        assert_eq!(answer.status, 204, "{answer:?}");
    }
    for (method, path) in [("GET", "/files/films/a%20b"), ("PUT", "/files/films/b"), ("GET", "/api/files")] {
        assert!(
            [401, 403].contains(&other.send_with(method, path, &ticket, "").await.status),
            "{method} {path}"
        );
    }
    // The answer may be lost, so the page asks again.
    for _ in 0..2 {
        let done = other.send_with("POST", &path("/complete"), &ticket, r#"{"parts": 3}"#).await;
        assert_eq!((done.status, &done.json()["size"]), (200, &json!(content.len())));
    }
    let stored = cluster.client.stat("films/a b").await.unwrap();
    assert_eq!((stored.blake3, stored.modified().seconds), (Hash::of(&content), 1_700_000_000));
    let again = owner.send("POST", "/api/uploads", begin.to_string()).await;
    assert_eq!((again.status, &again.json()["kind"]), (409, &json!("exists")));
}

/// An invalid name does not keep the other names in the request from getting tickets.
#[tokio::test(flavor = "multi_thread")]
async fn tickets_beside_a_bad_name() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let names = json!({ "names": ["photos/Icon\r", "photos/rome.txt"] }).to_string();
    let given = owner.send("POST", "/api/tickets", names).await.json();
    assert!(given["tickets"][0].is_null(), "{given}");
    let ticket = [("x-gossamer-ticket", given["tickets"][1].as_str().unwrap())];
    let other = Browser::new(cluster.pages[1]);
    assert_eq!(other.send_with("PUT", "/files/photos/rome.txt", &ticket, "Rome").await.status, 200);
}

/// Browsers read the answer only after they have sent the whole file. A user who may not store it learns why all the same. A program that
/// waits until it may send the file is refused at once, and told not to use the connection again.
#[tokio::test(flavor = "multi_thread")]
async fn refused_before_it_arrives() {
    let cluster = Cluster::start().await;
    let (at, content) = (cluster.pages[0], vec![0; 16 << 20]);
    let mut stream = TcpStream::connect(at).await.unwrap();
    let head = format!(
        "PUT /files/films/a HTTP/1.1\r\nHost: {at}\r\nOrigin: http://{at}\r\nX-Gossamer: 1\r\nContent-Length: {}\r\n\r\n",
        content.len()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.write_all(&content).await.unwrap();
    let mut answer = [0; 12];
    stream.read_exact(&mut answer).await.unwrap();
    assert_eq!(&answer, b"HTTP/1.1 401");

    let mut stream = TcpStream::connect(at).await.unwrap();
    let head = head.replace("Origin", "Expect: 100-continue\r\nOrigin");
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.unwrap();
    let is_last = answer.contains("\r\nconnection: close\r\n");
    assert!(answer.starts_with("HTTP/1.1 401") && is_last, "{answer}");
}
