//! What a copy of a cookie is worth.

use std::time::Duration;

use gossamer_proto::name::internal::MARK;
use gossamer_proto::v1::List;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::browser::Browser;
use crate::cluster::Cluster;

/// Signs in as the page does, and returns the second secret.
async fn with_secret(cluster: &Cluster) -> (Browser, String) {
    let mut browser = Browser::new(cluster.pages[0]);
    let asked = json!({ "key": cluster.token.to_string(), "second_secret": true });
    let answer = browser.send("POST", "/api/session", asked.to_string()).await;
    browser.cookie = answer.header("set-cookie").split(';').next().map(str::to_owned);
    (browser, answer.json()["secret"].as_str().unwrap().to_owned())
}

/// The cookie of the page opens nothing without the secret of the same session. A ticket reads one name for an hour, with that cookie.
#[tokio::test(flavor = "multi_thread")]
async fn second_secret() {
    let cluster = Cluster::start().await;
    let ((browser, secret), (other, others)) = (with_secret(&cluster).await, with_secret(&cluster).await);
    let own = [("x-gossamer-secret", secret.as_str())];
    for (method, path) in [
        ("PUT", "/files/photos/a"),
        ("GET", "/files/photos/a"),
        ("GET", "/api/keys"),
        ("GET", "/api/archive?prefix=photos/"),
    ] {
        for (secret, status) in [("", 401), (&others, 401), (&secret, 200)] {
            assert_eq!(
                browser.send_with(method, path, &[("x-gossamer-secret", secret)], "").await.status,
                status,
                "{path}"
            );
        }
    }
    for (name, path) in [("photos/a", "/files/photos/a?"), ("photos/", "/api/archive?prefix=photos/&")] {
        let made = browser
            .send_with("POST", "/api/downloads", &own, json!({ "name": name }).to_string())
            .await
            .json();
        let address = format!("{path}ticket={}", made["ticket"].as_str().unwrap());
        assert_eq!(browser.get(&address).await.status, 200);
        assert_eq!(browser.send("PUT", &address, "").await.status, 401);
        assert_eq!(browser.get(&address.replace("photos", "papers")).await.status, 401);
        assert_eq!(other.get(&address).await.status, 401);
        assert_eq!(Browser::new(browser.at).get(&address).await.status, 401);
        cluster.pass_hours(1);
        assert_eq!(browser.get(&address).await.status, 401);
    }
}

/// Signing out ends one session at every machine, with its tickets and the topics that it follows. Its record is no file, and expires.
#[tokio::test(flavor = "multi_thread")]
async fn signing_out() {
    let cluster = Cluster::start().await;
    let ([here, there], token) = (cluster.pages, cluster.token.to_string());
    let (mut leaving, staying) =
        (Browser::signed_in(here, &token).await, Browser::signed_in(here, &token).await);
    let made =
        leaving.send("POST", "/api/tickets", json!({ "names": ["photos/a"] }).to_string()).await.json();
    let ticket = [("x-gossamer-ticket", made["tickets"][0].as_str().unwrap())];
    let cookie = leaving.cookie.as_deref().unwrap();
    let head = format!(
        "GET /api/topics?filter=a HTTP/1.1\r\nHost: {there}\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n"
    );
    let (mut topics, mut status) = (TcpStream::connect(there).await.unwrap(), [0; 12]);
    topics.write_all(head.as_bytes()).await.unwrap();
    topics.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");

    assert_eq!(leaving.send("DELETE", "/api/session", "").await.status, 204);
    for at in [there, here] {
        leaving.at = at;
        assert_eq!(leaving.get("/api/files").await.status, 401);
        assert_eq!(leaving.get("/api/session").await.json()["signed_in"], false);
        assert_eq!(Browser::new(at).send_with("PUT", "/files/photos/a", &ticket, "").await.status, 401);
    }
    timeout(Duration::from_secs(30), topics.read_to_end(&mut Vec::new()))
        .await
        .expect("the answer ends")
        .unwrap();
    assert_eq!(staying.get("/api/files").await.json()["folders"], json!([]));

    for (hours, records) in [(36, 2), (61, 1)] {
        cluster.pass_hours(hours);
        assert_eq!(
            Browser::signed_in(here, &token).await.send("DELETE", "/api/session", "").await.status,
            204
        );
        let internal = List { prefix: MARK.to_string(), ..List::default() };
        assert_eq!(cluster.client.list_objects(internal).await.unwrap().0.len(), records);
    }
}
