//! Settings and the storage screen: harmful changes need a confirmation.

use gossamer_client::quota::Quotas;
use gossamer_proto::rights::Rights;
use serde_json::{Value, json};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

/// Returns the token's browser. The bucket `cam` has a file of 4 bytes, and undo holds one of 7.
async fn fill(cluster: &Cluster) -> Browser {
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    for (name, content) in [("cam/stays", "four"), ("cam/gone", "deleted")] {
        let answer = owner.send("PUT", &format!("/files/{name}"), content).await;
        assert!(answer.status < 300, "{answer:?}");
    }
    cluster.client.delete("cam/gone", None).await.unwrap();
    owner
}

async fn read_bucket(owner: &Browser) -> Value {
    owner.get("/api/storage/buckets").await.json()["buckets"][0].take()
}

/// Checks that a request is refused until its question is confirmed.
async fn confirm(owner: &Browser, method: &str, path: &str, mut body: Value, question: &str) -> Answer {
    let refused = owner.send(method, path, body.to_string()).await;
    assert!(
        refused.status == 400 && refused.json()["error"].as_str().unwrap().contains(question),
        "{refused:?}"
    );
    body["confirmed"] = true.into();
    owner.send(method, path, body.to_string()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn harmful_settings_need_a_confirmation() {
    let cluster = Cluster::start().await;
    let owner = fill(&cluster).await;
    let set = async |name: &str, body: Value| {
        owner.send("PUT", &format!("/api/settings/{name}"), body.to_string()).await
    };
    for (name, value) in [("scrub-every", "7"), ("rebuild-after", "2"), ("keep", "6m")] {
        assert_eq!(set(name, json!({ "value": value })).await.status, 400, "{name}");
    }
    assert_eq!(set("keep", json!({ "value": "60d" })).await.status, 204);
    for value in [json!("1d"), json!(""), Value::Null] {
        let asked = set("keep", json!({ "value": value, "dry_run": true })).await.json();
        assert!(asked["question"].as_str().unwrap().ends_with("drop up to 1 version (7 B)"), "{asked}");
    }
    let body = json!({ "value": "plain" });
    assert_eq!(confirm(&owner, "PUT", "/api/settings/chunks", body, "unencrypted").await.status, 204);
    assert_eq!(read_bucket(&owner).await["undo"], json!({ "count": 1, "bytes": 7 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confirmation_holds_only_for_the_consequences_that_were_shown() {
    let cluster = Cluster::start().await;
    let owner = fill(&cluster).await;
    let send = async |body: Value| owner.send("PUT", "/api/storage/keep", body.to_string()).await;
    let set =
        async |keep: &str| send(json!({ "bucket": "cam", "keep": keep, "confirmed": true })).await.status;
    let ask = async || send(json!({ "bucket": "cam", "keep": "2d", "dry_run": true })).await.json();
    let agree = async |shown: &Value, ignores_counts: bool| {
        let body = json!({
            "bucket": "cam", "keep": "2d", "confirmed": true, "shown": shown, "ignores_counts": ignores_counts
        });
        send(body).await.status
    };
    assert_eq!(set("30d").await, 204);
    let shown = ask().await;
    assert!(shown["lines"][0].as_str().unwrap().ends_with("2d instead of 30d"), "{shown}");
    assert_eq!(set("80d").await, 204);
    assert_eq!(agree(&shown, false).await, 412);
    assert_eq!(agree(&shown, true).await, 412);
    assert_eq!(agree(&json!({ "lines": [], "question": null }), true).await, 412);
    assert_eq!(read_bucket(&owner).await["keep"], "80d");

    // From "1 version (7 B)" to "2 versions (11 B)".
    let shown = ask().await;
    cluster.client.delete("cam/stays", None).await.unwrap();
    assert_eq!(agree(&shown, false).await, 412);
    assert_eq!(agree(&shown, true).await, 204);
    assert_eq!(read_bucket(&owner).await["keep"], "2d");

    assert_eq!(set("30d").await, 204);
    assert_eq!(agree(&ask().await, false).await, 204);
}

/// Release 0.4.0 refuses such a request. With the usual header, it would make the change.
#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_is_accepted_with_a_header_of_its_own() {
    let cluster = Cluster::start().await;
    let owner = fill(&cluster).await;
    let headers = [("x-gossamer", ""), ("x-gossamer-dry-run", "1")];
    let body = json!({ "bucket": "cam", "keep": "2d", "dry_run": true });
    let answer = owner.send_with("PUT", "/api/storage/keep", &headers, body.to_string()).await;
    assert_eq!(answer.status, 200);
    assert!(answer.json()["lines"].is_array());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quota_without_room_and_a_purge_need_a_confirmation() {
    let cluster = Cluster::start().await;
    let owner = fill(&cluster).await;
    let key = cluster.key("anna", &[("cam/", Rights::OWN)]).await;
    let anna = Browser::signed_in(cluster.pages[1], &key.to_string()).await;
    assert_eq!(anna.get("/api/storage/buckets").await.status, 403);

    let body = json!({ "bucket": "cam", "size": "3" });
    assert_eq!(confirm(&owner, "PUT", "/api/storage/quota", body, "no room").await.status, 204);
    let bucket = read_bucket(&owner).await;
    assert_eq!(bucket["files"], json!({ "count": 1, "bytes": 4 }));
    assert_eq!([&bucket["max_size"], &bucket["quota"]["state"]], ["3B", "full"]);
    let lift = json!({ "bucket": "cam", "size": "off" }).to_string();
    assert_eq!(owner.send("PUT", "/api/storage/quota", lift).await.status, 204);
    assert!(Quotas(&cluster.client).list().await.unwrap().buckets.is_empty());

    // What is deleted while the question is open stays.
    let upto = owner.get("/api/storage/purge").await.json()["upto"].take();
    cluster.client.delete("cam/stays", None).await.unwrap();
    let everything = json!({ "bucket": "", "upto": upto, "confirmed": true }).to_string();
    assert_eq!(owner.send("POST", "/api/storage/purge", everything).await.status, 400);
    let body = json!({ "bucket": "cam", "upto": upto });
    let purged = confirm(&owner, "POST", "/api/storage/purge", body, "of cam/ from undo").await;
    assert_eq!(purged.json()["is_done"], true);
    assert_eq!(read_bucket(&owner).await["undo"], json!({ "count": 1, "bytes": 4 }));

    let body = json!({ "bucket": "cam", "keep": "off" });
    assert_eq!(confirm(&owner, "PUT", "/api/storage/keep", body, "drop 1 version (4 B)").await.status, 204);
    assert_eq!(read_bucket(&owner).await["keep"], "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_is_changed_only_as_it_was_seen() {
    const PATH: &str = "/api/storage/schedules";
    let cluster = Cluster::start().await;
    let owner = fill(&cluster).await;
    let send = async |method: &str, body: Value| owner.send(method, PATH, body.to_string()).await.status;
    let options = |every: &str| {
        let keep = json!({ "last": 3, "hourly": 0, "daily": 0, "weekly": 0, "monthly": 0, "yearly": 0 });
        json!({ "every": every, "keep": keep })
    };
    for (folder, every, status) in
        [("cma", "1d", 404), ("cam", "7", 400), ("cam", "1d", 204), ("cam", "1d", 409)]
    {
        let body = json!({ "name": "daily", "folder": folder, "options": options(every) });
        assert_eq!(send("POST", body).await, status, "{folder} {every}");
    }
    let seen = owner.get(PATH).await.json()[0]["revision"].take();
    assert_eq!(
        send("PUT", json!({ "name": "daily", "revision": seen, "options": options("2d") })).await,
        204
    );
    assert_eq!(
        send("DELETE", json!({ "name": "daily", "revision": seen, "with_snapshots": false })).await,
        409
    );
    let listed = owner.get(PATH).await.json()[0].take();
    assert_eq!([&listed["folder"], &listed["every"]], ["cam/", "2d"]);
    let body = json!({ "name": "daily", "revision": listed["revision"], "with_snapshots": false });
    assert_eq!(send("DELETE", body).await, 204);
    assert_eq!(owner.get(PATH).await.json(), json!([]));
}
