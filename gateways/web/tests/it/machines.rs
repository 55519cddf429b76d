//! The list of machines, and the changes that only the token may make.

use gossamer_client::{Client, Config, Trust, World};
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::UnusedDisksRequest;
use gossamer_proto::v1::disks_client::DisksClient;
use serde_json::{Value, json};

use crate::browser::{Answer, Browser};
use crate::cluster::Cluster;

fn assert_refused(answer: &Answer, status: u16, words: &str) {
    assert!(
        answer.status == status && answer.json()["error"].as_str().unwrap().contains(words),
        "{answer:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_token_changes_machines_and_only_after_a_confirmation() {
    let cluster = Cluster::start().await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let machine = owner.get("/api/machines").await.json()["machines"][0].take();
    assert_eq!(machine["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(machine["disks"][0]["is_data_folder"], true);
    let path = |what: &str| format!("/api/machines/{}/{what}", machine["id"]);
    let post = async |what: &str, body: Value| owner.send("POST", &path(what), body.to_string()).await;

    let planned = post("removal", json!({ "dry_run": true })).await.json();
    assert!(planned["lines"].to_string().contains("replaces its token"), "{planned}");
    assert_refused(&post("removal", json!({})).await, 400, "needs a confirmation");
    assert_refused(&post("removal", json!({ "confirmed": true })).await, 400, "was not removed");
    assert_refused(&post("drain", json!({})).await, 400, "copies all");
    // Like that of an older release, this node lacks the service for disks.
    assert_refused(&post("disks", json!({ "path": "/mnt/a", "change": "add" })).await, 400, "latest release");
    assert_refused(&owner.get("/api/machines/999/unused-disks").await, 503, "does not answer");

    let far = json!({ "token": cluster.token.to_string(), "far": true });
    let join = owner.send("POST", "/api/join", far.to_string()).await.json();
    assert!(join["line"].as_str().unwrap().contains(" gossamer up --service --far --queue "), "{join}");

    let key = cluster.key("anna", &[("photos/", Rights::OWN)]).await;
    let anna = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    assert_refused(&anna.get("/api/machines").await, 403, "administrator");
    for what in ["removal", "drain", "disks"] {
        assert_refused(&anna.send("POST", &path(what), "{}").await, 403, "the token");
    }
}

/// The token gets as far as to learn that this node lacks the service. A key does not get a connection.
#[tokio::test(flavor = "multi_thread")]
async fn a_key_cannot_call_the_services_of_a_machine() {
    let cluster = Cluster::start().await;
    let key = cluster.key("anna", &[("photos/", Rights::OWN)]).await;
    Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let config =
        Config { trust: Trust::Cluster(key.into()), ..Config::new(World::real(), cluster.queues.clone()) };
    let anna = Client::new(config).unwrap();
    let description = cluster.client.describe().await.unwrap();
    let report = description.nodes[0].report.as_ref().unwrap();
    for (client, is_admitted) in [(&cluster.client, true), (&anna, false)] {
        let mut disks =
            DisksClient::new(gossamer_client::open_node_channel(client, &description, report).unwrap());
        let status = disks.list_unused(UnusedDisksRequest {}).await.unwrap_err();
        assert_eq!(status.code() == tonic::Code::Unimplemented, is_admitted, "{status}");
    }
}
