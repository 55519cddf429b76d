//! The list of what a new cluster needs.

use gossamer_proto::rights::Rights;
use serde_json::json;

use crate::browser::Browser;
use crate::cluster::Cluster;

/// A key for a program is no person, and only administrators see the list.
#[tokio::test(flavor = "multi_thread")]
async fn steps_tick_themselves_off() {
    let cluster = Cluster::start().await;
    let key = cluster.key("camera", &[("", Rights::OWN)]).await;
    let camera = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    assert_eq!(camera.get("/api/first-steps").await.status, 403);

    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let read = async || {
        let steps = owner.get("/api/first-steps").await.json();
        ["backup", "alert", "person"].map(|step| steps[step].as_bool().unwrap())
    };
    assert_eq!(read().await, [false; 3]);
    let url = format!("http://{}/", gossamer_testbed::address());
    let receiver = json!({ "add": { "name": "phone", "kind": "json", "url": url } });
    assert_eq!(owner.send("POST", "/api/alerts", receiver.to_string()).await.status, 204);
    let invitation = json!({ "name": "ben", "read": ["tax/"] });
    assert_eq!(owner.send("POST", "/api/invitations", invitation.to_string()).await.status, 200);
    assert_eq!(read().await, [false, true, true]);
}
