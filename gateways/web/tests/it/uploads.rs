//! Uploads in parts.

use gossamer_client::quota::Quotas;
use gossamer_proto::hash::Hash;
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::SetQuota;
use serde_json::{Value, json};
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
    assert_eq!(owner.send("PUT", &path(&format!("/{number}")), first.to_vec()).await.status, 200);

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
        assert_eq!(answer.status, 200, "{answer:?}");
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

/// Begins or resumes an upload of four bytes. Returns the answer.
async fn begin(browser: &Browser, name: &str) -> Value {
    let request = json!({ "name": name, "size": 4, "resume": true });
    let answer = browser.send("POST", "/api/uploads", request.to_string()).await;
    assert_eq!(answer.status, 200, "{answer:?}");
    answer.json()
}

fn make_path(begun: &Value, step: &str, name: &str) -> String {
    format!("/api/uploads/{}{step}?name={name}", begun["upload"].as_str().unwrap())
}

async fn set_quota(cluster: &Cluster, bucket: &str, bytes: u64) {
    let quota = SetQuota { bucket: bucket.to_owned(), bytes: Some(bytes), ..SetQuota::default() };
    Quotas(&cluster.client).set(quota).await.unwrap();
}

/// Two tabs have files of the same name and size, and the second replaces the part of the first.
#[tokio::test(flavor = "multi_thread")]
async fn completion_refuses_the_parts_of_another_file() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let begun = begin(&owner, "films/a").await;
    let path = |step: &str| make_path(&begun, step, "films/a");
    let hash = |content: &str| Hash::of(content.as_bytes()).to_string();
    assert_eq!(owner.send("PUT", &path("/1"), "Rome").await.json()["hash"], hash("Rome"));
    let resumed = begin(&owner, "films/a").await;
    assert_eq!((&resumed["upload"], &resumed["is_resumed"]), (&begun["upload"], &json!(true)));
    assert_eq!(owner.get(&path("")).await.json()["hashes"], json!([hash("Rome")]));
    assert_eq!(owner.send("PUT", &path("/1"), "Oslo").await.status, 200);
    // The last two find the upload completed.
    for (content, status) in [("Rome", 404), ("Oslo", 200), ("Rome", 404), ("Oslo", 200)] {
        let request = json!({ "parts": 1, "digest": hash(&hash(content)) });
        assert_eq!(owner.send("POST", &path("/complete"), request.to_string()).await.status, status);
    }
    assert_eq!(owner.get("/files/films/a").await.body, "Oslo");
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinished_ones_are_listed_and_discarded_within_the_rights() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    set_quota(&cluster, "films", 12).await;
    let mut ids = Vec::new();
    for name in ["films/anna/a", "films/ben/b", "films/secret"] {
        let begun = begin(&owner, name).await;
        assert_eq!(owner.send("PUT", &make_path(&begun, "/1", name), "Rome").await.status, 200);
        ids.push(begun["upload"].clone());
    }
    assert_eq!(owner.send("PUT", "/files/films/new", "Oslo").await.status, 507);
    let grants = [("films/anna/", Rights::READ | Rights::WRITE), ("films/ben/", Rights::READ)];
    let anna = Browser::signed_in(cluster.pages[0], &cluster.key("anna", &grants).await.to_string()).await;
    let list = async |browser: &Browser| {
        let listed = browser.get("/api/unfinished").await.json();
        let describe =
            |upload: &Value| json!([upload["name"], upload["stored_bytes"], upload["plan"]["size"]]);
        listed["uploads"].as_array().unwrap().iter().map(describe).collect::<Value>()
    };
    assert_eq!(list(&anna).await, json!([["films/anna/a", 4, 4], ["films/ben/b", 4, 4]]));
    for (index, confirmed, status) in [(0, false, 400), (1, true, 403), (2, true, 204), (0, true, 204)] {
        let request = json!({ "prefix": "", "ids": [ids[index]], "confirmed": confirmed });
        assert_eq!(anna.send("DELETE", "/api/unfinished", request.to_string()).await.status, status);
    }
    assert_eq!(list(&owner).await, json!([["films/ben/b", 4, 4], ["films/secret", 4, 4]]));
    assert_eq!(owner.send("PUT", "/files/films/new", "Oslo").await.status, 200);
}

/// The answer to the first request may be lost, and the link takes only one file.
#[tokio::test(flavor = "multi_thread")]
async fn a_guest_who_begins_again_needs_no_more_room() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    assert_eq!(owner.send("PUT", "/files/party/night/first", "Rome").await.status, 200);
    let link = json!({ "name": "party/night/", "upload": { "files": 1 } });
    let link = owner.send("POST", "/api/links", link.to_string()).await.json();
    let (guest, url) = (Browser::new(cluster.pages[0]), format!("{}uploads", link["url"].as_str().unwrap()));
    let begin_as_guest = async |nonce: &str| {
        guest.send("POST", &url, json!({ "name": "a", "size": 4, "nonce": nonce }).to_string()).await
    };
    let begun = begin_as_guest("00112233aabbccdd").await.json();
    assert_eq!(begin_as_guest("00112233aabbccdd").await.json(), begun);
    assert_eq!(begin_as_guest("0011").await.status, 400);
    assert_eq!(begin_as_guest("ffffffffffffffff").await.status, 507);
    let discard = json!({ "prefix": "party/", "ids": [begun["upload"]], "confirmed": true });
    assert_eq!(owner.send("DELETE", "/api/unfinished", discard.to_string()).await.status, 204);
    assert_eq!(begin_as_guest("ffffffffffffffff").await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_that_a_quota_stops_says_so_and_continues() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    set_quota(&cluster, "shelf", 4).await;
    for name in ["a", "b"] {
        assert_eq!(owner.send("PUT", &format!("/files/desk/trip/{name}"), "Rome").await.status, 200);
    }
    let request =
        |merge: bool| json!({ "from": "desk/trip/", "to": "shelf/trip/", "merge": merge }).to_string();
    let stopped = owner.send("POST", "/api/move", request(false)).await;
    let says_so =
        stopped.json()["error"].as_str().unwrap().contains("half done: 1 file arrived in shelf/trip/");
    assert!(stopped.status == 507 && says_so, "{stopped:?}");
    set_quota(&cluster, "shelf", 8).await;
    assert_eq!(owner.send("POST", "/api/move", request(true)).await.status, 204);
    assert_eq!(owner.get("/api/count?name=shelf/trip/").await.json()["files"], 2);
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
