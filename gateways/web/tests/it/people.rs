//! Changes of keys and their consequences, administrators, and the audit log.

use gossamer_proto::rights::Rights;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::cluster::Cluster;

async fn start() -> (Cluster, Browser) {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    (cluster, owner)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_needs_no_slash_and_a_file_gets_none() {
    let (_cluster, owner) = start().await;
    for name in ["photos/2026/rome.jpg", "trips/plan"] {
        assert_eq!(owner.send("PUT", &format!("/files/{name}"), "x").await.status, 200);
    }
    let key =
        json!({ "name": "anna", "read": ["photos/2026", "photos/2026/rome.jpg", "photos/later", "trips"] });
    assert_eq!(owner.send("POST", "/api/keys", key.to_string()).await.status, 200);
    let granted = json!(["photos/2026/", "photos/2026/rome.jpg", "photos/later", "trips/"]);
    assert_eq!(owner.get("/api/keys").await.json()[0]["read"], granted);
}

#[tokio::test(flavor = "multi_thread")]
async fn losses_are_named_before_they_happen() {
    let (cluster, owner) = start().await;
    let key = cluster.key("anna", &[("photos/", Rights::OWN), ("photos/2026/", Rights::READ)]).await;
    let anna = Browser::signed_in(cluster.pages[1], &key.to_string()).await;
    let made = json!({ "name": "frame", "read": ["photos/"] }).to_string();
    assert_eq!(anna.send("POST", "/api/keys", made).await.status, 200);
    let send = async |method, body: Value| owner.send(method, "/api/keys/anna", body.to_string()).await;
    let list_grants =
        async || cluster.client.keys().await.unwrap().into_iter().map(|key| key.grants).collect::<Vec<_>>();
    let before = list_grants().await;

    let lower = json!({ "revoke": ["photos/"], "keep": { "read": ["photos/"] }, "dry_run": true });
    let lines = json!(["the right of anna to own photos/ becomes one to read", "this also limits frame"]);
    assert_eq!(send("PATCH", lower).await.json()["lines"], lines);
    let ending = send("DELETE", json!({ "dry_run": true })).await.json();
    assert!(ending["lines"][1].as_str().unwrap().ends_with(": frame"), "{ending}");
    assert_eq!(send("DELETE", json!({})).await.status, 400);
    assert_eq!(list_grants().await, before);

    send("DELETE", json!({ "confirmed": true })).await;
    assert!(list_grants().await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_log_comes_in_pages_and_only_to_owners_of_everything() {
    let (cluster, owner) = start().await;
    let key = cluster.key("anna", &[("photos/", Rights::OWN)]).await;
    for number in 0..50 {
        cluster.client.grant_key("anna", &[(format!("trips/{number}/"), Rights::READ)], &[]).await.unwrap();
    }
    cluster.key("ben", &[("photos/", Rights::READ)]).await;
    let first = owner.get("/api/audit?name=Anna").await.json();
    assert_eq!(first["changes"][0]["text"], "key changed anna read trips/49/");
    let second = owner.get(&format!("/api/audit?name=anna&before={}", first["next"])).await.json();
    assert_eq!(second["changes"][0]["text"], "key added anna own photos/");
    assert_eq!(second["next"], Value::Null);

    let anna = Browser::signed_in(cluster.pages[1], &key.to_string()).await;
    let promotion = json!({ "name": "anna", "is_administrator": true, "confirmed": true }).to_string();
    assert_eq!(anna.get("/api/audit").await.status, 403);
    assert_eq!(anna.send("POST", "/api/administrators", promotion).await.status, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_without_terms_is_listed_by_its_place() {
    let (_cluster, owner) = start().await;
    assert_eq!(owner.send("PUT", "/files/photos/rome.jpg", "x").await.status, 200);
    let link = json!({ "name": "photos/rome.jpg" });
    assert_eq!(owner.send("POST", "/api/links", link.to_string()).await.status, 200);
    assert_eq!(owner.get("/api/keys").await.json()[0]["link"]["name"], "photos/rome.jpg");
}
