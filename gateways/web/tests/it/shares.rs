//! The SMB shares of the cluster, and who is connected.

use gossamer_client::mount::Volume;
use gossamer_proto::rights::Rights;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::cluster::Cluster;

/// A share gets its folder, replaces no other, and is removed only as it was shown. The answer admits that no machine serves it.
#[tokio::test(flavor = "multi_thread")]
async fn added_listed_and_removed() {
    let cluster = Cluster::start().await;
    let key = cluster.key("anna", &[("family/", Rights::OWN)]).await;
    let anna = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let send = async |method, body: Value| owner.send(method, "/api/shares", body.to_string()).await.status;
    assert_eq!(anna.get("/api/shares").await.status, 403);
    for (share, status) in [
        (json!({ "name": "a b", "folder": "family/" }), 400),
        (json!({ "name": "home", "folder": "" }), 400),
        (json!({ "name": "home", "folder": "family/", "read_only": true }), 404),
        (json!({ "name": "Home", "folder": "family" }), 204),
        (json!({ "name": "home", "folder": "family/", "read_only": true }), 409),
        (json!({ "name": "home", "folder": "other/" }), 409),
    ] {
        assert_eq!(send("POST", share.clone()).await, status, "{share}");
    }

    let volume = Volume::open(&cluster.client, "family/", 1 << 20).await.unwrap();
    let _mount = volume.begin("laptop", "/mnt").await.unwrap();
    let listed = owner.get("/api/shares").await.json();
    let share = &listed["shares"][0];
    assert_eq!([&share["name"], &share["folder"], &share["closed"]], ["home", "family/", "no_access"]);
    assert!(listed["server"].is_null() && listed["obstacle"].is_string(), "{listed}");
    assert_eq!(listed["lacks_service"], true);
    assert_eq!(listed["connections"][0]["mount"]["machine"], "laptop");

    assert_eq!(send("DELETE", json!({ "name": "home", "folder": "other/" })).await, 404);
    assert_eq!(send("DELETE", json!({ "name": "home", "folder": "family/", "dry_run": true })).await, 200);
    assert_eq!(send("DELETE", json!({ "name": "home", "folder": "family/" })).await, 204);
    assert_eq!(owner.get("/api/shares").await.json()["shares"], json!([]));
}
