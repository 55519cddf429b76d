//! What users may do, and from which page.

use std::time::Duration;

use gossamer_proto::rights::Rights;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::browser::Browser;
use crate::cluster::Cluster;

/// The cluster checks each request against the key that has signed in, at every machine, until the key is revoked. Without a key, only the
/// state of the cluster can be read.
#[tokio::test(flavor = "multi_thread")]
async fn rights_of_the_key() {
    let cluster = Cluster::start().await;
    let [here, there] = cluster.pages;
    let stranger = Browser::new(here);
    assert_eq!(stranger.get("/api/session").await.json()["needs"], "key");
    let cluster_state = stranger.get("/api/cluster").await;
    assert_eq!((cluster_state.status, &cluster_state.json()["machines"][0]["alive"]), (200, &json!(true)));
    assert_eq!(cluster_state.json()["takes_uploads"], true);
    for path in ["/api/files", "/files/photos/rome.txt", "/api/keys", "/api/settings", "/api/applications"] {
        let answer = stranger.get(path).await;
        assert_eq!((answer.status, &answer.json()["kind"]), (401, &json!("signed_out")), "{path}");
    }
    let other = cluster.token.with_secret([7; 16]).to_string();
    for (key, status) in [("nonsense", 400), (&other, 401)] {
        let answer = stranger.send("POST", "/api/session", json!({ "key": key }).to_string()).await;
        assert_eq!(answer.status, status, "{key}");
    }

    let owner = Browser::signed_in(here, &cluster.token.to_string()).await;
    assert_eq!(owner.get("/api/session").await.json()["is_owner"], true);
    assert_eq!(owner.send("PUT", "/files/photos/rome.txt", "Rome").await.status, 200);
    for body in [json!({}), json!({ "token": other })] {
        assert_eq!(owner.send("POST", "/api/join", body.to_string()).await.status, 403);
    }
    let join =
        owner.send("POST", "/api/join", json!({ "token": cluster.token.to_string() }).to_string()).await;
    assert!(join.json()["line"].as_str().unwrap().starts_with("GOSSAMER_TOKEN=lab."));

    let key = cluster.key("anna", &[("photos/", Rights::READ)]).await;
    let mut anna = Browser::signed_in(here, &key.to_string()).await;
    // The cookie is valid at every machine.
    anna.at = there;
    assert_eq!(anna.get("/files/photos/rome.txt").await.body, "Rome");
    let session = anna.get("/api/session").await.json();
    assert_eq!((&session["name"], &session["is_owner"]), (&json!("anna"), &json!(false)));
    let may = json!([{ "place": "photos/", "read": true, "write": false, "own": false }]);
    assert_eq!(session["rights"], may);
    for (method, path) in [("PUT", "/files/photos/new"), ("POST", "/api/join"), ("GET", "/api/settings")] {
        assert_eq!(anna.send(method, path, "{}").await.status, 403, "{method} {path}");
    }
    cluster.client.end_key("anna").await.unwrap();
    assert_eq!(anna.get("/files/photos/rome.txt").await.status, 401);
}

/// A browser that follows topics gets no message that is published after a new token has ended its session.
#[tokio::test(flavor = "multi_thread")]
async fn topics_end_with_the_token() {
    topics_end(true).await;
}

/// Nor does it get one after its session has expired.
#[tokio::test(flavor = "multi_thread")]
async fn topics_end_with_the_session() {
    topics_end(false).await;
}

async fn topics_end(renews_token: bool) {
    let cluster = Cluster::start().await;
    let at = cluster.pages[0];
    let former = Browser::signed_in(at, &cluster.token.to_string()).await;
    let cookie = former.cookie.as_deref().unwrap();
    let head = format!(
        "GET /api/topics?filter=news HTTP/1.1\r\nHost: {at}\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n"
    );
    let mut stream = TcpStream::connect(at).await.unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut status = [0; 12];
    stream.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");

    let token = if renews_token {
        cluster.client.renew_token(&gossamer_client::Renewal::Routine, [7; 16]).await.unwrap();
        cluster.token.with_secret([7; 16]).to_string()
    } else {
        cluster.pass_hours(12);
        cluster.token.to_string()
    };
    while former.get("/api/session").await.json()["signed_in"] == true {
        sleep(Duration::from_millis(20)).await;
    }
    let owner = Browser::signed_in(at, &token).await;
    let message = json!({ "topic": "news", "text": "confidential" }).to_string();
    assert_eq!(owner.send("POST", "/api/topics", message).await.status, 204);
    let mut rest = String::new();
    timeout(Duration::from_secs(30), stream.read_to_string(&mut rest))
        .await
        .expect("the answer ends")
        .unwrap();
    assert!(!rest.contains("confidential"), "{rest}");
}

/// A request whose body arrives after a new token has ended its session is refused.
#[tokio::test(flavor = "multi_thread")]
async fn body_after_a_new_token() {
    let cluster = Cluster::start().await;
    let at = cluster.pages[0];
    let former = Browser::signed_in(at, &cluster.token.to_string()).await;
    let (cookie, body) = (former.cookie.as_deref().unwrap(), json!({ "names": ["photos/a"] }).to_string());
    let head = format!(
        "POST /api/tickets HTTP/1.1\r\nHost: {at}\r\nOrigin: http://{at}\r\nX-Gossamer: 1\r\nCookie: {cookie}\r\n\
         Expect: 100-continue\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    let mut stream = TcpStream::connect(at).await.unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    let mut go_on = [0; 25];
    stream.read_exact(&mut go_on).await.unwrap();
    assert_eq!(&go_on, b"HTTP/1.1 100 Continue\r\n\r\n");

    cluster.client.renew_token(&gossamer_client::Renewal::Routine, [7; 16]).await.unwrap();
    while former.get("/api/session").await.json()["signed_in"] == true {
        sleep(Duration::from_millis(20)).await;
    }
    stream.write_all(body.as_bytes()).await.unwrap();
    let mut status = [0; 12];
    stream.read_exact(&mut status).await.unwrap();
    assert_eq!(&status, b"HTTP/1.1 401");
}

async fn put(browser: &Browser, headers: &[(&str, &str)]) -> u16 {
    browser.send_with("PUT", "/files/photos/a", headers, "a").await.status
}

/// A page of another origin can neither change nor read anything, whatever name it gives this machine. Monitoring requests need no valid
/// host or key.
#[tokio::test(flavor = "multi_thread")]
async fn pages_from_elsewhere() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let elsewhere = [("host", "evil.example"), ("origin", "http://evil.example")];
    assert_eq!(put(&owner, &elsewhere).await, 421);
    let bad: [&[(&str, &str)]; 6] = [
        &[("origin", "http://evil.example")],
        &[("origin", "null")],
        &[("origin", "")],
        &[("x-gossamer", "")],
        &[("sec-fetch-site", "cross-site")],
        &[("x-gossamer-ticket", "forged"), ("origin", "http://evil.example")],
    ];
    for headers in bad {
        assert_eq!(put(&owner, headers).await, 403, "{headers:?}");
    }
    assert_eq!(put(&owner, &[]).await, 200);
    let foreign = [("origin", "http://evil.example")];
    let read = owner.send_with("GET", "/api/cluster", &foreign, "").await;
    assert_eq!(read.header("access-control-allow-origin"), "");
    let read = owner.send_with("GET", "/api/cluster", &[("origin", "http://10.0.0.9:4069")], "").await;
    assert_eq!(read.header("access-control-allow-origin"), "http://10.0.0.9:4069");
    let health = owner.send_with("GET", "/healthz", &[("host", "monitor.example")], "").await;
    assert_eq!((health.status, health.header("connection")), (200, "close"));
}

/// A link opens one file to somebody without a key, and nothing else, until it ends.
#[tokio::test(flavor = "multi_thread")]
async fn links_end() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    for name in ["a%20b%25", "other"] {
        assert_eq!(owner.send("PUT", &format!("/files/photos/{name}"), "content").await.status, 200);
    }
    let made = owner.send("POST", "/api/links", json!({ "name": "photos/a b%" }).to_string()).await.json();
    let (url, key) = (made["url"].as_str().unwrap(), made["key"].as_str().unwrap());
    let friend = Browser::new(cluster.pages[0]);
    let fetched = friend.get(url).await;
    assert_eq!((fetched.status, &fetched.body[..]), (200, &b"content"[..]));
    assert!(fetched.header("content-disposition").starts_with("attachment"));
    let other = url.replace("a%20b%25", "other");
    assert_eq!(friend.get(&other).await.status, 404);
    let links = owner.get("/api/links").await.json();
    assert_eq!((&links[0]["key"], &links[0]["name"]), (&json!(key), &json!("photos/a b%")));
    assert_eq!(owner.send("DELETE", &format!("/api/links/{key}"), "").await.status, 204);
    assert_eq!(friend.get(url).await.status, 404);
}

/// A key shows the day of its last use. Many requests cost one entry of the log.
#[tokio::test(flavor = "multi_thread")]
async fn keys_show_their_last_use() {
    let cluster = Cluster::start().await;
    cluster.key("idle", &[("photos/", Rights::READ)]).await;
    let key = cluster.key("anna", &[("photos/", Rights::READ)]).await;
    let anna = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let store =
        async || cluster.client.put_bytes("photos/a", "x".into(), Default::default()).await.unwrap().version;
    let find_day = async |name| cluster.client.find_holder(name).await.unwrap().unwrap().last_used;
    let before = store().await;
    let use_key = async {
        let mut requests = 0;
        while requests < 20 || find_day("anna").await.is_none() {
            assert_eq!(anna.get("/api/files?prefix=photos/").await.status, 200);
            requests += 1;
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(Duration::from_secs(60), use_key).await.unwrap();
    // The leader's upkeep adds a few entries.
    assert!(store().await - before < 10);
    let stored_ms = cluster.client.noted_changes().await.unwrap()[0].unix_ms;
    assert!(find_day("anna").await.unwrap()[..] >= gossamer_client::json::time(stored_ms)[..10]);
    assert_eq!(find_day("idle").await, None);
}
