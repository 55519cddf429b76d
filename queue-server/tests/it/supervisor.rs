//! What the supervisor says about brokers.

use gossamer_proto::v1::NodeReport;
use serde_json::Value;
use tokio::time::Duration;

use crate::wire::{CLUSTER, TestServer};

fn broker(id: u64, clients: u64) -> NodeReport {
    NodeReport {
        id,
        storage_id: vec![id as u8; 16].into(),
        control_addr: format!("10.0.0.{id}:4168"),
        mqtt_addr: format!("10.0.0.{id}:1883"),
        mqtt_clients: clients,
        leader: 1,
        leading: id == 1,
        voters: vec![1, 2],
        ..NodeReport::default()
    }
}

/// New clients are sent to the broker with the fewest clients, a new broker gets a father, and only a broker that is gone can be reported
/// as down.
#[tokio::test]
async fn of_two_brokers() {
    let dir = tempfile::tempdir().unwrap();
    let server = TestServer::start(dir.path(), Duration::ZERO).await;
    assert!(server.http_get("/broker").await.starts_with("HTTP/1.1 404"));
    let _leader = server.node_reporting(broker(1, 7), CLUSTER).await.unwrap();
    let other = server.node_reporting(broker(2, 3), CLUSTER).await.unwrap();
    assert!(server.http_get("/broker").await.ends_with("\r\n\r\n10.0.0.2:1883"));
    let answer = server.http_get("/jtree").await;
    let json: Value = serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap();
    assert_eq!(json["count"], 2);
    assert_eq!(json["tree"]["10.0.0.2:4168"]["father"], "10.0.0.1:4168");
    assert_eq!(json["tree"]["10.0.0.1:4168"]["sons"]["10.0.0.2:4168"]["status"], "CONFIRMED");

    let place = |id: u64| format!(r#"{{"node_ip":"10.0.0.{id}","node_port":1883}}"#);
    assert!(server.http_post("/node/register", &place(2)).await.ends_with("10.0.0.1:1883"));
    let link = format!(r#"{{"father":{},"son":{}}}"#, place(1), place(9));
    assert!(server.http_post("/node/confirm", &link).await.ends_with("Success"));
    let link = format!(r#"{{"father":{},"son":{}}}"#, place(9), place(1));
    assert!(server.http_post("/node/confirm", &link).await.starts_with("HTTP/1.1 409"));
    let down = r#"{"node_id":"10.0.0.1:1883","down_id":"10.0.0.2:1883"}"#;
    assert!(server.http_post("/node/down", down).await.starts_with("HTTP/1.1 409"));
    assert!(server.http_post("/node/down", "{}").await.starts_with("HTTP/1.1 400"));
    drop(other);
    while !server.http_post("/node/down", down).await.ends_with("Success") {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert!(server.http_get("/broker").await.ends_with("10.0.0.1:1883"));

    // A new node takes the address of the one that is gone.
    let successor = NodeReport { id: 3, storage_id: vec![3; 16].into(), ..broker(2, 0) };
    let _successor = server.node_reporting(successor, CLUSTER).await.unwrap();
    assert!(server.http_post("/node/down", down).await.starts_with("HTTP/1.1 409"));
}
