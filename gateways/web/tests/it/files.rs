//! Reads and changes files as the page does.

use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{SetBucket, Versioning};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

fn names(listed: &Value) -> Vec<&str> {
    listed.as_array().unwrap().iter().map(|one| one["name"].as_str().unwrap()).collect()
}

/// Names come back as they were given, whatever is in them, and are found, moved and removed by them. Names that no file can have are
/// refused, and nothing is taken for a path.
#[tokio::test(flavor = "multi_thread")]
async fn odd_names() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let encoded = |name: &str| utf8_percent_encode(name, NON_ALPHANUMERIC).to_string().replace("%2F", "/");
    let odd = ["odd/\"q\" <b>&'", "odd/%2e%2e", "odd/a b?c#d", "odd/deep/漢字", "odd/…"];
    for name in odd {
        assert_eq!(owner.send("PUT", &format!("/files/{}", encoded(name)), name).await.status, 200, "{name}");
        assert_eq!(owner.get(&format!("/files/{}", encoded(name))).await.body, name);
    }
    for bad in
        ["odd/../x", "odd/%2e%2e/x", "odd//x", "odd/a%00b", "odd/a%0d%0ab", "%01odd/x%01", "odd/%ff", "x"]
    {
        for method in ["GET", "PUT"] {
            assert_eq!(owner.send(method, &format!("/files/{bad}"), "").await.status, 400, "{method} {bad}");
        }
    }
    let first = owner.get("/api/files?prefix=odd/&limit=2").await.json();
    assert_eq!(names(&first["files"]), ["odd/\"q\" <b>&'", "odd/%2e%2e"]);
    let next = encoded(first["next"].as_str().unwrap());
    let rest = owner.get(&format!("/api/files?prefix=odd/&after={next}")).await.json();
    assert_eq!(
        (names(&rest["files"]), names(&rest["folders"])),
        (vec!["odd/a b?c#d", "odd/…"], vec!["odd/deep/"])
    );
    assert_eq!(rest["next"], Value::Null);
    let found = owner.get(&format!("/api/files?prefix=odd/&search={}", encoded("A B"))).await.json();
    assert_eq!(names(&found["files"]), ["odd/a b?c#d"]);

    let taken = json!({ "from": "odd/…", "to": "odd/%2e%2e" }).to_string();
    assert_eq!(owner.send("POST", "/api/move", taken).await.json()["kind"], "exists");
    // A folder cannot be replaced by a file.
    assert_eq!(owner.send("PUT", "/files/odd/deep", "").await.json()["kind"], "invalid");
    let down = json!({ "from": "odd/", "to": "odd/deep/", "replace": true }).to_string();
    assert_eq!(owner.send("POST", "/api/move", down).await.status, 400);
    let moved = json!({ "from": "odd/", "to": "even/" }).to_string();
    assert_eq!(owner.send("POST", "/api/move", moved).await.status, 204);
    assert_eq!(owner.get(&format!("/files/{}", encoded("even/deep/漢字"))).await.body, "odd/deep/漢字");
    let delete = json!({ "names": ["even/", "odd/gone"] }).to_string();
    assert_eq!(owner.send("POST", "/api/delete", delete).await.json()["removed"], 5);
    assert_eq!(owner.get("/api/files").await.json()["folders"], json!([]));
}

/// Folders are merged only if no file then has the name of a folder. Otherwise nothing is moved.
#[tokio::test(flavor = "multi_thread")]
async fn merged_folders() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    for name in ["one/a", "one/notes", "two/notes.txt", "two/notes/may", "three/a"] {
        assert_eq!(owner.send("PUT", &format!("/files/{name}"), name).await.status, 200, "{name}");
    }
    for (from, to, status) in [("one/", "two/", 409), ("two/", "one/", 409), ("three/", "one/", 204)] {
        let merge = json!({ "from": from, "to": to, "replace": true }).to_string();
        assert_eq!(owner.send("POST", "/api/move", merge).await.status, status, "{from} to {to}");
    }
    assert_eq!(owner.get("/files/one/a").await.body, "three/a");
    assert_eq!(names(&owner.get("/api/files?prefix=two/").await.json()["files"]), ["two/notes.txt"]);
}

/// A browser gets the ranges that it asks for, and no content that it already has. Files that could run scripts are saved, not shown.
#[tokio::test(flavor = "multi_thread")]
async fn ranges_and_types() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    // Too large to be stored inline in the record, and not a whole number of chunks.
    let film: Vec<u8> = (0..(2 << 20) + 5).map(|at: u32| (at / 1000 + at) as u8).collect();
    assert_eq!(owner.send("PUT", "/files/films/a.mp4", film.clone()).await.status, 200);
    let whole = owner.get("/files/films/a.mp4").await;
    assert!(whole.body == film, "the content is another");
    assert_eq!((whole.header("content-type"), whole.header("content-disposition")), ("video/mp4", ""));
    let policy = whole.header("content-security-policy");
    assert!(policy.contains("default-src 'none'") && !policy.contains("script"), "{policy}");
    let part = |range: &'static str| {
        let owner = &owner;
        async move { owner.send_with("GET", "/files/films/a.mp4", &[("range", range)], "").await }
    };
    let middle = part("bytes=1048570-1048580").await;
    assert_eq!((middle.status, &middle.body[..]), (206, &film[1_048_570..=1_048_580]));
    assert_eq!(middle.header("content-range"), "bytes 1048570-1048580/2097157");
    assert_eq!(part("bytes=-5").await.body, &film[2 << 20..]);
    assert_eq!(part("bytes=2097157-").await.status, 416);
    let weak = format!("\"other\", W/{}", whole.header("etag"));
    for (name, value, status) in [
        ("if-none-match", whole.header("etag"), 304),
        ("if-none-match", &weak, 304),
        ("if-none-match", "*", 304),
        ("if-modified-since", whole.header("last-modified"), 304),
        ("if-match", &weak, 412),
        ("if-range", whole.header("etag"), 206),
        ("if-range", whole.header("last-modified"), 200),
    ] {
        let headers = [(name, value), ("range", "bytes=0-0")];
        assert_eq!(
            owner.send_with("GET", "/files/films/a.mp4", &headers, "").await.status,
            status,
            "{name}: {value}"
        );
    }
    for (name, value, status) in [
        ("if-none-match", "*", 409),
        ("if-none-match", whole.header("etag"), 412),
        ("if-match", "\"other\"", 412),
        ("if-match", whole.header("etag"), 200),
        ("if-none-match", whole.header("etag"), 200),
    ] {
        let answer = owner.send_with("PUT", "/files/films/a.mp4", &[(name, value)], "new").await;
        assert_eq!(answer.status, status, "{name}: {value}");
    }
    for name in ["page.html", "drawing.svg", "paper.pdf"] {
        assert_eq!(owner.send("PUT", &format!("/files/films/{name}"), "<script>").await.status, 200);
        let answer = owner.get(&format!("/files/films/{name}")).await;
        assert!(answer.header("content-disposition").starts_with("attachment"), "{name}");
    }
    assert_eq!(owner.send("PUT", "/files/films/%C3%BC.pdf", "paper").await.status, 200);
    let saved = owner.send_with("GET", "/files/films/%C3%BC.pdf", &[("user-agent", "curl/8.0")], "").await;
    assert_eq!(
        saved.header("content-disposition"),
        "attachment; filename=\"ü.pdf\"; filename*=UTF-8''%C3%BC%2Epdf"
    );
}

async fn store(browser: &Browser, name: &str, content: &'static str) {
    assert_eq!(browser.send("PUT", &format!("/files/{name}"), content).await.status, 200, "{name}");
}

async fn post(browser: &Browser, what: &str, body: Value) -> Answer {
    browser.send("POST", &format!("/api/{what}"), body.to_string()).await
}

async fn rename(browser: &Browser, from: &str, to: &str) {
    assert_eq!(post(browser, "move", json!({ "from": from, "to": to })).await.status, 204, "{from} to {to}");
}

async fn list_versions(browser: &Browser, name: &str) -> Value {
    browser.get(&format!("/api/versions?name={name}")).await.json()["entries"].take()
}

async fn turn_versioning_on(cluster: &Cluster, bucket: &str) {
    let versioning = Some(Versioning::Enabled.into());
    let set = SetBucket { bucket: bucket.to_owned(), versioning, ..SetBucket::default() };
    cluster.client.set_bucket(set).await.unwrap();
}

/// Neither the earlier nor the later file of the former name is mixed in, and the list ends at a name that may not be read.
#[tokio::test(flavor = "multi_thread")]
async fn versions_follow_renames() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    turn_versioning_on(&cluster, "versioned").await;
    for bucket in ["plain", "versioned"] {
        let [scan, other, letter, last] =
            ["in/scan", "other", "in/letter", "out/letter"].map(|path| format!("{bucket}/{path}"));
        store(&owner, &scan, "earlier").await;
        rename(&owner, &scan, &other).await;
        store(&owner, &scan, "first").await;
        store(&owner, &scan, "second").await;
        rename(&owner, &scan, &letter).await;
        rename(&owner, &format!("{bucket}/in/"), &format!("{bucket}/out/")).await;
        store(&owner, &scan, "later").await;
        store(&owner, &last, "third").await;
        let versions = list_versions(&owner, &last).await;
        assert_eq!(names(&versions), [&last, &last, &letter, &scan, &scan].map(String::as_str));

        let asked = post(&owner, "purge", json!({ "name": last, "dry_run": true })).await.json();
        assert!(asked["lines"].to_string().contains("under former names"), "{asked}");

        let key = cluster.key(bucket, &[(&format!("{bucket}/out/"), Rights::READ | Rights::WRITE)]).await;
        let limited = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
        assert_eq!(names(&list_versions(&limited, &last).await), [last.as_str(); 2]);

        let restore = format!("restore?version={}", versions[4]["version"].as_str().unwrap());
        let request = json!({ "name": scan, "to": last, "replace": true });
        assert_eq!(post(&owner, &restore, request).await.status, 204);
        assert_eq!(owner.get(&format!("/files/{last}")).await.body, "first");
        assert_eq!(owner.get(&format!("/files/{scan}")).await.body, "later");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_owners_remove_versions_and_only_when_confirmed() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let key = cluster.key("writer", &[("docs/", Rights::READ | Rights::WRITE)]).await;
    let writer = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    turn_versioning_on(&cluster, "docs").await;
    for content in ["first", "second"] {
        store(&owner, "docs/a", content).await;
    }
    post(&owner, "delete", json!({ "names": ["docs/a"] })).await;
    let oldest = list_versions(&owner, "docs/a").await[1]["version"].take();
    let one = json!({ "name": "docs/a", "version": oldest, "confirmed": true });
    let all = json!({ "name": "docs/a", "confirmed": true });
    for request in [&one, &all] {
        assert_eq!(post(&writer, "purge", request.clone()).await.status, 403);
    }
    assert_eq!(post(&owner, "purge", json!({ "name": "docs/a" })).await.status, 400);
    let asked = post(&owner, "purge", json!({ "name": "docs/a", "dry_run": true })).await.json();
    assert!(asked["question"].as_str().unwrap().starts_with("drop 2 versions"), "{asked}");

    assert_eq!(post(&owner, "purge", one).await.status, 200);
    assert_eq!(list_versions(&owner, "docs/a").await[1]["version_id"], Value::Null);
    assert_eq!(post(&owner, "purge", all).await.json()["locked"], 0);
    assert_eq!(list_versions(&owner, "docs/a").await, json!([]));
    assert!(cluster.client.find_version("docs/a", None).await.unwrap().is_none(), "a delete marker is left");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_purge_spares_what_is_deleted_while_its_question_is_open() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    turn_versioning_on(&cluster, "versioned").await;
    for folder in ["plain/", "versioned/"] {
        let [early, late] = ["early", "late"].map(|name| format!("{folder}{name}"));
        store(&owner, &early, "content").await;
        store(&owner, &late, "content").await;
        post(&owner, "delete", json!({ "names": [early] })).await;
        let upto = owner.get("/api/purge").await.json()["upto"].take();
        post(&owner, "delete", json!({ "names": [late] })).await;
        let before = list_versions(&owner, &late).await;
        assert_eq!(names(&before), [late.as_str()]);

        let request = json!({ "name": folder, "upto": upto, "confirmed": true });
        assert_eq!(post(&owner, "purge", request).await.status, 200);
        assert_eq!(list_versions(&owner, &early).await, json!([]));
        assert_eq!(list_versions(&owner, &late).await, before);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_needs_a_confirmation() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    store(&owner, "docs/a", "first").await;
    let at = json!([cluster.client.last_index().await.unwrap(), 0, 0]).to_string();
    store(&owner, "docs/a", "second").await;
    let asked =
        post(&owner, "rollback", json!({ "folder": "docs/", "at": at, "dry_run": true })).await.json();
    assert_eq!(asked["question"], "roll back docs/: replace 1 file (5 B)");
    for (confirmed, status, content) in [(false, 400, "second"), (true, 200, "first")] {
        let request = json!({ "folder": "docs/", "at": at, "confirmed": confirmed });
        assert_eq!(post(&owner, "rollback", request).await.status, status);
        assert_eq!(owner.get("/files/docs/a").await.body, content);
    }
}
