//! Applications: their list, and moving one.

use std::time::Duration;

use gossamer_client::mount::{Lease, Volume};
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::{Application, Supervision};
use serde_json::json;
use tokio::time::{sleep, timeout};

use crate::browser::Browser;
use crate::cluster::Cluster;

/// It has the owner and the standbys of each exclusive folder that a key may read, and no shared mount.
#[tokio::test(flavor = "multi_thread")]
async fn owner_and_standbys() {
    let cluster = Cluster::start().await;
    let key = cluster.key("anna", &[("apps/shop/", Rights::READ)]).await;
    let open = async |folder| Volume::open(&cluster.client, folder, 1 << 20).await.unwrap();
    let (shop, blog) = (open("apps/shop/").await, open("apps/blog/").await);
    let reach = Application {
        name: "shop.local".to_owned(),
        addresses: vec!["10.0.0.5".to_owned()],
        ..Application::default()
    };
    let plain = Application::default();
    let owner = shop.begin_standby(&reach, "attic", "/srv").await.unwrap();
    owner.acquire(&Lease::Folder).await.unwrap();
    let anna = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let _others = [
        shop.begin("laptop", "/mnt").await.unwrap(),
        blog.begin_standby(&plain, "attic", "/blog").await.unwrap(),
        shop.begin_standby(&plain, "cellar", "/srv").await.unwrap(),
    ];
    let listed = anna.get("/api/applications").await.json();
    let [shop] = &listed.as_array().unwrap()[..] else { panic!("{listed}") };
    assert_eq!(
        [&shop["folder"], &shop["name"], &shop["addresses"][0]],
        ["apps/shop/", "shop.local", "10.0.0.5"]
    );
    assert_eq!([&shop["holder"]["machine"], &shop["standbys"][0]["machine"]], ["attic", "cellar"]);
    assert!(shop["standbys"][1].is_null());
}

/// Only an owner moves an application, after a confirmation. Its mount is asked and not evicted, and only the chosen standby follows it.
#[tokio::test(flavor = "multi_thread")]
async fn a_move_reaches_the_chosen_standby() {
    let cluster = Cluster::start().await;
    let key = cluster.key("anna", &[("apps/", Rights::READ | Rights::WRITE)]).await;
    let anna = Browser::signed_in(cluster.pages[0], &key.to_string()).await;
    let owner = Browser::signed_in(cluster.pages[0], &cluster.token.to_string()).await;
    let shop = Volume::open(&cluster.client, "apps/shop/", 1 << 20).await.unwrap();
    let service = Application { supervision: Supervision::Service.into(), ..Application::default() };
    let begin = async |machine| shop.begin_standby(&service, machine, "/srv").await.unwrap();
    let attic = begin("attic").await;
    attic.acquire(&Lease::Folder).await.unwrap();
    let (cellar, garage) = (begin("cellar").await, begin("garage").await);
    let request = |confirmed: bool| {
        json!({ "folder": "apps/shop/", "to": cellar.id().to_string(), "confirmed": confirmed }).to_string()
    };
    let wait_for_folder = async {
        while cellar.acquire(&Lease::Folder).await.is_err() {
            sleep(Duration::from_millis(100)).await;
        }
    };
    let hand_over = async {
        assert_eq!(owner.send("POST", "/api/applications", request(false)).await.status, 400);
        assert_eq!(anna.send("POST", "/api/applications", request(true)).await.status, 403);
        assert_eq!(owner.send("POST", "/api/applications", request(true)).await.status, 202);
        attic.handover_requested().await;
        assert!(!attic.is_ended());
        assert_eq!(owner.get("/api/applications").await.json()[0]["standbys"][0]["is_successor"], true);
        attic.end().await.unwrap();
        assert!(garage.acquire(&Lease::Folder).await.is_err());
    };
    let moved = async { tokio::join!(Box::pin(wait_for_folder), Box::pin(hand_over)) };
    timeout(Duration::from_secs(60), moved).await.unwrap();
    assert_eq!(owner.get("/api/applications").await.json()[0]["holder"]["machine"], "cellar");
}
